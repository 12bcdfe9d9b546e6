package kafka

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

const goldenOrigin = "v2 payments:0a1b2c3d:4:2=20@0:3=7@-1 refunds::0"

func TestAnOriginKeepsItsFormatAndForeignTextDecodesToNil(t *testing.T) {
	want := origin{
		"payments": {id: "0a1b2c3d", partitions: 4, pending: map[int32]kgo.EpochOffset{2: {Offset: 20}, 3: {Epoch: -1, Offset: 7}}},
		"refunds":  {pending: map[int32]kgo.EpochOffset{}},
	}
	require.Equal(t, goldenOrigin, want.encode())
	require.Equal(t, want, decodeOrigin("troupe-start "+goldenOrigin))
	require.Equal(t, want, decodeOrigin("troupe-read "+goldenOrigin))
	for _, foreign := range []string{"", "troupe-start 4", "troupe-read v3 a::1", "other v2 a::1", "troupe-read v2 a::-1", "troupe-read v2 a::1:0=-2@0"} {
		require.Nil(t, decodeOrigin(foreign), foreign)
	}
}

func FuzzDecodeOrigin(f *testing.F) {
	f.Add(startMark + goldenOrigin)
	f.Fuzz(func(t *testing.T, metadata string) {
		if o := decodeOrigin(metadata); o != nil {
			require.Equal(t, o, decodeOrigin(startMark+o.encode()))
		}
	})
}
