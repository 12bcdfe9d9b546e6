package framing

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALongFrameStaysIntactWhereverTheStreamIsCut(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	var stream []byte
	var want [][]byte
	for i, size := range []int{longFrom, 1, longFrom - 1, 3 * longFrom, longFrom, 10} {
		frame := bytes.Repeat([]byte{byte(i + 1)}, size)
		stream, want = append(binary.BigEndian.AppendUint32(stream, uint32(size)), frame...), append(want, frame)
	}
	for _, most := range []int{7, 5000, 100_000, 10 * len(stream)} {
		var s splitter
		var got [][]byte
		for rest := stream; len(rest) > 0; {
			piece := bytes.Clone(rest[:min(1+rnd.IntN(most), len(rest))])
			s.unread, rest = piece, rest[len(piece):]
			for frame, _ := s.next(1 << 20); frame != nil; frame, _ = s.next(1 << 20) {
				if len(frame) < longFrom { // only a long frame outlasts the next call
					frame = bytes.Clone(frame)
				}
				got = append(got, frame)
			}
			clear(piece)
		}
		require.Equal(t, want, got)
	}
}

func TestAnAnnouncedLengthAllocatesNothing(t *testing.T) {
	prefix := binary.BigEndian.AppendUint32(nil, 1<<20)
	require.Zero(t, testing.AllocsPerRun(10, func() {
		s := splitter{unread: prefix}
		_, _ = s.next(1 << 20)
	}))
}
