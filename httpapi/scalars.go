package httpapi

import (
	"errors"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"
)

// checkKeyword checks the next value, which is true, false or null.
func (c *checker) checkKeyword(schema *huma.Schema) (hash fingerprint) {
	var value any
	switch c.Skip()[0] {
	case 't':
		value, hash = true, ofTrue
	case 'f':
		value, hash = false, ofFalse
	}
	if needsValidation(schema) {
		c.validate(schema, value)
	}
	return hash
}

// needsValidation reports whether s has one of the constraints that the checker leaves to huma.
func needsValidation(s *huma.Schema) bool {
	return s.Minimum != nil || s.Maximum != nil || s.ExclusiveMinimum != nil || s.ExclusiveMaximum != nil ||
		s.MinLength != nil || s.MaxLength != nil || s.Pattern != "" || s.ContentEncoding != "" || s.Format != "" && s.Type == huma.TypeString ||
		s.Enum != nil || s.Const != nil
}

// validator holds the buffers of huma.Validate.
type validator struct {
	path   huma.PathBuffer
	result huma.ValidateResult
	schema huma.Schema
}

var validators = sync.Pool{New: func() any { return new(validator) }}

// validate lets huma check a string, a float64, a bool or nil.
func (c *checker) validate(schema *huma.Schema, value any) {
	v := validators.Get().(*validator)
	if hasChoices(schema) || schema.MultipleOf != nil || schema.Format == "regex" { // the checker covers these
		v.schema = *schema
		schema = &v.schema
		schema.OneOf, schema.AnyOf, schema.AllOf, schema.Not, schema.MultipleOf = nil, nil, nil, nil, nil
		if schema.Format == "regex" {
			schema.Format = ""
		}
	}
	huma.Validate(c.schemas, schema, &v.path, huma.ModeWriteToServer, value, &v.result)
	for _, err := range v.result.Errors {
		message := "the value is invalid"
		if detail, ok := errors.AsType[*huma.ErrorDetail](err); ok {
			message = detail.Message // without the value, which may be a secret
		}
		// The message for a format may end with a parser's error, which quotes the value.
		if strings.HasPrefix(message, "expected string to be RFC ") {
			message, _, _ = strings.Cut(message, ": ")
		}
		c.fail("%s", message)
	}
	v.result.Reset()
	validators.Put(v)
}
