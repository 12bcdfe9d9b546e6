package membership

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/short"
)

// A new incarnation at an address proves that the old process has ended. The old one is declared
// dead, unless it was Exiting: then it has left.
func TestAReplacedIncarnationIsDownUnlessItWasExiting(t *testing.T) {
	self, old := Node{Addr: "a:1", UID: 1}, Node{Addr: "b:1", UID: 2}
	for status, want := range map[Status]Status{
		Joining: Down, WeaklyUp: Down, Up: Down, PreparingForShutdown: Down, ReadyForShutdown: Down,
		Leaving: Down, Exiting: Exiting, Down: Down,
	} {
		s := Assemble(5, []Member{{Node: self, Status: Up, UpNumber: 1}, {Node: old, Status: status, UpNumber: 2}})
		before, _ := s.Member(old)
		next := s.withTerminated(self, before)
		after, there := next.Member(old)
		require.True(t, there)
		require.Equal(t, want, after.Status, "%v", status)
		require.Equal(t, Terminated, next.Reachability().Status(self, old), "%v", status)
		require.True(t, next.withTerminated(self, after).equalValue(next), "a second time changes nothing")
		actions := LeaderActions(ViewOf(next.seenBy(self), self), Minimum{})
		require.Contains(t, actions, Change{Node: old, From: want, To: Removed}, "%v: it is removed as what it was", status)
	}
}

func TestOnlyWorkingMembersReplaceIncarnations(t *testing.T) {
	w := newWorld(t, 1)
	w.form("a", "b")
	x := w.start("x", "a")
	w.cut(true, []string{"x"}, []string{"b"}) // so that it doesn't become Up
	w.until("x is in", 5*time.Second, func() bool { return x.core.joined() })
	require.Equal(t, Joining, x.core.View().SelfMember().Status)
	w.step(x, Received{Join{From: Node{Addr: addrOf("b"), UID: 77}, Cluster: x.core.cfg.Cluster}})
	m, _ := x.core.View().At(addrOf("b"))
	require.Equal(t, Up, m.Status, "it may have left, and x wasn't told yet")

	w.step(x, Leave{Addr: addrOf("x")})
	require.Equal(t, Leaving, x.core.View().SelfMember().Status)
	w.step(x, Received{Join{From: Node{Addr: addrOf("b"), UID: 77}, Cluster: x.core.cfg.Cluster}})
	m, _ = x.core.View().At(addrOf("b"))
	require.Equal(t, Up, m.Status, "MB-3: x has never been Up, so its view is no newer than before")
}

// A new process asks a leaving member to admit it. That makes the member Exiting, and an Exiting
// member admits nobody.
func TestAnExitingMemberAdmitsNobody(t *testing.T) { // MB-3
	w := newWorld(t, 1)
	w.form("a", "b")
	w.cut(true, []string{"a"}, []string{"b"})
	a := w.nodes[addrOf("a")]
	w.step(a, Leave{a.node.Addr})
	require.Equal(t, Leaving, a.core.View().SelfMember().Status, "b hasn't seen it")
	next := Node{Addr: addrOf("b"), UID: 77}
	w.step(a, Received{Join{From: next, Cluster: a.core.cfg.Cluster}}) // b has ended, so all have seen it
	require.Equal(t, Exiting, a.core.View().SelfMember().Status)
	require.Empty(t, a.core.pending)
	_, in := a.core.View().Member(next)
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
			require.Equal(t, Left, n.ended.Reason)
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
				if r, ok := e.(MemberRemoved); ok {
					require.Contains(t, []Status{Leaving, Exiting}, r.Before, "seed %d, %v: %v", seed, n.node, e)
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
		w.until("its exit", 20*time.Second, func() bool { return d.core.View().SelfMember().Status == Exiting })
		w.cut(true, []string{"d"}, []string{"b"})
		w.step(d, Observed{Unreachable: []Node{b.node}})
		w.until("its end", 20*time.Second, w.ended(d))
		w.until("all others are up", 20*time.Second, w.allUp("a", "b", "c"))
	})
}
