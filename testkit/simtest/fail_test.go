package simtest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/persistence"
)

func TestAFailureTellsHowToReplayIt(t *testing.T) {
	scripts := map[string]func(w *World){
		"from the script": func(w *World) { w.Node("a"); w.Failf("the cause") },
		"from the turn of an actor": func(w *World) {
			pid, err := w.Node("a").System().Spawn("x", func() actor.Actor {
				return actor.Func(func(*actor.Context) { w.Failf("the cause") })
			})
			require.NoError(w.T(), err)
			pid.Tell(1)
			w.Run(time.Second)
		},
		"from a function that panics": func(w *World) {
			w.Node("a").Go(func() { panic("the cause") })
			w.Run(time.Second)
		},
		"from a script that panics": func(*World) { panic("the cause") },
		"from a timer that panics": func(w *World) {
			w.Node("a").Clock().AfterFunc(time.Second, func() { panic("the cause") })
			w.Run(time.Minute)
		},
		"from Errorf":  func(w *World) { w.T().Errorf("the cause") },
		"from testify": func(w *World) { require.Equal(w.T(), 1, 2, "the cause") },
		"from a condition that stays false": func(w *World) {
			w.Until("something", time.Second, func() string { return "the cause" })
		},
		"from a checker": func(w *World) {
			n := w.Node("a")
			w.Watch(&failAfter{n: 3})
			for range 5 {
				n.Go(func() {})
			}
			w.Run(time.Second)
		},
	}
	for name, script := range scripts {
		t.Run(name, func(t *testing.T) {
			text := failing(t, script)
			require.Contains(t, text, "the cause")
			require.Contains(t, text, "replay: go test example.org/pkg -run '^TestAFailure")
			require.Contains(t, text, " -sim.seed=7\n")
		})
	}
}

// A report begins with the command to replay the seed. What broke follows, and then the faults and the
// messages about the subject.
func TestReportsBeginWithTheCause(t *testing.T) {
	text := failing(t, func(w *World) {
		n := w.Node("a")
		pid, err := n.System().Spawn("x", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
		require.NoError(w.T(), err)
		w.Run(2500 * time.Millisecond)
		w.Pause(n, 1234567*time.Microsecond)
		for i := range 500 {
			pid.Tell(fmt.Sprint("parcel ", i))
		}
		pid.Tell("letter")
		w.Watch(&failAfter{n: 1, about: []string{"parcel"}})
		w.Run(10 * time.Second)
	})
	last := 0
	for _, part := range []string{
		"seed 7 fails after 3.735s", "replay: go test", "broken:\ninvariant X-1 is broken: the cause", "the story of parcel:",
		"2.500s  FAULT  a paused for 1.235s", "parcel 499",
	} {
		at := strings.Index(text, part)
		require.Greater(t, at, last-1, "%q, in its place, in\n%s", part, text)
		last = at
	}
	require.NotContains(t, text, "letter")
	require.NotContains(t, text, "parcel 0\n")
	require.LessOrEqual(t, strings.Count(text, "\n"), reportLines)
}

// If an expected event never happens in many seeds, the test fails; in few seeds that is
// allowed.
func TestSometimesMustHappen(t *testing.T) {
	judge := func(seeds int, counts map[string]int) *trial {
		v := &trial{TB: t}
		(&campaign{counts: counts}).finish(v, seeds)
		return v
	}
	require.False(t, judge(minCampaign-1, map[string]int{"a fence": 0}).failed)
	require.False(t, judge(minCampaign, map[string]int{"a fence": 1}).failed)
	dull := judge(minCampaign, map[string]int{"a fence": 0, "a cut": 3})
	require.True(t, dull.failed)
	require.Contains(t, dull.text.String(), "never happened in 200 seeds: a fence")
	require.Contains(t, dull.text.String(), "a cut: 3")

	all := &campaign{counts: map[string]int{}}
	s, _ := onTrial(t, func(w *World) { w.Sometimes("a seed", 2) })
	s.campaign = all
	s.all([]uint64{1, 2, 3}, 2)
	require.Equal(t, map[string]int{"a seed": 6}, all.counts)
	require.NoError(t, Measure(1, func(w *World) { w.Sometimes("a seed", 2) }), "Sometimes does nothing outside of a test")
}

type failAfter struct {
	n     int
	about []string
}

func (f *failAfter) Name() string { return "X-1" }
func (f *failAfter) Check(*World) error {
	f.n--
	if f.n < 0 {
		return violation(f.about, "the cause")
	}
	return nil
}

func TestABlockedScriptFails(t *testing.T) {
	text := failing(t, func(w *World) {
		var g actor.Latch
		w.Node("a").Executor().Wait(&g)
	})
	require.Contains(t, text, "the script waits for a latch")
}

func TestATimerFunctionMustNotBlock(t *testing.T) {
	text := failing(t, func(w *World) {
		n := w.Node("a")
		n.Clock().AfterFunc(time.Second, func() { n.Executor().Wait(&actor.Latch{}) })
		w.Run(time.Minute)
	})
	require.Contains(t, text, "a timer function of node a blocks")
}

func TestALoopWithoutTimeFails(t *testing.T) {
	text := failing(t, func(w *World) {
		n := w.Node("a")
		s := w.Swarm()
		s.TurnMax = 0
		w.SetSwarm(s)
		var again func()
		again = func() { n.Go(again) }
		again()
		w.Run(time.Second)
	})
	require.Contains(t, text, "without any time passing")
}

func TestASeedThatRunsDifferentlyIsFound(t *testing.T) {
	outside := 0
	*flagTwice = 1
	defer func() { *flagTwice = 0.02 }()
	text := failing(t, func(w *World) {
		n := w.Node("a")
		n.Go(func() {
			outside++
			n.Clock().AfterFunc(time.Duration(outside)*time.Second, func() {})
		})
		w.Run(time.Minute)
	})
	require.Contains(t, text, "seed 7 runs differently each time")
	require.Contains(t, text, "first run")
	require.Contains(t, text, "timer")
}

func TestOraclesSeeWhatIsWrong(t *testing.T) {
	e := func(n uint64) actor.Epoch { return actor.Epoch{Cluster: 1, Node: n} }
	put := func(w *World, n *Node, seq, epoch uint64) {
		for _, f := range w.disk.appends {
			f(Appended{Node: n, UID: n.UID(), ID: "id", Epoch: e(epoch), Events: []persistence.Event{{Seq: seq}}})
		}
	}
	cases := map[string]struct {
		break_ func(w *World, a, b *Node)
		want   string
	}{
		"a gap": {func(w *World, a, _ *Node) {
			NewWrites(w)
			put(w, a, 1, 1)
			put(w, a, 3, 1)
		}, "stored event 3 of"},
		"an older epoch writes": {func(w *World, a, b *Node) {
			NewWrites(w)
			put(w, a, 1, 2)
			put(w, b, 2, 1)
		}, "had been there"},
		"an older epoch writes after a claim": {func(w *World, a, b *Node) {
			c := NewWrites(w)
			c.appended(Appended{Node: b, UID: b.UID(), ID: "id", Epoch: e(2)})
			put(w, a, 1, 1)
		}, "had been there"},
		"two write under one epoch": {func(w *World, a, b *Node) {
			NewWrites(w)
			put(w, a, 1, 2)
			put(w, b, 2, 2)
		}, "both wrote to"},
		"an owner finds the events of another": {func(w *World, a, _ *Node) {
			NewWrites(w)
			put(w, a, 1, 1)
			require.NoError(w.T(), w.Stored().Append(context.Background(), "x", e(1), []persistence.Event{{PersistenceID: "x", Seq: 1, Name: "e"}}))
			a.Do(func() {
				err := a.Store().Append(context.Background(), "x", e(1), []persistence.Event{{PersistenceID: "x", Seq: 1, Name: "e"}})
				require.ErrorIs(w.T(), err, persistence.ErrConflict)
			})
		}, "conflicts with what is stored"},
		"an acknowledged event is not recovered": {func(w *World, a, b *Node) {
			c := NewWrites(w)
			put(w, a, 1, 1)
			c.Acked("id", 1)
			c.appended(Appended{Node: b, UID: b.UID(), ID: "id", Epoch: e(2)}) // a claim
			c.Recovered(b, "id", 0)
		}, "was acknowledged before"},
		"an acknowledgement of nothing": {func(w *World, a, _ *Node) { NewWrites(w).Acked("id", 1) }, "was acknowledged, stored are"},
		"two live at once": {func(w *World, a, b *Node) {
			l := NewInstances(w, "entity", nil)
			l.Strict = true
			l.Began(a, "id", e(1))
			l.Began(b, "id", e(2))
		}, "2 instances of entity id"},
		"one epoch for two processes": {func(w *World, a, b *Node) {
			l := NewInstances(w, "entity", nil)
			l.Began(a, "id", e(1))
			l.Ended(a, "id")
			l.Began(b, "id", e(1))
		}, "was granted to two processes"},
		"an older epoch begins": {func(w *World, a, b *Node) {
			l := NewInstances(w, "entity", nil)
			l.Strict = true
			l.Began(a, "id", e(2))
			l.Ended(a, "id")
			l.Began(b, "id", e(1))
		}, "it has lived under"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			text := failing(t, func(w *World) {
				a, b := w.Node("a"), w.Node("b")
				w.Run(time.Second)
				c.break_(w, a, b)
				a.Go(func() {})
				w.Run(time.Second)
			})
			require.Contains(t, text, c.want)
		})
	}
}

func TestTheMembershipOracleSeesWhatIsWrong(t *testing.T) {
	one, two := membership.Node{Addr: "a:1", UID: 1}, membership.Node{Addr: "b:1", UID: 2}
	states := map[string]membership.Status{"up": membership.Up, "leaving": membership.Leaving, "down": membership.Down}
	require.True(t, reachable(membership.Joining, states["down"]))
	require.True(t, reachable(membership.Up, membership.Exiting))
	require.False(t, reachable(states["leaving"], states["up"]))
	require.False(t, reachable(states["down"], membership.Exiting))
	m := newMembership()
	w := &viewHistory{latest: map[membership.Node]membership.Status{one: membership.Down}, gone: map[membership.Node]bool{}}
	view := membership.ViewOf(membership.State{Created: 5}, two)
	require.NoError(t, m.statuses(w, view))
	require.True(t, w.gone[one], "a missing member is permanently gone")
	w.begun, w.view = true, membership.ViewOf(membership.State{Created: 4}, two)
	require.ErrorContains(t, m.oneCluster(w, view), "MB-9")

	up := func(created int64, n membership.Node, number uint64) membership.View {
		return gossip.ViewOf(gossip.Assemble(created, []gossip.Member{{Node: n, Status: membership.Up, UpNumber: number}}), n).View
	}
	fresh := func() *viewHistory {
		return &viewHistory{latest: map[membership.Node]membership.Status{}, gone: map[membership.Node]bool{}}
	}
	require.NoError(t, m.numbers(fresh(), up(5, one, 1)))
	require.NoError(t, m.numbers(fresh(), up(6, two, 1)), "in another cluster")
	require.ErrorContains(t, m.numbers(fresh(), up(5, two, 1)), "MB-3", "a number given twice, in views of two processes")
	require.ErrorContains(t, m.numbers(fresh(), up(5, one, 2)), "MB-3", "another number in the view of another process")
	require.ErrorContains(t, m.numbers(fresh(), up(5, two, 0)), "MB-3")
	seen := fresh()
	require.NoError(t, m.statuses(seen, up(5, one, 1)))
	require.NoError(t, m.statuses(seen, up(5, two, 2)))
	require.ErrorContains(t, m.statuses(seen, up(5, one, 1)), "MB-4")
	back := fresh()
	back.latest[one] = membership.Exiting
	require.ErrorContains(t, m.statuses(back, up(5, one, 1)), "MB-1")
	m.count, m.last = everyNth-1, up(5, two, 2)
	require.NoError(t, m.sample(fresh(), up(5, one, 1)))
}

func TestADownedProcessThatDoesNotStopIsFound(t *testing.T) {
	script := func(removedAfter, knowsAfter time.Duration) func(w *World) {
		return func(w *World) {
			a, b := w.Node("a"), w.Node("b")
			view := func(self *Node, other membership.Status) membership.View {
				first := membership.Member{Node: membership.Node{Addr: a.Addr(), UID: a.UID()}, Status: membership.Up, UpNumber: 1}
				second := membership.Member{Node: membership.Node{Addr: b.Addr(), UID: b.UID()}, Status: other, UpNumber: 2}
				members := []membership.Member{first, second}
				if other == membership.Removed {
					members = members[:1]
				}
				return membership.ViewOf(membership.Assemble(5, members), membership.Node{Addr: self.Addr(), UID: self.UID()})
			}
			w.Members().saw(a, view(a, membership.Up))
			w.Members().saw(b, view(b, membership.Up))
			w.Members().saw(a, view(a, membership.Down))
			w.after(removedAfter, kindNote, "removal", 0, func() { w.Members().saw(a, view(a, membership.Removed)) })
			w.Run(knowsAfter / 2)
			a.Go(func() {})
			w.Run(knowsAfter / 2)
			a.Go(func() {}) // checkers run after each event
			w.Run(time.Millisecond)
			w.Members().ended(b)
			w.Run(10 * time.Second)
			a.Go(func() {})
			w.Run(time.Millisecond)
		}
	}
	Run(t, 1, script(0, marginDefault-100*time.Millisecond))
	require.Contains(t, failing(t, script(0, marginDefault+100*time.Millisecond)), "SB-5: a declared b")
	Run(t, 1, script(8*time.Second, 7900*time.Millisecond))
	require.Contains(t, failing(t, script(8*time.Second, 8100*time.Millisecond)), "SB-5: a declared b", "a late removal gives no new margin")
}

// A process that still holds resources when its work is done fails the seed, unless the
// script says that the work goes on.
func TestALeakFails(t *testing.T) {
	wait := func(w *World) {
		n := w.Node("a")
		n.Go(func() { n.Executor().Wait(&actor.Latch{}) })
		w.Run(time.Second)
	}
	report := failing(t, wait)
	require.Contains(t, report, "a has 1 functions that wait")
	require.Regexp(t, `simtest\.TestALeakFails\.func[\d.]+ \(fail_test\.go:\d+\)`, report)
	require.NoError(t, Measure(1, func(w *World) { w.StaysBusy(); wait(w) }))
}

// An actor that asks at every tick may always have an ask open, although each ask ends.
func TestStaysBusyExcusesOpenAsks(t *testing.T) {
	keepAsking := func(w *World) *Node {
		a, b := w.Node("a", Clustered{Seeds: []string{"a"}}), w.Node("b", Clustered{Seeds: []string{"a"}})
		w.Until("both are Up", time.Minute, w.AllUp(a, b))
		silent, err := b.System().Spawn("silent", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
		require.NoError(w.T(), err)
		asker, err := a.System().Spawn("asker", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				actor.AskAsThen(ctx, ctx.System().RefOf(silent.Location()), any("question"), func(string, error) {})
				ctx.After(time.Second, "tick")
			})
		})
		require.NoError(w.T(), err)
		asker.Tell("tick")
		w.Run(time.Second)
		return a
	}
	report := failing(t, func(w *World) { keepAsking(w) })
	require.Contains(t, report, "names of asks")
	require.Contains(t, report, "call World.StaysBusy")
	require.NoError(t, Measure(1, func(w *World) {
		w.StaysBusy()
		require.Contains(w.T(), w.AtRest(keepAsking(w))(), "names of asks")
	}))
}
