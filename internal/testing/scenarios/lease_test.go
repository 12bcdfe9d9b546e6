package scenarios_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// leased is the program of nodes that share a lease which is stored outside of the
// network.
func leased() simtest.Clustered {
	store := lease.NewMemory()
	return simtest.Clustered{Adjust: func(_ *simtest.Node, cfg *cluster.Config) {
		cfg.Downing, cfg.Lease.Store = downing.LeaseMajority{}, store
	}}
}

// SB-1: after any cut one side survives, and it is the larger one if its nodes are alive.
func TestTheLeaseDecides(t *testing.T) {
	simtest.Run(t, 6, func(w *simtest.World) {
		nodes := fleet(w, 5, leased())
		w.Until("all up", time.Minute, w.AllUp(nodes...))
		r := w.Rand("cut")
		order, small := r.Perm(5), 1+r.IntN(2)
		var minority, majority []*simtest.Node
		for i, k := range order {
			if i < small {
				minority = append(minority, nodes[k])
			} else {
				majority = append(majority, nodes[k])
			}
		}
		w.Partition(w.Side(minority...), w.Side(majority...))
		w.Until("the majority goes on alone", time.Minute, w.AllUp(majority...))
		w.Until("the minority has ended", time.Minute, simtest.That(func() bool {
			for _, n := range minority {
				if n.Process() == 1 {
					return false
				}
			}
			return true
		}))
		for _, n := range majority {
			require.Equal(w.T(), 1, n.Process(), "%v", n)
		}
		w.Heal()
		w.Until("all up again", time.Minute, w.AllUp(nodes...))
	})
}

// When the majority dies at once, the other nodes take the lease and keep running.
func TestAMinorityGoesOnWithTheLease(t *testing.T) {
	simtest.Run(t, 6, func(w *simtest.World) {
		nodes := fleet(w, 5, leased())
		w.Until("all up", time.Minute, w.AllUp(nodes...))
		order := w.Rand("victims").Perm(5)
		for _, k := range order[:3] {
			w.PowerOff(nodes[k])
		}
		rest := []*simtest.Node{nodes[order[3]], nodes[order[4]]}
		w.Until("two go on", time.Minute, w.AllUp(rest...))
		for _, n := range rest {
			require.Equal(w.T(), 1, n.Process(), "%v", n)
		}
	})
}

// Links break one after another, in random order, some in one direction only; in the
// end all nodes are in one cluster again.
func TestTheLeaseInChaos(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 2, func(w *simtest.World) {
		w.SetSwarm(sometimesCutAtChange(w, sometimesFailover(w, simtest.DrawSwarm(w.Rand("swarm")))))
		// The lease is in the world's database, and so suffers its faults.
		nodes := fleet(w, 2+w.Rand("size").IntN(4), withStrategy(downing.LeaseMajority{}))
		w.Chaos(2*time.Minute, nodes...)
		w.Until("all in one cluster", 5*time.Minute, w.AllUp(nodes...))
	})
}

// Each survivor is the next to be lost, so no process lives for long. The record must drop old
// entries nevertheless, because it has no room for all of them.
func TestTwoNodesSurviveTheLossOfEither(t *testing.T) {
	short.Skip(t, "it simulates many scenarios")
	for name, strategy := range map[string]downing.Strategy{"value": downing.LeaseMajority{}, "pointer": &downing.LeaseMajority{}} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				nodes := fleet(w, 2, withStrategy(strategy))
				for i := range 45 {
					w.Until("both are up", 10*time.Second, w.AllUp(nodes...))
					lost, survivor := nodes[i%2], nodes[1-i%2]
					process := survivor.Process()
					w.PowerOff(lost)
					w.Until("the other goes on", 15*time.Second, w.AllUp(survivor))
					require.Equal(w.T(), process, survivor.Process())
					w.Restart(lost)
				}
			})
		})
	}
}

func TestTheLastWinnerHasNoAdvantageInTheNextPartition(t *testing.T) {
	simtest.Run(t, 4, func(w *simtest.World) {
		nodes := fleet(w, 5, leased())
		w.Until("all up", time.Minute, w.AllUp(nodes...))
		w.PowerOff(nodes[4])
		w.Until("four go on", 15*time.Second, w.AllUp(nodes[:4]...))
		w.Partition(nodes[:1], nodes[1:])
		w.Until("the majority goes on", 15*time.Second, w.AllUp(nodes[1:4]...))
		require.True(w.T(), same(nodes[1:4]))
	})
}

func TestAShortOutageOfTheLeaseStoreStopsNoSurvivor(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		nodes := fleet(w, 2, withStrategy(downing.LeaseMajority{}))
		w.Until("both are up", time.Minute, w.AllUp(nodes...))
		w.Run(3 * time.Second)
		w.PowerOff(nodes[1])
		w.Run(8 * time.Second)
		w.Outage(3 * time.Second)
		w.Until("the other goes on", 10*time.Second, w.AllUp(nodes[0]))
		require.True(w.T(), same(nodes[:1]))
	})
}

func TestAnOperatorsDownBindsAnIsolatedNode(t *testing.T) {
	simtest.Run(t, 8, func(w *simtest.World) {
		r := w.Rand("schedule")
		nodes := shuffled(w, fleet(w, 2+r.IntN(4), leased()))
		w.Until("all up", time.Minute, w.AllUp(nodes...))
		w.Run(3 * time.Second)
		w.Partition(nodes[:1], nodes[1:])
		w.Run(time.Duration(r.IntN(7000)) * time.Millisecond)
		nodes[1].Do(func() { require.NoError(w.T(), nodes[1].Cluster().Down(nodes[0].Addr())) })
		w.Run(20 * time.Second)
		require.True(w.T(), same(nodes[1:]) && !same(nodes[:1]), "still running: %v", alive(nodes))
		w.Heal()
		w.Until("all up again", time.Minute, w.AllUp(nodes...))
	})
}

// slowLeases takes almost the whole timeout for each operation.
type slowLeases struct {
	lease.Store
	sys *actor.System
}

func (s slowLeases) Get(ctx context.Context, name string) (lease.Record, error) {
	r, err := s.Store.Get(ctx, name)
	return r, errors.Join(err, await.Sleep(ctx, s.sys, 4500*time.Millisecond))
}

func (s slowLeases) Swap(ctx context.Context, name string, old, next lease.Record) error {
	if err := await.Sleep(ctx, s.sys, 4500*time.Millisecond); err != nil {
		return err
	}
	return s.Store.Swap(ctx, name, old, next)
}

func TestASlowLeaseStoreStopsNoSurvivor(t *testing.T) {
	simtest.Run(t, 4, func(w *simtest.World) {
		store := lease.NewMemory()
		nodes := shuffled(w, fleet(w, 2+w.Rand("size").IntN(4), simtest.Clustered{Adjust: func(n *simtest.Node, cfg *cluster.Config) {
			cfg.Downing, cfg.Lease.Store = downing.LeaseMajority{}, slowLeases{store, n.System()}
		}}))
		w.Until("all up", time.Minute, w.AllUp(nodes...))
		w.PowerOff(nodes[0])
		w.Until("the others go on", 25*time.Second, w.AllUp(nodes[1:]...))
		w.Run(15 * time.Second)
		require.True(w.T(), same(nodes[1:]))
		for _, n := range nodes[1:] {
			w.Crash(n) // some read is always in progress
		}
	})
}

// rented is a lease store for shards, which now and then doesn't answer a node.
type rented struct {
	lease.Store
	each bool // if set, each shard has its own lease
	w    *simtest.World
	r    *rand.Rand
	away map[*simtest.Node]time.Duration // until when each node gets no answer
}

func newRented(w *simtest.World) *rented {
	r := w.Rand("leases")
	return &rented{Store: lease.NewMemory(), each: r.IntN(2) == 0, w: w, r: r, away: map[*simtest.Node]time.Duration{}}
}

func (s *rented) from(n *simtest.Node) lease.Store {
	return lease.WithTTL(rentedFrom{s, n, s.Store}, 5*time.Second)
}

// rentedFrom is the store as a node reaches it.
type rentedFrom struct {
	*rented
	node  *simtest.Node
	Store lease.Store
}

var errAway = errors.New("the store of leases doesn't answer")

func (s rentedFrom) answers() error {
	if s.w.Elapsed() < 2*time.Minute && s.r.IntN(500) == 0 {
		s.away[s.node] = s.w.Elapsed() + time.Duration(s.r.Int64N(int64(15*time.Second)))
		s.w.Sometimes("a node didn't reach the store of leases", 1)
	}
	if s.w.Elapsed() < s.away[s.node] {
		return errAway
	}
	return nil
}

// Get implements lease.Store.
func (s rentedFrom) Get(ctx context.Context, name string) (lease.Record, error) {
	if err := s.answers(); err != nil {
		return lease.Record{}, err
	}
	return s.Store.Get(ctx, name)
}

// Swap implements lease.Store. A swap that fails may still have taken effect.
func (s rentedFrom) Swap(ctx context.Context, name string, old, next lease.Record) error {
	if err := s.answers(); err != nil && s.r.IntN(3) > 0 {
		return err
	} else {
		done := s.Store.Swap(ctx, name, old, next)
		if err == nil {
			return done
		}
	}
	return errAway
}

// leasedTally reports each message that it handles.
type leasedTally struct {
	*hosted
	acts func()
}

func (l *leasedTally) Receive(ctx *actor.Context, c command) {
	l.acts()
	l.hosted.Receive(ctx, c)
}
