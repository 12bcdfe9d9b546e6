package clustermetrics

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/clusterrouter"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/testkit"
)

// measured is a node whose load the test controls.
type measured struct {
	*cluster.Cluster
	metrics *Metrics
	cpu     atomic.Int64 // percent
	memory  atomic.Int64
	got     atomic.Int64 // messages to its worker
}

type work struct{}

func open(t *testing.T, w *clustertest.World, addr string, change ...func(*clustertest.Config)) *measured {
	t.Helper()
	prepare := func(c *clustertest.Config) {
		c.Remote.Access.Spawn = []remote.Class{remote.Member}
		require.NoError(t, errors.Join(codec.Register[work](c.System.Registry, "work"), Register(c.System.Registry)))
	}
	n := &measured{Cluster: w.Open(addr, append(change, prepare)...)}
	worker := func() actor.Actor {
		return actor.Func(func(*actor.Context) { n.got.Add(1) })
	}
	_, err := n.System().Spawn("worker", worker)
	require.NoError(t, err)
	require.NoError(t, n.Remote().Offer("worker", func(any) (func() actor.Actor, error) { return worker, nil }))
	return n
}

// start starts the metrics of a node.
func (n *measured) start(t *testing.T, cfg Config) *measured {
	t.Helper()
	cfg.Sample = func() (cpu, memory float64, err error) {
		return float64(n.cpu.Load()) / 100, float64(n.memory.Load()) / 100, nil
	}
	var err error
	n.metrics, err = Start(n.Cluster, cfg)
	require.NoError(t, err)
	return n
}

func (n *measured) knows() string {
	var addrs []string
	for _, l := range n.metrics.Loads() {
		addrs = append(addrs, l.Node.Addr)
	}
	return strings.Join(addrs, " ")
}

// Every node knows the load of all, and forgets nodes that have gone.
func TestEveryNodeKnowsTheLoadsOfAllReachableMembers(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		var nodes []*measured
		for _, addr := range []string{"a:1", "b:1", "c:1", "d:1", "e:1"} {
			nodes = append(nodes, open(t, w, addr).start(t, Config{}))
		}
		allKnow := func(what string) func() bool {
			return func() bool {
				return !slices.ContainsFunc(nodes, func(n *measured) bool { return !n.Ended().IsOpen() && n.knows() != what })
			}
		}
		nodes[1].cpu.Store(50)
		w.Until("all know all", 30*time.Second, allKnow("a:1 b:1 c:1 d:1 e:1"))
		require.InDelta(t, 0.5, nodes[3].metrics.Loads()[1].CPU, 1e-9)
		w.Stall(nodes[1].Cluster)
		w.Until("the others do without b", 20*time.Second, func() bool { return nodes[0].knows() == "a:1 c:1 d:1 e:1" })
		w.Heal(nodes[1].Cluster)
		w.Until("b is back", 20*time.Second, allKnow("a:1 b:1 c:1 d:1 e:1"))
		w.Stop(nodes[4].Cluster)
		w.Until("e has left", 20*time.Second, allKnow("a:1 b:1 c:1 d:1"))
	})
}

// Work moves away from a node that becomes busy, and comes back.
func TestWorkMovesAway(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		seeded := func(c *clustertest.Config) { c.System.Seed = 1 } // so that the shares never stray by chance
		a, b, c := open(t, w, "a:1", seeded).start(t, Config{}), open(t, w, "b:1").start(t, Config{}), open(t, w, "c:1").start(t, Config{})
		w.AwaitUp(30 * time.Second)
		all := func(m *Metrics, headroom func(Load) float64) []actor.PID {
			group, err := clusterrouter.Group(a.System(), "", clusterrouter.GroupConfig{Cluster: a.Cluster, Paths: []string{"/user/worker"}}, router.Weighted{Weights: m})
			require.NoError(t, err)
			pool, err := clusterrouter.Pool(a.System(), "", clusterrouter.PoolConfig{Cluster: a.Cluster, Kind: "worker", PerNode: 2}, router.Weighted{Weights: m.By(headroom)})
			require.NoError(t, err)
			return []actor.PID{group, pool}
		}
		routers := all(a.metrics, func(l Load) float64 { return 1 - l.Memory })
		// shares sends messages, and returns how many of them each node gets, in percent.
		shares := func(r actor.PID) [3]int {
			const n = 3000
			before := [3]int64{a.got.Load(), b.got.Load(), c.got.Load()}
			for range n {
				r.Tell(work{})
			}
			w.Until("all have arrived", 10*time.Second, func() bool {
				return a.got.Load()+b.got.Load()+c.got.Load() == before[0]+before[1]+before[2]+n
			})
			return [3]int{int(a.got.Load()-before[0]) * 100 / n, int(b.got.Load()-before[1]) * 100 / n, int(c.got.Load()-before[2]) * 100 / n}
		}
		near := func(want [3]int, r actor.PID, says string) {
			got := shares(r)
			for i := range got {
				require.InDelta(t, want[i], got[i], 4, "%s: %v", says, got)
			}
		}
		time.Sleep(30 * time.Second)
		for _, r := range routers {
			near([3]int{33, 33, 33}, r, "all are idle")
		}
		b.cpu.Store(90)
		b.memory.Store(50)
		time.Sleep(2 * time.Minute)
		near([3]int{49, 2, 49}, routers[0], "by everything")
		near([3]int{40, 20, 40}, routers[1], "by memory")
		b.cpu.Store(0)
		b.memory.Store(0)
		time.Sleep(2 * time.Minute)
		for _, r := range routers {
			near([3]int{33, 33, 33}, r, "all are idle again")
		}
	})
}

// Nodes without the role receive no load reports.
func TestOnlyNodesOfTheRoleExchangeLoads(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		compute := func(c *clustertest.Config) { c.Roles = []string{"compute"} }
		a, b, c := open(t, w, "a:1", compute), open(t, w, "b:1", compute), open(t, w, "c:1")
		require.Nil(t, Of(a.System()))
		a.start(t, Config{Role: "compute"})
		b.start(t, Config{Role: "compute"})
		require.Same(t, a.metrics, Of(a.System()))
		_, err := Start(c.Cluster, Config{Role: "compute"})
		require.ErrorContains(t, err, `doesn't have the role "compute"`)
		_, err = Start(a.Cluster, Config{})
		require.ErrorIs(t, err, actor.ErrNameTaken)
		w.AwaitUp(30 * time.Second)
		time.Sleep(time.Minute)
		require.Equal(t, "a:1 b:1", a.knows())
		require.Equal(t, "a:1 b:1", b.knows())
		for r := actor.DropStopped; r <= actor.DropOverloaded; r++ {
			require.Zero(t, c.System().Dropped(r), "%v", r)
		}
	})
}

func TestASubscriberReceivesAveragedLoadsUntilItUnsubscribes(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a := open(t, w, "a:1").start(t, Config{Every: time.Second, HalfLife: time.Second})
		probe := testkit.NewProbe(t, a.System())
		a.metrics.Subscribe(probe)
		require.Empty(t, testkit.ExpectAs[Changed](probe).Loads)
		a.cpu.Store(100)
		first := testkit.ExpectAs[Changed](probe).Loads
		require.Len(t, first, 1)
		require.Equal(t, a.Self(), first[0].Node)
		require.InDelta(t, 1, first[0].CPU, 1e-9)
		a.cpu.Store(0)
		require.InDelta(t, 0.5, testkit.ExpectAs[Changed](probe).Loads[0].CPU, 0.01)
		a.metrics.Unsubscribe(probe)
		probe.ExpectNoMessage(time.Minute)
	})
}

// Time is virtual, so the collector's turns are never really late. The test sends it two checks that
// claim to be late.
func TestLateChecksCountTowardsTheDelay(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a := open(t, w, "a:1").start(t, Config{})
		time.Sleep(time.Second / 2)
		a.metrics.collector.Tell(delayCheckDue{time.Now().Add(-time.Second / 2)})
		a.metrics.collector.Tell(delayCheckDue{time.Now().Add(-time.Hour)}) // counts as one second
		w.Until("there is a sample", time.Second, func() bool { return a.knows() != "" })
		delayChecks := 5 + 2 + 3*4 // each of the two fake checks started its own series
		require.InDelta(t, 1.5/float64(delayChecks), a.metrics.Loads()[0].Delay.Seconds(), 0.02)
	})
}

func TestQueueIsTheDefaultDispatchersWaitingActorsPerGoroutine(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a, b := open(t, w, "a:1").start(t, Config{}), open(t, w, "b:1").start(t, Config{})
		a.metrics.dispatchers = func() []handle.DispatcherStats {
			return []handle.DispatcherStats{{Name: "dedicated/files", Goroutines: 1, Waiting: 90}, {Name: "default", Goroutines: 4, Waiting: 10}}
		}
		a.metrics.collector.Tell(delayCheckDue{time.Now()}) // forces a first check after the change above
		w.Until("b knows a", 30*time.Second, func() bool { return b.knows() == "a:1 b:1" })
		require.InDelta(t, 2.5, b.metrics.Loads()[0].Queue, 1e-9)
		require.Zero(t, runQueue(nil), "with an executor of one's own")
	})
}

// A figure that can't be measured counts as 0. The failure is logged when it changes, not for each
// sample. A panic stops nothing.
func TestAFailedSampleCountsAsZeroAndIsLoggedOnce(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		logs := testkit.NewLogs(t)
		n := open(t, w, "a:1", func(c *clustertest.Config) { c.System.Logger = logs.Logger() })
		calls := 0
		m, err := Start(n.Cluster, Config{Sample: func() (float64, float64, error) {
			calls++
			if calls == 2 {
				panic("once")
			}
			return 0, 0.5, errors.New("no processors")
		}})
		require.NoError(t, err)
		time.Sleep(time.Minute + time.Second/2)
		synctest.Wait()
		require.Equal(t, 60, calls)
		require.InDelta(t, 0.5, m.Loads()[0].Memory, 0.02)
		require.Equal(t, 3, logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel, Message: "can't be measured"}))
	})
}

// A node that can't measure its load must not be mistaken for an idle one.
func TestANodeWithoutAnySampleDoesNotLookIdle(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		n := open(t, w, "a:1")
		m, err := Start(n.Cluster, Config{Sample: func() (float64, float64, error) { return 0, 0, errors.New("no figures") }})
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.Empty(t, m.Loads())
	})
}

func TestASampleThatNeverReturnsLogsOneWarning(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		logs := testkit.NewLogs(t)
		n := open(t, w, "a:1", func(c *clustertest.Config) { c.System.Logger = logs.Logger() })
		release := make(chan struct{})
		defer close(release)
		_, err := Start(n.Cluster, Config{Sample: func() (float64, float64, error) { <-release; return 0, 0.5, nil }})
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.Equal(t, 1, logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel, Message: "can't be measured"}))
	})
}

func TestInvalidSettingsAreRefused(t *testing.T) {
	require.NoError(t, Config{}.Validate())
	require.ErrorContains(t, Config{Every: -1}.Validate(), "Every")
	require.ErrorContains(t, Config{Every: time.Microsecond}.Validate(), "at least 10ms")
	require.ErrorContains(t, Config{HalfLife: -1}.Validate(), "HalfLife")
	_, err := (&Metrics{}).By(nil).FollowWeights(nil)
	require.ErrorContains(t, err, "no function")
}

// forwarder is a handler without an actor behind it, like the handler of an entity's ref.
type forwarder struct{ to actor.PID }

func (f forwarder) Deliver(msg any, from actor.PID) error { return f.to.TellFrom(msg, from) }

func TestSubscribersThatCannotBeWatchedStaySubscribed(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		a := open(t, w, "a:1").start(t, Config{Every: time.Second})
		loads, members := testkit.NewProbe(t, a.System()), testkit.NewProbe(t, a.System())
		a.metrics.Subscribe(a.System().NewRef("/loads", forwarder{loads.PID()}))
		a.Subscribe(a.System().NewRef("/members", forwarder{members.PID()}))
		members.Next()
		time.Sleep(time.Second)
		w.Open("b:1")
		members.Next()
		loads.NextN(3)
	})
}
