package httpapi

import (
	"bytes"
	"encoding/json"

	"github.com/danielgtaylor/huma/v2"
)

// scanner steps through JSON without allocating. It doesn't check the syntax, and treats commas
// and colons as white space. In malformed JSON it finds arbitrary values, but still reaches the end.
type scanner struct {
	data []byte
	pos  int
}

func isSeparator(c byte) bool { return c <= ' ' || c == ',' || c == ':' }

// peek moves to the next token, and returns its first byte, or 0 at the end of the data.
func (s *scanner) peek() byte {
	for ; s.pos < len(s.data); s.pos++ {
		if b := s.data[s.pos]; !isSeparator(b) {
			return b
		}
	}
	return 0
}

// hasMore reports whether the current object or array has a further member or item.
func (s *scanner) hasMore() bool {
	next := s.peek()
	return next != '}' && next != ']' && next != 0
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
	data, start, i := s.data, s.pos, s.pos
	for depth := 0; i < len(data) && (depth > 0 || i == start); {
		first := data[i]
		i++
		switch {
		case first == '"':
			for ; i < len(data) && data[i] != '"'; i++ {
				if data[i] == '\\' {
					i++
				}
			}
			i = min(i+1, len(data))
		case first == '{' || first == '[':
			depth++
		case first == '}' || first == ']':
			depth--
		case depth == 0: // a number or a keyword
			for i < len(data) && !isSeparator(data[i]) && data[i] != '}' && data[i] != ']' {
				i++
			}
		}
	}
	s.pos = i
	return data[start:i]
}

// unquote returns the text of a JSON string.
func unquote(quoted []byte) []byte {
	if len(quoted) < 2 {
		return nil
	}
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	var text string
	_ = json.Unmarshal(quoted, &text) // decoding reports a malformed string
	return []byte(text)
}

// appendQuoted appends text, which is valid UTF-8, as a JSON string.
func appendQuoted[T string | []byte](data []byte, text T) []byte {
	const hex = "0123456789abcdef"
	data = append(data, '"')
	for i := range len(text) {
		if b := text[i]; b < ' ' || b == '"' || b == '\\' {
			data = append(data, '\\', 'u', '0', '0', hex[b>>4], hex[b&15])
		} else {
			data = append(data, b)
		}
	}
	return append(data, '"')
}
