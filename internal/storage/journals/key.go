package journals

import (
	"reflect"
	"slices"
	"strings"
)

// The structs of a durable state need keys, so that their unknown fields stay with them. These
// functions define a key both for package persistence and for "troupe vet".

// DeclaresKey reports whether a struct field's tag contains `troupe:"key"`.
func DeclaresKey(tag reflect.StructTag) bool {
	return slices.Contains(strings.Split(tag.Get("troupe"), ","), "key")
}

// HasOption reports whether option is among the comma-separated words of a field's tag "troupe".
func HasOption(tag reflect.StructTag, option string) bool {
	return slices.ContainsFunc(strings.Split(tag.Get("troupe"), ","), func(word string) bool { return strings.TrimSpace(word) == option })
}

// IsIDField reports whether a field is the id of its struct, given the Go names of both. An id is
// called ID, UUID, Key or SKU, or is named after its struct, like TaskID in a Task.
func IsIDField(structName, fieldName string) bool {
	if slices.Contains([]string{"id", "uuid", "key", "sku"}, strings.ToLower(fieldName)) {
		return true
	}
	structName, _, _ = strings.Cut(structName, "[") // reflection includes the type arguments
	subject, isID := strings.CutSuffix(strings.Replace(fieldName, "Id", "ID", 1), "ID")
	return isID && strings.HasSuffix(strings.ToLower(structName), strings.ToLower(subject))
}
