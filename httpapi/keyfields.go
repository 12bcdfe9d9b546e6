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
	notText      influence = iota // the field doesn't accept the sample, so nothing is known
	undetermined                  // CommandID panics on the sample
	noInfluence
	partOfKey
	wholeKey
)

// keyField is a field on which the key of a command depends.
type keyField struct {
	field
	influence influence
}

// keyFields returns the unbound text fields, including those in nested structs, on which the key of
// the input depends or may depend. The input must have a CommandID method.
func (in *input) keyFields() (keys []keyField) {
	for queue := slices.Clone(in.unbound); len(queue) > 0; queue = queue[1:] {
		switch f, influence := queue[0], in.influenceOf(queue[0]); {
		case influence == notText && f.Type.Kind() == reflect.Struct && f.jsonName != "":
			for _, inner := range fieldsOf(f.Type) {
				inner.Index = slices.Concat(f.Index, inner.Index)
				if !inner.readOnly && !inner.viaPointer {
					queue = append(queue, inner)
				}
			}
		case influence != notText && influence != noInfluence:
			keys = append(keys, keyField{f, influence})
		}
	}
	return keys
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
	before, _ := trialKey(pointer)
	if json.Unmarshal([]byte(`"`+sampleKey+`"`), fields.FieldByIndex(f.Index).Addr().Interface()) != nil {
		return notText
	}
	switch after, ok := trialKey(pointer); {
	case !ok:
		return undetermined
	case after == before:
		return noInfluence
	case after == sampleKey:
		return wholeKey
	}
	return partOfKey
}

// trialKey is like commandKey, but returns false if CommandID panics, as it may for a nil field.
func trialKey(pointer reflect.Value) (key string, ok bool) {
	defer func() { _ = recover() }()
	return commandKey(pointer), true
}

// commandKey returns the key of the command that pointer points to, which must have an id.
func commandKey(pointer reflect.Value) string {
	if pointer.Elem().Kind() == reflect.Pointer {
		pointer = pointer.Elem()
	}
	return pointer.Interface().(persistence.Identified).CommandID().Key
}
