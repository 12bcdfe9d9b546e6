package codec_test

import (
	"encoding/hex"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"reflect"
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

type (
	customer struct{ ID, Name string }
	// maskedToken and maskedText hide themselves with the methods of Go 1.27, and can't be read again.
	maskedToken string
	maskedText  string
	// streamedToken has only the methods of encoding/json/v2, and appendedToken only AppendText to write itself.
	streamedToken struct{ text string }
	appendedToken struct{ text string }
	// delegating passes its fields back to the encoder and the decoder.
	delegating      delegatedFields
	delegatedFields struct{ Value any }

	extensible struct {
		Name  string
		Other map[string]string `json:",embed"`
	}
	rawExtensible struct {
		Name  string
		Other jsontext.Value `json:",embed"`
	}
	embedding[T any] struct {
		ID    string
		Inner T `json:",embed"`
	}
	with[T any] struct{ Value T }
)

func (maskedToken) MarshalJSONTo(e *jsontext.Encoder) error {
	return e.WriteToken(jsontext.String("***"))
}
func (maskedText) AppendText(b []byte) ([]byte, error) { return append(b, "***"...), nil }

func (s streamedToken) MarshalJSONTo(e *jsontext.Encoder) error {
	return jsonv2.MarshalEncode(e, s.text)
}
func (s *streamedToken) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return jsonv2.UnmarshalDecode(d, &s.text)
}

func (a appendedToken) AppendText(b []byte) ([]byte, error) { return append(b, a.text...), nil }
func (a *appendedToken) UnmarshalText(b []byte) error       { a.text = string(b); return nil }

func (v delegating) MarshalJSONTo(e *jsontext.Encoder) error {
	return jsonv2.MarshalEncode(e, delegatedFields(v))
}
func (v *delegating) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return jsonv2.UnmarshalDecode(d, (*delegatedFields)(v))
}

func TestJSONRefusesTypesThatLoseDataThroughTheRulesOfGo127(t *testing.T) {
	formatted := reflect.StructOf([]reflect.StructField{{Name: "Sum", Type: reflect.TypeFor[[]byte](), Tag: `json:",format:hex"`}})
	for want, value := range map[string]any{
		`Inner.ID are both "ID" in JSON`:             embedding[customer]{},
		"it has MarshalJSONTo but not UnmarshalJSON": with[maskedToken]{},
		"it has AppendText but not UnmarshalText":    with[[]maskedText]{},
		"not called where it is embedded":            embedding[streamedToken]{},
		"has the tag option format":                  reflect.Zero(formatted).Interface(),
		"both collect the unknown members": struct {
			extensible
			More map[string]int `json:",embed"`
		}{},
		"and would lose the field Currency": struct {
			streamedToken
			Currency string
		}{},
	} {
		require.ErrorContains(t, codec.JSON{}.Check(reflect.TypeOf(value)), want)
	}
}

func TestJSONKeepsTypesThatUseTheRulesOfGo127WithoutLoss(t *testing.T) {
	for want, value := range map[string]any{
		`{"Value":"secret"}`:       with[streamedToken]{streamedToken{"secret"}},
		`{"Value":{"key":"text"}}`: with[map[appendedToken]appendedToken]{map[appendedToken]appendedToken{{"key"}: {"text"}}},
		`{"key":1.5}`:              map[maskedText]json.Number{"key": "1.5"},
		`{"Value":{"Value":7}}`:    with[delegating]{delegating{7.0}},
		`{"ID":"a","Value":1}`:     embedding[with[int]]{"a", with[int]{1}},
		`{"Name":"a","b":"c"}`:     extensible{"a", map[string]string{"b": "c"}},
		`{"Name":"a","b":"Name"}`:  rawExtensible{"a", jsontext.Value(`{"b":"Name"}`)},
	} {
		require.NoError(t, codec.JSON{}.Check(reflect.TypeOf(value)), want)
		body, err := codec.JSON{}.Append(codec.Scope{}, nil, value)
		require.NoError(t, err, want)
		require.Equal(t, want, string(body))
		decoded, err := codec.JSON{}.Decode(codec.Scope{}, reflect.TypeOf(value), body)
		require.NoError(t, err, want)
		require.Equal(t, value, decoded)
	}
}

func TestJSONRefusesAnEmbeddedKeyThatWouldReplaceAField(t *testing.T) {
	for _, value := range []any{
		[]extensible{{"Ada", map[string]string{"name": "Eve"}}},
		rawExtensible{"Ada", jsontext.Value(`{"b":[1],"N\u0061me":"Eve"}`)},
	} {
		_, err := codec.JSON{}.Append(codec.Scope{}, nil, value)
		require.ErrorContains(t, err, `the key "Name" would be decoded into the field Name`)
	}
}
