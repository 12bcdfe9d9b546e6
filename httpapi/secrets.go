package httpapi

import (
	"bytes"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"

	"github.com/troupe-go/troupe/internal/base/jsonrules"
)

// explainTypesError returns the text that a client receives for err, the error of an UnmarshalText
// or UnmarshalJSON method. value is the JSON that was being decoded into a variable of type t.
//
// Such an error is usually advice for the client, so it is hidden only if it repeats a secret. The
// secrets are headers, which carry credentials, and the values that the program has marked. A value
// also counts as a secret if it is part of one, or contains one.
func (c *checker) explainTypesError(err error, schema *huma.Schema, t reflect.Type, value []byte) string {
	secret := c.inSecret || strings.HasPrefix(c.location, string(inHeader)) || hasTag(t, marksSecret, map[reflect.Type]bool{})
	c.schemas.walk(c.location, schema, func(_ string, part *huma.Schema) { secret = secret || isSecret(part) })
	message := fmt.Sprintf("%.300s", err)
	if secret && reveals(message, value) {
		return undecodable
	}
	return message
}

// isSecret reports whether schema, which may be nil, marks its values as secrets.
func isSecret(schema *huma.Schema) bool {
	return schema != nil && (schema.WriteOnly || schema.Format == "password")
}

// marksSecret reports whether the tags of a field mark it as a secret.
func marksSecret(tag reflect.StructTag) bool {
	return tag.Get("writeOnly") == "true" || tag.Get("format") == "password"
}

// hasTag reports whether t contains a field whose tags match. The schema of a type that decodes or
// describes itself doesn't show the tags within that type.
func hasTag(t reflect.Type, matches func(reflect.StructTag) bool, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return hasTag(t.Elem(), matches, seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if matches(f.Tag) || hasTag(f.Type, matches, seen) {
				return true
			}
		}
	}
	return false
}

// quotation matches the parts of an error's text that are in quotes.
var quotation = regexp.MustCompile("\"[^\"]+\"|`[^`]+`|'[^']+'")

// revealingLength is the number of bytes from which a part of a value counts as the value. It is
// more than a word such as "https" has, together with the spaces around it.
const revealingLength = 8

// reveals reports whether message, which is the error of an UnmarshalText or UnmarshalJSON method,
// repeats a string or a number from the JSON in value. Error responses end up in logs, so they
// must not contain a secret. Parsers also quote mere parts, such as what follows the colon in a URL.
func reveals(message string, value []byte) bool {
	said, quotations := appendWords(nil, []byte(message)), quotation.FindAll([]byte(message), -1)
	var words []byte
	for s := (jsonrules.Scanner{Data: value}); s.Peek() != 0; {
		text := s.Token()
		if bytes.ContainsAny(text[:1], "{}[]") || bytes.HasPrefix(bytes.TrimSpace(value[s.Pos:]), []byte(":")) {
			continue // a bracket, or the name of a member
		}
		if text[0] == '"' {
			text = jsonrules.Unquote(text)
		}
		for _, quoted := range quotations {
			if bytes.Contains(text, quoted[1:len(quoted)-1]) {
				return true
			}
		}
		words = appendWords(words[:0], text)
		if len(words) == 1 && len(text) > 3 && bytes.Contains([]byte(message), text) { // it has only punctuation
			return true
		}
		length := min(len(words), revealingLength)
		for i := 0; length > 1 && i+length <= len(words); i++ {
			if bytes.Contains(said, words[i:i+length]) {
				return true
			}
		}
	}
	return false
}

// appendWords appends the letters and digits of text in lower case, with one space around each word.
// That removes most of the differences that quoting or normalizing a value causes.
func appendWords(words, text []byte) []byte {
	words = append(words, ' ')
	for _, r := range string(text) + " " {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			words = utf8.AppendRune(words, unicode.ToLower(r))
		} else if words[len(words)-1] != ' ' {
			words = append(words, ' ')
		}
	}
	return words
}
