package jsonrules

import (
	"reflect"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Tag is the meaning of a field's json tag.
type Tag struct {
	Name    string // name that the tag gives the field; empty if it gives none
	Ignored bool   // whether the tag is "-"
	// These fields report the options embed, omitempty, omitzero, string and case:strict.
	Embed, OmitEmpty, OmitZero, String, CaseStrict bool
	// Format reports the option format, for which encoding/json refuses the whole struct.
	Format bool
}

// ParseTag reads the key json of a struct tag. Like encoding/json, it uses the beginning of a
// malformed name or option, and ignores the rest.
func ParseTag(tag reflect.StructTag) Tag {
	text := tag.Get("json")
	if text == "-" {
		return Tag{Ignored: true}
	}
	name, options, _ := strings.Cut(text, ",")
	if strings.ContainsAny(name, "\\'\"`") {
		name, _ = cutIdentifier(name)
	}
	t, caseIgnore := Tag{Name: string([]rune(name))}, false // the conversion replaces invalid UTF-8
	for option := range strings.SplitSeq(options, ",") {
		word, rest := cutIdentifier(option)
		rest, hasValue := strings.CutPrefix(rest, ":")
		value, _ := cutIdentifier(rest)
		switch word {
		case "embed":
			t.Embed = true
		case "omitempty":
			t.OmitEmpty = true
		case "omitzero":
			t.OmitZero = true
		case "string":
			t.String = true
		case "case":
			t.CaseStrict, caseIgnore = t.CaseStrict || hasValue && value == "strict", caseIgnore || hasValue && value == "ignore"
		case "format":
			t.Format = t.Format || hasValue && (value != "" || strings.HasPrefix(rest, "'"))
		}
	}
	t.CaseStrict = t.CaseStrict && !caseIgnore
	return t
}

// cutIdentifier splits text after the Go identifier with which it begins, if there is one.
func cutIdentifier(text string) (identifier, rest string) {
	if first, _ := utf8.DecodeRuneInString(text); unicode.IsNumber(first) {
		return "", text
	}
	rest = strings.TrimLeftFunc(text, func(r rune) bool { return r == '_' || unicode.IsLetter(r) || unicode.IsNumber(r) })
	return text[:len(text)-len(rest)], rest
}
