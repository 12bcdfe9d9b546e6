package scenarios_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// tenure specifies how a process configures the leases of its shards.
type tenure int

const (
	noLease tenure = iota
	leaseAlone
	leaseFailover
)

// withTenures makes every process of the service draw one of the tenures. The leases are in the journal's database, and
// single nodes sometimes can't reach them.
func withTenures(w *simtest.World, tenures ...tenure) func(*service) {
	return func(s *service) {
		s.rented, s.leased = newRented(w), true
		s.tenure = func(n *simtest.Node, cfg *sharding.Config[command]) {
			store := rentedFrom{s.rented, n, n.Store().Leases()}
			switch tenures[s.rented.r.IntN(len(tenures))] {
			case leaseAlone:
				cfg.Leases = lease.WithTTL(store, 5*time.Second)
			case leaseFailover:
				cfg.Leases, cfg.LeaseFailover = store, true
			}
		}
	}
}

// With LeaseFailover, shards move away from paused members. No entity handles a message after its successor has started,
// and no answer is stale although no owner checks the journal before it answers.
func TestLeaseFailoverSurvivesChaos(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	for name, tenures := range map[string][]tenure{"on all nodes": {leaseFailover}, "beside leases alone": {leaseFailover, leaseFailover, leaseAlone}} {
		t.Run(name, func(t *testing.T) {
			u := &tour{}
			defer func() { t.Log(u) }()
			simtest.Run(t, 1, func(w *simtest.World) {
				r := w.Rand("swarm")
				swarm := sometimesFailover(w, simtest.DrawSwarm(r))
				swarm.Pause, swarm.PauseMax = 10*time.Second, []time.Duration{7 * time.Second, 30 * time.Second}[r.IntN(2)]
				survive(w, u, swarm, false, withTenures(w, tenures...))
			})
		})
	}
}

// Hosts without leases rely on the margin, so their worlds have only the faults that the margin covers.
func TestLeaseFailoverBesideNodesWithoutLeases(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	u := &tour{}
	defer func() { t.Log(u) }()
	simtest.Run(t, 1, func(w *simtest.World) {
		swarm := simtest.DrawSwarm(w.Rand("swarm")).OnlyCrashes()
		swarm.Partition = 20 * time.Second
		survive(w, u, swarm, false, withTenures(w, noLease, leaseFailover))
	})
}

// serial is a message of one sender, which counts its messages.
type serial struct{ N int }

// numberLog records where its entity has handled which number.
type numberLog struct {
	node string
	got  *[]int
	last *string
}

func (l numberLog) Receive(_ *actor.Context, m serial) {
	*l.got, *l.last = append(*l.got, m.N), l.node
}

// A paused host wakes up with messages that later messages to its successor have overtaken, and must not forward them.
// The shards of an entity type without LeaseFailover stay where they are.
func TestAPausedHostLosesOnlyItsLeasedShards(t *testing.T) {
	simtest.Run(t, short.Count(10), func(w *simtest.World) {
		w.StaysBusy()
		const entities = 30
		got, host, rooms := make([][]int, entities), make([]string, entities), 0
		leased, plain := map[*simtest.Node]*sharding.Sharding[serial]{}, map[*simtest.Node]*sharding.Sharding[serial]{}
		nodes := fleet(w, 3, simtest.Clustered{Then: func(n *simtest.Node, cl *cluster.Cluster) (err error) {
			require.NoError(w.T(), codec.Register[serial](n.System().Registry(), "test.Numbered"))
			leased[n], err = sharding.Start(cl, sharding.Config[serial]{
				Name: "log", Shards: entities, Leases: n.Store().Leases(), LeaseFailover: true, RebalanceEvery: time.Second,
				ShardOf: func(id string) int { return len(id) - 1 },
				New: func(e *sharding.Entity) actor.Receiver[serial] {
					return numberLog{n.Addr(), &got[e.Shard()], &host[e.Shard()]}
				},
			})
			require.NoError(w.T(), err)
			plain[n], err = sharding.Start(cl, sharding.Config[serial]{
				Name: "room", Shards: 5, RebalanceEvery: time.Second,
				New: func(*sharding.Entity) actor.Receiver[serial] {
					rooms++
					return numberLog{"", new([]int), new(string)}
				},
			})
			return err
		}})
		w.Until("all up", time.Minute, w.AllUp(nodes...))
		w.Run(5 * time.Second)
		sent := 0
		send := func(d time.Duration) {
			for range d / (100 * time.Millisecond) {
				sent++
				m := serial{sent}
				nodes[0].Go(func() {
					for i := range entities {
						leased[nodes[0]].Ref(fmt.Sprintf("%0*d", i+1, 0)).Tell(m)
						plain[nodes[0]].Ref(fmt.Sprint(i)).Tell(m)
					}
				})
				w.Run(100 * time.Millisecond)
			}
		}
		send(10 * time.Second)
		coordinator, _ := leased[nodes[0]].Coordinator()
		victims := slices.DeleteFunc(slices.Clone(nodes[1:]), func(n *simtest.Node) bool { return n.Addr() == coordinator.Addr })
		victim := slices.MinFunc(victims, func(a, b *simtest.Node) int { return len(plain[a].Shards()) - len(plain[b].Shards()) })
		require.Contains(w.T(), host, victim.Addr())
		roomsBefore := rooms
		w.Pause(victim, 5*time.Second)
		send(3600 * time.Millisecond)
		require.NotContains(w.T(), host, victim.Addr())
		send(20 * time.Second)
		require.Contains(w.T(), host, victim.Addr(), "it hosts shards again")
		require.Equal(w.T(), roomsBefore, rooms)
		for _, numbers := range got {
			require.IsIncreasing(w.T(), numbers)
			require.Equal(w.T(), sent, numbers[len(numbers)-1])
		}
	})
}
