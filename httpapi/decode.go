package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"
)

// decode stores the JSON in data in the variable that into points to, and validates it against
// schema. After an error, the variable must be discarded. location names the part of the request
// that data comes from.
func (s *schemas) decode(location string, schema *huma.Schema, data []byte, into any) error {
	if !utf8.Valid(data) { // encoding/json would silently replace the invalid bytes
		return refuse(http.StatusBadRequest, "%s: malformed JSON: the text isn't UTF-8", location)
	}
	// Decoding comes first, because the checker relies on its check of the syntax. Its other errors
	// are reported last, because those of the checker are more precise.
	err := json.Unmarshal(data, into)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return refuse(http.StatusBadRequest, "%s: malformed JSON at byte %d: %v", location, syntax.Offset, syntax)
	}
	c := checker{scanner: scanner{data: data}, schemas: s, location: location}
	c.check(schema)
	if len(c.errors) > 0 {
		return invalid(c.errors...)
	}
	if c.completed != nil {
		reflect.ValueOf(into).Elem().SetZero()
		err = json.Unmarshal(append(c.completed, data[c.copied:]...), into)
	}
	return explainJSON(location, err)
}

// explainJSON converts the error of decoding well-formed JSON, which may be nil, into a refusal.
func explainJSON(location string, err error) error {
	if err == nil {
		return nil
	}
	if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		location = strings.TrimSuffix(location+"."+mismatch.Field, ".")
		return invalid(FieldError{location, fmt.Sprintf("the %.50s doesn't fit the type %v", mismatch.Value, mismatch.Type.Kind())})
	}
	return invalid(FieldError{location, err.Error()}) // from a field's UnmarshalText or UnmarshalJSON
}
