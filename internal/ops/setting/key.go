package setting

import (
	"reflect"
	"strings"
	"unicode"
)

// Key returns the name of a field outside of Go: "AskTimeout" is askTimeout, and "TLS" is
// tls.
func Key(field string) string {
	upper := strings.IndexFunc(field, func(r rune) bool { return !unicode.IsUpper(r) })
	switch {
	case upper < 0:
		return strings.ToLower(field)
	case upper > 1: // the last one begins the next word
		upper--
	}
	return strings.ToLower(field[:upper]) + field[upper:]
}

// Is reports whether a field of a config struct exists outside of Go. Unexported fields don't,
// nor do fields with the tag `setting:"-"`, such as the former name of another field.
func Is(f reflect.StructField) bool { return f.IsExported() && f.Tag.Get("setting") != "-" }
