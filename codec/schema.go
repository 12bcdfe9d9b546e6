package codec

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/base/jsonrules"
	"github.com/troupe-go/troupe/internal/wire"
)

// Field is a field of an encoded message, as listed in a schema.
type Field struct {
	// Name is the path to the field, such as "order.lines[].price": "[]" stands for the
	// elements of a slice, "{}" for the values of a map.
	Name string
	// Kind is a Go kind, "time", "bytes", "slice", "map", "struct", "any", or "encoded" for
	// a type that encodes itself. Where a type contains itself, Kind is "as" and the name of the
	// enclosing field with that type.
	Kind string
	// Optional indicates that the field is omitted if it is zero or nil.
	Optional bool
}

// Describer is implemented by a [Serializer] that knows the fields of its types.
type Describer interface {
	// Fields returns the fields of a type, always in the same order.
	Fields(typ reflect.Type) []Field
}

const schemaHead = "troupe schema 1"

// Schema describes all registered types as text, except the basic ones such as string and int.
// There is a line for each type with its encoding and options, followed by a line for each of its
// fields. The text depends only on the registrations, so you can keep it in a file and compare it
// with [Changes]. testkit.Schema does both.
func (r *Registry) Schema() string {
	var b strings.Builder
	b.WriteString(schemaHead + "\n")
	for _, t := range r.types() {
		if t.id == wire.EncodingBasic {
			continue
		}
		b.WriteString("\n" + t.name + " " + t.how)
		if t.control {
			b.WriteString(" control")
		}
		if t.demands != 0 {
			fmt.Fprintf(&b, " demands=%v", t.demands)
		}
		if t.sizeMax != sizeMaxDefault {
			fmt.Fprintf(&b, " max=%d", t.sizeMax)
		}
		for _, a := range slices.Sorted(slices.Values(t.aliases)) {
			b.WriteString(" alias=" + a)
		}
		b.WriteString("\n")
		for _, f := range t.Fields() {
			b.WriteString("\t" + f.Name + " " + f.Kind)
			if f.Optional {
				b.WriteString(" optional")
			}
			b.WriteString("\n")
		}
	}
	return b.String()
}

// Fields returns the encoded fields of a type, outer ones before inner ones. Types that
// encode themselves have none.
func (t *Type) Fields() []Field {
	if d, ok := t.by.(Describer); ok {
		return d.Fields(t.goType)
	}
	legacy := t.dialect == DialectLegacy
	switch t.id {
	case wire.EncodingMsgpack:
		return describe(t.goType, "msgpack", msgpackPair, legacy)
	case wire.EncodingJSON:
		return describe(t.goType, "json", func(typ reflect.Type) (*pair, error) { return jsonPair(jsonrules.Place{Type: typ}) }, legacy)
	}
	return nil
}

// description collects the fields of one type for a schema.
type description struct {
	tag    string
	legacy bool // whether to list the fields as release 0.1 encoded them
	pair   func(reflect.Type) (*pair, error)
	fields []Field
	busy   map[reflect.Type]string // field path of each enclosing struct type, to detect recursion
}

// own reports whether values of a type encode themselves.
func (d *description) own(typ reflect.Type) bool {
	if d.legacy {
		return encodesItself(typ, d.tag)
	}
	own, _ := d.pair(typ)
	return own != nil || typ == reflect.TypeFor[time.Time]()
}

func describe(typ reflect.Type, tag string, pair func(reflect.Type) (*pair, error), legacy bool) []Field {
	d := &description{tag: tag, legacy: legacy, pair: pair, busy: map[reflect.Type]string{}}
	typ = withoutPointers(typ)
	if typ.Kind() == reflect.Struct && !d.own(typ) {
		d.structure("", typ)
	} else {
		d.value(".", typ, false, map[reflect.Type]string{})
	}
	return d.fields
}

// withoutPointers returns the type that typ points to, through any number of pointers. The result
// is a pointer only if there is no such type, as with "type P *P".
func withoutPointers(typ reflect.Type) reflect.Type {
	var seen []reflect.Type
	for typ.Kind() == reflect.Pointer && !slices.Contains(seen, typ) {
		seen, typ = append(seen, typ), typ.Elem()
	}
	return typ
}

// value adds a schema entry for the field with the given name and type, followed by entries for its
// elements or nested fields.
//
// containers holds the paths of the maps, slices and arrays between the innermost struct and this
// value. It ends the recursion of a type such as "type Tree map[string]Tree". Containers outside
// that struct are left out, because a recursion through a struct must end at the struct: the
// schemas that users have saved describe it that way.
func (d *description) value(name string, typ reflect.Type, optional bool, containers map[reflect.Type]string) {
	typ, optional = withoutPointers(typ), optional || typ.Kind() == reflect.Pointer
	add := func(kind string) { d.fields = append(d.fields, Field{name, kind, optional}) }
	switch {
	case typ == reflect.TypeFor[time.Time]():
		add("time")
	case d.own(typ):
		add("encoded")
	case d.busy[typ] != "":
		add("as " + d.busy[typ])
	case containers[typ] != "":
		add("as " + containers[typ])
	default:
		d.compound(name, typ, add, containers)
	}
}

func (d *description) compound(name string, typ reflect.Type, add func(kind string), containers map[reflect.Type]string) {
	switch typ.Kind() {
	case reflect.Interface:
		add("any")
	case reflect.Slice, reflect.Array:
		if typ.Elem().Kind() == reflect.Uint8 {
			add("bytes")
			return
		}
		add("slice")
		containers[typ] = name
		d.value(name+"[]", typ.Elem(), false, containers)
	case reflect.Map:
		add("map of " + typ.Key().Kind().String())
		containers[typ] = name
		d.value(name+"{}", typ.Elem(), false, containers)
	case reflect.Struct:
		add("struct")
		d.busy[typ] = name
		d.structure(name+".", typ)
		delete(d.busy, typ)
	default:
		add(typ.Kind().String())
	}
}

// structure adds the fields of a struct, with a prefix before their names. around lists the
// structs that embed typ.
func (d *description) structure(prefix string, typ reflect.Type, around ...reflect.Type) {
	if prefix == "" {
		d.busy[typ] = "."
	}
	if d.tag == "msgpack" {
		d.packed(prefix, typ)
		return
	}
	around = append(slices.Clip(around), typ)
	for sf := range typ.Fields() {
		switch f, inner := jsonrules.FieldOf(sf), jsonrules.Indirect(sf.Type); {
		case f.Role == jsonrules.Ignored || f.Role == jsonrules.Unexported:
		case f.Role == jsonrules.Embedded && d.inlined(inner) && !slices.Contains(around, inner):
			d.structure(prefix, inner, around...)
		default:
			d.value(prefix+cmp.Or(f.JSONName, f.Name), f.Type, f.JSON.MayBeOmitted(), map[reflect.Type]string{})
		}
	}
}

// packed adds the fields of struct typ as msgpack encodes them, with prefix before their names.
func (d *description) packed(prefix string, typ reflect.Type) {
	list, asArray, _ := fieldsOf(typ, "") // fails only for types in the legacy dialect
	if d.legacy {
		layout := legacyLayoutOf(typ)
		list, asArray = layout.list, layout.asArray
	}
	for i, f := range list {
		if f.marker {
			continue
		}
		name := f.name
		if asArray {
			name = fmt.Sprintf("%d:%s", i, name)
		}
		d.value(prefix+name, f.typ, f.omitEmpty || f.pointers, map[reflect.Type]string{})
	}
}

// inlined reports whether the fields of an embedded struct are listed as fields of the
// outer struct.
func (d *description) inlined(typ reflect.Type) bool {
	return !d.own(typ) && d.busy[typ] == ""
}
