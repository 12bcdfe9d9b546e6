package directory

import (
	"strconv"
	"strings"
)

// encodedMark is the prefix of the results of [Key.Encode]. It distinguishes them from the
// [Key.Text] of any service or topic.
const encodedMark = "2 "

// Encode returns the key in the string form that nodes exchange.
func (k Key) Encode() string {
	return encodedMark + Quote(string(k.Kind), k.Name, k.Group, k.Type.Registered, k.Type.Short, k.Type.Package)
}

// Decode reads what [Key.Encode] wrote. It ignores further fields.
func Decode(encoded string) (k Key, ok bool) {
	fields, ok := strings.CutPrefix(encoded, encodedMark)
	if ok {
		_, ok = Unquote(fields, (*string)(&k.Kind), &k.Name, &k.Group, &k.Type.Registered, &k.Type.Short, &k.Type.Package)
	}
	return k, ok
}

// RelayKey returns the key that the node with the UID publisher sends with its publications, for a
// subscription that was advertised with the given encoded key. The UID is a further field, which
// [Decode] ignores.
func RelayKey(encoded string, publisher uint64) string {
	return encoded + " #" + strconv.FormatUint(publisher, 36)
}

// publisherOf returns the UID in a result of [RelayKey]. For any other text it returns 0, which is the
// UID of no node.
func publisherOf(relayKey string) uint64 {
	uid, err := strconv.ParseUint(relayKey[strings.LastIndexByte(relayKey, '#')+1:], 36, 64)
	if err != nil {
		return 0
	}
	return uid
}

// Quote joins fields as quoted strings, which operators can read.
func Quote(fields ...string) string {
	b := make([]byte, 0, 128)
	for i, f := range fields {
		if i > 0 {
			b = append(b, ' ')
		}
		b = strconv.AppendQuote(b, f)
	}
	return string(b)
}

// Unquote parses the leading fields of text, a result of [Quote], into fields. It returns the
// remaining text, and false if text is malformed.
func Unquote(text string, fields ...*string) (rest string, ok bool) {
	for _, f := range fields {
		if *f, text, ok = cutQuoted(text); !ok {
			return "", false
		}
	}
	return text, true
}

func cutQuoted(text string) (field, rest string, ok bool) {
	quoted, err := strconv.QuotedPrefix(text)
	if err != nil {
		return "", "", false
	}
	field, err = strconv.Unquote(quoted)
	return field, strings.TrimPrefix(text[len(quoted):], " "), err == nil
}

// Text returns the readable form of the key, in which the message type appears only by its short Go
// name. This form is shown to operators.
func (k Key) Text() string {
	switch k.Kind {
	case Service, Topic:
		return string(k.Kind) + " " + k.Name + " " + k.Type.Short
	case Group:
		return "group " + strconv.Quote(k.Group) + " topic " + k.Name + " " + k.Type.Short
	}
	return k.Name
}

// ParseText returns the key whose [Key.Text] is text.
func ParseText(text string) Key {
	var k Key
	kind, rest, _ := strings.Cut(text, " ")
	k.Kind = Kind(kind)
	if k.Kind == Group {
		k.Group, rest, _ = cutQuoted(rest)
		rest = strings.TrimPrefix(rest, "topic ")
	}
	if at := spaceBeforeType(rest); at >= 0 {
		k.Name, k.Type.Short = rest[:at], rest[at+1:]
	}
	if k.Kind != Service && !k.IsSubscription() || k.Text() != text {
		return Key{Address: Address{Kind: Opaque, Name: text}}
	}
	return k
}

// spaceBeforeType returns the index of the space that separates the name from the Go type in text,
// or -1. Both parts may contain spaces, but in a message type they occur only within brackets, or
// before the brace of a struct or an interface.
func spaceBeforeType(text string) int {
	depth := 0
	for i := len(text) - 1; i >= 0; i-- {
		switch text[i] {
		case ']', '}', ')':
			depth++
		case '[', '{', '(':
			depth--
		case ' ':
			if depth == 0 && !strings.HasPrefix(text[i+1:], "{") {
				return i
			}
		}
	}
	return -1
}
