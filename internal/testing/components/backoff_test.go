package components_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// fragile panics on a chore with Fails set, and on every chore during an outage. It serves both as an actor and as a
// persistent behaviour.
type fragile struct {
	persistence.Effects[int, ChoreDone]
	outage bool
	style  string
	panics int

	backoff actor.Backoff // Config.Backoff of an entity or a singleton
	options []actor.SpawnOption
}

type ChoreDone struct{}

func (f *fragile) check(m Chore) {
	if f.outage || m.Fails {
		f.panics++
		panic(errNoDatabase)
	}
}

func (f *fragile) actor() actor.Receiver[Chore] { return f }

func (f *fragile) Receive(ctx *actor.Context, m Chore) {
	answer := func(int, error) {
		f.check(m)
		actor.Reply(ctx, m, "done")
	}
	switch f.style {
	case "a callback":
		actor.Await(ctx, func(context.Context) (int, error) { return 0, nil }, answer)
	case "a Responder":
		f.check(m)
		responder := actor.ReplyLater(ctx, m)
		ctx.System().Clock().AfterFunc(time.Millisecond, func() { responder.Reply("done") })
	default:
		answer(0, nil)
	}
}

func (f *fragile) Decide(_ int, m Chore) persistence.Effect[int, ChoreDone] {
	f.check(m)
	return persistence.Reply(f.Persist(ChoreDone{}), m, "done")
}

func (*fragile) Evolve(count int, _ ChoreDone) int { return count + 1 }

func (f *fragile) start(n *troupe.Node) (ref actor.Ref[Chore], err error) {
	byDefault := access.System(n.System()).Supervision.DefaultSupervision(lifecycle.Backoff{Min: 10 * time.Millisecond, Max: 10 * time.Second}).(actor.Supervise)
	entities := sharding.Config[Chore]{Backoff: f.backoff, Options: f.options}
	var all *troupe.Entities[Chore]
	switch f.style {
	case "an entity":
		all, err = troupe.Sharded(n, "fragile", func(*troupe.Entity) actor.Receiver[Chore] { return f }, entities)
	case "a persistent entity":
		all, err = troupe.EventSourced(n, "fragile", f, troupe.EntityConfig[int, Chore]{Sharding: entities})
	case "a singleton":
		return troupe.Singleton(n, "fragile", f.actor, singleton.Config[Chore]{Backoff: f.backoff, Options: f.options})
	case "a worker":
		return troupe.Workers(n, "fragile", "", f.actor, troupe.WorkersConfig{PerNode: 1, Options: []router.Option{router.RouteeOptions(f.options)}})
	case "a routee":
		return router.PoolTyped(n.System(), "fragile", 1, f.actor, router.RoundRobin{}, router.RouteeOptions{byDefault})
	default:
		return actor.SpawnTyped(n.System(), "fragile", f.actor, byDefault)
	}
	if err != nil {
		return ref, err
	}
	return all.Ref("1"), nil
}

// fragileService is a node with a fragile receiver.
type fragileService struct {
	*simtest.World
	fragile
	node     *simtest.Node
	ref      actor.Ref[Chore]
	answered int
}

func (s *fragileService) ask(m Chore, timeout time.Duration) {
	s.node.Go(func() {
		if _, err := actor.Ask(actor.WithAskTimeout(context.Background(), timeout), s.ref, m); err == nil {
			s.answered++
		}
	})
}

func forEachFragile(t *testing.T, styles []string, test func(*fragileService)) {
	forEachLike(t, fragile{}, styles, test)
}

// forEachLike runs a test for each style, with the settings of template.
func forEachLike(t *testing.T, template fragile, styles []string, test func(*fragileService)) {
	for _, style := range styles {
		t.Run(style, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				w.SetSwarm(simtest.Swarm{LatencyBase: 200 * time.Microsecond})
				s := &fragileService{World: w, fragile: template}
				s.style = style
				s.node = troupetest.Simulate(w, func(n *troupe.Node) (err error) {
					if err := n.Register(troupe.Named[Chore]("test.Chore.v1"), troupe.Named[ChoreDone]("test.ChoreDone.v1")); err != nil {
						return err
					}
					s.ref, err = s.start(n)
					return err
				}).Add("a")
				w.Until("the node is up", time.Minute, w.AllUp(s.node))
				w.Run(5 * time.Second)
				test(s)
			})
		})
	}
}

var withDefaultBackoff = []string{"an entity", "a persistent entity", "a singleton", "a worker"}

func TestConsecutivePanicsDoubleTheBackoffUntilAnAskIsAnswered(t *testing.T) {
	styles := append([]string{"an actor", "a callback", "a Responder", "a routee"}, withDefaultBackoff...)
	forEachFragile(t, styles, func(s *fragileService) {
		s.outage = true
		for range 100 {
			s.ask(Chore{}, time.Minute)
		}
		s.Run(2 * time.Second)
		s.outage = false
		s.Run(5 * time.Second)
		require.InDelta(s.T(), 92, s.answered, 1)

		s.answered = 0
		for range 10 {
			s.ask(Chore{Fails: true}, time.Minute)
			s.Run(50 * time.Millisecond)
			s.ask(Chore{}, 200*time.Millisecond)
			s.Run(200 * time.Millisecond)
		}
		require.Equal(s.T(), 10, s.answered)
	})
}

func TestARepeatedBadCommandLocksOutNoOtherCaller(t *testing.T) {
	forEachFragile(t, withDefaultBackoff, func(s *fragileService) {
		for range 3 {
			for range 75 {
				s.ask(Chore{Fails: true}, 5*time.Second)
				s.Run(200 * time.Millisecond)
			}
			s.ask(Chore{}, 5*time.Second)
		}
		s.Run(5 * time.Second)
		require.Equal(s.T(), 3, s.answered)
	})
}

func TestPatientBadCommandsMakeNoOtherAskExpire(t *testing.T) {
	for name, pause := range map[string]time.Duration{"a batch": 0, "a series": 200 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			forEachFragile(t, withDefaultBackoff, func(s *fragileService) {
				for range 60 {
					s.ask(Chore{Fails: true}, time.Minute)
					s.Run(pause)
				}
				for range 5 {
					s.Run(2 * time.Second)
					s.ask(Chore{}, 5*time.Second)
				}
				s.Run(5 * time.Second)
				require.Equal(s.T(), 5, s.answered)
			})
		})
	}
}

func TestPatientBadJobsMakeNoAskExpireOnTheSendersNode(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		s := newWorkshop(w, troupe.WorkersConfig{PerNode: 1})
		front, _ := s.open("a", "b")
		s.intercept = func(_ *actor.Context, m Chore) bool {
			if m.Takes > 0 {
				panic(errNoDatabase)
			}
			return false
		}
		s.askAtOnce(front, 60, time.Second)
		w.Run(3 * time.Second)
		_, err := s.ask(front)
		require.NoError(w.T(), err)
	})
}

func TestPollsDoNotShortenTheBackoffForTells(t *testing.T) {
	forEachFragile(t, withDefaultBackoff, func(s *fragileService) {
		s.node.Do(func() {
			for range 100 {
				s.ref.Tell(Chore{Fails: true})
			}
		})
		for range 10 {
			s.ask(Chore{}, time.Second)
			s.Run(200 * time.Millisecond)
		}
		require.InDelta(s.T(), 6, s.panics, 4)
	})
}

func TestTheBackoffLeavesAWaitingAskTimeForItsWork(t *testing.T) {
	forEachFragile(t, withDefaultBackoff, func(s *fragileService) {
		for range 40 {
			s.ask(Chore{Fails: true}, 5*time.Second)
		}
		s.Run(time.Millisecond)
		s.ask(Chore{}, 5*time.Second)
		s.Run(4 * time.Second)
		require.Equal(s.T(), 1, s.answered)
	})
}

func TestAQueueBehindABackoffIsNoOverload(t *testing.T) {
	short.Skip(t, "it is a stress test")
	for name, hosts := range map[string][]string{"in the pool": {"a"}, "on the sender's node": {"a", "b"}} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				s := newWorkshop(w, troupe.WorkersConfig{PerNode: 4 / len(hosts)})
				front, _ := s.open(hosts...)
				callers := &fragileService{World: w, node: front, ref: s.refs[front.Addr()]}
				s.intercept = func(_ *actor.Context, m Chore) bool {
					callers.check(m)
					return false
				}
				for n := range 2000 {
					callers.ask(Chore{Fails: n%20 != 0}, 5*time.Second)
					w.Run(25 * time.Millisecond)
				}
				w.Run(5 * time.Second)
				require.Equal(w.T(), 100, callers.answered)
			})
		})
	}
}

func TestABriefOutageDoesNotEndLoadShedding(t *testing.T) {
	for _, hosts := range [][]string{{"a"}, {"a", "b"}} {
		simtest.Run(t, 1, func(w *simtest.World) {
			s := newWorkshop(w, troupe.WorkersConfig{PerNode: 2 / len(hosts)})
			front, _ := s.open(hosts...)
			callers := &fragileService{World: w, node: front, ref: s.refs[front.Addr()]}
			var outage bool
			var left time.Duration // time remaining until the deadline of the latest job
			s.intercept = func(ctx *actor.Context, _ Chore) bool {
				callers.check(Chore{Fails: outage})
				deadline, _ := ctx.Deadline()
				left = deadline.Sub(ctx.Now())
				return false
			}
			for n := range 1200 {
				outage = n >= 1000 && n < 1025
				callers.ask(Chore{Takes: 120 * time.Millisecond}, 5*time.Second)
				w.Run(20 * time.Millisecond)
			}
			require.Greater(w.T(), left, 3500*time.Millisecond, "%d hosts", len(hosts))
		})
	}
}

func TestDeclarationsKeepTheBackoffForAsksShort(t *testing.T) {
	low, flat := actor.Backoff{Max: 10 * time.Millisecond}, actor.Supervise{MinBackoffForAsks: true}
	combined, err := actor.Options(flat, actor.StashMax(10))
	require.NoError(t, err)
	for name, c := range map[string]struct {
		fragile
		styles       []string
		tellsBackOff bool
	}{
		"MinBackoffForAsks":            {fragile{options: []actor.SpawnOption{flat}}, withDefaultBackoff, true},
		"MinBackoffForAsks in Options": {fragile{options: []actor.SpawnOption{combined}}, withDefaultBackoff, true},
		"MinBackoffForAsks and a Min":  {fragile{options: []actor.SpawnOption{flat}, backoff: actor.Backoff{Min: low.Max}}, withDefaultBackoff[:3], true},
		"MinBackoffForAsks and a Max":  {fragile{options: []actor.SpawnOption{flat}, backoff: actor.Backoff{Max: 2 * time.Second}}, withDefaultBackoff[:3], true},
		"a low Max in the config":      {fragile{backoff: low}, withDefaultBackoff[:3], false},
		"a low Max in Supervise":       {fragile{options: []actor.SpawnOption{actor.Supervise{Backoff: low}}}, withDefaultBackoff[2:], false},
	} {
		t.Run(name, func(t *testing.T) {
			forEachLike(t, c.fragile, c.styles, func(s *fragileService) {
				for range 50 {
					s.ask(Chore{Fails: true}, time.Minute)
				}
				s.Run(200 * time.Millisecond)
				require.Less(s.T(), s.panics, 25, "each restart still waits")
				s.ask(Chore{}, time.Minute)
				s.Run(time.Second)
				require.Equal(s.T(), []int{50, 1}, []int{s.panics, s.answered})

				s.panics = 0
				for range 12 {
					s.node.Go(func() { s.ref.Tell(Chore{Fails: true}) })
				}
				s.Run(time.Second)
				require.Equal(s.T(), c.tellsBackOff, s.panics < 12, "%d tells have panicked", s.panics)
				s.Run(2 * time.Minute)
			})
		})
	}
}
