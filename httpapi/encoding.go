package httpapi

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/codec"
)

// checkEncoding returns an error if the route fills a field that the command's registered encoding
// omits, wholly or in part, as codec.JSON does for the tag `json:"-"`. The route would work on one
// node, but an entity on another node would miss the value.
func (rt *route) checkEncoding() error {
	if rt.service.node == nil || rt.target.protocol == nil {
		return nil
	}
	in, sys := rt.input, rt.service.node.System()
	registered, err := sys.Registry().OfType(in.typ)
	if err != nil {
		return nil // the command may go to a local actor
	}
	filled := slices.Clone(in.setters)
	for _, p := range append(slices.Clone(in.parameters), rt.key.header) {
		if p != nil {
			filled = append(filled, setter{field: p.field.Name, typ: p.field.Type, index: p.field.Index})
		}
	}
	for _, f := range filled {
		pointer, fields := in.newValue()
		trial := encodingTrial{registered: registered, scope: sys.Scope(), command: pointer.Elem(), seen: map[reflect.Type]bool{}}
		if lost := trial.findLost(fields, f); lost != "" {
			return fmt.Errorf(`the field %s of %v would be lost between nodes: remove the tag "-" there, since the body can't set `+
				`the field anyway, or use a concrete type that the command's encoding sends`, lost, in.typ)
		}
	}
	return nil
}

// encodingTrial finds out whether one field of a command reaches another node. Tags alone don't
// tell, because a type may encode itself. So the trial sets one part of a sample command at a time,
// and watches whether the decoded command changes.
type encodingTrial struct {
	registered *codec.Type
	scope      codec.Scope
	command    reflect.Value
	seen       map[reflect.Type]bool // the types that have been examined, which ends recursion

	tried, arrived int    // the samples that were sent, and those that changed the decoded command
	omitted        string // the path of a part that has the tag "-", and of which nothing arrived
}

// findLost examines the field f of the command, whose struct is fields. It returns the path of what
// is lost, such as "Caller.Tenant", or "".
//
// A part without the tag "-" isn't reported. Registration refuses types that lose such parts, unless
// they encode themselves, and then a part may be derived or unused, like the RawPath of a url.URL.
func (t *encodingTrial) findLost(fields reflect.Value, f setter) string {
	variable := fields.FieldByIndex(f.index)
	value := variable
	if variable.Kind() == reflect.Interface && f.typ.Kind() != reflect.Interface {
		value = reflect.New(f.typ).Elem()
	}
	t.try(value, f.field, func() { variable.Set(value) })
	// Encodings simplify the value in an interface, for example from a struct to a map.
	if value.Type() != variable.Type() && !holds(t.receive(), f) {
		return f.field
	}
	tagged := false // types without a sample, such as netip.Addr, can only be judged by their tag
	for depth := range f.index {
		tagged = tagged || t.hasOmitTag(fields.Type().FieldByIndex(f.index[:depth+1]))
	}
	if t.arrived == 0 && (t.tried > 0 || tagged) {
		return f.field
	}
	return t.omitted
}

// holds reports whether the interface f of the received command, which may be invalid, contains a
// value of the type that the route has stored.
func holds(received reflect.Value, f setter) bool {
	if !received.IsValid() {
		return false
	}
	variable, err := reflect.Indirect(received).FieldByIndexErr(f.index)
	return err == nil && reflect.TypeOf(variable.Interface()) == f.typ
}

// try sends samples for the variable v, which is at path. store copies v into the command, which is
// needed within maps and interfaces, because their values can't be changed in place.
func (t *encodingTrial) try(v reflect.Value, path string, store func()) {
	store()
	before := t.receive()
	if v.Kind() == reflect.Bool {
		v.SetBool(true)
	} else if !setSample(v) {
		v.SetZero() // the sample may have been stored in part
		t.tryParts(v, path, store)
		return
	}
	store()
	if after := t.receive(); before.IsValid() && after.IsValid() {
		t.tried++
		if !reflect.DeepEqual(before.Interface(), after.Interface()) {
			t.arrived++
		}
	}
}

// tryParts is like try, but for the items or fields of v.
func (t *encodingTrial) tryParts(v reflect.Value, path string, store func()) {
	typ := v.Type()
	if t.seen[typ] {
		return
	}
	t.seen[typ] = true
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(typ.Elem()))
		t.try(v.Elem(), path, store)
	case reflect.Slice, reflect.Array:
		if v.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(typ, 1, 1))
		}
		if v.Len() > 0 {
			t.try(v.Index(0), path, store)
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(typ))
		item := reflect.New(typ.Elem()).Elem()
		t.try(item, path, func() { v.SetMapIndex(reflect.Zero(typ.Key()), item); store() })
	case reflect.Struct:
		for f, part := range v.Fields() {
			arrived := t.arrived
			switch {
			case f.IsExported():
				t.try(part, path+"."+f.Name, store)
			case f.Anonymous && f.Type.Kind() == reflect.Struct: // only its fields can be set
				t.tryParts(part, path, store)
			default: // registration has accepted the field as local data, such as a cache
				continue
			}
			if t.hasOmitTag(f) && t.arrived == arrived {
				t.omitted = path + "." + f.Name
			}
		}
	}
}

// hasOmitTag reports whether a tag excludes f from the command's encoding.
func (t *encodingTrial) hasOmitTag(f reflect.StructField) bool {
	return f.Tag.Get(t.registered.Encoding()) == "-"
}

// receive returns the command as another node would receive it. The result is invalid if the
// sample doesn't suit the encoding, in which case nothing can be concluded.
func (t *encodingTrial) receive() reflect.Value {
	payload, err := t.registered.Append(t.scope, nil, t.command.Interface())
	if err != nil {
		return reflect.Value{}
	}
	received, _ := t.registered.Decode(t.scope, payload)
	return reflect.ValueOf(received)
}
