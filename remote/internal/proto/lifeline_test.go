package proto

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHelloNamesTheIncarnationOfALifeline(t *testing.T) {
	h := Hello{Version: 1, Oldest: 1, Lane: LaneProbe, From: goldenPeer, To: "b:1", Lifeline: 7}
	h.From.Release = "v1.2.3"
	got, err := ReadHello(AppendHello(nil, h)[len(Magic)+HeaderSize+1:])
	require.NoError(t, err)
	require.Equal(t, h, got)
}

// FuzzLifeline checks that every route that decodes is safe to log, and decodes to the same value after it is encoded
// again with extra fields.
func FuzzLifeline(f *testing.F) {
	for _, r := range []Route{{}, {"10.0.0.1:40000", "[fe80::1%eth0]:2551"}, {"a\n:1", "b:1"}} {
		f.Add(AppendLifeline(nil, r)[HeaderSize+1:])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		route, err := ReadLifeline(b)
		if err != nil {
			return
		}
		require.True(t, IsPlain(route.Dialer+route.Acceptor, 2*AddrMax))
		again, err := ReadLifeline(append(AppendLifeline(nil, route)[HeaderSize+1:], "more"...))
		require.NoError(t, err)
		require.Equal(t, route, again)
	})
}
