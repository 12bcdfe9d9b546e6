package flow_test

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/streams/flow"
)

func encode(t testing.TB, scope codec.Scope, elements ...any) (body []byte) {
	encoder := flow.Encoder{Scope: scope}
	for _, element := range elements {
		var err error
		body, err = encoder.Append(body, element)
		require.NoError(t, err)
	}
	return body
}

type golden struct {
	frame flow.Frame
	hex   string
}

// goldens never change: nodes of other releases send these bytes.
func goldens(t testing.TB, scope codec.Scope) []golden {
	failure := codec.NewError("a.B", "no")
	return []golden{
		{flow.Frame{Kind: flow.Credit, Received: 3, Consumed: 2, Window: flow.Window{Elements: 128, Bytes: 5}, Probe: 7, Sent: 4}, "01 03 02 8001 05 07 04"},
		{flow.Frame{Kind: flow.Batch, Seq: 9, Count: 3, Size: 19, WantsCredit: true, Body: encode(t, scope, "a", "bc", true)},
			"02 09 03 13 00 01 13 03 06737472696e67 61 04 6263 03 04626f6f6c 01 00"},
		{flow.Frame{Kind: flow.Batch, Seq: 1, Last: true, Err: failure}, "02 01 00 00 01 00 00 09 00 026e6f 04 03612e42"},
		{flow.Frame{Kind: flow.Probe, Probe: 7, Sent: 4}, "03 07 04"},
		{flow.Frame{Kind: flow.Close}, "04 00"},
		{flow.Frame{Kind: flow.Close, Err: failure}, "04 09 00 026e6f 04 03612e42"},
		{flow.Frame{Kind: flow.Closed}, "05"},
	}
}

func TestFramesMatchTheirGoldenBytesAndTruncatedOnesAreRejected(t *testing.T) {
	scope := codec.Scope{Registry: codec.NewRegistry()}
	for _, g := range goldens(t, scope) {
		b, err := g.frame.AppendWire(scope, nil)
		require.NoError(t, err)
		require.Equal(t, strings.ReplaceAll(g.hex, " ", ""), hex.EncodeToString(b))

		var got flow.Frame
		require.NoError(t, got.DecodeWire(scope, append(b, "a field of a later release"...)))
		require.ErrorIs(t, got.Err, g.frame.Err)
		got.Err, got.Scope = g.frame.Err, (codec.Scope{})
		if len(got.Body) == 0 {
			got.Body = nil
		}
		require.Equal(t, g.frame, got)
		for n := range len(b) {
			require.Error(t, new(flow.Frame).DecodeWire(scope, b[:n]), "%x", b[:n])
		}
	}
}

func TestElementsOfEverySizeComeBack(t *testing.T) {
	scope := codec.Scope{Registry: codec.NewRegistry()}
	var want []any
	for _, size := range []int{0, 1, 62, 63, 64, 65, 8191, 8192, 100_000} {
		want = append(want, strings.Repeat("x", size), strings.Repeat("y", size), size)
	}
	var decoder flow.Decoder
	decoder.Reset(&flow.Frame{Scope: scope, Body: encode(t, scope, want...)})
	for _, element := range want {
		got, err := decoder.Next()
		require.NoError(t, err)
		require.Equal(t, element, got)
	}
	_, err := decoder.Next()
	require.ErrorIs(t, err, codec.ErrMalformed)
}

// The target feeds arbitrary bytes to the decoder, twice. Nothing may panic, and a gateway must pass on
// a frame that can be read.
func FuzzFrame(f *testing.F) {
	scope := codec.Scope{Registry: codec.NewRegistry()}
	for _, g := range goldens(f, scope) {
		b, _ := g.frame.AppendWire(scope, nil)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var frame, passed flow.Frame
		if frame.DecodeWire(scope, b) != nil {
			return
		}
		sender, receiver := &flow.Sender{}, flow.NewReceiver(wide)
		sender.Step(flow.Input{Kind: flow.Arrive, Frame: flow.Frame{Kind: flow.Credit, Window: wide}})
		for range 2 {
			sender.Step(flow.Input{Kind: flow.Produce, Frame: flow.Frame{Count: 1}})
			sender.Step(flow.Input{Kind: flow.Arrive, Frame: frame})
			receiver.Step(flow.Input{Kind: flow.Arrive, Frame: frame})
		}
		again, err := frame.AppendWire(scope, nil)
		require.NoError(t, err)
		require.NoError(t, passed.DecodeWire(scope, again))
		require.True(t, passed.Count == frame.Count || passed.Last && passed.Err != nil, "elements vanish silently")
		var decoder flow.Decoder
		decoder.Reset(&passed)
		for range passed.Count {
			_, err := decoder.Next()
			require.NoError(t, err)
		}
	})
}
