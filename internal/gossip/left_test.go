package gossip

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// A new incarnation at an address proves that the old process has ended. The old one is declared
// dead, unless it was Exiting: then it has left.
func TestAReplacedIncarnationIsDownUnlessItWasExiting(t *testing.T) {
	self, old := membership.Node{Addr: "a:1", UID: 1}, membership.Node{Addr: "b:1", UID: 2}
	for status, want := range map[membership.Status]membership.Status{
		membership.Joining: membership.Down, membership.WeaklyUp: membership.Down, membership.Up: membership.Down, membership.PreparingForShutdown: membership.Down, membership.ReadyForShutdown: membership.Down,
		membership.Leaving: membership.Down, membership.Exiting: membership.Exiting, membership.Down: membership.Down,
	} {
		s := Assemble(5, []Member{{Node: self, Status: membership.Up, UpNumber: 1}, {Node: old, Status: status, UpNumber: 2}})
		before, _ := s.Member(old)
		next := s.withTerminated(self, before)
		after, there := next.Member(old)
		require.True(t, there)
		require.Equal(t, want, after.Status, "%v", status)
		require.Equal(t, membership.Terminated, next.reach.Status(self, old), "%v", status)
		require.True(t, next.withTerminated(self, after).equalValue(next), "a second time changes nothing")
		actions := LeaderActions(ViewOf(next.seenBy(self), self), membership.Minimum{})
		require.Contains(t, actions, Change{Node: old, From: want, To: membership.Removed}, "%v: it is removed as what it was", status)
	}
}

func TestOnlyWorkingMembersReplaceIncarnations(t *testing.T) {
	w := newWorld(t, 1)
	w.form("a", "b")
	x := w.start("x", "a")
	w.cut(true, []string{"x"}, []string{"b"}) // so that it doesn't become Up
	w.until("x is in", 5*time.Second, func() bool { return x.core.joined() })
	require.Equal(t, membership.Joining, x.core.current().SelfMember().Status)
	w.step(x, Received{Join{From: membership.Node{Addr: addrOf("b"), UID: 77}, Cluster: x.core.cfg.Cluster}})
	m, _ := x.core.current().At(addrOf("b"))
	require.Equal(t, membership.Up, m.Status, "it may have left, and x wasn't told yet")

	w.step(x, Leave{Addr: addrOf("x")})
	require.Equal(t, membership.Leaving, x.core.current().SelfMember().Status)
	w.step(x, Received{Join{From: membership.Node{Addr: addrOf("b"), UID: 77}, Cluster: x.core.cfg.Cluster}})
	m, _ = x.core.current().At(addrOf("b"))
	require.Equal(t, membership.Up, m.Status, "MB-3: x has never been Up, so its view is no newer than before")
}

// A new process asks a leaving member to admit it. That makes the member Exiting, and an Exiting
// member admits nobody.
func TestAnExitingMemberAdmitsNobody(t *testing.T) { // MB-3
	w := newWorld(t, 1)
	w.form("a", "b")
	w.cut(true, []string{"a"}, []string{"b"})
	a := w.nodes[addrOf("a")]
	w.step(a, Leave{a.node.Addr})
	require.Equal(t, membership.Leaving, a.core.current().SelfMember().Status, "b hasn't seen it")
	next := membership.Node{Addr: addrOf("b"), UID: 77}
	w.step(a, Received{Join{From: next, Cluster: a.core.cfg.Cluster}}) // b has ended, so all have seen it
	require.Equal(t, membership.Exiting, a.core.current().SelfMember().Status)
	require.Empty(t, a.core.pending)
	_, in := a.core.current().Member(next)
	require.False(t, in)
}

// A node that has left gracefully is never declared dead because its successor joins at once,
// whichever member leads, and whichever the successor asks.
func TestANodeThatReturnsAtOnceAfterItLeftWasNotDowned(t *testing.T) {
	for seed := range uint64(short.Count(12)) {
		w := newWorld(t, 9000+seed)
		names := []string{"a", "b", "c", "d", "e"}
		w.form(names...)
		nodes := map[*simNode]bool{}
		for _, n := range w.nodes {
			nodes[n] = true
		}
		for range 4 {
			name := names[w.rand.IntN(len(names))]
			n := w.nodes[addrOf(name)]
			w.step(n, Leave{n.node.Addr})
			w.until("it has left", 15*time.Second, w.ended(n))
			require.Equal(t, membership.Left, n.ended.Reason)
			w.run(time.Duration(w.rand.IntN(60)) * time.Millisecond)
			n.alive = false
			nodes[w.start(name, names...)] = true
			w.run(time.Duration(w.rand.IntN(2000)) * time.Millisecond)
		}
		w.until("all are up", 30*time.Second, w.allUp(names...))
		for n := range nodes { //det:ok nothing is changed
			for _, e := range n.events {
				require.NotContains(t, fmt.Sprintf("%T", e), "MemberDowned", "seed %d, %v: %v", seed, n.node, e)
				require.NotContains(t, fmt.Sprintf("%T", e), "UnreachableMember", "seed %d, %v: %v", seed, n.node, e)
				if r, ok := e.(membership.MemberRemoved); ok {
					require.Contains(t, []membership.Status{membership.Leaving, membership.Exiting}, r.Before, "seed %d, %v: %v", seed, n.node, e)
				}
			}
		}
	}
}

// A member that is about to stop reports another as unreachable. It will never retract that report.
func TestAMembersReportsOfUnreachabilityEndWithIt(t *testing.T) {
	seeds(t, 10, func(w *world) {
		w.form("a", "b", "c", "d")
		b, d := w.nodes[addrOf("b")], w.nodes[addrOf("d")]
		w.step(d, Leave{d.node.Addr})
		w.until("its exit", 20*time.Second, func() bool { return d.core.current().SelfMember().Status == membership.Exiting })
		w.cut(true, []string{"d"}, []string{"b"})
		w.step(d, Observed{Unreachable: []membership.Node{b.node}})
		w.until("its end", 20*time.Second, w.ended(d))
		w.until("all others are up", 20*time.Second, w.allUp("a", "b", "c"))
	})
}
