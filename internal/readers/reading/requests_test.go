package reading_test

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func (s *service) metric(t *testing.T, name string) int {
	t.Helper()
	for _, m := range management.Metrics(s.node.Cluster()) {
		if m.Name == name {
			require.Equal(t, []string{"type", "tally"}, m.Samples[0].Labels)
			return int(m.Samples[0].Value)
		}
	}
	t.Fatalf("there is no metric %s", name)
	return 0
}

func firstError[T any](all iter.Seq2[T, error]) error {
	for _, err := range all {
		return err
	}
	return nil
}

// methods returns a function for each method of the reader, which makes a single read.
func (s *service) methods(id string) []func(context.Context) error {
	return []func(context.Context) error{
		func(ctx context.Context) error { _, err := s.reader.Get(ctx, id); return err },
		func(ctx context.Context) error { return firstError(s.reader.Follow(ctx, id)) },
		func(ctx context.Context) error { return firstError(s.reader.History(ctx, id)) },
		func(ctx context.Context) error { return firstError(s.reader.Events(ctx, id, 0)) },
	}
}

func TestGetReturnsTheStoredState(t *testing.T) {
	bothKinds(t, func(t *testing.T, s *service) {
		require.Equal(t, troupe.State[tally]{ID: "a", Value: tally{Words: map[string]int{}}}, s.get(t, "a"))
		require.Zero(t, s.entities.Stats().Entities)
		seq := s.count(t, "a", "x")
		require.Equal(t, troupe.State[tally]{ID: "a", Seq: seq, Value: tally{map[string]int{"x": 1}, 1}}, s.get(t, "a"))
		s.send(t, "a", count{Delete: true})
		require.True(t, s.get(t, "a").Deleted)
	})
}

func TestAnInvalidIDIsTheClientsFault(t *testing.T) {
	bothKinds(t, func(t *testing.T, s *service) {
		for _, id := range []string{"", "\xff", "a\x00", strings.Repeat("x", 200), strings.Repeat("x", 2000)} {
			for _, read := range s.methods(id) {
				require.Equal(t, http.StatusBadRequest, troupe.Statuses{}.Of(read(t.Context())), "%.10q", id)
			}
		}
	})
}

func TestSlowFirstReadsDelayNoUpdateAndEndWithTheirFollowers(t *testing.T) {
	s := &service{}
	journal := s.useSpy()
	s.run(t, func(t *testing.T) {
		f := s.follow(t, "a")
		f.next()
		journal.hang.Store(true)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for i := range 20 {
			id := fmt.Sprint(i, "hung")
			s.count(t, id, "x")
			go func() { _ = firstError(s.reader.Follow(ctx, id)) }()
		}
		synctest.Wait()
		require.Equal(t, 21, s.metric(t, "followers"))
		require.Equal(t, 12, s.metric(t, "follower_reads_waiting"))
		began := time.Now()
		s.count(t, "a", "x")
		f.next()
		require.Less(t, time.Since(began), time.Second)

		cancel()
		synctest.Wait()
		require.Zero(t, journal.hanging.Load())
		for name, want := range map[string]int{"followers": 1, "follower_entities": 1, "follower_reads_waiting": 0, "follower_failures_total": 0} {
			require.Equal(t, want, s.metric(t, name), name)
		}
		require.Positive(t, s.metric(t, "follower_reads_total"))
	})
}

// stallable is a simulated journal whose replays can block until their context is done.
type stallable struct {
	persistence.Journal
	sys     *actor.System
	stalls  bool
	waiting int
}

func (j *stallable) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	if j.stalls {
		j.waiting++
		_ = await.Sleep(ctx, j.sys, time.Hour)
		j.waiting--
	}
	return j.Journal.Replay(ctx, id, from, to)
}

// onHostAndFront runs a test for a node that hosts the entity "a", and for a node that has no store.
// The stop of each node begins with a drain of three seconds.
func onHostAndFront(t *testing.T, test func(w *simtest.World, node *simtest.Node, s *service, journal *stallable)) {
	for reader, name := range []string{"host", "front"} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				services, journal := map[*troupe.Node]*service{}, &stallable{}
				simulation := troupetest.Simulate(w, func(n *troupe.Node) error {
					s, sys := &service{}, n.System()
					services[n], s.cfg.Sharding.Role = s, "host"
					if n.HasRole("host") {
						journal.Journal, journal.sys, s.cfg.Persistence.Journal = n.Backend().Store, sys, journal
					}
					s.more = func(*troupe.Node) error {
						return sys.OnStop(actor.PhaseServiceUnbind, "drain", func(ctx context.Context) error { return await.Sleep(ctx, sys, 3*time.Second) })
					}
					return s.setup(n)
				}, troupetest.Config{StoreRoles: []string{"host"}})
				nodes := []*simtest.Node{simulation.Add("host", "host"), simulation.Add("front")}
				w.Until("all nodes are up", time.Minute, w.AllUp(nodes...))
				node := nodes[reader]
				s := services[simulation.Node(node)]
				require.NoError(w.T(), call(w, node, time.Minute, func(ctx context.Context) error {
					_, err := actor.Call(ctx, s.entities.Ref("a"), count{Words: []string{"x"}})
					return err
				}))
				test(w, node, s, journal)
			})
		})
	}
}

func call(w *simtest.World, node *simtest.Node, timeout time.Duration, f func(context.Context) error) (err error) {
	pending := "the call is running"
	node.Go(func() {
		ctx, cancel := await.Limit(context.Background(), node.System(), timeout)
		defer cancel()
		err, pending = f(ctx), ""
	})
	w.Until("the call returns", timeout+time.Second, func() string { return pending })
	return err
}

func TestAReadThatIsGivenUpStopsAtTheStore(t *testing.T) {
	onHostAndFront(t, func(w *simtest.World, node *simtest.Node, s *service, journal *stallable) {
		journal.stalls = true
		for _, read := range s.methods("a") {
			require.ErrorIs(w.T(), call(w, node, time.Second, read), context.DeadlineExceeded)
			w.Run(200 * time.Millisecond)
			require.Zero(w.T(), journal.waiting)
		}
	})
}

func TestReadsWorkWhileAllNodesDrain(t *testing.T) {
	onHostAndFront(t, func(w *simtest.World, node *simtest.Node, s *service, _ *stallable) {
		for _, n := range w.Nodes() {
			w.Stop(n)
		}
		w.Run(500 * time.Millisecond)
		for _, read := range s.methods("a") {
			require.NoError(w.T(), call(w, node, time.Second, read))
		}
		require.ErrorIs(w.T(), call(w, node, time.Second, func(ctx context.Context) (last error) {
			for _, err := range s.reader.Follow(ctx, "a") {
				last = err
			}
			return last
		}), actor.ErrStopped, "a stream doesn't delay the stop")
		require.ErrorIs(w.T(), call(w, node, time.Second, func(ctx context.Context) error {
			return firstError(s.reader.Events(ctx, "a", 1))
		}), actor.ErrStopped)
		w.Run(time.Minute)
	})
}
