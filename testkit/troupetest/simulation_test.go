package troupetest_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// simulate starts a library on two nodes.
func simulate(w *simtest.World, notify func(string, time.Time)) *troupetest.Simulation {
	s := troupetest.Simulate(w, setupOf(notify, sharding.Config[command]{}))
	w.Until("the nodes are up", time.Minute, w.AllUp(s.Add("a"), s.Add("b")))
	w.Run(10 * time.Second)
	return s
}

func post(w *simtest.World, s *troupetest.Simulation, target string) {
	_, err := s.Call(w.Client(), "POST", target, "")
	require.NoError(w.T(), err)
}

// reportAfter returns the report of an assertion that fails after a script.
func reportAfter(t *testing.T, seed uint64, assertion string, script func(*simtest.World, *troupetest.Simulation)) string {
	err := simtest.Measure(seed, func(w *simtest.World) {
		script(w, simulate(w, func(string, time.Time) {}))
		w.Failf("%s", assertion)
	})
	require.ErrorContains(t, err, assertion)
	return err.Error()
}

func TestAStoryWithoutFaultsHasNoMarks(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	for seed, assertion := range []string{"book-7 is missing", "something is missing"} {
		report := reportAfter(t, uint64(seed+1), assertion, func(w *simtest.World, s *troupetest.Simulation) {
			post(w, s, "/books/book-7")
			w.Run(10 * time.Second) // the reminder is delivered
			post(w, s, "/reviews/book-7")
			for _, n := range w.Nodes() { // a rolling restart, with work under way
				post(w, s, "/books/book-7")
				w.Until("the node has stopped", time.Minute, w.Stop(n))
				w.Restart(n)
				w.Until("the node is back", time.Minute, w.AllUp(w.Nodes()...))
			}
			w.Run(40 * time.Second) // the entities are passivated
			post(w, s, "/books/book-7")
			w.Run(time.Second)
		})
		require.Contains(t, report, " stores #")
		require.NotContains(t, report, "!!")
	}
}

func TestAStoryHasTheNamesOfReminders(t *testing.T) {
	report := reportAfter(t, 1, "book-7 is missing", func(w *simtest.World, s *troupetest.Simulation) {
		post(w, s, "/books/book-7")
		post(w, s, "/books/book-7")
		w.Run(10 * time.Second)
	})
	require.Contains(t, report, "sets the reminder due of book-7")
	require.Contains(t, report, "removes the outdated reminder due of book-7")
	require.NotContains(t, report, "troupe-once")
	require.Regexp(t, `book-7 stores #\d+ changed\{Status:overdue\}\n`, report, "without the record of the tokens")
}

func TestAStoryNamesASkippedThen(t *testing.T) {
	const skipped = `book-7 stores #.*!! .*stored, but its Then \(service_test.go:\d+\) was skipped`
	// lendUntilStored returns when the append has taken effect, and before the entity knows that.
	lendUntilStored := func(w *simtest.World, s *troupetest.Simulation) (host *simtest.Node) {
		w.OnAppend(func(a simtest.Appended) {
			if a.ID == "book/book-7" && len(a.Events) > 0 {
				host = a.Node
			}
		})
		swarm := w.Swarm()
		swarm.DiskLatency = 50 * time.Millisecond
		w.SetSwarm(swarm)
		a := w.Nodes()[0]
		a.Go(func() { troupetest.Request(context.Background(), s.Node(a), "POST", "/books/book-7", "") })
		w.Until("the book is lent", time.Minute, simtest.That(func() bool { return host != nil }))
		return host
	}
	t.Run("after a crash", func(t *testing.T) {
		require.Regexp(t, skipped, reportAfter(t, 1, "book-7 is missing", func(w *simtest.World, s *troupetest.Simulation) {
			host := lendUntilStored(w, s)
			w.Crash(host)
		}))
	})
	t.Run("after a write in doubt", func(t *testing.T) {
		require.Regexp(t, skipped, reportAfter(t, 1, "book-7 is missing", func(w *simtest.World, s *troupetest.Simulation) {
			post(w, s, "/books/book-7")
			swarm := w.Swarm()
			swarm.DiskDoubt = 0.3
			w.SetSwarm(swarm)
			for range 30 {
				s.Request(w.Nodes()[0], "POST", "/books/book-7", "")
				w.Run(time.Second)
			}
		}))
	})
	t.Run("but not while the Then may still run", func(t *testing.T) {
		require.NotContains(t, reportAfter(t, 1, "book-7 is missing", func(w *simtest.World, s *troupetest.Simulation) {
			lendUntilStored(w, s)
		}), "skipped")
	})
}

func TestFastForwardDeliversRemindersOnTime(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		times := map[string]time.Time{}
		s := simulate(w, func(what string, at time.Time) { times[what] = at.Round(0) })
		begun := w.Now()
		post(w, s, "/reviews/book-7")
		end := w.Now().Add(reviewTimeout + time.Minute)
		w.FastForward(reviewTimeout + time.Minute)

		require.Equal(w.T(), end, w.Now())
		require.WithinDuration(w.T(), begun.Add(24*time.Hour+5*time.Second), times["overdue"], 2*time.Second)
		require.WithinDuration(w.T(), begun.Add(reviewTimeout), times["compensated"], 2*time.Second)
		require.Less(w.T(), w.Elapsed(), 10*time.Minute, "the time that was simulated")
	})
}

// The first node has no store, so it must wait for a cluster that one of the others forms.
func TestASimulationWithDiscoveryThroughTheDatabase(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		cfg := troupetest.Config{StoreRoles: []string{"books"}}
		cfg.Settings.Cluster.Discovery = cluster.DiscoveryDatabase
		s := troupetest.Simulate(w, func(*troupe.Node) error { return nil }, cfg)
		s.Add("front")
		s.Fleet(2, "books")
		w.Until("the nodes are up", 5*time.Second, w.AllUp(w.Nodes()...))
		require.Len(w.T(), w.Members().Clusters(), 1)
	})
}

type ping struct{ actor.Returns[bool] }

type pinged struct{}

func (pinged) Receive(ctx *actor.Context, _ ping) { ctx.Reply(true) }

// The oldest node's processes die before they can register with the new shard coordinator.
func TestEntitiesFailOverFromANodeThatCrashesAsSoonAsItIsUp(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	t.Run("with proof of death", func(t *testing.T) { crashAsSoonAsUp(t, troupetest.Config{}) })
	t.Run("without", func(t *testing.T) { crashAsSoonAsUp(t, troupetest.Config{Configure: withoutProof}) })
}

func withoutProof(s *troupe.Settings) error {
	s.Cluster.ProofOfDeath = false
	return nil
}

func crashAsSoonAsUp(t *testing.T, cfg troupetest.Config) {
	simtest.Replay(t, func(w *simtest.World) {
		w.StaysBusy()
		var crashing *simtest.Node
		entities := map[string]*troupe.Entities[ping]{} // by the node's address
		s := troupetest.Simulate(w, func(n *troupe.Node) (err error) {
			addr := n.Cluster().Self().Addr
			if crashing != nil && addr == crashing.Addr() {
				n.Cluster().OnMemberUp(func() { n.System().Clock().AfterFunc(0, func() { crashing.Exit("the disk is full") }) })
			}
			if err := n.Register(troupe.Named[ping]("test.Ping.v1")); err != nil {
				return err
			}
			entities[addr], err = troupe.Sharded(n, "pinged", func(*troupe.Entity) actor.Receiver[ping] { return pinged{} })
			return err
		}, cfg)
		nodes := s.Fleet(3)
		w.Until("the nodes are up", time.Minute, w.AllUp(nodes...))
		w.Run(12 * time.Second)
		crashing = nodes[0]
		crashing.Exit("the disk is full")
		w.Run(20 * time.Second)

		answered := false
		nodes[2].Go(func() { answered, _ = actor.Ask(context.Background(), entities[nodes[2].Addr()].Ref("a"), ping{}) })
		w.Run(5 * time.Second)
		require.True(w.T(), answered)
	}, 1, 2, 3, 4)
}

func TestSimulatedNodesHaveProofOfDeathUnlessItIsTurnedOff(t *testing.T) {
	file := filepath.Join(t.TempDir(), "node.yaml")
	require.NoError(t, os.WriteFile(file, []byte("cluster: {proofOfDeath: false}"), 0o600))
	var loaded troupe.Settings
	require.NoError(t, config.Load(file, &loaded))
	for name, c := range map[string]struct {
		cfg   troupetest.Config
		quick bool
	}{
		"by default":       {troupetest.Config{}, true},
		"off in Configure": {troupetest.Config{Configure: withoutProof}, false},
		"off in a file":    {troupetest.Config{Settings: loaded}, false},
	} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := troupetest.Simulate(w, func(*troupe.Node) error { return nil }, c.cfg)
				nodes := []*simtest.Node{s.Add("a"), s.Add("b"), s.Add("c")}
				w.Until("the nodes are up", time.Minute, w.AllUp(nodes...))
				w.Run(5 * time.Second)
				down, crashed := w.Down(nodes[2]), w.Elapsed()
				w.Crash(nodes[2])
				w.Until("the node is downed", time.Minute, down)
				require.Equal(w.T(), c.quick, w.Elapsed()-crashed < time.Second)
			})
		})
	}
}
