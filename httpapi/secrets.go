package httpapi

import (
	"bytes"
	"regexp"
	"unicode"
	"unicode/utf8"
)

// quotation matches the parts of an error's text that are in quotes.
var quotation = regexp.MustCompile("\"[^\"]+\"|`[^`]+`|'[^']+'")

// revealingLength is the number of bytes from which a part of a value counts as the value. It is
// more than a word such as "https" has, together with the spaces around it.
const revealingLength = 8

// reveals reports whether message, which is the error of an UnmarshalText or UnmarshalJSON method,
// repeats a string or a number from the JSON in value. Such a value may be a secret, and error
// responses end up in logs. Parsers also quote mere parts, such as what follows the colon in a URL.
func reveals(message string, value []byte) bool {
	said, quotations := appendWords(nil, []byte(message)), quotation.FindAll([]byte(message), -1)
	var words []byte
	for s := (scanner{data: value}); s.peek() != 0; {
		if bytes.IndexByte([]byte("{}[]"), s.peek()) >= 0 {
			s.pos++
			continue
		}
		text := s.skip()
		if bytes.HasPrefix(bytes.TrimSpace(value[s.pos:]), []byte(":")) {
			continue // the name of a member
		}
		if text[0] == '"' {
			text = unquote(text)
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
