package fields

import (
	"reflect"
	"slices"
	"strings"
	"time"
)

// role says what a change of a known field shows about its struct.
type role uint8

const (
	attribute   role = iota // a quantity, a flag, a status or a collection: it changes in an edit
	timestamp               // an attribute that also tells the entries of a log apart
	nested                  // a struct or a field of type any
	text                    // it may identify its struct
	label                   // a text that names its struct
	reference               // the id of something else
	ownID                   // the id of its struct
	declaredKey             // it has the tag
)

func declaresKey(sf reflect.StructField) bool {
	return slices.Contains(strings.Split(sf.Tag.Get("troupe"), ","), "key")
}

// roleOf returns the role of a field of the struct owner.
func roleOf(owner reflect.Type, sf reflect.StructField) role {
	name, t := strings.ToLower(sf.Name), dereferenced(sf.Type)
	subject, isID := strings.CutSuffix(strings.Replace(sf.Name, "Id", "ID", 1), "ID")
	switch {
	case declaresKey(sf):
		return declaredKey
	case slices.Contains([]string{"id", "uuid", "key", "sku"}, name):
		return ownID
	case isID && strings.HasSuffix(strings.ToLower(owner.Name()), strings.ToLower(subject)): // such as Task.TaskID
		return ownID
	case isID:
		return reference
	case t == reflect.TypeFor[time.Time]():
		return timestamp
	case t.Kind() == reflect.Struct || t.Kind() == reflect.Interface:
		return nested
	case !isText(t) || slices.Contains([]string{"status", "state", "note", "comment", "description"}, name):
		return attribute
	case name == "name" || name == "title":
		return label
	}
	return text
}

func isText(t reflect.Type) bool {
	return t.Kind() == reflect.String || (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem().Kind() == reflect.Uint8
}

func isInteger(t reflect.Type) bool { return t.Kind() >= reflect.Int && t.Kind() <= reflect.Uint64 }

// isNumberOrFlag reports whether ordinary edits take a value of the type back to zero.
func isNumberOrFlag(t reflect.Type) bool { return t.Kind() <= reflect.Float64 }
