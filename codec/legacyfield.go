package codec

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/vmihailenco/tagparser/v2"

	"github.com/troupe-go/troupe/internal/base/jsonrules"
)

// legacyLayout lists the fields of a struct in the legacy dialect. It differs from fieldsOf
// in the syntax of tags, and in which embedded structs are inlined.
type legacyLayout struct {
	list    []field          // the struct's fields, in the order in which they are written
	byName  map[string]field // fields by encoded name or alias, including the inlined structs
	asArray bool
}

func legacyLayoutOf(typ reflect.Type, around ...reflect.Type) *legacyLayout {
	l := &legacyLayout{byName: map[string]field{}}
	around = append(slices.Clone(around), typ)
	omit := false
	for i := range typ.NumField() {
		sf := typ.Field(i)
		tag := tagparser.Parse(sf.Tag.Get("msgpack"))
		if sf.Name == "_msgpack" {
			l.asArray, omit = tag.HasOption("as_array") || tag.HasOption("asArray"), tag.HasOption("omitempty")
		}
		if tag.Name == "-" || !sf.IsExported() && !sf.Anonymous {
			continue
		}
		f := field{
			name: cmp.Or(tag.Name, sf.Name), goName: sf.Name, typ: sf.Type, index: sf.Index,
			omitEmpty: omit || tag.HasOption("omitempty"), intern: tag.HasOption("intern"),
		}
		if !sf.Anonymous || tag.HasOption("noinline") || !l.inline(f, tag.HasOption("inline"), around) {
			l.list = append(l.list, f)
			if alias, ok := tag.Options["alias"]; ok {
				l.byName[alias] = f
			}
		}
		l.byName[f.name] = f
	}
	return l
}

// inline adds the fields of an embedded struct to l, and reports whether it did. It adds nothing if
// one of their names is already in use. If forced is set, it skips only the conflicting fields
// instead.
func (l *legacyLayout) inline(embedded field, forced bool, around []reflect.Type) bool {
	typ := embedded.typ
	if typ.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	if typ.Kind() != reflect.Struct || slices.Contains(around, typ) || !forced && (encodesItself(typ, "msgpack") || legacyFormat(typ) != nil) {
		return false
	}
	taken := func(f field) bool { return l.byName[f.name].typ != nil }
	inner := legacyLayoutOf(typ, around...).list
	if !forced && slices.ContainsFunc(inner, taken) {
		return false
	}
	for _, f := range slices.DeleteFunc(inner, taken) {
		f.index, f.goName = slices.Concat(embedded.index, f.index), embedded.goName+"."+f.goName
		l.list, l.byName[f.name] = append(l.list, f), f
	}
	return true
}

// legacyOnlyKeys returns the keys of a struct that only the legacy dialect writes.
func legacyOnlyKeys(s *packStruct) (keys []string) {
	for _, f := range legacyLayoutOf(s.typ).list {
		if s.byName[f.name] == nil {
			keys = append(keys, f.name)
		}
	}
	return keys
}

// encodesItself reports whether typ has an encoding method that the msgpack library or
// encoding/json would call. tag selects the library: "msgpack" or "json".
func encodesItself(typ reflect.Type, tag string) bool {
	if tag == "json" {
		return jsonrules.MethodsOf(typ).Has(jsonrules.Writers)
	}
	formats := []*format{&msgpackFormat, &marshalFormat, &binaryFormat, &textFormat}
	return slices.ContainsFunc(formats, func(f *format) bool {
		marshal := f.encode[len(f.encode)-1].by // the library doesn't call Append methods
		return typ.Implements(marshal) || reflect.PointerTo(typ).Implements(marshal)
	})
}

// checkLegacy returns an error if the legacy dialect can't encode typ. tag selects the encoding:
// "msgpack" or "json".
func checkLegacy(typ reflect.Type, tag string) error {
	return legacyCheck{tag, map[reflect.Type]bool{}}.visit(typ, typ.String())
}

type legacyCheck struct {
	tag  string
	seen map[reflect.Type]bool
}

func (c legacyCheck) visit(typ reflect.Type, path string) error {
	if c.seen[typ] || typ == reflect.TypeFor[time.Time]() || encodesItself(typ, c.tag) {
		return nil
	}
	c.seen[typ] = true
	switch typ.Kind() {
	case reflect.Chan, reflect.Func, reflect.UnsafePointer, reflect.Complex64, reflect.Complex128, reflect.Uintptr:
		return fmt.Errorf("%s is a %v and can't be encoded; leave it out with the tag `%s:\"-\"`", path, typ, c.tag)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return c.visit(typ.Elem(), path)
	case reflect.Map:
		return cmp.Or(c.visit(typ.Key(), path+" key"), c.visit(typ.Elem(), path))
	case reflect.Struct:
		return c.structure(typ, path)
	}
	return nil
}

func (c legacyCheck) structure(typ reflect.Type, path string) error {
	encoded, hidden := false, ""
	for i := range typ.NumField() {
		f := typ.Field(i)
		words := strings.Split(f.Tag.Get(c.tag), ",")
		switch t := (tagged{f, words[0], words[1:]}); {
		case t.name == "-" || f.Name == "_msgpack" || f.Name == "_":
			continue
		case !f.IsExported() && !f.Anonymous:
			hidden = f.Name
			continue
		case c.tag == "msgpack":
			if err := t.checkOptions(path, f.Type.Kind() == reflect.Struct); err != nil {
				return err
			}
		}
		encoded = true
		if err := c.visit(f.Type, path+"."+f.Name); err != nil {
			return err
		}
	}
	if !encoded && hidden != "" {
		return fmt.Errorf("%s has only unexported fields (%s), which would be lost on the way; export them", path, hidden)
	}
	return nil
}
