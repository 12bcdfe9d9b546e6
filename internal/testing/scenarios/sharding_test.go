package scenarios_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// clerk is the id of the singleton's tally; all others are entities.
const clerk = "clerk"

// service is the program under test: a cluster whose nodes shard tallies and have one
// clerk, all of them persistent. Its clients send through any node, and try another one
// if no answer comes.
type service struct {
	*ledger
	nodes    []*simtest.Node
	client   *simtest.Node // the node on which the clients run; it suffers no faults
	r        *rand.Rand
	shards   int
	passive  time.Duration
	entities *simtest.Instances
	clerks   *simtest.Instances
	refs     map[*simtest.Node]*refs
	adjust   func(n *simtest.Node, cfg *cluster.Config)
	opened   func(n *simtest.Node, cl *cluster.Cluster) error
	began    func(n *simtest.Node, id string, epoch actor.Epoch)  // called when an instance of a tally starts
	wrong    *mistakes                                            // if nil, no mistakes are injected
	rented   *rented                                              // if nil, shards need no leases
	tenure   func(n *simtest.Node, cfg *sharding.Config[command]) // chooses the leases in place of rented; may be nil
	workMax  time.Duration                                        // maximum duration of the tallies' background work; 0 means that they start none
	resends  bool                                                 // nodes send the asks of a failed host again
	popular  []string                                             // persistence ids of the tallies that receive bursts
	stopped  bool
}

// refs are the refs through which clients reach one process of a node.
type refs struct {
	cluster *cluster.Cluster            // of the process in which they work
	tallies *sharding.Sharding[command] // nil: the node doesn't shard
	clerk   actor.Ref[command]
}

func (d *refs) ref(id string) actor.Ref[command] {
	if id == clerk {
		return d.clerk
	}
	return d.tallies.Ref(id)
}

// tryFor is how long a client waits for one node.
const tryFor = 3 * time.Second

var errNoAnswer = errors.New("no answer from the node")

func newService(w *simtest.World, size int) *service {
	s := &service{ledger: newLedger(w), r: w.Rand("service"), refs: map[*simtest.Node]*refs{}}
	s.shards = 1 + s.r.IntN(30)
	s.passive = time.Duration(1+s.r.IntN(60)) * time.Second
	s.entities = simtest.NewInstances(w, "entity", w.Members())
	s.clerks = simtest.NewInstances(w, "singleton", w.Members())
	s.entities.About = func(id string) []string {
		for n, d := range s.refs {
			if s.wrong != nil && n == s.wrong.misconfigured {
				continue
			}
			shard := d.tallies.ShardOf(id) // the same on all nodes
			return []string{fmt.Sprintf("Shard:%d ", shard), fmt.Sprintf("/%d:", shard)}
		}
		return []string{id}
	}
	s.clerks.About = func(string) []string { return []string{"singleton.", "singleton-" + clerk} }
	s.client = w.Node("client")
	s.nodes = fleet(w, size, simtest.Clustered{Then: s.open, Adjust: s.configure})
	return s
}

func (s *service) configure(n *simtest.Node, cfg *cluster.Config) {
	keepsRoll(n, cfg)
	if s.adjust != nil {
		s.adjust(n, cfg)
	}
}

// open starts the service on a node that is Up.
func (s *service) open(n *simtest.Node, cl *cluster.Cluster) error {
	if err := registerTally(n.System().Registry()); err != nil {
		return err
	}
	tallies, err := s.shard(n, cl)
	if err != nil {
		return err
	}
	one, err := singleton.Start(cl, singleton.Config[command]{
		Name: clerk, NewWithEpoch: func(epoch actor.Epoch) actor.Receiver[command] {
			return s.hosted(n, s.clerks, clerk, epoch)
		},
	})
	if err != nil {
		return err
	}
	s.refs[n] = &refs{cluster: cl, tallies: tallies, clerk: one}
	if s.opened != nil {
		return s.opened(n, cl)
	}
	return nil
}

// shard starts sharding on a node, unless an injected mistake omits it.
func (s *service) shard(n *simtest.Node, cl *cluster.Cluster) (*sharding.Sharding[command], error) {
	shards := s.wrong.shardsOn(n, s.shards)
	if shards == 0 {
		return nil, nil
	}
	cfg := sharding.Config[command]{
		Name: "tally", Shards: shards, PassivateAfter: s.passive,
		New: func(e *sharding.Entity) actor.Receiver[command] {
			return s.hosted(n, s.entities, e.ID(), e.Epoch())
		},
	}
	if s.tenure != nil {
		s.tenure(n, &cfg)
	} else if s.rented != nil {
		cfg.Leases, cfg.LeasePerShard = s.rented.from(n), s.rented.each
	}
	if s.resends { // a tally recognises a repeated put, and a look changes nothing
		failover.SetCommands(n.System(), cfg.Name, failover.Commands{Deduplicated: true, HasID: func(any) bool { return true }})
	}
	return sharding.Start(cl, cfg)
}

// hosted returns a persistent tally whose start and end are reported to the oracle.
func (s *service) hosted(n *simtest.Node, live *simtest.Instances, id string, epoch actor.Epoch) actor.Receiver[command] {
	h := &hosted{ended: func() { live.Ended(n, id) }}
	h.Receiver = newTally(s.ledger, n, "tally/"+id, epoch, func() {
		h.began = true
		live.Began(n, id, epoch)
		if s.began != nil {
			s.began(n, id, epoch)
		}
	})
	switch {
	case s.wrong != nil:
		return &mistaken{hosted: h, node: n, wrong: s.wrong}
	case s.workMax > 0 && live == s.entities:
		return &working{hosted: h, node: n, service: s}
	case s.rented != nil && live == s.entities:
		return &leasedTally{hosted: h, acts: func() { live.Acts(n, id, epoch) }}
	}
	return h
}

// hosted passes all messages to the receiver that it wraps.
type hosted struct {
	actor.Receiver[command]
	began bool
	ended func()
}

func (h *hosted) PreStart(ctx *actor.Context) error {
	return h.Receiver.(actor.PreStarter).PreStart(ctx)
}

func (h *hosted) PostStop(ctx *actor.Context) {
	if h.began {
		h.ended()
	}
	if p, ok := h.Receiver.(actor.PostStopper); ok {
		p.PostStop(ctx)
	}
}

func (h *hosted) Signal(ctx *actor.Context, sig any) {
	if s, ok := h.Receiver.(actor.Signaler); ok {
		s.Signal(ctx, sig)
	}
}

// ask sends a command to a tally through a node drawn for each attempt, as an HTTP client
// does through a load balancer. The node may die before it has passed on the answer; the
// next attempt uses another node.
func (s *service) ask(id string) asking {
	var last *simtest.Node
	return func(c actor.Request[result]) (r result, err error) {
		n := s.nodes[s.r.IntN(len(s.nodes))]
		for n == last {
			n = s.nodes[s.r.IntN(len(s.nodes))]
		}
		last = n
		d := s.refs[n]
		if d == nil || d.tallies == nil && id != clerk || !n.Alive() || d.cluster != n.Cluster() || !d.cluster.Up().IsOpen() {
			return result{}, errNoAnswer
		}
		return s.try(n, d.ref(id), c)
	}
}

// try asks from one node, and waits as long as a client does.
func (s *service) try(n *simtest.Node, ref actor.Ref[command], c actor.Request[result]) (r result, err error) {
	answered := &actor.Latch{}
	n.Go(func() {
		answer, failure := through(ref)(c)
		if answered.Open() {
			r, err = answer, failure
		}
	})
	err = errNoAnswer
	timeout := s.client.Clock().AfterFunc(tryFor, func() { answered.Open() })
	s.client.Executor().Wait(answered)
	timeout.Stop()
	return r, err
}

// run starts clients that send to ids until the service is stopped.
func (s *service) run(clients, ids int) {
	for i := range clients {
		s.client.Go(func() {
			r := s.client.Rand(fmt.Sprint("client ", i))
			for !s.stopped {
				id := clerk
				if k := r.IntN(ids); k > 0 {
					id = fmt.Sprint("e", k)
				}
				if r.IntN(4) == 0 {
					s.look("tally/"+id, s.ask(id))
				} else {
					s.put(s.client, "tally/"+id, s.ask(id))
				}
				sleep(s.client, time.Duration(r.IntN(1000))*time.Millisecond)
			}
		})
	}
}

// withBursts lets the commands of a service share appends, and adds a client each that sends bursts to
// one entity and to the clerk.
func withBursts(s *service) {
	s.shareAppends()
	for _, id := range []string{"e1", clerk} {
		s.popular = append(s.popular, "tally/"+id)
		s.client.Go(func() {
			r := s.client.Rand("bursts for " + id)
			for !s.stopped {
				s.burst(s.client, r, "tally/"+id, s.ask(id))
				sleep(s.client, time.Duration(r.IntN(4000))*time.Millisecond)
			}
		})
	}
}

// all requires one more acknowledged operation on every id.
func (s *service) all(bound time.Duration, ids int) {
	left := ids
	for k := range ids {
		id := clerk
		if k > 0 {
			id = fmt.Sprint("e", k)
		}
		s.client.Go(func() { s.put(s.client, "tally/"+id, s.ask(id)); left-- })
	}
	s.w.Until("every id takes commands", bound, func() string {
		if left == 0 {
			return ""
		}
		return fmt.Sprintf("%d of %d ids", left, ids)
	})
}

const idCount = 12

// tour sums up what happened in all worlds of a test, so that the test can check that each kind of
// event occurred often enough.
type tour struct {
	mu                                               sync.Mutex
	worlds, acked, unanswered, processes, clusters   int
	twoEntities, twoClerks, fenced, conflicts, doubt int
	strict                                           int
}

func (u *tour) add(s *service) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.worlds++
	u.acked += s.count
	u.unanswered += s.failed
	for _, n := range s.nodes {
		u.processes += n.Process()
	}
	u.clusters += len(s.w.Members().Clusters())
	for _, is := range []struct {
		so bool
		n  *int
	}{{s.entities.Most > 1, &u.twoEntities}, {s.clerks.Most > 1, &u.twoClerks}, {s.entities.Strict, &u.strict}} {
		if is.so {
			*is.n++
		}
	}
	d := s.w.DiskStats()
	u.fenced += d.Fenced
	u.conflicts += d.Conflicts
	u.doubt += d.Applied + d.Lost + d.Late
	s.w.Sometimes("a write was fenced", d.Fenced)
	s.w.Sometimes("a write in doubt had taken effect", d.Applied)
	s.w.Sometimes("a write in doubt was lost", d.Lost)
	s.w.Sometimes("a write in doubt came late", d.Late)
	s.w.Sometimes("an operation was acknowledged", s.count)
}

func (u *tour) String() string {
	return fmt.Sprintf("%d worlds (%d strict): %d operations acknowledged, %d tries without answer, %d processes, %d clusters; "+
		"worlds with two instances of an entity at once: %d, of the clerk: %d; writes fenced: %d, in conflict: %d, in doubt: %d",
		u.worlds, u.strict, u.acked, u.unanswered, u.processes, u.clusters, u.twoEntities, u.twoClerks, u.fenced, u.conflicts, u.doubt)
}

// This is the main test. A five-node cluster with sharded persistent entities and a persistent
// singleton serves eight clients under random faults. No invariant of MB, SG, SH and PS is broken,
// every acknowledged write is there in the end, in order, the answers of each entity are linearizable,
// and the service makes progress again. In most seeds, commands that arrive together share an append.
func TestShardedPersistentEntitiesSurviveChaos(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	u := &tour{}
	defer func() { t.Log(u) }()
	simtest.Run(t, 2, func(w *simtest.World) {
		r := w.Rand("swarm")
		swarm, strict := sometimesCutAtChange(w, sometimesFailover(w, simtest.DrawSwarm(r))), r.IntN(5) == 0
		if strict {
			swarm = swarm.OnlyCrashes()
		}
		with := []func(*service){withBursts}
		if usesFailover(w) && !strict && r.IntN(2) == 0 {
			with = append(with, withTenures(w, leaseFailover))
		}
		survive(w, u, swarm, strict, with...)
	})
}

// The same service survives if its nodes find each other through the database.
func TestShardedEntitiesSurviveChaosWithDiscovery(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 1, func(w *simtest.World) {
		swarm := sometimesCutAtChange(w, sometimesFailover(w, simtest.DrawSwarm(w.Rand("swarm"))))
		survive(w, &tour{}, swarm, false, func(s *service) { s.adjust = discovers })
	})
}

// Under crashes, graceful stops and clean partitions no entity ever runs twice: a node that is
// cut off from the majority has stopped before its entities start there.
func TestNothingRunsTwiceUnderCleanPartitions(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	u := &tour{}
	defer func() { t.Log(u) }()
	simtest.Run(t, 2, func(w *simtest.World) {
		swarm := sometimesFailover(w, simtest.DrawSwarm(w.Rand("swarm"))).OnlyCrashes()
		swarm.Partition = 20 * time.Second
		survive(w, u, sometimesCutAtChange(w, swarm), true)
	})
}

// With leases, for nodes or for each shard, an entity never handles a message after its successor
// has started, whatever the faults are: even if its process was paused, or can't reach the store
// of leases.
func TestLeasedEntitiesGiveWayToTheirSuccessors(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	u := &tour{}
	defer func() { t.Log(u) }()
	simtest.Run(t, 2, func(w *simtest.World) {
		swarm := sometimesFailover(w, simtest.DrawSwarm(w.Rand("swarm")))
		swarm.Pause, swarm.PauseMax = 20*time.Second, time.Minute // others take over meanwhile
		survive(w, u, swarm, false, func(s *service) { s.rented = newRented(w) })
	})
}

// survive runs the service through the faults of a swarm. Strict worlds never have two
// instances of anything.
func survive(w *simtest.World, u *tour, swarm simtest.Swarm, strict bool, with ...func(*service)) {
	w.SetSwarm(swarm)
	s := newService(w, 5)
	s.resends = swarm.ProofOfDeath > 0
	for _, f := range with {
		f(s)
	}
	s.entities.Strict, s.clerks.Strict = strict, strict
	s.verifying = s.r.IntN(2) == 0 && !s.leased
	s.exact = s.verifying || strict
	s.run(8, idCount)
	w.Chaos(2*time.Minute, s.nodes...)
	w.Until("all in one cluster", 3*time.Minute, w.AllUp(s.nodes...))
	s.all(time.Minute, idCount)
	s.requireSharing(s.popular...)
	s.stopped = true
	w.Run(20 * time.Second)
	w.Until("nothing lives twice", time.Second, s.entities.Single())
	w.Until("there is one clerk", time.Second, s.clerks.Single())
	w.Until("everything is given back", 90*time.Second, w.AtRest(s.nodes...))
	s.audit()
	u.add(s)
}

// Without faults, every command is answered at the first attempt once the cluster has
// formed.
func TestACalmServiceAnswersAtOnce(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	simtest.Run(t, 2, func(w *simtest.World) {
		w.StaysBusy()
		s := newService(w, 5)
		w.Until("all up", 10*time.Second, w.AllUp(s.nodes...))
		s.all(20*time.Second, idCount)
		s.failed = 0
		s.entities.Strict, s.clerks.Strict = true, true
		s.run(6, idCount)
		w.Run(2 * time.Minute)
		require.Zero(w.T(), s.failed)
		s.audit()
	})
}
