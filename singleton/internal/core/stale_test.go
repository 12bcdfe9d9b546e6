package core

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// Messages that arrive late, twice, or from an instance that has stopped must change nothing.
// Each test delivers one where it could do harm.

var (
	nodeA = membership.Node{Addr: "a:1", UID: 1}
	nodeB = membership.Node{Addr: "b:1", UID: 2}
	nodeC = membership.Node{Addr: "c:1", UID: 3}
)

// stale is a fixture around the core of one node. The members a, b and c became Up in that order.
type stale struct {
	*Core
	t   *testing.T
	now time.Time
	all []membership.Member
}

func newStale(t *testing.T, self membership.Node) *stale {
	s := &stale{t: t, now: time.Unix(1000, 0)}
	for i, n := range []membership.Node{nodeA, nodeB, nodeC} {
		s.all = append(s.all, membership.Member{Node: n, Status: membership.Up, UpNumber: uint64(i + 1)})
	}
	s.Core = New(Settings{
		Self: self, Margin: simMargin, Retry: time.Second, PauseMax: time.Minute,
		Backoff: actor.Backoff{Min: 200 * time.Millisecond, Max: 10 * time.Second},
	})
	s.see()
	return s
}

// see gives the core the members, and returns its effects.
func (s *stale) see() []Effect {
	s.Members(s.now, 7, s.all)
	return s.Take()
}

// set changes the status of a node, or removes it.
func (s *stale) set(n membership.Node, status membership.Status) []Effect {
	at := slices.IndexFunc(s.all, func(m membership.Member) bool { return m.Node == n })
	if status == membership.Removed {
		s.all = slices.Delete(s.all, at, at+1)
	} else {
		s.all[at].Status = status
	}
	return s.see()
}

func (s *stale) gets(msg any) []Effect {
	s.Message(s.now, msg)
	return s.Take()
}

func (s *stale) after(d time.Duration) []Effect {
	s.now = s.now.Add(d)
	s.Tick(s.now)
	return s.Take()
}

func told[M any](effects []Effect) (all []M) {
	for _, e := range effects {
		if s, ok := e.(Send); ok {
			if m, ok := s.Msg.(M); ok {
				all = append(all, m)
			}
		}
	}
	return all
}

func does[E Effect](effects []Effect) bool {
	return slices.ContainsFunc(effects, func(e Effect) bool { _, ok := e.(E); return ok })
}

func epoch(node, count uint64) actor.Epoch { return actor.Epoch{Cluster: 7, Node: node, Count: count} }

func TestALateAnswerOfAProxyEndsNoPause(t *testing.T) {
	s := newStale(t, nodeA)
	s.gets(Where{From: nodeB})
	s.Stopped(s.now) // the first instance fails, a second one follows
	s.Take()
	require.True(t, does[StartInstance](s.after(time.Second)))
	s.gets(Where{From: nodeB})
	s.set(nodeA, membership.Leaving)
	s.Leave(s.now)
	require.Len(t, told[Pause](s.Take()), 1)
	require.False(t, does[StopInstance](s.gets(Paused{From: nodeB, Epoch: epoch(1, 1)})), "it is about the first instance")
	require.False(t, does[StopInstance](s.gets(Paused{From: nodeC, Epoch: epoch(1, 2)})), "this node wasn't asked to pause")
	require.True(t, does[StopInstance](s.gets(Paused{From: nodeB, Epoch: epoch(1, 2)})))
	require.False(t, does[StopInstance](s.gets(Paused{From: nodeB, Epoch: epoch(1, 2)})), "twice")
}

func TestAProxyFollowsNoLateNews(t *testing.T) {
	t.Run("of an instance that was followed by another", func(t *testing.T) {
		s := newStale(t, nodeC)
		s.gets(Here{From: nodeB, Epoch: epoch(2, 1)})
		require.Empty(t, s.gets(Here{From: nodeA, Epoch: epoch(1, 9)}))
		require.Equal(t, nodeB, s.proxy.host)
	})
	t.Run("of the instance that pauses", func(t *testing.T) {
		s := newStale(t, nodeC)
		s.gets(Here{From: nodeA, Epoch: epoch(1, 1)})
		s.gets(Pause{From: nodeA, Epoch: epoch(1, 1)})
		require.Zero(t, s.proxy.host)
		require.Empty(t, s.gets(Here{From: nodeA, Epoch: epoch(1, 1)}), "it was sent before the pause")
		s.gets(Here{From: nodeB, Epoch: epoch(2, 1)})
		require.Equal(t, nodeB, s.proxy.host)
	})
	t.Run("of an instance of which the pause came first", func(t *testing.T) {
		s := newStale(t, nodeC)
		s.gets(Here{From: nodeA, Epoch: epoch(1, 1)})
		s.gets(Pause{From: nodeA, Epoch: epoch(1, 2)})
		require.Empty(t, s.gets(Here{From: nodeA, Epoch: epoch(1, 2)}))
	})
	t.Run("of a node that is down or gone", func(t *testing.T) {
		for _, status := range []membership.Status{membership.Down, membership.Removed} {
			s := newStale(t, nodeC)
			s.set(nodeA, status)
			require.Empty(t, s.gets(Here{From: nodeA, Epoch: epoch(1, 1)}), "%v", status)
		}
	})
	t.Run("and forgets one that goes", func(t *testing.T) {
		for _, status := range []membership.Status{membership.Down, membership.Removed} {
			s := newStale(t, nodeC)
			s.gets(Here{From: nodeA, Epoch: epoch(1, 1)})
			s.set(nodeA, status)
			require.Zero(t, s.proxy.host, "%v", status)
		}
	})
	t.Run("a pause of an instance before this one, or of another node", func(t *testing.T) {
		s := newStale(t, nodeC)
		s.gets(Here{From: nodeA, Epoch: epoch(1, 2)})
		for _, m := range []Pause{{From: nodeA, Epoch: epoch(1, 1)}, {From: nodeB, Epoch: epoch(2, 1)}} {
			effects := s.gets(m)
			require.False(t, does[Route](effects))
			require.Equal(t, []Paused{{From: nodeC, Epoch: m.Epoch}}, told[Paused](effects), "every pause is answered, or its sender would wait")
		}
		require.Equal(t, nodeA, s.proxy.host)
	})
}

func TestOnlyALiveHostWhoseInstanceHasStoppedConfirmsAHandOver(t *testing.T) {
	s := newStale(t, nodeA)
	require.Empty(t, s.gets(HandOverToMe{From: nodeB}), "it runs the instance")
	s.set(nodeA, membership.Leaving)
	require.Empty(t, s.gets(HandOverToMe{From: nodeB}))
	s.Leave(s.now)
	require.True(t, does[StopInstance](s.Take()))
	require.Empty(t, s.gets(HandOverToMe{From: nodeB}), "it stops")
	s.Stopped(s.now)
	require.Len(t, told[HandOverDone](s.Take()), 2, "to both")
	require.Len(t, told[HandOverDone](s.gets(HandOverToMe{From: nodeB})), 1, "every question gets the promise again")
	require.False(t, does[StartInstance](s.after(time.Minute)), "it never comes back")

	down := newStale(t, nodeA)
	down.set(nodeA, membership.Down)
	down.Stopped(down.now)
	require.Empty(t, told[HandOverDone](down.Take()), "a node that was declared dead promises nothing: the others wait for the margin")
	require.Empty(t, down.gets(HandOverToMe{From: nodeB}))
}

func TestAnInstanceStartsOnlyOnceItsHostKnowsAllMembersThatThePreviousHostKnew(t *testing.T) {
	s := newStale(t, nodeB)
	s.set(nodeA, membership.Exiting)
	require.False(t, does[StartInstance](s.gets(HandOverDone{From: nodeA, UpTo: 4})), "the last host knew a member that this node hasn't seen")
	require.False(t, does[StartInstance](s.gets(HandOverDone{From: nodeA, UpTo: 2})), "a late promise that says less")
	s.all = append(s.all, membership.Member{Node: membership.Node{Addr: "d:1", UID: 4}, Status: membership.Up, UpNumber: 4})
	require.True(t, does[StartInstance](s.see()))
}

// A younger host that leaves may have seen a member that this node hasn't. That only matters for the
// next instance.
func TestAnInstanceGoesOnWhenAYoungerHostLeaves(t *testing.T) {
	s := newStale(t, nodeA)
	require.Equal(t, isRunning, s.running)
	require.Empty(t, s.gets(HandOverDone{From: nodeC, UpTo: 4}))
	require.Equal(t, phaseOldest, s.phase)
	s.Stopped(s.now)
	require.False(t, does[StartInstance](s.after(time.Minute)), "the next one waits for the news")
}

func TestAnOlderHostThatIsOutKeepsTheInstanceAwayForTheMargin(t *testing.T) {
	s := newStale(t, nodeB)
	s.set(nodeA, membership.Down)
	require.False(t, does[StartInstance](s.gets(HandOverDone{From: nodeC, UpTo: 3})), "a promise of another node")
	s.set(nodeA, membership.Removed)
	require.False(t, does[StartInstance](s.after(simMargin-time.Millisecond)))
	require.True(t, does[StartInstance](s.after(time.Millisecond)))

	promised := newStale(t, nodeB)
	promised.set(nodeA, membership.Exiting)
	require.True(t, does[StartInstance](promised.gets(HandOverDone{From: nodeA, UpTo: 3})), "nobody waits for a node that has promised")
	again := newStale(t, nodeB)
	require.False(t, does[StartInstance](again.set(nodeA, membership.Removed)))
	require.True(t, does[StartInstance](again.gets(HandOverDone{From: nodeA, UpTo: 3})), "even if it was removed before the promise arrived")
}

func TestARequestForTheInstanceIsAnsweredWhileItRuns(t *testing.T) {
	s := newStale(t, nodeA)
	require.Equal(t, []Here{{From: nodeA, Epoch: epoch(1, 1)}}, told[Here](s.gets(Where{From: nodeB})))
	s.set(nodeC, membership.Down)
	require.Empty(t, s.gets(Where{From: nodeC}), "a node that is down gets no answer")
	s.set(nodeA, membership.Leaving)
	s.Leave(s.now)
	s.Take()
	require.Empty(t, s.gets(Where{From: nodeB}), "what was sent after the pause would be lost")
	s.gets(Paused{From: nodeB, Epoch: epoch(1, 1)})
	s.Stopped(s.now)
	s.Take()
	clear(s.waiting)
	require.Empty(t, s.gets(Where{From: nodeB}))
	require.Empty(t, s.waiting, "nothing is kept for an instance that never comes")
}

func TestADepartedNodeIsNotWaitedFor(t *testing.T) {
	s := newStale(t, nodeA)
	s.gets(Where{From: nodeB})
	s.gets(Where{From: nodeC})
	s.set(nodeA, membership.Leaving)
	s.Leave(s.now)
	s.Take()
	s.gets(Paused{From: nodeB, Epoch: epoch(1, 1)})
	require.True(t, does[StopInstance](s.set(nodeC, membership.Down)), "its answer will never come")
}

func TestAHostThatWasDeclaredDeadNeverRunsAgain(t *testing.T) {
	s := newStale(t, nodeA)
	require.True(t, does[StopInstance](s.set(nodeA, membership.Down)))
	s.Stopped(s.now)
	s.Take()
	s.set(nodeA, membership.Up) // older views that arrive late
	require.False(t, does[StartInstance](s.after(time.Minute)))
	require.Equal(t, phaseEnded, s.phase)
}

func TestOnlyOlderHostsThatLiveAreAskedToHandOver(t *testing.T) {
	s := newStale(t, nodeC)
	s.set(nodeA, membership.Down)
	var asked []membership.Node
	for _, e := range s.set(nodeB, membership.Leaving) {
		if m, ok := e.(Send); ok {
			asked = append(asked, m.To)
		}
	}
	require.Equal(t, []membership.Node{nodeB}, asked)
	s.gets(HandOverDone{From: nodeB, UpTo: 3})
	require.Empty(t, told[HandOverToMe](s.after(2*time.Second)), "a node that has promised isn't asked again")
}

// An older host was hidden for a long time and comes back. The younger one stops its instance,
// and completes the stop even if the older one disappears again.
func TestAHostFinishesStoppingItsInstanceEvenIfTheOlderHostDisappearsAgain(t *testing.T) {
	s := &stale{t: t, now: time.Unix(1000, 0)}
	a := membership.Member{Node: nodeA, Status: membership.Up, UpNumber: 1}
	b := membership.Member{Node: nodeB, Status: membership.Up, UpNumber: 2}
	s.Core = New(Settings{Self: nodeB, Margin: simMargin, Retry: time.Second, PauseMax: time.Minute, Backoff: actor.Backoff{Min: time.Second, Max: time.Second}})
	s.all = []membership.Member{b}
	s.see()
	require.True(t, does[StartInstance](s.after(simMargin)))
	s.gets(Where{From: nodeC})
	s.all = []membership.Member{a, b}
	s.see()
	require.Equal(t, phaseReverted, s.phase)
	s.all = []membership.Member{b}
	s.see()
	s.after(2 * simMargin)
	require.Equal(t, phaseReverted, s.phase)
	s.after(time.Minute)
	s.Stopped(s.now)
	require.True(t, does[StartInstance](s.after(2*time.Second)), "only when the first one has stopped")
}

func TestAProxyThatDoesNotAnswerDelaysAHandOverOnlySoLong(t *testing.T) {
	s := newStale(t, nodeA)
	s.gets(Where{From: nodeB})
	s.Leave(s.now)
	require.Len(t, told[Pause](s.Take()), 1)
	require.False(t, does[StopInstance](s.after(s.PauseMax-time.Millisecond)))
	require.True(t, does[StopInstance](s.after(time.Millisecond)))
}
