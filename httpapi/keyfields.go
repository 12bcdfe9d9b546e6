package httpapi

import (
	"encoding/json"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/persistence"
)

// A command's CommandID is an arbitrary method. To learn which fields determine its key, this file
// calls it on sample commands, sets one field at a time, and watches the result.

// sampleKey is a text that both strings and the usual UUID types accept.
const sampleKey = "7d9f4c1e-52b3-4a86-9e0d-3c6b1f8a2e54"

// influence describes how a field affects the key of a command.
type influence int

const (
	unsampled    influence = iota // the field isn't a text, a number or a time, so nothing is known
	undetermined                  // CommandID panics on the sample
	noInfluence
	partOfKey
	wholeKey
)

// keyField is a field on which the key of a command depends.
type keyField struct {
	field
	influence influence
	bound     *parameter // the parameter to which a tag binds the field, if any
}

// keyFields returns the fields that a client may omit, and on which the id of the input depends or
// may depend. That includes fields in nested structs. The input must have a CommandID method.
func (in *input) keyFields() (keys []keyField) {
	for _, p := range in.parameters {
		if place, _ := parameterTag(p.field); place == inQuery || place == inHeader {
			keys = append(keys, keyField{p.field, in.influenceOf(p.field), p})
		}
	}
	for queue := slices.Clone(in.unbound); len(queue) > 0; queue = queue[1:] {
		f := keyField{field: queue[0], influence: in.influenceOf(queue[0])}
		keys = append(keys, f)
		if f.influence != unsampled || f.Type.Kind() != reflect.Struct || f.jsonName == "" {
			continue
		}
		for _, inner := range fieldsOf(f.Type) {
			inner.Index = slices.Concat(f.Index, inner.Index)
			optionalNumber := f.Type == reflect.TypeFor[persistence.CommandID]() && inner.Name == "Number"
			if !inner.readOnly && !inner.viaPointer && !optionalNumber {
				queue = append(queue, inner)
			}
		}
	}
	return slices.DeleteFunc(keys, func(f keyField) bool { return f.influence == unsampled || f.influence == noInfluence })
}

// acceptsHeader reports whether an arbitrary idempotency key may fill f, the only field on which
// the command's id depends. If a mere part of the key is required in the body or hidden from it,
// such as the order in "ship/" + Order, that part has a meaning of its own.
func (f keyField) acceptsHeader() bool {
	if f.bound != nil || !setSampleText(reflect.New(f.Type).Elem()) {
		return false
	}
	return f.influence == wholeKey || !f.isRequired() && f.jsonName != ""
}

func (f keyField) location() string {
	if f.bound != nil {
		return f.bound.location()
	}
	return "body." + f.jsonName
}

// setSampleText stores sampleKey in a variable, and reports whether its type allows that.
func setSampleText(variable reflect.Value) bool { return setJSON(variable, `"`+sampleKey+`"`) }

// setSample is like setSampleText, but also accepts a variable for a number or a time.
func setSample(variable reflect.Value) bool {
	return setSampleText(variable) || setJSON(variable, `7`) || setJSON(variable, `"2031-07-09T10:11:12Z"`) || setJSON(variable, `"2031-07-09"`)
}

// setJSON decodes a sample into a variable, and reports whether its type accepts the sample. An
// UnmarshalJSON method may panic on a value of a kind that it doesn't expect.
func setJSON(variable reflect.Value, sample string) bool {
	defer func() { _ = recover() }()
	return json.Unmarshal([]byte(sample), variable.Addr().Interface()) == nil
}

func (in *input) influenceOf(f field) influence {
	pointer, fields := in.newValue()
	for _, s := range in.setters { // CommandID may rely on what the server sets
		switch v := fields.FieldByIndex(s.index); v.Kind() {
		case reflect.Pointer:
			v.Set(reflect.New(v.Type().Elem()))
		case reflect.String:
			v.SetString("sample")
		}
	}
	before, _ := trialID(pointer)
	if !setSample(fields.FieldByIndex(f.Index)) {
		return unsampled
	}
	switch after, ok := trialID(pointer); {
	case !ok:
		return undetermined
	case after == before:
		return noInfluence
	case after.Key == sampleKey:
		return wholeKey
	}
	return partOfKey
}

// trialID is like commandID, but returns false if CommandID panics, as it may for a nil field.
func trialID(pointer reflect.Value) (id persistence.CommandID, ok bool) {
	defer func() { _ = recover() }()
	return commandID(pointer), true
}

// commandID returns the id of the command that pointer points to, which must have one.
func commandID(pointer reflect.Value) persistence.CommandID {
	if pointer.Elem().Kind() == reflect.Pointer {
		pointer = pointer.Elem()
	}
	return pointer.Interface().(persistence.Identified).CommandID()
}
