package jsonrules

import (
	"bytes"
	"encoding/json/jsontext"
	"iter"
)

// Scanner steps through JSON without allocating. It doesn't check the syntax, and treats commas
// and colons as white space. In malformed JSON it finds arbitrary values, but still reaches the end.
//
// It is for text that encoding/json writes or decodes anyway. A jsontext.Decoder would check the syntax
// once more, which costs a route with a long list over 5 % more instructions, and it can't
// return to an earlier position.
type Scanner struct {
	Data []byte
	Pos  int // index of the next byte to read
}

func isSeparator(c byte) bool { return c <= ' ' || c == ',' || c == ':' }

// Peek moves to the next token, and returns its first byte, or 0 at the end of the data.
func (s *Scanner) Peek() byte {
	for ; s.Pos < len(s.Data); s.Pos++ {
		if b := s.Data[s.Pos]; !isSeparator(b) {
			return b
		}
	}
	return 0
}

// HasMore reports whether the current object or array has a further member or item.
func (s *Scanner) HasMore() bool {
	next := s.Peek()
	return next != '}' && next != ']' && next != 0
}

// Token moves past the next bracket, string, number or keyword, and returns it. The result is empty at
// the end of the data.
func (s *Scanner) Token() []byte {
	if first := s.Peek(); first != '{' && first != '[' {
		return s.Skip()
	}
	s.Pos++
	return s.Data[s.Pos-1 : s.Pos]
}

// Skip moves past the next value, including everything within it, and returns its JSON.
func (s *Scanner) Skip() []byte {
	s.Peek()
	data, start, i := s.Data, s.Pos, s.Pos
	for depth := 0; i < len(data) && (depth > 0 || i == start); {
		first := data[i]
		i++
		switch {
		case first == '"':
			i = endOfString(data, i)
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
	s.Pos = i
	return data[start:i]
}

// endOfString returns the index after the string whose content begins at the index i.
func endOfString(data []byte, i int) int {
	for ; i < len(data) && data[i] != '"'; i++ {
		if data[i] == '\\' {
			i++
		}
	}
	return min(i+1, len(data))
}

// OutsideStrings yields the bytes of JSON that belong to no string, with their indexes. That is faster
// than reading tokens, for a caller that looks only for brackets or digits.
func OutsideStrings(data []byte) iter.Seq2[int, byte] {
	return func(yield func(int, byte) bool) {
		for i := 0; i < len(data); i++ {
			if data[i] == '"' {
				i = endOfString(data, i+1) - 1
			} else if !yield(i, data[i]) {
				return
			}
		}
	}
}

// Unquote returns the text of a JSON string. The result may share its memory with quoted.
func Unquote(quoted []byte) []byte {
	if len(quoted) < 2 {
		return nil
	}
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	// Like encoding/json, this replaces an invalid escape of UTF-16. Decoding reports other mistakes.
	text, _ := jsontext.AppendUnquote(make([]byte, 0, len(quoted)), quoted)
	return text
}
