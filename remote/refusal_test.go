package remote

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

func TestCausesAreWordedForThisNode(t *testing.T) {
	w := proto.Welcome{From: testPeer}
	w.From.Cluster = testSelf.Cluster
	for title, c := range map[string]struct {
		addr  string
		w     proto.Welcome
		cause Cause
		text  string
	}{
		"as somebody else":   {"alias:1", w, CauseAddress, "is known as 10.0.0.2:2551: write that address instead, or set the advertised address (cluster.advertise) to alias:1 there"},
		"of another cluster": {testPeer.Addr, proto.Welcome{From: testPeer}, CauseCluster, `this node to "` + testSelf.Cluster + `"`},
		"of this very node":  {"alias:1", proto.Welcome{From: testSelf}, CauseSelf, "is this very node, which is known as " + testSelf.Addr},
	} {
		t.Run("an answer "+title+" => told in the words of this node", func(t *testing.T) {
			no, ok := proto.CheckWelcome(testSelf, c.addr, c.w)
			require.False(t, ok)
			cause, text := causeOfRefusal(no, testSelf, c.addr)
			require.Equal(t, c.cause, cause)
			require.Contains(t, text, c.text)
		})
	}
}
