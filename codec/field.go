package codec

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// field is a field of a struct as encoded in msgpack.
type field struct {
	name, alias string
	head        []byte // the field's name, already encoded as a msgpack string
	goName      string
	typ         reflect.Type
	index       []int // field indexes from the outermost struct down to this field
	omitEmpty   bool
	// intern is set if the field has the tag option intern, which affects only the legacy dialect.
	intern   bool
	pointers bool // whether the field is reached through an embedded pointer
	// marker is set if the field is an embedded empty struct, such as actor.Returns, in a struct
	// that is encoded as a map. Such a field isn't written, but decoders accept it. In a struct
	// that is encoded as an array, the field keeps its position and marker is false.
	marker bool
}

// fieldsOf lists the encoded fields of a struct, including those of embedded structs. It
// refuses a struct that would lose data.
func fieldsOf(typ reflect.Type, path string) (list []field, asArray bool, err error) {
	c := &fieldCollector{path: path, taken: map[string]string{}}
	list, err = c.collect(typ, []reflect.Type{typ})
	if err != nil {
		return nil, false, err
	}
	if len(list) == 0 && c.hidden != "" {
		return nil, false, fmt.Errorf("%s has only unexported fields (%s), which would be lost on the way; export them, or give the type AppendWire and DecodeWire", path, c.hidden)
	}
	if c.hidden != "" {
		return nil, false, fmt.Errorf("%s has the unexported field %s, which would be lost on the way; export it, leave it out with the tag `msgpack:\"-\"`, "+
			"or give the type AppendWire and DecodeWire", path, c.hidden)
	}
	for i := range list {
		if c.asArray && list[i].pointers {
			return nil, false, fmt.Errorf("%s travels as an array and embeds a pointer, which may be nil; embed the struct itself", path)
		}
		list[i].marker = list[i].marker && !c.asArray
		list[i].head = appendString(nil, list[i].name)
	}
	return list, c.asArray, nil
}

// fieldCollector lists the encoded fields of a struct, and detects duplicate names and unexported
// fields.
type fieldCollector struct {
	path    string
	taken   map[string]string // Go field name for each encoded name already in use
	hidden  string            // name of an unexported field that would be lost; empty if none
	asArray bool
	omit    bool // whether omitempty applies to all fields of the struct
}

type tagged struct {
	reflect.StructField
	name    string
	options []string
}

func (t *tagged) has(option string) bool { return slices.Contains(t.options, option) }

// checkOptions refuses tag options that don't apply to a field.
func (t *tagged) checkOptions(path string, canInline bool) error {
	switch {
	case t.has("intern") && t.Type.Kind() != reflect.String && t.Type.Kind() != reflect.Interface:
		return fmt.Errorf("%s.%s: the tag option intern is for strings only", path, t.Name)
	case t.has("inline") && !canInline:
		return fmt.Errorf("%s.%s: the tag option inline is for embedded structs only", path, t.Name)
	}
	return nil
}

// tags returns the fields of typ with their parsed msgpack tags, except blank fields and those
// tagged "-". If typ is the outermost struct, it also records the options of its _msgpack field in
// c.
func (c *fieldCollector) tags(typ reflect.Type, outermost bool) ([]tagged, error) {
	var all []tagged
	for i := range typ.NumField() {
		f := typ.Field(i)
		words := strings.Split(f.Tag.Get("msgpack"), ",")
		t := tagged{f, words[0], words[1:]}
		switch {
		case f.Name == "_msgpack":
			if outermost {
				c.asArray, c.omit = t.has("as_array") || t.has("asArray"), t.has("omitempty")
			}
			continue
		case t.name == "-" || f.Name == "_":
			continue
		}
		if err := t.checkOptions(c.path, f.Anonymous && structBehind(f.Type) != nil || !f.Anonymous && f.Type.Kind() == reflect.Struct); err != nil {
			return nil, err
		}
		all = append(all, t)
	}
	return all, nil
}

// structBehind returns the struct type of an embedded field, also behind a pointer. It
// returns nil for other types, and for structs that aren't encoded field by field.
func structBehind(typ reflect.Type) reflect.Type {
	if typ.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	if typ.Kind() != reflect.Struct || typ == reflect.TypeFor[time.Time]() {
		return nil
	}
	if own, err := msgpackPair(typ); own != nil || err != nil {
		return nil
	}
	return typ
}

// collect lists the encoded fields of typ. The fields of an embedded struct are inlined, unless one
// of their names is already in use; the embedded struct is then encoded as a single field. around
// lists typ and the structs that embed it, to stop cycles.
func (c *fieldCollector) collect(typ reflect.Type, around []reflect.Type) ([]field, error) {
	all, err := c.tags(typ, len(around) == 1)
	if err != nil {
		return nil, err
	}
	for i := range all {
		if t := &all[i]; !t.Anonymous {
			if !t.IsExported() {
				c.hidden = t.Name
				continue
			}
			if err := c.take(t, t.nameOnWire()); err != nil {
				return nil, err
			}
		}
	}
	var list []field
	for i := range all {
		t := &all[i]
		f := field{name: t.nameOnWire(), goName: t.Name, typ: t.Type, index: t.Index, omitEmpty: c.omit || t.has("omitempty"), intern: t.has("intern")}
		for _, o := range t.options {
			if alias, ok := strings.CutPrefix(o, "alias:"); ok {
				f.alias = alias
			}
		}
		switch {
		case !t.Anonymous && t.IsExported():
			list = append(list, f)
		case t.Anonymous:
			inner, err := c.embedded(t, f, around)
			if err != nil {
				return nil, err
			}
			list = append(list, inner...)
		}
	}
	return list, nil
}

func (t *tagged) nameOnWire() string {
	if t.name == "" {
		return t.Name
	}
	return t.name
}

func (c *fieldCollector) take(t *tagged, name string) error {
	if other, ok := c.taken[name]; ok {
		return fmt.Errorf("%s: the fields %s and %s both travel as %q; give one of them another name with a tag", c.path, other, t.Name, name)
	}
	c.taken[name] = t.Name
	return nil
}

// embedded returns the fields to encode for the embedded field f: its inlined fields if possible,
// and otherwise f itself.
func (c *fieldCollector) embedded(t *tagged, f field, around []reflect.Type) ([]field, error) {
	inner, pointer := structBehind(t.Type), t.Type.Kind() == reflect.Pointer
	switch {
	case pointer && !t.IsExported():
		return nil, fmt.Errorf("%s embeds a pointer to the unexported struct %v, which no decoder can set; embed the struct itself, or name the field", c.path, t.Type.Elem())
	case inner == nil && !t.IsExported():
		if _, err := msgpackPair(t.Type); err != nil {
			return nil, fmt.Errorf("%s.%s: %w", c.path, t.Name, err)
		}
		c.hidden = t.Name
		return nil, nil
	}
	if inner != nil && !t.has("noinline") && !slices.Contains(around, inner) {
		list, ok, err := c.inlined(inner, around)
		f.marker = !pointer && t.name == "" && inner.Size() == 0
		if err != nil || ok {
			for i := range list {
				list[i].index = slices.Concat(f.index, list[i].index)
				list[i].goName = t.Name + "." + list[i].goName
				list[i].pointers = list[i].pointers || pointer
				if list[i].pointers {
					list[i].omitEmpty, list[i].marker = false, false // at least one field must be sent to show that the pointer isn't nil
				}
			}
			return list, err
		}
	}
	return []field{f}, c.take(t, f.name)
}

// inlined returns the fields of the embedded struct inner, for encoding as fields of the outer
// struct. ok is false if one of their names is already in use, or inner has no fields.
func (c *fieldCollector) inlined(inner reflect.Type, around []reflect.Type) (list []field, ok bool, err error) {
	in := &fieldCollector{path: c.path + "." + inner.Name(), taken: map[string]string{}}
	if list, err = in.collect(inner, append(slices.Clone(around), inner)); err != nil {
		return nil, false, err
	}
	if in.hidden != "" {
		c.hidden = inner.Name() + "." + in.hidden
	}
	for i := range list {
		if _, ok := c.taken[list[i].name]; ok {
			return nil, false, nil
		}
	}
	for i := range list {
		c.taken[list[i].name] = list[i].goName
	}
	return list, len(list) > 0 || in.hidden != "", nil
}
