package fields

import (
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"
)

// This file has every rule that reads meaning into the name of a field. The rules apply to structs that no key identifies.
// They are frozen, because any change alters which stored fields survive in existing programs: declare a key instead.

// role says what a change of a known field shows about its struct.
type role uint8

const (
	attribute   role = iota // a quantity, a flag, a status or a collection: it changes in an edit
	timestamp               // an attribute that also tells the entries of a log apart
	remark                  // a text that is an attribute, unless nothing else describes its struct
	number                  // an integer that isn't named like a quantity
	serial                  // an integer that may identify its struct
	nested                  // a struct or a field of type any
	text                    // it may identify its struct
	label                   // a text that names its struct
	reference               // the id of something else
	ownID                   // the id of its struct
	declaredKey             // it has the tag
)

// These words end the names of fields.
var (
	statusWords   = strings.Fields("status state")
	remarkWords   = strings.Fields("note comment description")
	serialWords   = strings.Fields("no nr num number code serial ref")
	quantityWords = strings.Fields("n count counter qty quantity amount total sum price cost fee balance stock size weight " +
		"score level priority rank limit max min value version age rate percent volume available pending remaining left")
)

// roleOf returns the role of a field of the struct owner.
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

// isQuantity also accepts plurals, such as Cents, and participles, such as Reserved.
func isQuantity(word string) bool {
	isPlural := strings.HasSuffix(word, "s") && !strings.HasSuffix(word, "ss")
	isParticiple := strings.HasSuffix(word, "ed") && len(word) > len("bed")
	return isPlural || isParticiple || slices.Contains(quantityWords, word)
}

// settleRoles decides the roles that depend on the other members of a struct. A number may identify the struct if it is
// the first member, or if the struct has no better candidate. Without such a number, remarks are the last candidates.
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

// mayIdentify reports whether a field may identify its struct, as a line's article or product does.
func (f *field) mayIdentify() bool {
	hasName := slices.ContainsFunc(f.members, func(inner *field) bool { return inner.role >= label })
	return f.role == serial || f.role >= text || hasName
}

func isText(t reflect.Type) bool {
	return t.Kind() == reflect.String || (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem().Kind() == reflect.Uint8
}

func isInteger(t reflect.Type) bool { return t.Kind() >= reflect.Int && t.Kind() <= reflect.Uint64 }

// isNumberOrFlag reports whether ordinary edits take a value of the type back to zero.
func isNumberOrFlag(t reflect.Type) bool { return t.Kind() <= reflect.Float64 }

// isCollection reports whether a type is that of a list or a map.
func isCollection(t reflect.Type) bool {
	return !isText(t) && (t.Kind() == reflect.Slice || t.Kind() == reflect.Array || t.Kind() == reflect.Map)
}
