package gossip

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
)

// timeoutCase is a value of a timeout in [membership.Config], and the wait that it should cause.
type timeoutCase struct {
	title     string
	set, want time.Duration
}

// These timeouts lie on either side of the defaults. They aren't multiples of GossipEvery, so that a
// round of gossip can't stand in for a missing timer.
const shortTimeout, longTimeout = 1234 * time.Millisecond, 8765 * time.Millisecond

func TestANodeReturnsToTheSeedsAfterJoinTimeout(t *testing.T) {
	for _, c := range []timeoutCase{
		{"default", 0, 5 * time.Second},
		{"shorter", shortTimeout, shortTimeout},
		{"longer", longTimeout, longTimeout},
	} {
		t.Run(c.title, func(t *testing.T) {
			w := newWorld(t, 1)
			w.form("a")
			w.config = func(cfg *membership.Config) { cfg.JoinTimeout = c.set }
			x := w.start("x", "a")
			w.cut(true, []string{"x"}, []string{"a"})
			// The seed offers to admit x, but none of x's requests reach it.
			w.step(x, Received{InitJoinAck{From: w.nodes[addrOf("a")].node, Cluster: "test"}})

			w.run(c.want - time.Millisecond)
			require.Equal(t, joinWaiting, x.core.seeding.phase)
			w.run(x.core.cfg.AskEvery) // the node notices the timeout when its next request is due
			require.Equal(t, joinAsking, x.core.seeding.phase)

			w.cut(false, []string{"x"}, []string{"a"})
			w.until("cluster", 5*time.Second, w.allUp("a", "x"))
		})
	}
}

func TestAnExitedNodeThatNobodyRemovesStopsAfterExitTimeout(t *testing.T) {
	for _, c := range []timeoutCase{
		{"default", 0, 3 * time.Second},
		{"shorter", shortTimeout, shortTimeout},
		{"longer", longTimeout, longTimeout},
	} {
		t.Run(c.title, func(t *testing.T) {
			w := newWorld(t, 1)
			w.config = func(cfg *membership.Config) { cfg.ExitTimeout = c.set }
			w.form("a", "b")
			b := w.nodes[addrOf("b")]
			w.step(b, Leave{b.node.Addr})
			w.until("start of the exit", 5*time.Second, func() bool { return b.core.exit == exitRunning })
			// The leader stays reachable, but never receives the request to remove b.
			w.deaf = addrOf("a")
			w.step(b, ExitDone{})
			began := w.now

			w.until("end", time.Minute, w.ended(b))
			require.Equal(t, c.want, w.now.Sub(began))
			require.Equal(t, membership.Left, b.ended.Reason)
		})
	}
}
