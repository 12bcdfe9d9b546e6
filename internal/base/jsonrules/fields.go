package jsonrules

import (
	"cmp"
	"encoding/json/jsontext"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// Role specifies what encoding/json does with a field.
type Role uint8

// The roles of fields. The JSON contains the data of the first three.
const (
	// Member is a field that is written under its name.
	Member Role = iota
	// Embedded is a struct whose fields become members of the enclosing object, through Go's embedding
	// or the option embed. Its own methods aren't called.
	Embedded
	// Collector is a map or a jsontext.Value with the option embed. It holds the members of the
	// enclosing object that match no field. Its own methods aren't called.
	Collector
	// Ignored is a field with the tag "-".
	Ignored
	// Unexported is a field that encoding/json can't reach.
	Unexported
	// Shadowed is a field that would be a Member or a Collector, if there weren't another one with its name.
	Shadowed
	// Repeated is an embedded struct that is left out, because it embeds itself, or the struct around it
	// has been embedded before.
	Repeated
)

// Field is a field of a struct, or of a struct that it embeds. Its Index starts at the outermost struct.
type Field struct {
	reflect.StructField
	JSON     Tag
	JSONName string // name of the field's member; empty for a Collector, even a shadowed one
	Role     Role
	Outer    *Field // the Embedded field that contains this one; nil in the outermost struct
}

// FieldOf describes a field by itself. Only [Fields] can tell whether it is Shadowed or Repeated.
func FieldOf(sf reflect.StructField) Field {
	tag, inner := ParseTag(sf.Tag), Indirect(sf.Type)
	f := Field{StructField: sf, JSON: tag, JSONName: cmp.Or(tag.Name, sf.Name)}
	isStruct := inner.Kind() == reflect.Struct
	switch {
	case tag.Ignored:
		f.Role = Ignored
	case !sf.IsExported() && !(sf.Anonymous && isStruct):
		f.Role = Unexported
	case tag.Name == "" && (tag.Embed || sf.Anonymous && isStruct):
		f.JSON = Tag{Embed: tag.Embed} // other options are dropped, even if the type can't be embedded
		if isStruct {
			f.Role = Embedded
		} else if canCollect(inner) {
			f.Role, f.JSONName = Collector, ""
		}
	case !sf.IsExported() && (MethodsOf(inner) != 0 || tag.OmitZero && reflect.PointerTo(inner).Implements(reflect.TypeFor[zeroer]())):
		f.Role = Unexported // reflection can't call the methods of an unexported field
	}
	return f
}

func canCollect(t reflect.Type) bool {
	return t == reflect.TypeFor[jsontext.Value]() ||
		t.Kind() == reflect.Map && t.Key().Kind() == reflect.String && implementedBy(reflect.PointerTo(t.Key())) == 0
}

// Indirect returns the type that a field of type t would embed: T for *T, and otherwise t.
func Indirect(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer && t.Name() == "" {
		return t.Elem()
	}
	return t
}

// fieldCache maps a reflect.Type to the result of Fields.
var fieldCache concurrent.Map

// Fields lists all fields of the struct type t, in the order of their declarations. Each Embedded field
// is followed by the fields within it. The caller must not change the result.
func Fields(t reflect.Type) []*Field {
	if known, ok := fieldCache.Load(t); ok {
		return known.([]*Field)
	}
	all := byDepth(t)
	markShadowed(all)
	slices.SortFunc(all, func(a, b *Field) int { return slices.Compare(a.Index, b.Index) })
	known, _ := fieldCache.LoadOrStore(t, all)
	return known.([]*Field)
}

// byDepth lists the fields of t, with the least nested ones first. That order matters: if a struct is
// embedded several times, encoding/json follows the structs that it embeds only in the first.
func byDepth(t reflect.Type) (all []*Field) {
	for sf := range t.Fields() {
		all = append(all, new(FieldOf(sf)))
	}
	first := map[reflect.Type]*Field{}
	for i := 0; i < len(all); i++ { // the loop extends the list
		f, inner := all[i], Indirect(all[i].Type)
		if f.Role != Embedded {
			continue
		}
		isInItself := inner == t || f.IsWithin(func(outer *Field) bool { return Indirect(outer.Type) == inner })
		if isInItself || f.Outer != nil && first[Indirect(f.Outer.Type)] != f.Outer {
			f.Role = Repeated
			continue
		}
		first[inner] = cmp.Or(first[inner], f)
		for sf := range inner.Fields() {
			part := FieldOf(sf)
			part.Index, part.Outer = slices.Concat(f.Index, sf.Index), f
			all = append(all, &part)
		}
	}
	return all
}

// markShadowed leaves each name to at most one field. The least nested field wins, and then the one
// whose tag has the name. After a tie, no field has the name.
func markShadowed(all []*Field) {
	rivals := map[string][]*Field{}
	for _, f := range all {
		if f.Role == Member || f.Role == Collector {
			rivals[f.JSONName] = append(rivals[f.JSONName], f)
		}
	}
	for _, f := range all {
		prevails := func(rival *Field) bool {
			deeper := len(f.Index) - len(rival.Index)
			return rival != f && (deeper > 0 || deeper == 0 && (rival.JSON.Name != "" || f.JSON.Name == ""))
		}
		if (f.Role == Member || f.Role == Collector) && slices.ContainsFunc(rivals[f.JSONName], prevails) {
			f.Role = Shadowed
		}
	}
}

// IsWithin reports whether one of the embedded structs around f matches.
func (f *Field) IsWithin(matches func(outer *Field) bool) bool {
	return f.Outer != nil && (matches(f.Outer) || f.Outer.IsWithin(matches))
}

// ViaPointer reports whether f is reached through an embedded pointer, which may be nil.
func (f *Field) ViaPointer() bool {
	return f.IsWithin(func(outer *Field) bool { return outer.Type.Kind() == reflect.Pointer })
}

// Path returns the Go names that lead from the outermost struct to f, such as "Customer.ID".
func (f *Field) Path() string {
	if f.Outer == nil {
		return f.Name
	}
	return f.Outer.Path() + "." + f.Name
}

// HasValue reports whether the JSON contains the value of f as such, unless [Field.Omits] it.
func (f *Field) HasValue() bool { return f.Role == Member || f.Role == Collector }

// Matches reports whether the decoder may store the member with the given name in a field named
// fieldName. It prefers a field whose name is equal.
func Matches(name, fieldName string, caseStrict bool) bool {
	return name == fieldName || !caseStrict && strings.EqualFold(name, fieldName)
}

// IsQuoted reports whether the option string puts the JSON of f into a string.
func (f *Field) IsQuoted() bool {
	t := f.Type
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return f.JSON.String && (t.Kind() <= reflect.Float64 || t.Kind() == reflect.String) && !MethodsOf(t).Has(Writers)
}

// MayBeOmitted reports whether the field has the option omitempty or omitzero.
func (t Tag) MayBeOmitted() bool { return t.OmitEmpty || t.OmitZero }

// Omits reports whether the option omitempty or omitzero leaves out v, the value of f.
func (f *Field) Omits(v reflect.Value) bool {
	return f.JSON.OmitEmpty && isEmpty(v) || f.JSON.OmitZero && isZero(v)
}

// UsesIsZero reports whether a method of the field's type decides whether it is omitted.
func (f *Field) UsesIsZero() bool {
	method := reflect.TypeFor[zeroer]()
	return f.JSON.OmitZero && (f.Type.Implements(method) || reflect.PointerTo(f.Type).Implements(method))
}

func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Array, reflect.Map, reflect.Slice, reflect.String:
		return v.Len() == 0
	case reflect.Struct:
		return false
	}
	return v.IsZero()
}

type zeroer interface{ IsZero() bool }

// isZero uses the IsZero method of v, if there is one. If that method panics, isZero returns true, so
// that a value that may be meant to be omitted isn't displayed.
func isZero(v reflect.Value) (zero bool) {
	defer func() { zero = recover() != nil || zero }()
	switch k := v.Kind(); {
	case k != reflect.Pointer && k != reflect.Interface && reflect.PointerTo(v.Type()).Implements(reflect.TypeFor[zeroer]()):
		v = Addressable(v).Addr()
	case !v.Type().Implements(reflect.TypeFor[zeroer]()) || v.IsNil():
		return v.IsZero()
	case k == reflect.Interface && v.Elem().Kind() == reflect.Pointer && v.Elem().IsNil():
		return true
	}
	return v.Interface().(zeroer).IsZero()
}
