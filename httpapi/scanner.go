package httpapi

import (
	"bytes"
	"encoding/json"

	"github.com/danielgtaylor/huma/v2"
)

// scanner steps through JSON without allocating. The JSON must be well-formed, which lets the
// scanner treat commas and colons as white space.
type scanner struct {
	data []byte
	pos  int
}

func isSeparator(c byte) bool { return c <= ' ' || c == ',' || c == ':' }

// peek moves to the next token, which must exist, and returns its first byte.
func (s *scanner) peek() byte {
	for isSeparator(s.data[s.pos]) {
		s.pos++
	}
	return s.data[s.pos]
}

// nextType returns the type of the next value, as a schema names it.
func (s *scanner) nextType() string {
	switch s.peek() {
	case '{':
		return huma.TypeObject
	case '[':
		return huma.TypeArray
	case '"':
		return huma.TypeString
	case 't', 'f':
		return huma.TypeBoolean
	case 'n':
		return huma.TypeNull
	}
	return huma.TypeNumber
}

// skip moves past the next value, including everything within it, and returns its JSON.
func (s *scanner) skip() []byte {
	s.peek()
	start := s.pos
	for depth := 0; depth > 0 || s.pos == start; {
		first := s.peek()
		data, i := s.data, s.pos+1
		switch first {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case '"':
			for ; data[i] != '"'; i++ {
				if data[i] == '\\' {
					i++
				}
			}
			i++
		default:
			for i < len(data) && !isSeparator(data[i]) && data[i] != '}' && data[i] != ']' {
				i++
			}
		}
		s.pos = i
	}
	return s.data[start:s.pos]
}

// unquote returns the text of a JSON string.
func unquote(quoted []byte) []byte {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	var text string
	_ = json.Unmarshal(quoted, &text) // the string is well-formed
	return []byte(text)
}
