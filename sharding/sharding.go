package sharding

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/audit"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/roster"
	"github.com/troupe-go/troupe/sharding/internal/core"
	"github.com/troupe-go/troupe/sharding/passivation"
	"github.com/troupe-go/troupe/singleton"
)

// Sharding is one type of entities, as seen by this node. Make one with [Start]. All
// methods are safe for concurrent use.
type Sharding[M any] struct{ engine *engine }

// engine is the part of a Sharding that doesn't depend on the type of the messages. It
// outlives its actors.
type engine struct {
	sys     *actor.System
	cluster *cluster.Cluster
	name    string
	role    string
	self    membership.Node
	proxy   bool

	passivateAfter time.Duration
	handOffTimeout time.Duration
	rebalanceEvery time.Duration
	margin         time.Duration
	retry          time.Duration
	leaveMax       time.Duration
	strategy       Strategy
	entitiesMax    int
	replacement    passivation.Strategy // nil: any number may run
	hosts          atomic.Int64         // number of shards hosted now
	backoff        actor.Backoff
	options        []actor.SpawnOption
	make           func(e *Entity) actor.Actor

	table  *table
	refs   *refs
	core   *core.Region // owned by the region's turn
	region actor.PID    // by path, because it is needed before the actor exists
	inbox  actor.PID    // takes messages from other nodes' regions

	config  Config[any] // in force
	leases  *leases     // of nodes; nil: none needed
	drained bool        // by an operator; owned by the region's turn
	// shardLeases is nil unless each shard needs a lease.
	shardLeases *shardLeases
	remember    EntityStore
	scale       atomic.Pointer[scale] // for daemons only

	activated, passivated, failed             atomic.Uint64
	shardsStarted, shardsStopped, shardsStuck atomic.Uint64
	handOffs                                  atomic.Uint64
	handingOff                                atomic.Int64 // in ns

	view        atomic.Pointer[view]
	coordinator atomic.Pointer[actor.PID] // the coordinator on this node
	count       atomic.Uint64             // of the last grant made by this node
	known       atomic.Pointer[coordinatorAt]

	orphaned atomic.Int64 // when the coordinator was lost, in ns; 0: there is one

	retiredMu sync.Mutex
	retired   []membership.Node
}

// coordinatorAt is the node on which the region believes the coordinator to run.
type coordinatorAt struct {
	node       membership.Node
	registered bool
}

// handOffsMin is how many shards of a leaving region move at the same time, if it has so
// many.
const handOffsMin = 16

// retiredMax limits how many retired regions are remembered.
const retiredMax = 1024

func actorName(name string) string { return "sharding-" + name }

// Start starts sharding on this node: the node hosts entities if it has the role, and can
// in any case send to all of them. Start doesn't block; messages wait until their shards
// have homes. A second call with the same config returns the same Sharding.
//
// Start fails if the config is out of range, or if sharding of this name has been started
// with another config; nothing is left running then. Sharding ends with the system, after
// handing over its shards.
func Start[M any](cl *cluster.Cluster, cfg Config[M]) (*Sharding[M], error) {
	fail := func(err error) (*Sharding[M], error) {
		return nil, fmt.Errorf("start sharding %q: %w", cfg.Name, err)
	}
	cfg = cfg.withFallbacks()
	if err := cfg.Validate(); err != nil {
		return fail(err)
	}
	if err := checkMessages[M](cl.System().Registry()); err != nil {
		return fail(err)
	}
	types, err := registryOf(cl.System())
	if err != nil {
		return fail(err)
	}
	e, err := types.Start(cfg.Name, settingsOf(cfg), func() (*engine, error) {
		if cfg.RemovalMargin, err = cl.RemovalMargin(cfg.RemovalMargin); err != nil {
			return nil, err
		}
		if cfg.HandOffTimeout, err = cfg.handOff(cl.System().PhaseTimeout(actor.PhaseClusterShardingRegion)); err != nil {
			return nil, err
		}
		e := newEngine(cl, cfg)
		if err := e.checkLeases(); err != nil {
			return nil, err
		}
		return e, e.start(cfg.declaration(e.margin))
	})
	if err != nil {
		return fail(err)
	}
	return &Sharding[M]{engine: e}, nil
}

// declaration returns what nodes compare. Its texts are a wire format.
func (c Config[M]) declaration(margin time.Duration) cluster.Declaration {
	return cluster.Declaration{
		Kind: "sharding", Name: c.Name, Role: c.Role, Everywhere: true, Proxy: c.ProxyOnly,
		Must: []membership.Setting{{Key: "Shards", Value: strconv.Itoa(c.shards())}},
		Should: []membership.Setting{
			{Key: "RemovalMargin", Value: margin.String()}, {Key: "HandOffTimeout", Value: c.HandOffTimeout.String()},
			{Key: "Leases", Value: strconv.FormatBool(c.Leases != nil)}, {Key: "LeasePerShard", Value: strconv.FormatBool(c.LeasePerShard)},
		},
	}
}

func newEngine[M any](cl *cluster.Cluster, cfg Config[M]) *engine {
	e := &engine{
		sys: cl.System(), cluster: cl, name: cfg.Name, role: cfg.Role, self: cl.Self(),
		proxy:          cfg.ProxyOnly,
		passivateAfter: cfg.passivate(), handOffTimeout: cfg.HandOffTimeout, rebalanceEvery: cfg.rebalance(),
		margin: cfg.RemovalMargin, retry: cfg.retry(), strategy: cfg.Placement,
		leaveMax: cl.System().PhaseTimeout(actor.PhaseClusterShardingRegion) * 9 / 10,
		backoff:  cfg.backoff(),
		config:   cfg.inForce(),
		make:     func(en *Entity) actor.Actor { return actor.Typed(cfg.New(en)) },
	}
	options, _ := cfg.options() // they were checked
	e.options = []actor.SpawnOption{options}
	e.remember = cfg.Remember
	switch {
	case cfg.Leases == nil:
	case cfg.LeasePerShard:
		e.shardLeases = newShardLeases(e, cfg.Leases)
	default:
		e.leases = newLeases(e, cfg.Leases)
	}
	e.orphaned.Store(neverRegistered)
	if e.entitiesMax = cfg.EntitiesMax; e.entitiesMax > 0 {
		e.replacement = cmp.Or(cfg.Passivation, passivation.Strategy(passivation.LRU{}))
	}
	e.table = newTable(e.sys, e.name, cfg.shards(), cfg.bufferMax())
	e.table.place = cfg.ShardOf
	e.table.want = func(shard uint32) { e.region.Tell(wantShard{shard: shard}) }
	e.table.self = func() actor.PID { return e.region }
	e.refs = newRefs(e.table)
	e.core = core.NewRegion(core.RegionSettings{
		Self: e.self, Shards: uint32(cfg.shards()), Proxy: e.proxy, Retry: e.retry, Refresh: 4 * e.retry, Leased: e.leases != nil,
	})
	return e
}

// start spawns the region and the coordinator's singleton. If it fails, nothing is left
// running.
func (e *engine) start(declaration cluster.Declaration) error {
	cancel, err := e.addStopTasks()
	if err != nil {
		return err
	}
	e.region = e.sys.RefAt("", "/system/"+actorName(e.name))
	e.inbox = e.sys.NewRef(inboxPath(e.name), inbox{e.table})
	region, err := e.sys.Internal().Spawn(actorName(e.name), func() actor.Actor { return newRegion(e) })
	if err == nil {
		// Proxies start it too: a proxy may have the role and be the oldest node.
		_, err = singleton.Start(e.cluster, singleton.Config[any]{
			Name: actorName(e.name), Role: e.role, RemovalMargin: e.coordinatorMargin(), RetryEvery: min(e.retry, time.Second),
			NewWithEpoch: func(term actor.Epoch) actor.Receiver[any] { return newCoordinator(e, term) },
		})
	}
	if err == nil {
		err = e.cluster.Declare(declaration)
	}
	if err == nil {
		e.cluster.ReadyWhen("sharding "+e.name, e.ready)
		e.cluster.Audit().Add("sharding "+e.name, e.claims)
	}
	if err != nil {
		cancel()
		if !region.IsZero() {
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			defer e.sys.Clock().AfterFunc(startOver, cancel).Stop()
			_ = actor.GracefulStop(ctx, region) // frees the name for another attempt
		}
	}
	return err
}

// checkLeases reports whether the name of the sharding is fit for the names of leases.
func (e *engine) checkLeases() error {
	switch {
	case e.leases != nil:
		return lease.ValidName(e.leases.nameOf(0))
	case e.shardLeases != nil:
		return lease.ValidName(e.shardLeases.nameOf(uint32(len(e.table.slots) - 1)))
	}
	return nil
}

// coordinatorMargin returns the removal margin of the coordinator. With leases, a second one does
// no harm, so none is needed.
func (e *engine) coordinatorMargin() time.Duration {
	if e.leases != nil {
		return -1
	}
	return e.margin
}

// addStopTasks makes this node hand over its shards when it leaves, and then give back its
// lease.
func (e *engine) addStopTasks() (cancel func(), err error) {
	leave, err := e.sys.AddStopTask(actor.PhaseClusterShardingRegion, "hand over shards of "+e.name, e.leave)
	if err != nil || e.leases == nil {
		return func() { leave() }, err
	}
	// The coordinator needs the lease until it has been handed over, too.
	release, err := e.sys.AddStopTask(actor.PhaseClusterExitingDone, "give back the lease of "+e.name, e.leases.giveBack)
	if err != nil {
		leave()
	}
	return func() { leave(); release() }, err
}

// startOver is how long a failed start waits for its region to stop.
const startOver = 5 * time.Second

// orphanedMax is how long a host may be without a coordinator before it counts as not
// ready: longer than it takes to replace a coordinator that has crashed.
const orphanedMax = time.Minute

// ready returns an error that says what keeps this node from doing its part, or nil.
func (e *engine) ready() error {
	if why := e.table.misfit.Load(); why != nil {
		return *why
	}
	since := e.orphaned.Load()
	if e.proxy || !e.cluster.State().SelfMember().HasRole(e.role) || since == 0 {
		return nil // nodes that only send can't do anything about a missing coordinator
	}
	if d := time.Duration(e.sys.Clock().Now().UnixNano() - since); d > orphanedMax || since == neverRegistered {
		return fmt.Errorf("sharding %q has no coordinator: entities whose home isn't known here can't be found", e.name)
	}
	return nil
}

// neverRegistered is the value of orphaned before this node has found its first
// coordinator.
const neverRegistered = 1

// leave hands over the shards and waits until that is done. If some entities can't be
// stopped, the node stays in the cluster until they have returned, because they would start
// elsewhere otherwise.
func (e *engine) leave(ctx context.Context) error {
	var done, gone actor.Latch
	e.region.Tell(leaveNow{done: &done, gone: &gone})
	err := e.sys.Wait(ctx, &done)
	if stuck := e.table.stuck(); len(stuck) > 0 {
		why := fmt.Sprintf("entity %s/%s doesn't return from Receive", e.name, stuck[0])
		if len(stuck) > 1 {
			why += fmt.Sprintf(", and %d more", len(stuck)-1)
		}
		e.sys.HoldStop(&gone, why)
		return errors.Join(err, fmt.Errorf("%s: this node stays in the cluster until then", why))
	}
	return err
}

// claims is what this node reports to the audit.
func (e *engine) claims() (all []audit.Claim) {
	for _, s := range e.table.counts() {
		if s.Waits {
			continue // its former host may still have the lease
		}
		all = append(all, audit.Claim{Shard: s.Shard, Epoch: s.Epoch})
	}
	return all
}

func (e *engine) emptyRoster() *roster.Roster { return roster.New(e.role, e.self) }

// retire remembers that a region has promised to host nothing any more.
func (e *engine) retire(n membership.Node) {
	e.retiredMu.Lock()
	defer e.retiredMu.Unlock()
	if !slices.Contains(e.retired, n) {
		e.retired = append(e.retired, n)
	}
	if len(e.retired) > retiredMax {
		e.retired = slices.Delete(e.retired, 0, 1)
	}
}

func (e *engine) retirees() []membership.Node {
	e.retiredMu.Lock()
	defer e.retiredMu.Unlock()
	return slices.Clone(e.retired)
}

// Name returns the type of the entities.
func (s *Sharding[M]) Name() string { return s.engine.name }

// Config returns the settings in force, with the defaults filled in. New, ShardOf and Options are
// left out.
func (s *Sharding[M]) Config() Config[any] { return s.engine.config }

// Ref returns the ref to an entity, whether the entity is running or not. Refs to the
// same entity are equal. A ref can travel in messages, and leads to the entity from every
// node that has started sharding of this name. The id must have 1 to 170 bytes; messages
// to any other id become dead letters.
func (s *Sharding[M]) Ref(id string) actor.Ref[M] { return actor.Narrow[M](s.engine.refs.get(id)) }

// Drain moves all shards away from this node. The node stays in the cluster and can still
// send to entities. Drain blocks until the node hosts no shards, or returns ctx's error.
// Either way, the node takes no shards until [Sharding.Resume] is called. If no other
// host can take a shard, the shard stays and Drain keeps waiting.
func (s *Sharding[M]) Drain(ctx context.Context) error {
	var done actor.Latch
	s.engine.region.Tell(drain{on: true, done: &done})
	if err := s.engine.sys.Wait(ctx, &done); err != nil {
		return fmt.Errorf("drain sharding %q: %d shards are still here: %w", s.engine.name, len(s.Shards()), err)
	}
	return nil
}

// Resume lets this node host shards again after [Sharding.Drain].
func (s *Sharding[M]) Resume() { s.engine.region.Tell(drain{}) }

// ShardOf returns the shard of an entity: the result of [Config].ShardOf, or the hash of
// the id modulo the number of shards. It is -1 if the id is invalid.
func (s *Sharding[M]) ShardOf(id string) int {
	shard, err := s.engine.table.shardOf(id)
	if err != nil {
		return -1
	}
	return int(shard)
}

// ByID returns a ref that forwards every message to the entity whose id extract finds in
// it. The sender stays the same, so answers go directly to it. A message with an invalid
// id becomes a dead letter. The ref works on this node only.
func (s *Sharding[M]) ByID(extract func(msg M) (id string)) actor.Ref[M] {
	t := s.engine.table
	return actor.Narrow[M](t.sys.NewRef("/sharding-by-id/"+t.name, extractor[M]{t, extract}))
}

// extractor forwards messages to the entities whose ids are in them.
type extractor[M any] struct {
	table *table
	id    func(M) string
}

// DeliverTraced forwards a message with its trace.
func (x extractor[M]) DeliverTraced(msg any, from actor.PID, t actor.Trace) error {
	return x.send(msg, held{msg: actor.WithTrace(msg, t), from: from})
}

// Deliver forwards a message.
func (x extractor[M]) Deliver(msg any, from actor.PID) error {
	return x.send(msg, held{msg: msg, from: from})
}

func (x extractor[M]) send(msg any, h held) error {
	m, ok := msg.(M)
	if !ok {
		x.table.sys.Drop(x.table.self(), msg, h.from, actor.DropRefused)
		return fmt.Errorf("sharding %q: %T is no message of its entities", x.table.name, msg)
	}
	h.id = x.id(m)
	return x.table.deliver(h)
}
