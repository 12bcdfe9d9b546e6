package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/replicated"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// A fare is the event and the state of all entities of this scenario. The newer release counts each of its rides
// twice, in an old field and in a new one, so the two counts differ if an older release has lost the new field.
type (
	olderFare struct{ Rides, NewerRides int }
	newerFare struct{ Rides, NewerRides, Tips int }

	fare[F any] interface {
		plus(F) F
		ride() F
	}
	addRide      struct{ actor.Returns[bool] }
	getFare      struct{ actor.Returns[any] }
	fareExchange struct{ replicated.Message }
)

func (f olderFare) plus(g olderFare) olderFare {
	return olderFare{f.Rides + g.Rides, f.NewerRides + g.NewerRides}
}

func (f newerFare) plus(g newerFare) newerFare {
	return newerFare{f.Rides + g.Rides, f.NewerRides + g.NewerRides, f.Tips + g.Tips}
}

func (olderFare) ride() olderFare { return olderFare{Rides: 1} }
func (newerFare) ride() newerFare { return newerFare{1, 1, 1} }

// taximeter is the behaviour of the event-sourced entity or, if whole is set, of the durable state.
type taximeter[F fare[F]] struct {
	persistence.Effects[F, F]
	whole bool
}

func (m taximeter[F]) Decide(s F, command any) persistence.Effect[F, F] {
	switch c := command.(type) {
	case addRide:
		if m.whole {
			return persistence.Reply(m.Persist(s.plus(s.ride())), c, true)
		}
		return persistence.Reply(m.Persist(s.ride()), c, true)
	case getFare:
		return persistence.Reply(m.None(), c, any(s))
	}
	return m.Unhandled()
}

func (taximeter[F]) Evolve(s, e F) F { return s.plus(e) }

type replicatedMeter[F fare[F]] struct{ taximeter[F] }

func (replicatedMeter[F]) Evolve(s, e F, _ replicated.Origin) F { return s.plus(e) }

var taxiNodes = []string{"a", "b", "c"}

// taxi is the application on one node.
type taxi struct {
	entities map[string]actor.Ref[any] // by kind
	begin    func(ctx context.Context, id string) error
	get      func(ctx context.Context, id string) (any, saga.Status, error)
}

func startTaxi[F fare[F]](n *simtest.Node, cl *cluster.Cluster) (*taxi, error) {
	sys, store, reg := n.System(), n.Store(), n.System().Registry()
	err := errors.Join(replicated.Register(reg), codec.Register[F](reg, "taxi.Fare.v1"), codec.Register[addRide](reg, "taxi.Add.v1"),
		codec.Register[getFare](reg, "taxi.Get.v1"), codec.Register[fareExchange](reg, "taxi.Exchange.v1"),
		codec.Register[replicated.State[F]](reg, "taxi.Replica.v1"))
	if err != nil {
		return nil, err
	}
	meters, err := sharding.Start(cl, sharding.Config[any]{Name: "meter", Shards: 4, New: func(e *sharding.Entity) actor.Receiver[any] {
		cfg := persistence.Config[F]{ID: "meter/" + e.ID(), Journal: store, Epoch: e.Epoch()}
		if e.ID() == "state" {
			return persistence.NewState(taximeter[F]{whole: true}, cfg)
		}
		cfg.Snapshots, cfg.SnapshotEvery, cfg.DeleteEvents = store, 3, true
		return persistence.New(taximeter[F]{}, cfg)
	}})
	if err != nil {
		return nil, err
	}
	links, others := map[string]actor.Ref[any]{}, []string{}
	for _, other := range taxiNodes {
		addr := strings.Replace(n.Addr(), n.Name(), other, 1)
		if other != n.Name() {
			links[other], others = actor.Narrow[any](sys.RefAt(addr, "/user/replica")), append(others, other)
		}
	}
	epoch := actor.Epoch{Cluster: 1, Node: 1, Count: uint64(n.Process())}
	replica, err := actor.SpawnTyped(sys, "replica", func() actor.Receiver[any] {
		return replicated.New(replicatedMeter[F]{}, replicated.Config[F, any]{
			Replica: n.Name(), Others: others, Ref: func(name string) actor.Ref[any] { return links[name] },
			Message: func(m replicated.Message) any { return fareExchange{m} },
			Store: persistence.Config[replicated.State[F]]{
				ID: "replica/" + n.Name(), Journal: store, Epoch: epoch, Snapshots: store, SnapshotEvery: 3,
			},
		})
	}, actor.Supervise{Backoff: actor.Backoff{Min: 100 * time.Millisecond, Max: time.Second}})
	if err != nil {
		return nil, err
	}
	ride := func(_ context.Context, _ saga.Call, f *F) error { *f = (*f).plus((*f).ride()); return nil }
	trips, err := saga.Start(cl, saga.Config[F]{
		Name: "trip", Journal: store, Reminders: store.Reminders(), Sharding: sharding.Config[any]{Shards: 4},
		Steps: []saga.Step[F]{
			{Name: "out", Do: ride}, saga.Sleep[F]("stay", 20*time.Second), {Name: "on", Do: ride},
			saga.Sleep[F]("rest", 20*time.Second), {Name: "back", Do: ride},
		},
	})
	return &taxi{
		entities: map[string]actor.Ref[any]{"events": meters.Ref("events"), "state": meters.Ref("state"), "replica": replica},
		begin:    func(ctx context.Context, id string) error { return trips.Begin(ctx, id, *new(F)) },
		get:      func(ctx context.Context, id string) (any, saga.Status, error) { return trips.Get(ctx, id) },
	}, err
}

// rollback is a cluster whose nodes start the newer or the older release, depending on the field newer.
type rollback struct {
	w            *simtest.World
	nodes        []*simtest.Node
	newer        bool
	taxis        map[*simtest.Node]*taxi
	acknowledged map[string]int // number of acknowledged rides, keyed by kind of entity
	trips        []string
}

func (r *rollback) open(n *simtest.Node, cl *cluster.Cluster) (err error) {
	start := startTaxi[olderFare]
	if r.newer {
		start = startTaxi[newerFare]
	}
	r.taxis[n], err = start(n, cl)
	return err
}

func (r *rollback) roll(newer bool) {
	r.newer = newer
	for _, n := range r.nodes {
		r.w.Crash(n)
		r.w.Restart(n)
		r.w.Run(time.Second)
		r.w.Until("all are up", 5*time.Minute, r.w.AllUp(r.nodes...))
		r.w.Run(5 * time.Second)
	}
}

func (r *rollback) operate(c *simtest.Client) {
	kind, id := []string{"events", "state", "replica", "trip"}[c.Rand().IntN(4)], fmt.Sprint(c.Number())
	_, err := simtest.Call(c, kind, func(ctx context.Context, n *simtest.Node, _ string) (bool, error) {
		switch t := r.taxis[n]; {
		case t == nil:
			return false, simtest.ErrRefused
		case kind == "trip":
			return true, t.begin(ctx, id)
		default:
			return actor.Ask(ctx, t.entities[kind], addRide{})
		}
	})
	if err == nil && kind == "trip" {
		r.trips = append(r.trips, id)
	} else if err == nil {
		r.acknowledged[kind]++
	}
}

// whole checks that a fare hasn't lost its new field, and reports whether it has at least this many rides.
func (r *rollback) whole(what string, value any, rides int) bool {
	f := value.(newerFare)
	require.Equal(r.w.T(), f.NewerRides, f.Tips, "%s has lost tips: %+v", what, f)
	r.w.Sometimes("fares with rides of both releases", min(f.Tips, f.Rides-f.Tips))
	return f.Rides >= rides
}

// settled checks the entities of a node, and reports whether they contain all acknowledged rides.
func (r *rollback) settled(t *taxi) bool {
	ctx := context.Background()
	r.trips = slices.DeleteFunc(r.trips, func(id string) bool {
		f, status, err := t.get(ctx, id)
		return err == nil && status == saga.Completed && r.whole("the saga "+id, f, 3)
	})
	return !slices.ContainsFunc([]string{"events", "state", "replica"}, func(kind string) bool {
		f, err := actor.Ask(ctx, t.entities[kind], getFare{})
		return err != nil || !r.whole(kind, f, r.acknowledged[kind])
	}) && len(r.trips) == 0
}

func TestANewFieldSurvivesARollback(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	simtest.Run(t, 1, func(w *simtest.World) {
		r := &rollback{w: w, taxis: map[*simtest.Node]*taxi{}, acknowledged: map[string]int{}}
		for _, name := range taxiNodes {
			r.nodes = append(r.nodes, w.Node(name, simtest.Clustered{Adjust: keepsRoll, Seeds: taxiNodes, Open: r.open}))
		}
		w.Until("all are up", 2*time.Minute, w.AllUp(r.nodes...))
		done := w.Load(simtest.Load{Rate: 2, For: 2 * time.Minute}, r.operate)
		r.roll(true)
		r.roll(false)
		w.SetSwarm(drawn(w))
		w.Chaos(20 * time.Second)
		w.Until("all are up again", 5*time.Minute, w.AllUp(r.nodes...))
		r.roll(true)
		w.Until("the clients have ended", 10*time.Minute, done)
		for _, n := range r.nodes {
			for round, settled := 0, false; !settled; round++ {
				require.Less(w.T(), round, 40, "%v lacks acknowledged rides, or these sagas don't end: %v", n, r.trips)
				w.Run(10 * time.Second)
				n.Do(func() { settled = r.settled(r.taxis[n]) })
			}
		}
	})
}
