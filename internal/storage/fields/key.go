package fields

import (
	"reflect"
	"slices"
	"strconv"

	"github.com/troupe-go/troupe/internal/storage/journals"
)

// role specifies whether a field identifies its struct.
type role uint8

const (
	attribute   role = iota // the field doesn't identify its struct
	idField                 // the field's name shows that it is the struct's id
	declaredKey             // the field has the tag `troupe:"key"`
)

// roleOf returns the role of the field sf in the struct type owner.
func roleOf(owner reflect.Type, sf reflect.StructField) role {
	switch {
	case journals.DeclaresKey(sf.Tag):
		return declaredKey
	case journals.IsIDField(owner.Name(), sf.Name):
		return idField
	}
	return attribute
}

// key identifies a struct among those of its type. The zero key means that the struct has none.
type key struct {
	role   role   // role of the fields that make up the key
	values string // encoded values of those fields; empty if the key is the number 0
}

// identify sets the key of the struct n, or pins n. Declared key fields take precedence over a
// declared location, and that over id fields. f is the field that holds n, or nil.
func (n *node) identify(f *field) {
	if f != nil && f.embedded { // an embedded struct is a part of the struct around it
		n.pinned = true
		return
	}
	if values := n.valuesWith(declaredKey); values != "" || n.hasKeyZero(f) {
		n.key = key{declaredKey, values}
	} else if n.layout.pinned && !n.isIn(list) {
		n.pinned = true
	} else if values := n.valuesWith(idField); values != "" {
		n.key = key{idField, values}
	}
}

// hasKeyZero reports whether the empty key fields of the struct n stand for the number 0, which is
// a valid key. They don't if n is merely the zero value of the field f, which can't be nil.
func (n *node) hasKeyZero(f *field) bool {
	isNumber := func(f *field) bool { return f.role == declaredKey && f.goType.Kind() <= reflect.Float64 }
	isUnset := f != nil && !f.nilable && isZero(n.syntax, n.layout, n.value)
	return slices.ContainsFunc(n.layout.members, isNumber) && !isUnset
}

// valuesWith returns the values of the fields of the struct n that have the role r, for comparisons.
// The result is empty if they are all zero.
func (n *node) valuesWith(r role) string {
	return string(appendValues(nil, n.syntax, n.layout, n.value, func(f *field) treatment {
		switch {
		case f.embedded && f.kind == structure && f.role == attribute:
			return descend // it has a value only if its fields aren't inlined
		case f.role == r:
			return include
		}
		return skip
	}))
}

// ownValues returns the values of the struct n for comparisons, without those of the nested structs
// that are matched separately: pinned structs, and the contents of lists and maps.
func (n *node) ownValues() string {
	return string(appendValues(nil, n.syntax, n.layout, n.value, func(f *field) treatment {
		switch {
		case f.kind == list || f.kind == mapping || f.pinned:
			return skip
		case f.kind == structure:
			return descend
		}
		return include
	}))
}

// treatment tells appendValues what to do with a field.
type treatment uint8

const (
	skip    treatment = iota
	include           // append the field's value
	descend           // the field is a struct; select among its fields
)

// appendValues appends to b the selected non-zero fields of value, an encoded struct with the layout
// l. Each is preceded by its index.
func appendValues(b []byte, syn syntax, l *layout, value []byte, selects func(*field) treatment) []byte {
	items, _ := split(syn, mapping, value)
	for i := 0; i+1 < len(items); i += 2 {
		_, f := syn.field(l, items[i])
		if f == nil || f.kind == removed {
			continue
		}
		var part []byte
		if t := selects(f); t == descend {
			part = appendValues(nil, syn, f.layout, items[i+1], selects)
		} else if t == include && !isZero(syn, f.layout, items[i+1]) {
			part = items[i+1]
		}
		if len(part) > 0 {
			b = append(strconv.AppendInt(b, int64(f.index), 10), separator...)
			b = append(append(b, part...), separator...)
		}
	}
	return b
}
