package jsonrules

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
)

// Marshal returns the JSON of a program's value for a receiver outside the cluster, such as an HTTP
// client. Unlike json.Marshal, it fails instead of writing {} for a struct that has data. It also encodes
// v through a pointer, so that methods with pointer receivers are called, which may hide a secret.
func Marshal(v any) ([]byte, error) {
	body, err := json.Marshal(PointerTo(v))
	if err != nil {
		return nil, err
	}
	// A search through interfaces costs as much as the encoding, so it needs a reason.
	if found, open := blanks.InType(reflect.TypeOf(v)); found != nil || open && bytes.Contains(body, []byte("{}")) {
		err = ErrBlank(blanks.InValue(v))
	}
	return body, err
}

// PointerTo returns a pointer to a copy of v, or nil if v is nil.
func PointerTo(v any) any {
	if v == nil {
		return nil
	}
	return Addressable(reflect.ValueOf(v)).Addr().Interface()
}

// CheckType returns an error if [Marshal] would refuse values of type t, which may be nil. open reports
// whether t has interfaces, whose values only Marshal can check.
func CheckType(t reflect.Type) (open bool, err error) {
	found, open := blanks.InType(t)
	return open, ErrBlank(found)
}

var blanks = Search{Visit: Blank}

// Blank is the Visit function of a [Search] for structs that have data, none of which is in their JSON.
// A struct with Go's own embedding isn't judged by itself, since that often only supplies methods.
func Blank(p Place) Step {
	if p.Writers() != 0 || p.Inlined != nil && p.Inlined.Anonymous && p.Inlined.Role == Embedded {
		return Skip
	}
	if p.Type.Kind() != reflect.Struct || !holdsData(p.Type) {
		return Descend
	}
	fields := Fields(p.Type)
	// The tag "-" shows that the struct's author has considered its JSON.
	isDeclared := func(f *Field) bool { return f.HasValue() || f.Role == Ignored && holdsData(f.Type) }
	if slices.ContainsFunc(fields, isDeclared) || !slices.ContainsFunc(fields, isLost) {
		return Descend
	}
	return Found
}

// isLost reports whether f has data that the JSON lacks, although no tag asks for that.
func isLost(f *Field) bool {
	isInLock := f.IsWithin(func(outer *Field) bool { return !holdsData(Indirect(outer.Type)) })
	return (f.Role == Unexported || f.Role == Shadowed) && f.Name != "_" && holdsData(f.Type) && !isInLock
}

// holdsData returns false for the types that a receiver can't miss: empty ones, locks, functions and
// channels, and generated protobuf messages without fields, which have only their library's bookkeeping.
func holdsData(t reflect.Type) bool {
	switch {
	case t.Size() == 0 || t.Kind() == reflect.Func || t.Kind() == reflect.Chan:
		return false
	case t.PkgPath() == "sync":
		return t.Name() == "Map"
	case t.Kind() == reflect.Struct && t.Field(0).Type.PkgPath() == "google.golang.org/protobuf/internal/impl":
		for f := range t.Fields() {
			if f.Name != "state" && f.Name != "sizeCache" && f.Name != "unknownFields" {
				return true
			}
		}
		return false
	}
	return true
}

// ErrBlank returns the error for a type that a search with [Blank] has found, or nil if t is nil.
func ErrBlank(t reflect.Type) error {
	switch {
	case t == nil:
		return nil
	case MethodsOf(t).Has(Writers):
		return fmt.Errorf("the JSON of a %v would lack its data, because encoding/json doesn't call the type's method there: "+
			"use a pointer to it in a map or an interface, and don't give its field the option embed", t)
	}
	return fmt.Errorf("the JSON of a %v would be {}, because encoding/json sees none of its fields: "+
		"give the type a MarshalText or MarshalJSON method, send another type, or leave it out with the tag `json:\"-\"`", t)
}
