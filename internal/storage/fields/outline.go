package fields

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/codec"
)

// A decoder ignores a stored field that its type lacks, and leaves a missing field zero. After a field
// is renamed, all its stored values therefore read as zero. A payload can't reveal that, because it
// looks the same if one field was removed and another added years later. So hosts record an Outline of
// each stored type, and the next release compares its own with it.

// Outline describes the stored fields of a registered type, independently of its Go names. Its JSON form
// is a stored format.
type Outline struct {
	// Root describes the whole value. It has no name.
	Root OutlineField `json:"root"`
	// Structs lists each struct type of the value once. Fields refer to them by number, starting at 1,
	// so that the size of an outline doesn't depend on how often a type is used, or contains itself.
	Structs []OutlineStruct `json:"structs,omitempty"`
}

// OutlineStruct describes one struct type of an [Outline].
type OutlineStruct struct {
	Fields  []OutlineField `json:"fields,omitempty"`  // sorted by name
	Removed []string       `json:"removed,omitempty"` // sorted names that the struct ignores on purpose
}

// OutlineField describes one stored field.
type OutlineField struct {
	Name    string   `json:"name,omitempty"`
	Aliases []string `json:"aliases,omitempty"` // further names under which the field is read
	Kind    string   `json:"kind"`              // result of kindName
	// Struct is the number of the struct that the field is, or that its lists and maps hold, and Key the
	// number of the struct that is the key of such a map. They are 0 if there is none.
	Struct int `json:"struct,omitempty"`
	Key    int `json:"key,omitempty"`

	// These options of the field's tags matter only in the running release, so they aren't stored.
	startsZero, caseStrict bool
}

// Outline describes the type with the given wire name. It also returns the interface types among the
// type's fields, whose values are other registered types. The outline has no structs if the type encodes
// itself, or isn't registered.
func (x *Index) Outline(reg *codec.Registry, name string) (_ Outline, interfaces []reflect.Type) {
	r := x.root(reg, name)
	if r == nil || r.kind == opaque {
		return Outline{}, nil
	}
	o := outliner{syntax: r.syntax, numbers: map[*layout]int{}}
	root := o.field("", r.layout)
	if r.syntax == (jsonText{}) { // JSON stores a value in an interface without its type
		o.interfaces = nil
	}
	return Outline{root, o.structs}, o.interfaces
}

// outliner builds an [Outline].
type outliner struct {
	syntax     syntax
	structs    []OutlineStruct
	numbers    map[*layout]int
	interfaces []reflect.Type
}

func (o *outliner) field(name string, l *layout) OutlineField {
	f := OutlineField{Name: name, Kind: kindName(l.goType)}
	var seen []*layout // a list or a map may contain itself
	for ; (l.kind == list || l.kind == mapping) && !slices.Contains(seen, l); l = l.elem {
		seen = append(seen, l)
		if l.mapKey != nil {
			f.Key = cmp.Or(f.Key, o.field("", l.mapKey).Struct)
		}
	}
	switch {
	case l.kind == structure:
		f.Struct = o.number(l)
	case l.kind == dynamic && !slices.Contains(o.interfaces, l.goType):
		o.interfaces = append(o.interfaces, l.goType)
	}
	return f
}

// number adds the struct l to the outline unless it is there, and returns its number.
func (o *outliner) number(l *layout) int {
	if number, ok := o.numbers[l]; ok {
		return number
	}
	o.structs = append(o.structs, OutlineStruct{})
	number := len(o.structs)
	o.numbers[l] = number
	var s OutlineStruct
	stored := o.storedFields(l, nil)
	if o.syntax == (msgpack{}) && isStoredAsArray(l.goType) {
		for i, f := range stored {
			s.Fields = append(s.Fields, o.field("#"+strconv.Itoa(i+1), f.layout))
		}
	} else {
		s = o.namedFields(l, stored)
	}
	o.structs[number-1] = s
	return number
}

// storedField is a field that a payload has under its name.
type storedField struct {
	*field
	aliases    []string
	startsZero bool // like field.startsZero, but also set by the tag of an inlined struct around it
}

// storedFields returns the fields of the struct l, with those of an inlined struct in its place. The
// members of a layout are less exact, because they include every name that a decoder accepts. around lists
// the structs that embed l.
func (o *outliner) storedFields(l *layout, around []*layout) (all []storedField) {
	around = append(slices.Clip(around), l)
	isInlined := func(f *field) bool { return !f.listable() && !f.keepsName && !slices.Contains(around, f.layout) }
	taken := map[string]bool{}
	for _, f := range l.members {
		taken[f.name] = taken[f.name] || !f.promoted && !isInlined(f)
	}
	isTaken := func(f storedField) bool { return taken[f.name] }
	for _, f := range l.members {
		if f.promoted {
			continue
		}
		added := []storedField{{f, aliasesOf(l, f), f.startsZero}}
		if isInlined(f) {
			// If a name is in use, JSON omits that field, and msgpack stores the struct under its own name.
			if inner := o.storedFields(f.layout, around); o.syntax == (jsonText{}) || !slices.ContainsFunc(inner, isTaken) {
				added = slices.DeleteFunc(inner, isTaken)
				for i := range added {
					added[i].startsZero = added[i].startsZero || f.startsZero
				}
			}
		}
		for _, one := range added {
			all, taken[one.name] = append(all, one), true
		}
	}
	return all
}

func aliasesOf(l *layout, f *field) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.fields)), func(name string) bool { return l.fields[name] != f || name == f.name })
}

// namedFields describes a struct whose fields are stored by name. They are sorted, so that reordering
// them in the program doesn't change the outline.
func (o *outliner) namedFields(l *layout, stored []storedField) (s OutlineStruct) {
	slices.SortFunc(stored, func(a, b storedField) int { return strings.Compare(a.name, b.name) })
	for _, f := range stored {
		described := o.field(f.name, f.layout)
		described.Aliases = append(described.Aliases, f.aliases...)
		described.startsZero, described.caseStrict = f.startsZero, f.caseStrict
		s.Fields = append(s.Fields, described)
	}
	for _, name := range slices.Sorted(maps.Keys(l.fields)) {
		if l.fields[name].kind == removed {
			s.Removed = append(s.Removed, name)
		}
	}
	return s
}

// isStoredAsArray reports whether msgpack stores the fields of the struct type t by position.
func isStoredAsArray(t reflect.Type) bool {
	f, ok := t.FieldByName("_msgpack")
	options := strings.Split(f.Tag.Get("msgpack"), ",")
	return ok && len(f.Index) == 1 && (slices.Contains(options, "as_array") || slices.Contains(options, "asArray"))
}

// kindName groups the types of fields. A field that is renamed keeps its kind, even if it also becomes
// a pointer, or a wider number.
func kindName(t reflect.Type) string {
	switch k := t.Kind(); {
	case t == reflect.TypeFor[time.Time]():
		return "time"
	case k >= reflect.Int && k <= reflect.Float64:
		return "number"
	case k == reflect.Slice || k == reflect.Array:
		return "list"
	default:
		return k.String()
	}
}

// Rename is a field that a struct has lost without declaring it, and a field of the same kind that the
// struct has gained.
type Rename struct {
	Within       string // path from the whole value to the struct, with a dot after each name
	Lost, Gained string // stored names
	// StartsZero is set if the gained field has the tag `troupe:"startsZero"`, so that a snapshot without
	// it would be used as it is.
	StartsZero bool
}

// RenamesSince compares o with an earlier outline of its type, and returns the fields that may have been
// renamed. ignoresCase specifies whether the type's decoder ignores the case of names, as JSON's does.
//
// Swapping the two outlines finds the same pairs. So if one release may follow another, it may also
// precede it.
func (o Outline) RenamesSince(earlier Outline, ignoresCase bool) []Rename {
	s := renameSearch{was: earlier, now: o, ignoresCase: ignoresCase, visited: map[[2]int]bool{}}
	s.compareFields(earlier.Root, o.Root, "")
	return s.found
}

// renameSearch compares the structs that have the same location in two outlines.
type renameSearch struct {
	was, now    Outline
	ignoresCase bool
	visited     map[[2]int]bool // pairs of struct numbers in was and now
	found       []Rename
}

func (s *renameSearch) compareFields(was, now OutlineField, within string) {
	s.compareStructs(was.Struct, now.Struct, within)
	s.compareStructs(was.Key, now.Key, within+mapKeyName+".")
}

func (s *renameSearch) compareStructs(wasNumber, nowNumber int, within string) {
	pair := [2]int{wasNumber, nowNumber}
	if wasNumber < 1 || wasNumber > len(s.was.Structs) || nowNumber < 1 || nowNumber > len(s.now.Structs) || s.visited[pair] {
		return
	}
	s.visited[pair] = true
	was, now := s.was.Structs[wasNumber-1], s.now.Structs[nowNumber-1]
	gained := s.unknownTo(was, now.Fields)
	for _, lost := range s.unknownTo(now, was.Fields) {
		similar := slices.DeleteFunc(slices.Clone(gained), func(f OutlineField) bool { return f.Kind != lost.Kind })
		if len(similar) > 0 {
			f := similar[max(slices.IndexFunc(similar, func(f OutlineField) bool { return f.startsZero }), 0)]
			s.found = append(s.found, Rename{within, lost.Name, f.Name, f.startsZero})
		}
	}
	for _, f := range now.Fields {
		if at := s.counterpart(was, f); at >= 0 {
			s.compareFields(was.Fields[at], f, within+f.Name+".")
		}
	}
}

// unknownTo returns those of fields that the struct other neither has nor declares as removed.
func (s *renameSearch) unknownTo(other OutlineStruct, fields []OutlineField) []OutlineField {
	return slices.DeleteFunc(slices.Clone(fields), func(f OutlineField) bool {
		return s.counterpart(other, f) >= 0 || s.includes(other.Removed, f.Name)
	})
}

// counterpart returns the index of the field of other that is f under any of its names, or -1.
func (s *renameSearch) counterpart(other OutlineStruct, f OutlineField) int {
	if at := slices.IndexFunc(other.Fields, func(g OutlineField) bool { return g.Name == f.Name }); at >= 0 {
		return at
	}
	return slices.IndexFunc(other.Fields, func(g OutlineField) bool {
		ignoresCase := s.ignoresCase && !f.caseStrict && !g.caseStrict
		return ignoresCase && strings.EqualFold(g.Name, f.Name) || s.includes(g.Aliases, f.Name) || s.includes(f.Aliases, g.Name)
	})
}

func (s *renameSearch) includes(names []string, name string) bool {
	return slices.ContainsFunc(names, func(n string) bool { return n == name || s.ignoresCase && strings.EqualFold(n, name) })
}
