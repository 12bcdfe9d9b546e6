package service_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// Locate asks an actor for the address of its node.
type Locate struct{ actor.Returns[string] }

type locatable struct{}

func (locatable) Receive(ctx *actor.Context, m Locate) { actor.Reply(ctx, m, ctx.System().Addr()) }

// sleeper confirms its reminders, and records that they have arrived.
type sleeper struct {
	id   string
	rung map[string]bool
}

func (a sleeper) Receive(ctx *actor.Context, d reminder.Delivery) {
	a.rung[a.id] = true
	actor.Reply(ctx, d, reminder.Done{})
}

// provenService has every kind of work that must move after a kill, with and without leases.
type provenService struct {
	*simtest.World
	nodes     []*simtest.Node
	refs      map[string][]actor.Ref[Locate] // keyed by node address
	reminders map[string]*reminder.Service[reminder.Delivery]
	rung      map[string]bool
}

const provenIDs, provenProjections = 12, 3

func newProvenService(w *simtest.World, c cluster.Config) *provenService {
	w.SetSwarm(simtest.Swarm{LatencyBase: time.Millisecond})
	w.StaysBusy()
	s := &provenService{
		World: w, refs: map[string][]actor.Ref[Locate]{}, reminders: map[string]*reminder.Service[reminder.Delivery]{}, rung: map[string]bool{},
	}
	leases := lease.NewMemory()
	setup := func(n *troupe.Node) error { return errors.Join(s.startOwners(n, leases), s.startBackground(n)) }
	var cfg troupetest.Config
	cfg.Settings.Cluster = c
	s.nodes = troupetest.Simulate(w, setup, cfg).Fleet(3)
	w.Until("all up", time.Minute, w.AllUp(s.nodes...))
	w.Run(15 * time.Second)
	return s
}

func (s *provenService) startOwners(n *troupe.Node, leases lease.Store) error {
	if err := n.Register(troupe.Named[Locate]("test.Locate.v1")); err != nil {
		return err
	}
	var refs []actor.Ref[Locate]
	for i, c := range []sharding.Config[Locate]{{}, {Leases: leases}, {Leases: leases, LeasePerShard: true}} {
		c.Shards = 6
		entities, err := troupe.Sharded(n, fmt.Sprint("room", i), func(*troupe.Entity) actor.Receiver[Locate] { return locatable{} }, c)
		if err != nil {
			return err
		}
		for id := range provenIDs {
			refs = append(refs, entities.Ref(fmt.Sprint(id)))
		}
	}
	for i, c := range []singleton.Config[Locate]{{}, {Lease: leases}} {
		ref, err := troupe.Singleton(n, fmt.Sprint("clerk", i), func() actor.Receiver[Locate] { return locatable{} }, c)
		if err != nil {
			return err
		}
		refs = append(refs, ref)
	}
	s.refs[n.System().Addr()] = refs
	return nil
}

func (s *provenService) startBackground(n *troupe.Node) error {
	if err := register(n); err != nil {
		return err
	}
	accounts, err := troupe.EventSourcedFunc(n, "account", func(*troupe.Entity) Accounts { return Accounts{} })
	if err != nil {
		return err
	}
	for i := range provenProjections {
		if _, err := troupe.Projection(n, fmt.Sprint("view", i), accounts, func(context.Context, []projection.Event) error { return nil }); err != nil {
			return err
		}
	}
	s.reminders[n.System().Addr()], err = troupe.Reminders(n, "sleeper", func(d reminder.Delivery) reminder.Delivery { return d })
	if err != nil {
		return err
	}
	_, err = troupe.Sharded(n, "sleeper", func(e *troupe.Entity) actor.Receiver[reminder.Delivery] { return sleeper{e.ID(), s.rung} })
	return err
}

// locate asks all entities and singletons from a node. The result counts the answers by address as they arrive.
func (s *provenService) locate(from *simtest.Node) map[string]int {
	hosts := map[string]int{}
	for _, ref := range s.refs[from.Addr()] {
		from.Go(func() {
			if addr, err := actor.Ask(context.Background(), ref, Locate{}); err == nil {
				hosts[addr]++
			}
		})
	}
	return hosts
}

// remind sets a reminder for each sleeper.
func (s *provenService) remind(from *simtest.Node, after time.Duration) {
	from.Do(func() {
		for id := range provenIDs {
			r := reminder.Reminder{Entity: fmt.Sprint(id), Name: "wake", At: from.Clock().Now().Add(after)}
			require.NoError(s.T(), s.reminders[from.Addr()].Set(context.Background(), r))
		}
	})
}

func TestAllWorkOfAKilledProcessMovesWithinASecond(t *testing.T) {
	for _, c := range []struct {
		title    string
		victim   int
		strategy downing.Strategy
	}{{"the oldest", 0, nil}, {"the youngest", 2, nil}, {"the oldest, under LeaseMajority", 0, downing.LeaseMajority{}}} {
		t.Run(c.title, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				cfg := cluster.Config{ProofOfDeath: true, Downing: c.strategy}
				if c.strategy != nil {
					cfg.Lease.Store = lease.NewMemory()
				}
				s := newProvenService(w, cfg)
				victim, asker, third := s.nodes[c.victim], s.nodes[1], s.nodes[2-c.victim]
				before := s.locate(asker)
				s.remind(asker, 2200*time.Millisecond)
				w.Run(2 * time.Second)
				require.Positive(w.T(), before[victim.Addr()])

				w.Crash(victim)
				w.Run(300 * time.Millisecond)
				after := s.locate(asker)
				w.Run(700 * time.Millisecond)
				require.Equal(w.T(), len(s.refs[asker.Addr()]), after[asker.Addr()]+after[third.Addr()], "answers of entities and singletons")
				require.Equal(w.T(), provenProjections, len(projection.Running(asker.System()))+len(projection.Running(third.System())), "projections")
				require.Len(w.T(), s.rung, provenIDs, "reminders")
			})
		})
	}
}
