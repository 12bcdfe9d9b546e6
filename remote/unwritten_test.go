package remote

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

func TestUnwrittenMessagesAreCounted(t *testing.T) {
	frame := func(kind proto.Kind, size int) []byte {
		return withLength(append([]byte{byte(kind)}, make([]byte, size)...))
	}
	small, long := frame(proto.KindMessage, 10), frame(proto.KindMessage, maxWrite*3/2)
	chunks := [][]byte{long, bytes.Join([][]byte{small, frame(proto.KindPing, 8), small}, nil), long}
	for writes, want := range map[int]uint64{1: 4, 2: 1, 3: 0} {
		var u unwritten
		var written []byte
		for range writes {
			pieces, size := u.next(func() [][]byte { return chunks })
			require.LessOrEqual(t, size, 2*maxWrite)
			written = append(written, bytes.Join(pieces, nil)...)
		}
		require.Equal(t, want, u.discard(), "after %d writes", writes)
		require.True(t, bytes.HasPrefix(bytes.Join(chunks, nil), written))
	}
}
