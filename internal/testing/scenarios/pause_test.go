package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// workshop runs a singleton and some entities that are always busy. It fails the seed if one of them
// works after its successor has started, independently of the simulator's invariant SB-7.
type workshop struct {
	w      *simtest.World
	nodes  []*simtest.Node
	crafts map[*simtest.Node]*sharding.Sharding[string]
	newest map[string]actor.Epoch   // the highest epoch with which each owner has started
	worked map[*simtest.Node]int    // the number of steps of work on each node
	hosts  map[string]*simtest.Node // the node of each owner's newest instance
}

// artisan works in every way that an actor can: in a timer, in callbacks, in a child, and in a batch
// of messages whose handlers block.
type artisan struct {
	shop    *workshop
	node    *simtest.Node
	name    string
	epoch   actor.Epoch
	isChild bool
}

func (a artisan) work(how string) {
	a.shop.worked[a.node]++
	if a.epoch.Compare(a.shop.newest[a.name]) < 0 {
		a.shop.w.Failf("%s works in %s on %v, although it has been replaced on %v", a.name, how, a.node, a.shop.hosts[a.name])
	}
}

func (a artisan) PreStart(ctx *actor.Context) error {
	a.work("its start")
	a.shop.newest[a.name], a.shop.hosts[a.name] = a.epoch, a.node
	ctx.Every(300*time.Millisecond, "a timer")
	if a.isChild {
		return nil
	}
	a.isChild = true
	_, err := actor.SpawnTyped(ctx, "child", func() actor.Receiver[string] { return a })
	return err
}

func (a artisan) Receive(ctx *actor.Context, how string) {
	a.work(how)
	sys := ctx.System()
	switch {
	case how == "a request":
		ctx.Reply("done")
	case how == "a batch":
		_ = await.Sleep(context.Background(), sys, 100*time.Millisecond)
	case !a.isChild:
		ctx.Tell(ctx.Self(), "a batch")
		ctx.Tell(ctx.Self(), "a batch")
		actor.Go(ctx, func(c context.Context) (any, error) { return nil, await.Sleep(c, sys, 250*time.Millisecond) },
			func(any, error) { a.work("a callback") })
	}
}

func openWorkshop(w *simtest.World, size int, adjust func(*cluster.Config)) *workshop {
	w.SetSwarm(simtest.Swarm{ProofOfDeath: w.Swarm().ProofOfDeath})
	w.StaysBusy()
	s := &workshop{
		w: w, crafts: map[*simtest.Node]*sharding.Sharding[string]{}, newest: map[string]actor.Epoch{},
		worked: map[*simtest.Node]int{}, hosts: map[string]*simtest.Node{},
	}
	s.nodes = fleet(w, size, simtest.Clustered{
		Adjust: func(_ *simtest.Node, cfg *cluster.Config) {
			if adjust != nil {
				adjust(cfg)
			}
		},
		Then: func(n *simtest.Node, cl *cluster.Cluster) (err error) {
			s.crafts[n], err = sharding.Start(cl, sharding.Config[string]{Name: "craft", New: func(e *sharding.Entity) actor.Receiver[string] {
				return artisan{shop: s, node: n, name: e.ID(), epoch: e.Epoch()}
			}})
			_, singletonErr := singleton.Start(cl, singleton.Config[string]{Name: "master", NewWithEpoch: func(e actor.Epoch) actor.Receiver[string] {
				return artisan{shop: s, node: n, name: "master", epoch: e}
			}})
			return errors.Join(err, singletonErr)
		},
	})
	w.Until("all up", time.Minute, w.AllUp(s.nodes...))
	w.Run(2 * time.Second)
	require.NoError(w.T(), s.askAll(s.nodes[0]))
	w.Run(time.Second + time.Duration(w.Rand("phase").IntN(500))*time.Millisecond)
	return s
}

// askAll sends a request to each entity from the node n.
func (s *workshop) askAll(n *simtest.Node) (err error) {
	n.Do(func() {
		for i := 0; i < 2*len(s.nodes) && err == nil; i++ {
			_, err = actor.AskAs[string](context.Background(), s.crafts[n].Ref(fmt.Sprint(i)), "a request")
		}
	})
	return err
}

// pick returns the host of the singleton or of an entity, and the other nodes.
func (s *workshop) pick() (victim *simtest.Node, rest []*simtest.Node) {
	victim = s.hosts[[]string{"master", "0", "1"}[s.w.Rand("victim").IntN(3)]]
	return victim, slices.DeleteFunc(slices.Clone(s.nodes), func(n *simtest.Node) bool { return n == victim })
}

// replace waits until the survivor has removed the member and restarted its entities.
func (s *workshop) replace(member membership.Node, survivor *simtest.Node) {
	s.w.Until("the victim is removed", 2*time.Minute, simtest.That(func() bool { return statusAt(survivor, member) == membership.Removed }))
	margin, _ := survivor.Cluster().RemovalMargin(0)
	s.w.Run(margin)
	require.NoError(s.w.T(), s.askAll(survivor))
}

// worksWithin reports whether anything works on n during the next d.
func (s *workshop) worksWithin(n *simtest.Node, d time.Duration) bool {
	before := s.worked[n]
	s.w.Run(d)
	return s.worked[n] > before
}

func usesStrategy(s downing.Strategy) func(*cluster.Config) {
	return func(cfg *cluster.Config) { cfg.Downing = s }
}

func TestAReplacedNodeDoesNoWorkWhenItResumes(t *testing.T) {
	for _, c := range []struct {
		title    string
		size     int
		adjust   func(*cluster.Config)
		operator bool // whether an operator downs the victim at once
	}{
		{title: "the defaults", size: 3},
		{title: "an operator is faster than the strategy", size: 3, operator: true},
		{title: "no automatic downing", size: 3, adjust: usesStrategy(downing.Off{}), operator: true},
		{title: "two nodes and a lease", size: 2, adjust: usesStrategy(downing.LeaseMajority{})},
		{title: "the oldest decides", size: 3, adjust: usesStrategy(downing.KeepOldest{})},
		{title: "each node monitors only some", size: 5, adjust: func(cfg *cluster.Config) { cfg.Heartbeat.MonitoredBy = 2 }},
		{title: "a fast failure detector", size: 3, adjust: func(cfg *cluster.Config) {
			cfg.Heartbeat = cluster.Heartbeat{Every: 100 * time.Millisecond, AcceptablePause: 500 * time.Millisecond, Fixed: true}
			cfg.Downing = downing.KeepMajority{StableAfter: 2 * time.Second}
		}},
	} {
		t.Run(c.title, func(t *testing.T) {
			simtest.Run(t, short.Count(3), func(w *simtest.World) {
				s := openWorkshop(w, c.size, c.adjust)
				victim, rest := s.pick()
				cl := victim.Cluster()
				w.Pause(victim, 0)
				if c.operator {
					rest[0].Do(func() { require.NoError(w.T(), rest[0].Cluster().Down(victim.Addr())) })
				}
				s.replace(cl.Self(), rest[0])
				if w.Rand("network").IntN(2) == 0 {
					w.Partition(rest, w.Side(victim))
				}
				victim.Go(func() {
					for i := range 20 { // most of these entities would have to start first
						s.crafts[victim].Ref(fmt.Sprint(i)).Tell("a request")
					}
				})
				w.Resume(victim)
				require.False(w.T(), s.worksWithin(victim, 1500*time.Millisecond))
				require.Error(w.T(), cl.Ready())
				w.Heal()
				w.Until("the membership has ended", 5*time.Second, simtest.That(cl.Ended().IsOpen))
				w.Until("held actors don't delay the stop", 2*time.Second, simtest.That(cl.System().Stopped().IsOpen))
				w.Until("all up again", time.Minute, w.AllUp(s.nodes...))
			})
		})
	}
}

// A query stores nothing, so the journal can't refuse it.
func TestAResumedNodeAnswersNoQueryFromAnOldState(t *testing.T) {
	simtest.Run(t, short.Count(3), func(w *simtest.World) {
		w.SetSwarm(simtest.Swarm{})
		w.StaysBusy()
		s := newService(w, 3)
		s.shards, s.passive = 30, time.Hour
		w.Until("all up", time.Minute, w.AllUp(s.nodes...))
		s.all(time.Minute, idCount)
		victim, rest := s.nodes[0], s.nodes[1:] // the oldest node also hosts the clerk
		old := s.refs[victim]
		w.Pause(victim, 0)
		w.Partition(rest, w.Side(victim))
		w.Run(30 * time.Second)
		s.all(time.Minute, idCount)
		for k := range idCount {
			id := clerk
			if k > 0 {
				id = fmt.Sprint("e", k)
			}
			victim.Go(func() {
				if r, err := through(old.ref(id))(look{}); err == nil {
					w.Failf("%s has answered with %v, although it has been replaced", id, r)
				}
			})
		}
		w.Resume(victim)
		w.Until("the victim's membership has ended", time.Minute, simtest.That(old.cluster.Ended().IsOpen))
	})
}

// No pause is long enough by itself, but each delays the node's decision to down itself.
func TestShortPausesDuringAPartitionLetNoReplacedOwnerWork(t *testing.T) {
	simtest.Run(t, short.Count(8), func(w *simtest.World) {
		s, r := openWorkshop(w, 3, nil), w.Rand("pauses")
		victim, rest := s.pick()
		self := victim.Cluster().Self()
		w.Partition(rest, w.Side(victim))
		w.Run(time.Duration(r.IntN(6000)) * time.Millisecond)
		length := time.Duration(200+r.IntN(5000)) * time.Millisecond
		for statusAt(rest[0], self) != membership.Removed {
			w.Pause(victim, length)
			w.Run(length + 150*time.Millisecond)
		}
		s.replace(self, rest[0])
		w.Run(20 * time.Second)
		w.Heal()
		w.Until("all up again", time.Minute, w.AllUp(s.nodes...))
	})
}

// When a machine wakes from sleep, only its wall clock has moved, as if a time server had set it.
func TestAJumpOfTheWallClockHoldsANodeUntilItsPeersAnswer(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		s := openWorkshop(w, 3, nil)
		victim, rest := s.pick()
		for _, step := range []time.Duration{time.Hour, -2 * time.Hour, 3 * time.Second} {
			w.SetWall(victim, step)
			began := w.Elapsed()
			require.NoError(w.T(), s.askAll(victim))
			require.Less(w.T(), w.Elapsed()-began, 1500*time.Millisecond)
			require.True(w.T(), s.worksWithin(victim, time.Second))
		}
		w.Partition(rest, w.Side(victim))
		w.SetWall(victim, time.Minute)
		require.False(w.T(), s.worksWithin(victim, 2*time.Second))
		require.ErrorContains(w.T(), victim.Cluster().Ready(), "wait after a pause")
		w.Heal()
		require.True(w.T(), s.worksWithin(victim, 2*time.Second))
		require.NoError(w.T(), victim.Cluster().Ready())
		require.True(w.T(), same(s.nodes))
	})
}

func TestNodesThatWereNotReplacedContinueAfterAPause(t *testing.T) {
	for _, c := range []struct {
		title  string
		size   int
		adjust func(*cluster.Config)
		pause  time.Duration
		loses  bool // whether another node loses power as the pause begins
		within time.Duration
	}{
		{title: "a single node", size: 1, pause: time.Hour, within: 400 * time.Millisecond},
		{title: "all nodes together", size: 3, pause: time.Minute, within: 400 * time.Millisecond},
		{title: "all nodes of a large cluster", size: 5, adjust: func(cfg *cluster.Config) { cfg.Heartbeat.MonitoredBy = 2 }, pause: time.Minute, within: 400 * time.Millisecond},
		{title: "a majority after a short pause", size: 3, pause: 5 * time.Second, loses: true, within: 400 * time.Millisecond},
		{title: "a majority after a long pause", size: 3, pause: time.Minute, loses: true, within: 5 * time.Second},
		{title: "a majority without downing", size: 3, adjust: usesStrategy(downing.Off{}), pause: time.Minute, loses: true, within: 5 * time.Second},
		{title: "the winner of the lease", size: 2, adjust: usesStrategy(downing.LeaseMajority{}), pause: 3 * time.Second, loses: true, within: 20 * time.Second},
	} {
		t.Run(c.title, func(t *testing.T) {
			simtest.Run(t, 2, func(w *simtest.World) {
				s := openWorkshop(w, c.size, c.adjust)
				host, rest := s.pick()
				if c.loses {
					w.PowerOff(rest[0])
				}
				for _, n := range s.nodes {
					w.Pause(n, c.pause)
				}
				w.Run(c.pause - time.Millisecond)
				require.True(w.T(), s.worksWithin(host, c.within))
				require.Equal(w.T(), 1, host.Process())
			})
		})
	}
}

func TestAHeldNodeStopsWhenItIsAskedTo(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		s := openWorkshop(w, 3, nil)
		victim, rest := s.pick()
		w.Pause(victim, 0)
		s.replace(victim.Cluster().Self(), rest[0])
		w.Partition(rest, w.Side(victim))
		stopped := w.Stop(victim)
		w.Resume(victim)
		w.Until("the victim has stopped", 20*time.Second, stopped)
	})
}

// Proof of death removes a peer without any wait, which must not make the resumed node feel safe.
func TestTheExitOfAPeerDoesNotReleaseAReplacedNode(t *testing.T) {
	simtest.Run(t, short.Count(4), func(w *simtest.World) {
		s := openWorkshop(w, 4, func(cfg *cluster.Config) { cfg.ProofOfDeath = true })
		victim, rest := s.pick()
		w.Pause(victim, 0)
		s.replace(victim.Cluster().Self(), rest[0])
		w.Crash(rest[2])
		w.Run(5 * time.Second)
		w.Partition(rest[:2], w.Side(victim))
		w.Resume(victim)
		require.False(w.T(), s.worksWithin(victim, 30*time.Second))
	})
}
