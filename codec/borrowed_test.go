package codec

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/troupe-go/troupe/internal/wire"
)

// Each of these types keeps the input of its decoding method.
type (
	keepsWire      struct{ b []byte }
	keepsBinary    struct{ b []byte }
	keepsText      struct{ b []byte }
	keepsJSON      struct{ b []byte }
	keepsMarshaled struct{ b []byte }
	keepsDecoded   struct{ b []byte }
	keepsByUser    []byte
)

func (k keepsWire) AppendWire(_ Scope, b []byte) ([]byte, error) { return append(b, k.b...), nil }
func (k *keepsWire) DecodeWire(_ Scope, b []byte) error          { k.b = b; return nil }
func (k keepsBinary) AppendBinary(b []byte) ([]byte, error)      { return append(b, k.b...), nil }
func (k keepsBinary) MarshalBinary() ([]byte, error)             { return k.b, nil }
func (k *keepsBinary) UnmarshalBinary(b []byte) error            { k.b = b; return nil }
func (k keepsText) MarshalText() ([]byte, error)                 { return k.b, nil }
func (k *keepsText) UnmarshalText(b []byte) error                { k.b = b; return nil }
func (k keepsJSON) MarshalJSON() ([]byte, error)                 { return k.b, nil }
func (k *keepsJSON) UnmarshalJSON(b []byte) error                { k.b = b; return nil }
func (k keepsMarshaled) MarshalMsgpack() ([]byte, error)         { return k.b, nil }
func (k *keepsMarshaled) UnmarshalMsgpack(b []byte) error        { k.b = b; return nil }
func (k keepsDecoded) EncodeMsgpack(e *msgpack.Encoder) error    { return e.EncodeBytes(k.b) }

func (k *keepsDecoded) DecodeMsgpack(d *msgpack.Decoder) (err error) {
	k.b, err = d.DecodeBytes()
	return err
}

// keepingSerializer is a serializer whose results alias its input.
type keepingSerializer struct {
	Raw
	id uint32
}

func (s keepingSerializer) ID() uint32 { return s.id }

func (keepingSerializer) Decode(_ Scope, _ reflect.Type, body []byte) (any, error) {
	return keepsByUser(body), nil
}

type keepingFields struct {
	Wire      keepsWire
	Binary    *keepsBinary
	Texts     []struct{ Text keepsText }
	ByName    map[string]struct{ Binary keepsBinary }
	Marshaled keepsMarshaled
	Decoded   keepsDecoded
	Raw       msgpack.RawMessage
	JSON      json.RawMessage
	Plain     []struct{ Name string }
	Any       []any
}

// borrowingEnvelope is like the envelopes of Troupe's own packages.
type borrowingEnvelope struct{ Msg any }

func (borrowingEnvelope) BorrowsInput(wire.Borrower) {}

func (e borrowingEnvelope) AppendWire(s Scope, b []byte) ([]byte, error) {
	return s.Registry.Append(s, b, e.Msg)
}

func (e *borrowingEnvelope) DecodeWire(s Scope, b []byte) (err error) {
	e.Msg, _, err = s.Registry.Read(s, b)
	return err
}

func TestAMessageFromBorrowedInputSurvivesItsBuffer(t *testing.T) {
	type inJSON struct{ Field keepsJSON }
	type legacy struct{ Binary keepsBinary }
	data, packed := []byte("content"), []byte("\xa7content")
	fields := keepingFields{
		Wire: keepsWire{data}, Binary: &keepsBinary{data}, Texts: []struct{ Text keepsText }{{keepsText{data}}, {keepsText{data}}},
		ByName: map[string]struct{ Binary keepsBinary }{"key": {keepsBinary{data}}}, Marshaled: keepsMarshaled{packed},
		Decoded: keepsDecoded{data}, Raw: packed, JSON: data, Plain: []struct{ Name string }{{"one"}, {"two"}},
		Any: []any{keepsWire{data}, keepsBinary{data}, keepsByUser(data), data, "text"},
	}
	for _, id := range []uint32{idReserved, IDProtobuf} {
		reg := NewRegistry()
		require.NoError(t, RegisterAll(reg, Named[keepsWire]("wire"), Named[keepsBinary]("binary"), Named[keepsText]("text"),
			Named[keepingFields]("fields"), Named[borrowingEnvelope]("envelope")))
		require.NoError(t, Register[keepsByUser](reg, "user", WithSerializer(keepingSerializer{id: id})))
		require.NoError(t, Register[inJSON](reg, "json", WithSerializer(JSON{})))
		require.NoError(t, Register[json.RawMessage](reg, "raw", WithSerializer(Raw{})))
		require.NoError(t, Register[legacy](reg, "legacy", DialectLegacy))
		for _, msg := range []any{
			keepsWire{data}, keepsBinary{data}, keepsText{data}, keepsByUser(data), inJSON{keepsJSON{[]byte("1234")}},
			json.RawMessage(data), legacy{keepsBinary{data}}, fields, data, "text",
		} {
			requireSurvivesBuffer(t, reg, msg)
			requireSurvivesBuffer(t, reg, borrowingEnvelope{msg})
		}
	}
}

func requireSurvivesBuffer(t *testing.T, reg *Registry, msg any) {
	t.Helper()
	borrowed := Scope{Registry: reg}.WithBorrowedInput()
	for _, s := range []Scope{borrowed, borrowed.WithDialect(DialectCurrent)} {
		name, body, err := reg.Encode(s, nil, msg)
		require.NoError(t, err)
		typ, err := reg.Named(name)
		require.NoError(t, err)
		got, err := typ.Decoding().Decode(s, body)
		require.NoError(t, err)
		clear(body)
		require.Equal(t, msg, got)
	}
}

func TestOnlyBorrowedInputIsCopiedForADecoder(t *testing.T) {
	reg := NewRegistry()
	require.NoError(t, Register[keepsWire](reg, "wire"))
	body := bytes.Repeat([]byte{1}, 10)
	got, err := reg.Decode(Scope{}, "wire", body)
	require.NoError(t, err)
	require.Same(t, &body[0], &got.(keepsWire).b[0])
}
