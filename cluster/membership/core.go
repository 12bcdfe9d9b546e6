package membership

import (
	"fmt"
	"slices"
	"time"
)

// Core is the membership protocol of one node. Inputs go in through [Core.Step], which
// returns the effects to carry out. A Core has no clock, socket or goroutine, and equal
// inputs give equal effects. It is not safe for concurrent use.
//
// Core is for Troupe's own packages. It keeps working, but programs don't need it.
type Core struct {
	cfg    Config
	me     Member
	now    time.Time // of the current step
	out    []Effect  // of the current step
	state  State
	view   *View  // of state and confirmed; nil: not computed
	led    *View  // the last view that gave a leader nothing to do
	hash   uint64 // digest of state; 0: not computed
	past   trail
	shown  View // the view in the last Changed
	ended  bool
	warned time.Time

	seeding       seeding
	formed        time.Time      // when the cluster was formed, by this node's clock; zero: unknown
	watch         []watched      // the other seeds, in their order
	invited       []invitedNode  // nodes that were told about this cluster
	otherClusters []otherCluster // clusters with the same name, most recently reported last
	journal       journal
	poll          *poll         // nil unless this cluster may be about to end
	confirmed     []Node        // members that have finished exiting, sorted
	retained      []Node        // see [Retain]
	pending       []pendingJoin // nodes that wait for the removal of an older incarnation
	silent        silence       // the joining member that keeps others waiting
	stuck         time.Time     // since when this leader has waited for convergence; zero: not waiting
	exit          exitPhase
	exitUntil     time.Time

	early      early     // members that saw a value before this node
	pushesLeft int       // pushes left for the current news
	pushed     time.Time // time of the last push
	round      time.Time // time of the next periodic round
	acked      Node      // the leader that got the last acknowledgement
	ackHash    uint64    // the value that this node acknowledged
}

type exitPhase uint8

const (
	exitNone exitPhase = iota
	exitRunning
	exitDone
)

// New returns the core of a node that isn't in a cluster yet, or an error if cfg is
// invalid.
//
// New is for Troupe's own packages. It keeps working, but programs don't need it.
func New(cfg Config) (*Core, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, fmt.Errorf("membership config: %w", err)
	}
	c := &Core{cfg: cfg, me: Member{Node: cfg.Self, Status: Joining, Roles: cfg.Roles, AppVersion: cfg.AppVersion}}
	c.seeding = newSeeding(cfg.Self, cfg.Seeds)
	c.shown = View{Self: cfg.Self}
	return c, nil
}

// Config returns the configuration in force, with the defaults filled in and without Rand.
func (c *Core) Config() Config {
	cfg := c.cfg
	cfg.Rand = nil
	return cfg
}

// View returns the current view.
func (c *Core) View() View {
	if c.view == nil {
		v := newView(c.state, c.cfg.Self, c.confirmed)
		c.view = &v
	}
	return *c.view
}

// Ended reports whether the core has returned [Shutdown]. From then on it ignores all
// inputs.
func (c *Core) Ended() bool { return c.ended }

// Step handles one input and returns the effects to carry out, in order. now must not be
// before the time of the previous step.
func (c *Core) Step(now time.Time, in Input) []Effect {
	if c.ended {
		return nil
	}
	c.now, c.out = now, nil
	switch in := in.(type) {
	case Tick:
	case Start:
		c.startSeeding()
	case JoinNode:
		c.joinNode(in.Addr)
	case JoinSeeds:
		c.joinSeeds(in.Addrs)
	case SetVersion:
		c.setVersion(in.AppVersion)
	case AddSetting:
		c.addSetting(in.Setting)
	case Received:
		c.receive(in.Message)
	case NoAnswer:
		c.unanswered(in)
	case Refused:
		c.unanswered(in.noAnswer())
	case Lost:
		c.lost(in.Addr)
	case Met:
		c.met(in.Node)
	case Discovered:
		c.discovered(in.Node)
	case Deferred:
		c.deferred(in.Join)
	case Referred:
		c.referred(in.To)
	case JournalRead:
		c.journalRead(in)
	case Observed:
		c.observed(in)
	case Quarantined:
		c.quarantined(in.Node)
	case QuarantinedBy:
		c.quarantinedBy(in.Node)
	case Leave:
		c.leave(in.Addr)
	case PrepareShutdown:
		c.prepareShutdown()
	case DownAt:
		if m, ok := c.state.At(in.Addr); ok {
			c.down([]Node{m.Node})
		}
	case DownNodes:
		c.down(in.Nodes)
	case Retain:
		c.retained, c.led = in.Nodes, nil
	case ExitDone:
		c.exitCompleted()
	default:
		c.warn("input %T is unknown", in)
	}
	c.settle()
	out := c.out
	c.out = nil
	return out
}

// Next returns when the next [Tick] is due. The zero time means that none is needed before
// the next input.
func (c *Core) Next() time.Time {
	if c.ended {
		return time.Time{}
	}
	next := c.seeding.next(c.cfg, c.now)
	if c.joined() {
		next = earliest(earliest(next, c.round), c.nextLook())
		if c.pushesLeft > 0 {
			next = earliest(next, c.pushed.Add(c.cfg.PushEvery))
		}
		if c.poll != nil {
			next = earliest(next, c.poll.since.Add(pollFor))
		}
		if c.exit == exitDone {
			next = earliest(next, c.exitUntil)
		}
	}
	return next
}

// earliest returns the earlier of two times. The zero time means never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

func (c *Core) joined() bool { return !c.state.IsZero() }

func (c *Core) send(to Node, m Message) { c.out = append(c.out, Send{to, m}) }

// warn logs a warning, at most once a second: hostile input must not flood the log.
func (c *Core) warn(format string, args ...any) {
	if !c.warned.IsZero() && c.now.Before(c.warned.Add(time.Second)) {
		return
	}
	c.warned = c.now
	c.out = append(c.out, Warning{fmt.Sprintf(format, args...)})
}

// end stops the core permanently.
func (c *Core) end(reason Reason, detail string) {
	if c.ended {
		return
	}
	c.ended = true
	c.out = append(c.out, Shutdown{reason, detail})
}

// settle runs after every input and does what the current state and time require.
func (c *Core) settle() {
	c.seed()
	c.concludePoll()
	if !c.joined() || c.ended {
		return
	}
	c.endOldIncarnations()
	c.lead()
	c.admitPending()
	c.finishExit()
	if c.ended {
		return
	}
	c.publish()
	c.acknowledge()
	c.push()
	c.gossipRound()
	c.look()
}

// change adopts s as a change made by this node.
func (c *Core) change(s State) { c.adopt(s.changedBy(c.me.Node)) }

// adopt makes s the current state, publishes it, and reacts if this node's own status has
// changed.
func (c *Core) adopt(s State) {
	news := !s.equalValue(c.state)
	if news && c.hash != 0 { // without a digest, the old value was never sent
		c.past.add(c.hash, c.state)
	}
	complete := s.seenByAll() && !c.state.seenByAll()
	c.state, c.view = s, nil
	if news || complete {
		c.pushesLeft = pushesFor(len(s.members))
	}
	if !news {
		return
	}
	c.hash = 0
	c.takeEarly()
	c.confirmed = slices.DeleteFunc(slices.Clone(c.confirmed), func(n Node) bool { return !s.has(n) })
	c.view = nil
	c.publish()
	c.lookAtSelf()
}

// lookAtSelf reacts to this node's own status.
func (c *Core) lookAtSelf() {
	self, ok := c.state.Member(c.me.Node)
	switch {
	case c.ended:
	case !ok:
		c.evicted()
	case self.Status == Down:
		// Tell others directly, in case they don't notice that the heartbeats stop.
		for _, m := range pick(c.cfg.Rand, gossipTargets(c.View()), downedFanout) {
			c.tell(m.Node)
		}
		c.end(Downed, "")
	case self.Status == Exiting && c.exit == exitNone:
		c.exit = exitRunning
		c.out = append(c.out, ExitStarted{})
	}
}

// downedFanout is how many members a downed node tells before it shuts down.
const downedFanout = 5

func (c *Core) evicted() {
	if c.exit == exitDone {
		c.end(Left, "")
		return
	}
	c.end(Evicted, "the other members have removed this node")
}

// publish tells the owner what has changed since the last [Changed].
func (c *Core) publish() {
	view := c.View()
	if view.State.equal(c.shown.State) && slices.Equal(view.confirmed, c.shown.confirmed) {
		return
	}
	c.out = append(c.out, Changed{view, Diff(c.shown, view)})
	c.shown = view
}

// valueHash returns the digest of the current state.
func (c *Core) valueHash() uint64 {
	if c.hash == 0 {
		c.hash = c.state.digest()
	}
	return c.hash
}

// lead makes the leader's changes until none are left. In a cluster of one, each change
// can allow the next at once.
func (c *Core) lead() {
	if c.led != nil && c.led == c.view {
		return
	}
	for !c.ended {
		changes := slices.DeleteFunc(LeaderActions(c.View(), c.cfg.Minimum), c.isRetained)
		if len(changes) == 0 {
			break
		}
		c.farewell(changes)
		c.change(c.state.apply(c.me.Node, changes, c.now.UnixNano()))
		c.requestRejoin(changes)
	}
	if c.ended {
		return
	}
	c.leadWeakly()
	c.endSilent()
	c.pruneTombstones()
	if c.stuck.IsZero() && c.silent.since.IsZero() && len(c.state.tombs) == 0 { // no later decision depends on time alone
		c.led = c.view
	}
}

// isRetained reports whether a change would remove a downed member that has to stay.
func (c *Core) isRetained(ch Change) bool {
	return ch.From == Down && ch.To == Removed && slices.Contains(c.retained, ch.Node)
}

// endOldIncarnations records that other incarnations at this node's own address have ended.
// Merged views may each have admitted one, and only this node knows which of them runs.
func (c *Core) endOldIncarnations() {
	next := c.state
	for _, m := range c.state.members {
		if m.Addr == c.me.Addr && m.Node != c.me.Node && m.Status != Down {
			next = next.withTerminated(c.me.Node, m)
		}
	}
	if !next.equalValue(c.state) {
		c.change(next)
	}
}

// farewell tells members that can still be reached about their removal, so that they
// needn't wait to find out.
func (c *Core) farewell(changes []Change) {
	for _, ch := range changes {
		if ch.To == Removed && c.state.reach.Status(c.me.Node, ch.Node) == Reachable {
			c.send(ch.Node, Farewell{c.me.Node, ch.Node, c.state.Created})
		}
	}
}

// requestRejoin tells members that they can't become Up and must join again.
func (c *Core) requestRejoin(changes []Change) {
	for _, ch := range changes {
		if ch.To == Down && !c.ended {
			c.warn("%v can't become up: its up-number was promised to another member too, and the members that promised it are gone; it is declared dead and must join again", ch.Node)
			c.tell(ch.Node)
		}
	}
}

// leadWeakly lets joining members work if convergence takes longer than WeaklyUpAfter.
func (c *Core) leadWeakly() {
	changes := WeakActions(c.View(), c.cfg.Minimum)
	switch {
	case len(changes) == 0 || c.cfg.WeaklyUpAfter < 0:
		c.stuck = time.Time{}
	case c.stuck.IsZero():
		c.stuck = c.now
	case !c.now.Before(c.stuck.Add(c.cfg.WeaklyUpAfter)):
		c.stuck = time.Time{}
		c.change(c.state.apply(c.me.Node, changes, 0))
	}
}

// silence is a joining member that doesn't confirm anything, and since when others wait for it.
type silence struct {
	who   Node
	since time.Time
}

// maxSilent is how long a joining member may keep others waiting.
const maxSilent = 10 * time.Second

// endSilent declares a joining member dead that keeps others from becoming Up, although it can
// be reached: it answers heartbeats, and gossip doesn't get through to it.
func (c *Core) endSilent() {
	m, ok := c.View().blockingJoiner(c.cfg.Minimum)
	switch {
	case !ok:
		c.silent = silence{}
	case c.silent.who != m.Node:
		c.silent = silence{m.Node, c.now}
	case !c.now.Before(c.silent.since.Add(maxSilent)):
		c.silent = silence{}
		c.warn("%v answers heartbeats, but hasn't confirmed for %v that it joins, and others wait for it; it is declared dead and must join again. Does it accept messages as large as the others do?", m.Node, maxSilent)
		c.change(c.state.apply(c.me.Node, []Change{{m.Node, m.Status, Down, 0}}, 0))
		if !c.ended {
			c.tell(m.Node)
		}
	}
}

// pruneTombstones clears old tombstones once every member has seen the removal and no older
// message can still be on its way.
func (c *Core) pruneTombstones() {
	v := c.View()
	leader, ok := v.Leader()
	if len(c.state.tombs) == 0 || !ok || leader.Node != c.me.Node {
		return
	}
	horizon := c.state.overflow(tombstonesKept)
	if oldest := c.oldestTombstone(); horizon == 0 && c.now.UnixNano()-oldest >= int64(c.cfg.TombstoneAfter) &&
		v.Converged() && c.state.seenByAll() {
		// Clear half of the age range at once: clearing them one by one would need a
		// change each.
		horizon = c.now.UnixNano() - int64(c.cfg.TombstoneAfter)/2
	}
	if horizon > c.state.Horizon {
		c.change(c.state.cleared(horizon))
	}
}

// tombstonesKept bounds the state when members are removed faster than tombstones age.
const tombstonesKept = 2048

func (c *Core) oldestTombstone() int64 {
	oldest := c.state.tombs[0].At
	for _, t := range c.state.tombs {
		oldest = min(oldest, t.At)
	}
	return oldest
}

// observed applies a report of the failure detector as a single change.
func (c *Core) observed(in Observed) {
	if !c.joined() {
		return
	}
	reach := c.state.reach
	say := func(nodes []Node, s ReachStatus) {
		for _, n := range nodes {
			if n != c.me.Node && c.state.has(n) {
				reach = reach.Change(c.me.Node, n, s)
			}
		}
	}
	say(in.Unreachable, Unreachable)
	say(in.Reachable, Reachable)
	if !reach.equal(c.state.reach) {
		c.change(c.state.withReach(reach))
	}
}

// quarantined handles the news that n will never be heard from again. A member that leaves in order
// closes its connections while it is Exiting, and must not be taken for dead.
func (c *Core) quarantined(n Node) {
	m, ok := c.state.Member(n)
	if ok && n != c.me.Node && m.Status != Exiting && c.state.reach.Status(c.me.Node, n) != Terminated {
		c.change(c.state.withReach(c.state.reach.Change(c.me.Node, n, Terminated)))
	}
}

// quarantinedBy handles the news that n has quarantined this node.
func (c *Core) quarantinedBy(n Node) {
	if !c.joined() {
		c.refusedForGood(n)
		return
	}
	if m, ok := c.state.Member(n); ok && m.Status != Down {
		c.warn("%v has quarantined this node", n)
		c.down([]Node{c.me.Node})
	}
}

// down declares members dead in a single change, and tells them.
func (c *Core) down(nodes []Node) {
	next := c.state
	var told []Node
	for _, n := range nodes {
		m, ok := next.Member(n)
		if !ok || !m.Status.CanBecome(Down) {
			continue
		}
		next = next.apply(c.me.Node, []Change{{n, m.Status, Down, 0}}, 0)
		if n != c.me.Node {
			told = append(told, n)
		}
	}
	if next.equalValue(c.state) {
		return
	}
	next = next.changedBy(c.me.Node)
	c.past.add(c.valueHash(), c.state)
	for _, n := range told {
		c.tellOf(n, next, next.digest())
	}
	c.adopt(next)
}
