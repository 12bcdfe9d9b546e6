package setting

import (
	"reflect"
	"strings"
	"unicode"
)

// Key converts a Go field name to its configuration key: "AskTimeout" becomes askTimeout, and "TLS"
// becomes tls.
func Key(field string) string {
	upper := strings.IndexFunc(field, func(r rune) bool { return !unicode.IsUpper(r) })
	switch {
	case upper < 0:
		return strings.ToLower(field)
	case upper > 1: // the last capital begins the next word
		upper--
	}
	return strings.ToLower(field[:upper]) + field[upper:]
}

// Is reports whether f, a field of a config struct, is a setting with a configuration key. That
// excludes unexported fields and fields with the tag `setting:"-"`, such as the former name of
// another field.
func Is(f reflect.StructField) bool { return f.IsExported() && f.Tag.Get("setting") != "-" }
