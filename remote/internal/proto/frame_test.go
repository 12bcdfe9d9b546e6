package proto

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/bound"
)

// cut feeds b in random pieces and returns the frames.
func cut(f *Splitter, b []byte, rnd *rand.Rand) (got []string, err error) {
	for len(b) > 0 && err == nil {
		n := min(len(b), 1+rnd.IntN(1+rnd.IntN(40)))
		err = f.Feed(b[:n], func(frame []byte) error {
			got = append(got, string(frame))
			return nil
		})
		b = b[n:]
	}
	return got, err
}

func TestFramesAreReassembledFromAnyPieces(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 1))
	for range 500 {
		b := []byte(Magic)
		var want []string
		for range rnd.IntN(20) {
			body := make([]byte, rnd.IntN(100))
			for i := range body {
				body[i] = byte(rnd.IntN(256))
			}
			start := len(b)
			b = EndFrame(append(BeginFrame(b, KindMessage), body...), start)
			want = append(want, string(rune(KindMessage))+string(body))
		}
		f := &Splitter{Max: 200}
		got, err := cut(f, b, rnd)
		require.NoError(t, err)
		require.Equal(t, want, got)
		require.Empty(t, f.partial)
	}
}

func TestTheSplitterRejectsAWrongMagicOrAnInvalidFrameLength(t *testing.T) {
	for title, c := range map[string]struct {
		in   string
		want error
	}{
		"another protocol":        {"GET / HTTP/1.1", ErrMagic},
		"a magic that ends wrong": {"TRP2", ErrMagic},
		"a frame too large":       {Magic + "\x00\x00\x00\xc9", ErrTooLarge},
		"a frame of 4 GB":         {Magic + "\xff\xff\xff\xff", ErrTooLarge},
		"a frame of nothing":      {Magic + "\x00\x00\x00\x00", ErrMalformed},
	} {
		t.Run(title+" => refused by length, nothing allocated for it", func(t *testing.T) {
			for seed := range uint64(20) {
				f := &Splitter{Max: 200}
				_, err := cut(f, []byte(c.in), rand.New(rand.NewPCG(seed, 1)))
				require.ErrorIs(t, err, c.want)
				require.LessOrEqual(t, cap(f.partial), 64)
			}
		})
	}
}

func FuzzFrames(f *testing.F) {
	f.Add([]byte(Magic+"\x00\x00\x00\x01\x10"), uint64(1))
	f.Fuzz(func(t *testing.T, b []byte, seed uint64) {
		bound.Allocation(t, len(b), func() { _ = (&Splitter{Max: 1 << 20}).Feed(b, func([]byte) error { return nil }) })
		whole := &Splitter{Max: 1000}
		var want []string
		wantErr := whole.Feed(b, func(frame []byte) error { want = append(want, string(frame)); return nil })
		pieces := &Splitter{Max: 1000}
		got, err := cut(pieces, b, rand.New(rand.NewPCG(seed, 1)))
		require.Equal(t, want, got)
		require.Equal(t, wantErr == nil, err == nil)
		require.LessOrEqual(t, len(pieces.partial), 1000+HeaderSize)
	})
}

func TestLongFramesArriveWholeWhereverTheStreamIsCut(t *testing.T) {
	rnd, stream := rand.New(rand.NewPCG(1, 2)), []byte(Magic)
	var want [][]byte
	for _, size := range []int{RecycledFrom, 1, RecycledFrom - 1, FrameMaxDefault, RecycledFrom + 1, 10} {
		frame := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{byte(len(want))}).Read(frame)
		stream, want = append(binary.BigEndian.AppendUint32(stream, uint32(size)), frame...), append(want, frame)
	}
	for _, most := range []int{7, 5000, 300_000, 600_000} {
		f, got := Splitter{Max: FrameMaxDefault, Recycles: true}, 0
		for rest := stream; len(rest) > 0; {
			piece := bytes.Clone(rest[:min(1+rnd.IntN(most), len(rest))])
			rest = rest[len(piece):]
			err := f.Feed(piece, func(frame []byte) error {
				require.True(t, bytes.Equal(want[got], frame), "frame %d", got)
				got++
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
			clear(piece)
		}
		require.Equal(t, len(want), got)
		require.Zero(t, f.Incomplete())
	}
}
