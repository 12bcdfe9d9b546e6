package relay

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
)

type note struct{ N int }

const (
	goldenBatch  = "\x01L\x02\x02\x0e\x01t\x04note\x04\x81\xa1N\x01\x01\x10\x00\x04note\x04\x81\xa1N\x02"
	goldenResult = "\x03\x01\x00\x00"
)

func scope(t testing.TB) codec.Scope {
	reg := codec.NewRegistry()
	require.NoError(t, Register(reg))
	require.NoError(t, codec.Register[note](reg, "note"))
	return codec.Scope{Registry: reg}
}

func TestBatchesAndResultsMatchTheirGoldenBytesAndIgnoreNewFields(t *testing.T) {
	s := scope(t)
	for golden, msg := range map[string]any{
		goldenBatch:          Batch{Log: "L", Items: []Item{{Msg: note{1}, Trace: "t", At: Position{1, 7}}, {Msg: note{2}, At: Position{-1, 8}}}},
		"\x01L\x00\x01\x01A": Batch{Log: "L", Alias: "A", Items: []Item{}},
		goldenResult:         Result{Confirmed: 3, Duplicates: 1},
	} {
		name, body, err := s.Registry.Encode(s, nil, msg)
		require.NoError(t, err)
		require.Equal(t, golden, string(body))
		decoded, err := s.Registry.Decode(s, name, append(body, "a newer field"...))
		require.NoError(t, err)
		require.Equal(t, msg, decoded)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(goldenBatch))
	f.Add([]byte(goldenResult))
	s := scope(f)
	f.Fuzz(func(t *testing.T, b []byte) {
		var batch Batch
		if batch.DecodeWire(s, b) == nil {
			require.LessOrEqual(t, len(batch.Items), len(b))
		}
		var result Result
		if result.DecodeWire(s, b) == nil {
			require.True(t, 0 <= result.Duplicates && result.Duplicates <= result.Confirmed)
		}
	})
}
