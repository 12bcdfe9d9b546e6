package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// lateWatch is a cluster with the seed "a", whose members watch actors on nodes that they have never
// been connected to.
type lateWatch struct {
	*simtest.World
	zone  string
	ended int // number of watches that have ended
}

func (s *lateWatch) start(name string, joins bool) *simtest.Node {
	n := s.Node(name, simtest.Clustered{Seeds: []string{"a"}, Adjust: func(_ *simtest.Node, c *cluster.Config) {
		c.Zone = s.zone
		if !joins {
			c.Seeds, c.JoinLater = nil, true
		}
	}})
	s.Run(8 * time.Second)
	return n
}

func (s *lateWatch) spawn(n *simtest.Node, receive func(*actor.Context)) (pid actor.PID) {
	n.Do(func() { pid, _ = n.System().Spawn("", func() actor.Actor { return actor.Func(receive) }) })
	return pid
}

func (s *lateWatch) target(n *simtest.Node) actor.Location {
	return s.spawn(n, func(*actor.Context) {}).Location()
}

// former returns an actor of a member that left the given time ago.
func (s *lateWatch) former(ago time.Duration) actor.Location {
	b := s.start("b", true)
	at := s.target(b)
	s.Until("b has left", time.Minute, s.Stop(b))
	s.Run(ago)
	return at
}

func (s *lateWatch) watch(n *simtest.Node, at actor.Location) (watcher actor.PID) {
	watcher = s.spawn(n, func(ctx *actor.Context) {
		switch ctx.Message() {
		case "watch":
			ctx.WatchWith(ctx.System().RefOf(at), "ended")
		case "unwatch":
			ctx.Unwatch(ctx.System().RefOf(at))
		case "ended":
			s.ended++
		}
	})
	watcher.Tell("watch")
	return watcher
}

func (s *lateWatch) expect(after time.Duration, ended int) {
	s.T().Helper()
	s.Run(after)
	require.Equal(s.T(), ended, s.ended, "watches that have ended after another %v", after)
}

func TestAWatchOfANodeThatHasNeverAnswered(t *testing.T) {
	const tombstoneGone = 15 * time.Minute
	for name, script := range map[string]func(s *lateWatch, a *simtest.Node){
		"ends at once with a tombstone": func(s *lateWatch, _ *simtest.Node) {
			at := s.former(time.Minute)
			s.watch(s.start("c", true), at)
			s.expect(100*time.Millisecond, 1)
		},
		"ends after 30 s for each incarnation": func(s *lateWatch, _ *simtest.Node) {
			first := s.former(tombstoneGone)
			second, c := first, s.start("c", true)
			second.UID++
			s.watch(c, first)
			s.expect(10500*time.Millisecond, 0)
			s.watch(c, second)
			s.watch(c, first)
			s.expect(19*time.Second, 0)
			s.expect(time.Second, 2)
			s.expect(9*time.Second, 2)
			s.expect(1100*time.Millisecond, 3)
		},
		"ends when the watcher's node joins and learns of the tombstone": func(s *lateWatch, a *simtest.Node) {
			at := s.former(time.Minute)
			c := s.start("c", false)
			s.watch(c, at)
			s.expect(time.Minute, 0)
			c.Go(func() { _ = c.Cluster().Join(a.Addr()) })
			s.expect(5*time.Second, 1)
		},
		"lasts if the node answers in time": func(s *lateWatch, a *simtest.Node) {
			b := s.start("b", false)
			at := s.target(b)
			s.Pause(b, 20*time.Second)
			s.watch(a, at)
			s.expect(2*time.Minute, 0)
		},
		"has no effect after an unwatch": func(s *lateWatch, a *simtest.Node) {
			b := s.start("b", false)
			at := s.target(b)
			s.Pause(b, time.Minute)
			watcher := s.watch(a, at)
			s.Run(10 * time.Second)
			watcher.Tell("unwatch")
			s.Run(2 * time.Minute)
			watcher.Tell("watch")
			s.expect(time.Minute, 0)
		},
		"gets 30 s anew after an unwatch": func(s *lateWatch, _ *simtest.Node) {
			at := s.former(tombstoneGone)
			watcher := s.watch(s.start("c", true), at)
			watcher.Tell("unwatch")
			s.Run(time.Minute)
			watcher.Tell("watch")
			s.expect(29*time.Second, 0)
			s.expect(2100*time.Millisecond, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := &lateWatch{World: w}
				script(s, s.start("a", true))
			})
		})
	}
}

// A node is admitted only if it reaches every member, so it must restart if any of them has declared
// it dead. It may learn that before or after it has begun to join.
func TestANodeThatAWatcherHasGivenUpRestartsAndJoins(t *testing.T) {
	for _, watcher := range []string{"a", "c"} { // a is the seed
		for name, joinsLater := range map[string]bool{"while joining": false, "before joining": true} {
			t.Run(watcher+" "+name, func(t *testing.T) {
				simtest.Run(t, 2, func(w *simtest.World) {
					s := &lateWatch{World: w}
					members := map[string]*simtest.Node{"a": s.start("a", true), "c": s.start("c", true)}
					j := w.Node("j", simtest.Clustered{Seeds: []string{"a"}, Adjust: func(n *simtest.Node, c *cluster.Config) {
						if joinsLater && n.Process() == 1 {
							c.Seeds, c.JoinLater = nil, true
						}
					}})
					w.Partition(w.Side(members[watcher]), w.Side(j))
					w.Run(time.Second)
					s.watch(members[watcher], s.target(j))
					s.expect(40*time.Second, 1)
					w.Heal()
					if joinsLater {
						j.Do(func() { j.System().RefAt(members[watcher].Addr(), "/user/anybody").Tell("hello") })
						w.Run(10 * time.Second)
						j.Go(func() { _ = j.Cluster().Join(members["a"].Addr()) })
					}
					w.Until("j has joined", time.Minute, w.AllUp(members["a"], members["c"], j))
				})
			})
		}
	}
}

// With zones, a silent node may belong to a zone behind a partition, so only Remote.GiveUpAfter ends
// the watch once the tombstone is gone.
func TestWithZonesAWatchOfAForgottenNodeLasts(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := &lateWatch{World: w, zone: "eu"}
		a := s.start("a", true)
		at := s.former(15 * time.Minute)
		c := s.start("c", true)
		w.Until("a has left", time.Minute, w.Stop(a)) // one node is cheaper to simulate
		s.watch(c, at)
		s.expect(11*time.Minute, 0)
	})
}
