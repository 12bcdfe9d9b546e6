package codec_test

import (
	"encoding/hex"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
)

// caption has its own JSON methods, which leave the work to package json.
type caption struct{ text string }

func (c caption) MarshalJSON() ([]byte, error)  { return json.Marshal(c.text) }
func (c *caption) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &c.text) }

func TestJSONRefusesInvalidTextInATypeWithItsOwnMethods(t *testing.T) {
	type photo struct{ Captions map[string][]*caption }
	encode := func(text string) error {
		_, err := codec.JSON{}.Append(codec.Scope{}, nil, photo{map[string][]*caption{"en": {nil, {text}}}})
		return err
	}
	require.ErrorContains(t, encode("a\xffb"), "not UTF-8")
	require.NoError(t, encode("a\uFFFDb"), "the replacement character itself is valid")

	_, err := codec.JSON{}.Append(codec.Scope{}, nil, digest{"\uFFFD", "\xff\x01"})
	require.NoError(t, err, "the method writes the bytes in hex")
}

// digest keeps binary data in a string.
type digest struct{ label, sum string }

func (d digest) MarshalJSON() ([]byte, error) {
	return json.Marshal([]string{d.label, hex.EncodeToString([]byte(d.sum))})
}
