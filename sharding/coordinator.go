package sharding

import (
	"cmp"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/internal/roster"
	"github.com/troupe-go/troupe/sharding/internal/core"
)

// handOffsMin is how many shards of a leaving region move at the same time, if it has so
// many.
const handOffsMin = 16

// coordinator is the actor that drives the coordinator's core. It is the instance of a
// singleton on the oldest host, and the instance's epoch is its term.
type coordinator struct {
	owner.Disposable
	*node
	*coordination
	leases  *leases  // nil: none needed
	workers *workers // nil unless the entities are the workers of a daemon
	tally   *tallyEntry
	term    actor.Epoch
	state   *core.Coordinator
	session uint64 // of the node's lease: it acts in no other; 0: it hasn't read the leases yet
}

// PreStart begins a term.
func (c *coordinator) PreStart(ctx *actor.Context) error {
	// The region stores a view before it checks for a coordinator, so a view that is
	// newer than the one read here arrives as a message.
	self := ctx.Self()
	c.coordinator.Store(&self)
	v := c.view.Load()
	if v == nil { // the singleton knows the membership before the region does
		v = &view{roster: roster.New(c.config.Role, c.self)}
	}
	c.tally = newTallyEntry(c.sys, c.workers != nil, c.config.LeaseFailover)
	c.state = core.NewCoordinator(ctx.Now(), core.CoordinatorSettings{
		Self: c.self, Term: c.term, Shards: uint32(c.config.Shards), Margin: c.config.RemovalMargin, Leased: c.leases != nil, Retry: c.config.RetryEvery,
		RebalanceEvery: c.config.RebalanceEvery, Settle: 2 * c.config.RetryEvery, HoldMax: c.config.HandOffTimeout, HandOffsMin: handOffsMin,
		PlaceAll: c.config.Remember != nil, Strategy: c.strategy(), Gentle: c.movesGently(), Others: c.tally, Failover: c.config.LeaseFailover,
		Count: max(c.lastGrant.Load(), c.term.Count-1), // a node that has yielded shares the term's Node with earlier coordinators
	}, v.roster, c.retirees())
	c.state.Members(ctx.Now(), v.roster, v.unreachable)
	if c.leases != nil && c.cluster.Config().ProofOfDeath {
		c.region.Tell(readLeasesNow{}) // the first reading would be most of the gap
	}
	ctx.Every(tickEvery, tick{})
	c.carryOut(ctx)
	return nil
}

// PostStop ends the term.
func (c *coordinator) PostStop(ctx *actor.Context) {
	if c.tally != nil {
		c.tally.set(nil)
	}
	if self := c.coordinator.Load(); self != nil && *self == ctx.Self() {
		c.coordinator.Store(nil)
	}
}

// Receive handles the protocol, changes of the membership, and questions.
func (c *coordinator) Receive(ctx *actor.Context, msg any) {
	if !c.mayAct() {
		ctx.Log().Warn().Str("sharding", c.name).Msg("the shard coordinator stops, since its node has lost its lease; another one starts")
		ctx.Stop(ctx.Self())
		return
	}
	now := ctx.Now()
	c.countWorkers()
	switch m := msg.(type) {
	case leaseOwners:
		c.session = cmp.Or(c.session, m.session)
		if c.mayAct() {
			c.state.Holders(m.holders)
			c.state.Owners(now, m.begun, m.owners)
		}
	case *view:
		c.state.Members(now, m.roster, m.unreachable)
		ctx.After(c.config.RemovalMargin, tick{}) // then the hosts that have gone with this change are over
	case tick:
		c.state.Tick(now)
	case core.Retired:
		c.state.Retire(now, m.From)
	case core.Register, core.GetHomes, core.Started, core.Stopped, core.Kept, core.Held:
		c.state.Receive(now, m)
	case getAllocation:
		ctx.Reply(allocation{Active: c.state.Active(), Coordinator: c.self, Loads: c.state.Allocation(), Accounts: c.state.Accounts(now)})
	case moveShard:
		c.moveShard(ctx, m)
	}
	c.carryOut(ctx)
}

// countWorkers makes only the shards count that have a worker of the daemon.
func (c *coordinator) countWorkers() {
	if c.workers == nil {
		return
	}
	if s := c.workers.scale.Load(); s != nil {
		c.state.UseOnly(uint32(cmp.Or(s.Count, s.Target)))
	}
}

// mayAct reports whether this node still has the lease that it had when this coordinator first
// read the leases of all nodes.
func (c *coordinator) mayAct() bool {
	return c.session == 0 || c.leases.holds(c.session)
}

func (c *coordinator) carryOut(ctx *actor.Context) {
	c.lastGrant.Store(c.state.LastCount()) // before any node hears of a grant
	c.tally.set(c.state.Hosts())
	for _, e := range c.state.Take() {
		switch e := e.(type) {
		case core.Send:
			c.send(ctx, e.To, e.Msg)
		case core.Probe:
			c.probe(ctx, e.Node)
		case core.Note:
			c.log(ctx, e)
		}
	}
}

// probe asks a node whether it has a region of this name. If not, the node says so, and
// the coordinator doesn't wait for it.
func (c *coordinator) probe(ctx *actor.Context, n membership.Node) {
	actor.AskAsThen(ctx, c.regionAt(n), any(actor.Identify{}), func(_ actor.ActorIdentity, err error) {
		switch {
		case !c.mayAct():
		case err == nil:
			c.state.Found(n)
		case isAbsent(err):
			c.state.Absent(ctx.Now(), n)
		}
		c.carryOut(ctx)
	})
}

func (c *coordinator) moveShard(ctx *actor.Context, m moveShard) {
	if err := c.state.Move(ctx.Now(), m.Shard, m.To); err != nil {
		ctx.Reply(actor.Failure{Err: err})
		return
	}
	ctx.Log().Info().Str("sharding", c.name).Uint32("shard", m.Shard).Str("to", m.To.Addr).Msg("an operator moves a shard")
	ctx.Reply(m)
}
