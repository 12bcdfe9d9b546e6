package fields

import (
	"reflect"
	"slices"
)

// owners is the set of struct types that have unknown fields in one payload. The parser uses it to
// skip lists and maps that can't contain such structs.
type owners struct {
	types    map[reflect.Type]bool
	contains map[*layout]bool // caches whether a layout can contain a struct with unknown fields
	// inMapKeys is set if a struct that is a map key has unknown fields.
	inMapKeys bool
}

// findOwners returns the types of the structs that have unknown fields in payload.
func (s search) findOwners(payload []byte) owners {
	s.owners = &owners{types: map[reflect.Type]bool{}, contains: map[*layout]bool{}}
	s.finds(s.root.layout, payload, "", nil)
	return *s.owners
}

// mayBeIn reports whether a value with the layout l can contain a struct of a type that has unknown
// fields.
func (o owners) mayBeIn(l *layout) bool {
	found, known := o.contains[l]
	if !known {
		found = o.reachedFrom(l, map[*layout]bool{})
		o.contains[l] = found
	}
	return found
}

func (o owners) reachedFrom(l *layout, seen map[*layout]bool) bool {
	if l == nil || seen[l] {
		return false
	}
	seen[l] = true
	return l.kind == dynamic || o.types[l.goType] || o.reachedFrom(l.elem, seen) ||
		slices.ContainsFunc(l.members, func(f *field) bool { return o.reachedFrom(f.layout, seen) })
}
