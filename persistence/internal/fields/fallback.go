package fields

import (
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"
)

// This file contains all heuristics that infer a field's meaning from its name. They apply to
// structs without a key. Don't change them: any change alters which stored fields survive in
// existing programs. A program that needs other results should declare a key.

// role classifies a struct field by how likely it is to identify its struct. A change of an
// identifying field suggests that the struct was replaced rather than edited. The order of the
// constants matters: higher values are stronger evidence.
type role uint8

const (
	attribute   role = iota // quantity, flag, status or collection; changes in ordinary edits
	timestamp               // time.Time field; may be edited, but also distinguishes log entries
	remark                  // note or description; identifies its struct only if nothing else does
	number                  // integer field that isn't named like a quantity
	serial                  // integer field that may identify its struct
	nested                  // field of struct or interface type
	text                    // string or bytes field that may identify its struct
	label                   // text field called Name or Title
	reference               // field that holds the id of something other than its struct
	ownID                   // field that holds its own struct's id
	declaredKey             // field with the tag `troupe:"key"`
)

// Words that determine a field's [role] when they are the last word of its name.
var (
	statusWords   = strings.Fields("status state")
	remarkWords   = strings.Fields("note comment description")
	serialWords   = strings.Fields("no nr num number code serial ref")
	quantityWords = strings.Fields("n count counter qty quantity amount total sum price cost fee balance stock size weight " +
		"score level priority rank limit max min value version age rate percent volume available pending remaining left")
)

// roleOf classifies the field sf of the struct type owner by its tag, name and type.
func roleOf(owner reflect.Type, sf reflect.StructField) role {
	name, word, t := strings.ToLower(sf.Name), lastWord(sf.Name), dereferenced(sf.Type)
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
	case slices.Contains(statusWords, word):
		return attribute
	case isInteger(t) && slices.Contains(serialWords, word):
		return serial
	case isInteger(t) && t != reflect.TypeFor[time.Duration]() && !isQuantity(word):
		return number
	case !isText(t):
		return attribute
	case slices.Contains(remarkWords, word):
		return remark
	case name == "name" || name == "title":
		return label
	}
	return text
}

// lastWord returns the last word of a Go name, in lower case.
func lastWord(name string) string {
	start, afterLower := 0, false
	for i, r := range name {
		if afterLower && unicode.IsUpper(r) {
			start = i
		}
		afterLower = unicode.IsLower(r)
	}
	return strings.ToLower(name[start:])
}

// isQuantity reports whether word, the last word of a field's name, suggests a quantity. Besides
// the listed words it accepts plurals, such as cents, and participles, such as reserved.
func isQuantity(word string) bool {
	isPlural := strings.HasSuffix(word, "s") && !strings.HasSuffix(word, "ss")
	isParticiple := strings.HasSuffix(word, "ed") && len(word) > len("bed")
	return isPlural || isParticiple || slices.Contains(quantityWords, word)
}

// settleRoles refines the guess of which fields act as a struct's id, by looking at all of its
// fields together; members lists them. It applies two rules in order:
//
//   - In a struct with several fields, an integer of unclear purpose counts as an id if it is the
//     first field, or if no other field looks like an id.
//   - If still no field looks like an id, free-text fields such as notes and descriptions are used
//     to identify the struct.
func settleRoles(members []*field) {
	members = slices.DeleteFunc(slices.Clone(members), func(f *field) bool { return f.embedded && f.kind == structure })
	identified := slices.ContainsFunc(members, (*field).mayIdentify)
	for i, f := range members {
		if f.role == number && (i == 0 || !identified) && len(members) > 1 {
			f.role, identified = serial, true
		}
	}
	for _, f := range members {
		if f.role == remark && !identified {
			f.role = text
		}
	}
}

// mayIdentify reports whether f may identify its struct, as an article number or a nested product
// identifies an order line.
func (f *field) mayIdentify() bool {
	hasName := slices.ContainsFunc(f.members, func(inner *field) bool { return inner.role >= label })
	return f.role == serial || f.role >= text || hasName
}

func isText(t reflect.Type) bool {
	return t.Kind() == reflect.String || (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem().Kind() == reflect.Uint8
}

func isInteger(t reflect.Type) bool { return t.Kind() >= reflect.Int && t.Kind() <= reflect.Uint64 }

// isNumberOrFlag reports whether t is a boolean, integer or floating-point type. Ordinary edits can
// reset such values to zero.
func isNumberOrFlag(t reflect.Type) bool { return t.Kind() <= reflect.Float64 }

// isCollection reports whether a type is that of a list or a map.
func isCollection(t reflect.Type) bool {
	return !isText(t) && (t.Kind() == reflect.Slice || t.Kind() == reflect.Array || t.Kind() == reflect.Map)
}
