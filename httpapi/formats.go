package httpapi

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
)

// huma checks some schemas differently from what they mean in JSON Schema, and so from what the
// document promises. This file corrects or refuses those schemas. They matter only in
// requests, because responses aren't validated.

// checkedFormats lists the formats of strings that huma checks. It omits "duration", for which huma
// expects another syntax than JSON Schema.
var checkedFormats = []string{
	"date", "date-time", "date-time-http", "time", "email", "idn-email", "hostname", "idn-hostname", "ip", "ipv4", "ipv6",
	"uri", "uri-reference", "uri-template", "iri", "iri-reference", "uuid", "json-pointer", "relative-json-pointer", "regex",
}

// descriptiveFormats lists the formats of OpenAPI that only tell a client how to store or show a
// value. They include those that the schemas of Go's numbers have.
var descriptiveFormats = []string{
	"password", "binary", "byte", "base64url", "html", "commonmark", "char", "media-range", "float", "double", "double-int", "decimal", "decimal128",
	"int8", "int16", "int32", "int64", "uint8", "uint16", "uint32", "uint64",
}

// formatSynonyms maps the names that other libraries use to those of JSON Schema. The keys are in
// the form that bareName returns.
var formatSynonyms = map[string]string{
	"url": "uri", "httpurl": "uri", "guid": "uuid", "uuid4": "uuid", "uuidv4": "uuid", "uuid7": "uuid", "uuidv7": "uuid",
	"timestamp": "date-time", "rfc3339": "date-time", "httpdate": "date-time-http", "regexp": "regex", "fqdn": "hostname", "base64": "byte",
}

// reviewFormats finds the schemas of the route's requests that wouldn't be checked as the document
// describes them. It corrects those that it can, and returns an error for the others.
func (rt *route) reviewFormats() error {
	requests := rt.service.requests
	var mistakes []error
	review := func(location string, schema *huma.Schema) {
		if mistake := formatMistake(schema); mistake != "" {
			mistakes = append(mistakes, fmt.Errorf("%s %s", location, mistake))
			return
		}
		requests.addTypedForms(schema)
	}
	for _, p := range rt.parameters() {
		requests.walk(p.location(), p.schema, review)
	}
	requests.walk("body", rt.input.body.schema, review)
	return errors.Join(mistakes...)
}

// formatMistake describes what is wrong with the format of schema, and what to use instead. The
// text continues a sentence that begins with a location. It is empty if the format is valid.
func formatMistake(schema *huma.Schema) string {
	format := schema.Format
	switch {
	case format == "" || slices.Contains(descriptiveFormats, format):
		return ""
	case format == "duration":
		return `has the format "duration", which accepts Go's 1h30m but promises clients ISO 8601's PT1H30M: ` +
			"use a number of seconds, a pattern, or a type with an UnmarshalText method"
	case !slices.Contains(checkedFormats, format):
		return fmt.Sprintf("has the unknown format %q: use %s", format, alternativeTo(format))
	case schema.Type != huma.TypeString && schema.Type != "":
		return fmt.Sprintf("has the format %q, which applies only to strings: use a string, or remove the format", format)
	}
	return ""
}

// alternativeTo names what a program can use instead of an unknown format.
func alternativeTo(format string) string {
	name := bareName(format)
	for _, known := range slices.Concat(checkedFormats, descriptiveFormats) {
		if name == bareName(known) || formatSynonyms[name] == known {
			return fmt.Sprintf("%q", known)
		}
	}
	return "a pattern, or one of the formats " + strings.Join(checkedFormats, ", ")
}

// bareName returns the name of a format in lower case and without separators.
func bareName(format string) string { return strings.ToLower(separators.ReplaceAllString(format, "")) }

// needsType reports whether s has constraints that huma ignores because s has no type. In JSON
// Schema, they apply to each value of a suitable type.
func needsType(s *huma.Schema) bool {
	return s.Type == "" && s.Ref == "" && (s.Minimum != nil || s.Maximum != nil || s.ExclusiveMinimum != nil || s.ExclusiveMaximum != nil ||
		s.MinLength != nil || s.MaxLength != nil || s.Pattern != "" || s.ContentEncoding == "base64" || slices.Contains(checkedFormats, s.Format))
}

// typedForm identifies the copy of a schema without a type that checks the values of one JSON type.
type typedForm struct {
	schema   *huma.Schema
	jsonType string
}

// addTypedForms creates the copies of schema that [schemas.typed] returns, if it needs any. The
// schema itself must stay as it is, because it is part of the document.
func (s *schemas) addTypedForms(schema *huma.Schema) {
	// huma applies an enum without a type too, but then doesn't equate the Go values 1 and 1.0.
	if schema.Type != "" || !needsType(schema) && schema.Enum == nil {
		return
	}
	for _, jsonType := range []string{huma.TypeString, huma.TypeNumber} {
		form := new(*schema)
		form.Type = jsonType
		form.PrecomputeMessages() // compiles the pattern, which huma omits for the values of a map
		s.typedForms[typedForm{schema, jsonType}], s.goTypes[form] = form, s.goTypes[schema]
	}
}

// typed returns the schema with which to check a string or a number against schema.
func (s *schemas) typed(schema *huma.Schema, jsonType string) *huma.Schema {
	if schema.Type == "" {
		if form := s.typedForms[typedForm{schema, jsonType}]; form != nil {
			return form
		}
	}
	return schema
}

// uuidLength is the length of the only form of a UUID that JSON Schema allows. huma also accepts one
// without hyphens, in braces, or as a URN, and each of those has another length.
const uuidLength = 36
