package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/roster"
)

// CoordinatorSettings are the parameters of a coordinator.
type CoordinatorSettings struct {
	Self   Node
	Term   actor.Epoch // epoch of the singleton instance
	Shards uint32      // as configured on its own node; the regions with shards may overrule it
	// Margin is the time between the end of a host and the new homes of its shards. It
	// doesn't count for a host with a lease.
	Margin time.Duration
	// Leased says that the coordinator reads the leases. Without Failover, all regions have leases.
	Leased bool
	// Failover says that the end of a lease frees the shards of a region that agrees, and that other regions may have no
	// lease. It needs Leased.
	Failover bool
	// Retry is the time between repeats of unanswered messages.
	Retry time.Duration
	// RebalanceEvery is the time between two checks of the balance. After a new host has
	// registered, the next check comes within Retry.
	RebalanceEvery time.Duration
	// Settle is how long a new coordinator waits for proxies to register before it moves
	// any shards.
	Settle time.Duration
	// HoldMax is how long a hand-off waits for regions to hold back messages.
	HoldMax time.Duration
	// HandOffsMin is the minimum number of shards of a leaving region that move at the
	// same time. If an eighth of its shards is more, that many move.
	HandOffsMin int
	Strategy    Strategy // nil: LeastShards
	// Gentle makes the batches of a rebalance small while the entities that move have to recover, or are very many.
	Gentle bool
	// Others may be nil.
	Others Others
	// PlaceAll gives every shard a host, even if no region asks for it.
	PlaceAll bool
	// Count is the last count that this node has used in a grant.
	Count uint64
}

// Coordinator decides where shards are. Make a new one with [NewCoordinator] for every
// term. It is not safe for concurrent use.
//
// The cost of a message doesn't depend on the total number of shards: it only touches the
// shards in the message, and [Coordinator.Tick] only those with something due.
type Coordinator struct {
	CoordinatorSettings
	roster      *roster.Roster
	unreachable map[Node]bool

	seq     uint64
	active  bool
	retired bool // another node has a newer term

	shards       []shard
	owned        int             // number of shards with an owner
	peers        map[Node]*peer  // regions that registered in this term, or still own shards
	order        []*peer         // the same, sorted by node
	retiredNodes map[Node]bool   // nodes that promised to host nothing any more
	absent       map[Node]string // nodes that host nothing, and why

	owners      map[Node]bool // of leases
	holders     map[Node]bool // see Holders
	leasesAt    time.Time     // when the last reading of all leases began
	retellUntil time.Time     // see retellFor

	hosts      []Host  // hosts that may be given shards
	hostPeers  []*peer // their peers, in the same order
	hostsStale bool
	used       uint32 // see UseOnly; 0: all
	coldStart  bool   // no shard had a host when this coordinator became active, a moment ago
	// hasOlderHosts says that some host doesn't know remnants.
	hasOlderHosts bool

	versions     map[Node]string // of the hosts that are Up
	incoming     string          // the version of the youngest candidate
	rolloutUntil time.Time

	plan     []move  // of LeastLoad
	budget   float64 // of its moves
	budgetAt time.Time

	handOffs    []*handOff // sorted by ID
	handOffID   uint64
	unplaced    []uint32     // shards that wait for a host
	grants      []pending    // perhaps not confirmed yet, sorted by time
	staleClaims []staleClaim // claims that lost against a newer one
	stuck       map[uint32]stuck
	round       map[uint32]bool // shards that have moved in this round of rebalancing
	inRound     bool
	chosen      map[uint32]chosen // by operators

	toNotify    []*peer  // regions that are sent homes at the end of the step
	unannounced []uint32 // shards whose homes all regions are sent at the next tick

	mayMove       bool // see proxiesKnown
	activeAt      time.Time
	queryAt       time.Time
	rebalanceAt   time.Time
	unregistered  []Node // hosts at the last check of the balance
	staleClaimsAt time.Time
	warnAt        time.Time

	effects []Effect
}

// NewCoordinator returns a coordinator that doesn't know any regions yet. retired are the
// nodes that have promised to host nothing any more.
func NewCoordinator(now time.Time, s CoordinatorSettings, members *roster.Roster, retired []Node) *Coordinator {
	if s.Strategy == nil {
		s.Strategy = LeastShards{}
	}
	c := &Coordinator{
		CoordinatorSettings: s, roster: members, warnAt: now.Add(5 * time.Second), hostsStale: true,
		shards: make([]shard, s.Shards), peers: map[Node]*peer{}, retiredNodes: map[Node]bool{}, absent: map[Node]string{},
		unreachable: map[Node]bool{}, stuck: map[uint32]stuck{}, round: map[uint32]bool{}, owners: map[Node]bool{},
		holders: map[Node]bool{},
	}
	for _, n := range retired {
		c.retiredNodes[n] = true
	}
	c.noteVersions(now)
	return c
}

// Take returns the effects since the last call.
func (c *Coordinator) Take() []Effect {
	e := c.effects
	c.effects = nil
	return e
}

func (c *Coordinator) do(e Effect) { c.effects = append(c.effects, e) }

func (c *Coordinator) note(warn bool, n Node, shard int, format string, args ...any) {
	c.do(Note{Warn: warn, Node: n, Shard: shard, Text: fmt.Sprintf(format, args...)})
}

func (c *Coordinator) head() Head {
	c.seq++
	return Head{From: c.Self, Term: c.Term, Seq: c.seq}
}

// Active reports whether every host has answered, so that shards can be granted.
func (c *Coordinator) Active() bool { return c.active }

// LastCount returns the count of the last grant.
func (c *Coordinator) LastCount() uint64 { return c.Count }

// ended reports whether this coordinator must do nothing more.
func (c *Coordinator) ended() bool { return c.retired || c.roster.SelfEnded() }

// Members takes the current members and the unreachable nodes. The coordinator doesn't
// change the roster.
func (c *Coordinator) Members(now time.Time, members *roster.Roster, unreachable []Node) {
	c.roster, c.hostsStale = members, true
	c.plan = nil
	c.noteVersions(now)
	clear(c.unreachable)
	for _, n := range unreachable {
		c.unreachable[n] = true
	}
	if c.ended() {
		return
	}
	for _, p := range slices.Clone(c.order) {
		if p.registered && dead(c.roster.Status(p.node)) {
			p.registered, p.deadAt = false, now
			c.forgetIfEmpty(p)
		}
	}
	removed := func(n Node) bool { return c.roster.Status(n) == membership.Removed }
	c.staleClaims = slices.DeleteFunc(c.staleClaims, func(l staleClaim) bool { return removed(l.node) })
	for n := range c.absent { //det:ok what is deleted doesn't depend on the order
		if removed(n) {
			delete(c.absent, n)
		}
	}
	if len(c.retiredNodes) > maxRetired {
		for n := range c.retiredNodes { //det:ok what is deleted doesn't depend on the order
			if removed(n) {
				delete(c.retiredNodes, n)
			}
		}
	}
	c.Tick(now)
}

// maxRetired is how many promises are kept before outdated ones are dropped.
const maxRetired = 1024

// Retire records a node's promise to host nothing any more.
func (c *Coordinator) Retire(now time.Time, n Node) {
	c.retiredNodes[n] = true
	if p := c.peers[n]; p != nil {
		c.setLingerGroups(p, nil)
	}
	c.Tick(now)
}

// Absent says that a node has no region. If one starts there later, it registers first,
// and refuses grants made before that.
func (c *Coordinator) Absent(now time.Time, n Node) {
	if p := c.peers[n]; p != nil && p.registered || c.ended() {
		return
	}
	if _, host := c.roster.Host(n); host || c.roster.Status(n) != membership.Up {
		c.setAbsent(n, "it has not started sharding of this name")
	} else {
		c.absent[n] = "it lacks the role" // as a lighthouse does, which is no reason to warn
	}
	c.Tick(now)
}

func (c *Coordinator) setAbsent(n Node, why string) {
	if c.absent[n] != why {
		c.absent[n] = why
		c.note(true, n, -1, "the node takes no part in hosting: %s", why)
	}
}

// Tick repeats unanswered messages and does what is due.
func (c *Coordinator) Tick(now time.Time) {
	if c.ended() {
		return
	}
	if !c.active {
		c.recover(now)
	}
	if c.active {
		c.endLapsed(now)
		c.checkFitness(now)
		c.reallocate(now)
		c.advance(now)
		if c.proxiesKnown(now) {
			for _, p := range c.order {
				c.evacuate(now, p)
			}
			c.rebalance(now)
		}
		c.placePending(now)
		c.resend(now)
		c.announce()
	}
	c.flush()
}

// missing returns the hosts that must answer, or be over, before the coordinator grants
// anything.
func (c *Coordinator) missing(now time.Time) (nodes []Node) {
	for _, m := range c.roster.Hosts() {
		if dead(m.Status) && c.isLeased(m.Node) {
			continue // only its lease counts
		}
		if p := c.peers[m.Node]; (p == nil || !p.registered) && !c.retiredNodes[m.Node] && c.absent[m.Node] == "" {
			nodes = append(nodes, m.Node)
		}
	}
	nodes = append(nodes, c.foreignOwners()...)
	for _, g := range c.roster.Gone(now, c.Margin) {
		// If a host answered in this term before it went, its shards are known, and
		// reallocate deals with them.
		if c.peers[g.Node] == nil && !c.retiredNodes[g.Node] && !c.isLeased(g.Node) {
			nodes = append(nodes, g.Node)
		}
	}
	return nodes
}

// recover asks the hosts for their shards until all have answered, and then makes the
// coordinator active.
func (c *Coordinator) recover(now time.Time) {
	missing := c.missing(now)
	if len(missing) == 0 && c.knowsFormerHosts(now) {
		c.active, c.activeAt, c.queryAt = true, now, now
		c.coldStart, c.hostsStale = c.owned == 0, true
		c.rebalanceAt = now.Add(min(c.RebalanceEvery, c.Retry))
		c.note(false, c.Self, -1, "shard coordinator %v is active: %d shards at %d regions", c.Term, c.owned, len(c.peers))
		c.adopt(now)
		return
	}
	if !now.Before(c.queryAt) {
		c.queryAt = now.Add(c.Retry)
		c.query(missing)
	}
	if !now.Before(c.warnAt) && len(missing) > 0 {
		c.warnAt = now.Add(10 * time.Second)
		until := "if the node is dead, it has to be downed"
		if c.owners[missing[0]] && dead(c.roster.Status(missing[0])) {
			until = "it isn't a member, but has a lease: that ends one TTL after the process; if the process lives, it belongs to another cluster with the same store"
		}
		c.note(true, missing[0], -1, "shard coordinator waits for %d regions before it grants anything, first for this one; %s", len(missing), until)
	}
}

// knowsFormerHosts reports whether this node knows every host that has gone but may still host shards.
func (c *Coordinator) knowsFormerHosts(now time.Time) bool {
	switch {
	case c.Leased && c.leasesAt.IsZero():
		return false
	case c.Leased && !c.Failover:
		return true
	}
	return c.roster.Knows(now, c.Margin)
}

func (c *Coordinator) query(nodes []Node) {
	for _, n := range nodes {
		if c.roster.Status(n) != membership.Removed {
			c.do(Probe{n})
		}
	}
}

// Found says that a node has a region. The coordinator asks it what it hosts.
func (c *Coordinator) Found(n Node) {
	if p := c.peers[n]; (p == nil || !p.registered) && !c.ended() && !dead(c.roster.Status(n)) {
		c.do(Send{To: n, Msg: Query{c.head()}})
	}
}

// proxiesKnown reports whether shards may move. Proxies also remember the homes of shards. So
// before the first shard moves, the coordinator asks every member whether it has a
// region, and gives it time to answer.
func (c *Coordinator) proxiesKnown(now time.Time) bool {
	if c.mayMove || now.Sub(c.activeAt) >= c.Settle {
		c.mayMove = true
		return true
	}
	var silent []Node
	for _, n := range c.roster.Present() {
		if p := c.peers[n]; (p == nil || !p.registered) && !c.retiredNodes[n] && c.absent[n] == "" {
			silent = append(silent, n)
		}
	}
	if len(silent) > 0 && !now.Before(c.queryAt) {
		c.queryAt = now.Add(c.Retry)
		c.query(silent)
	}
	c.mayMove = len(silent) == 0
	return c.mayMove
}

// adopt continues the hand-offs of the previous coordinator, and tells all regions where
// the shards are.
func (c *Coordinator) adopt(now time.Time) {
	for _, p := range c.order {
		c.resume(now, p)
	}
	homes := c.allHomes()
	for _, p := range c.order {
		c.tellAll(p, homes)
		c.placeOrphans(now, p)
	}
	for id := range c.shards {
		if c.PlaceAll && c.shards[id].owner == nil {
			c.place(now, uint32(id))
		}
	}
}

// Receive handles a message from a region.
func (c *Coordinator) Receive(now time.Time, msg any) {
	if c.ended() {
		return
	}
	h, ok := headOf(msg)
	if !ok {
		return
	}
	switch order := h.Term.Compare(c.Term); {
	case order > 0:
		c.retired = true
		c.note(true, h.From, -1, "shard coordinator %v was replaced by %v", c.Term, h.Term)
		return
	case order < 0: // the region hasn't heard of this term yet
		if !dead(c.roster.Status(h.From)) {
			c.do(Send{To: h.From, Msg: Query{c.head()}})
		}
		return
	}
	p := c.peers[h.From]
	if m, ok := msg.(Register); ok {
		if dead(c.roster.Status(h.From)) || p != nil && h.Seq <= p.seq {
			return
		}
		c.register(now, m)
		if !c.active {
			c.Tick(now)
		}
		c.flush()
		return
	}
	if p == nil || !p.registered {
		c.do(Send{To: h.From, Msg: Query{c.head()}})
		return
	}
	if h.Seq <= p.seq {
		return
	}
	p.seq = h.Seq
	c.handle(now, p, msg)
	c.flush()
}

func headOf(msg any) (Head, bool) {
	switch m := msg.(type) {
	case Register:
		return m.Head, true
	case GetHomes:
		return m.Head, true
	case Started:
		return m.Head, true
	case Stopped:
		return m.Head, true
	case Kept:
		return m.Head, true
	case Held:
		return m.Head, true
	}
	return Head{}, false
}

func (c *Coordinator) handle(now time.Time, p *peer, msg any) {
	switch m := msg.(type) {
	case GetHomes:
		for _, id := range m.Shards {
			if id < c.Shards {
				c.asked(now, p, id)
			}
		}
	case Started:
		if m.Grant.Shard >= c.Shards {
			return
		}
		if s := &c.shards[m.Grant.Shard]; s.owner == p && s.epoch == m.Grant.Epoch {
			p.warming = p.warming || p.byEntity && !s.started // until its next registration
			c.confirm(m.Grant.Shard)
		}
	case Stopped:
		if m.Lingers {
			c.addLingerGroup(p, m.Grant)
		}
		c.offered(p, m)
		c.stopped(now, p, m.Grant)
	case Kept:
		c.kept(now, p, m.Grant)
	case Held:
		c.held(now, p, m)
	}
}
