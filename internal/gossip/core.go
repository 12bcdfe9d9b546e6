package gossip

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Core is the membership protocol of one node. Inputs go in through [Core.Step], which
// returns the effects to carry out. A Core has no clock, socket or goroutine, and equal
// inputs give equal effects. It is not safe for concurrent use.
type Core struct {
	cfg    membership.Config
	me     Member
	now    time.Time // time passed to the current call of Step
	out    []Effect  // effects collected during the current call of Step
	state  State
	view   *View  // cached result of Core.current, or nil if it must be recomputed
	led    *View  // last view that needed no leader actions, cached to skip the check
	hash   uint64 // cached digest of the state, or 0 if it must be recomputed
	past   trail
	shown  View // view that was published in the last Changed effect
	ended  bool
	warned time.Time

	seeding       seeding
	hold          HoldForming    // latest input that specifies whether this node may form a cluster
	formed        time.Time      // when the cluster was formed, by the local clock; zero if unknown
	watch         []watched      // other seeds, which are probed while they aren't reachable members
	invited       []invitedNode  // non-members that this node has sent an Invite
	otherClusters []otherCluster // other clusters with the same name, most recently reported last
	journal       journal
	// poll is the running check of whether this cluster should shut down in favour of another, or
	// nil if there is none.
	poll      *poll
	confirmed []membership.Node // members that have finished exiting, sorted
	retained  []membership.Node // members that must not be removed yet if they are Down; see [Retain]
	pending   []pendingJoin     // joins that wait for the removal of an older incarnation
	silent    silence           // unresponsive joining member that keeps others from becoming Up
	// stuck is the time since which this leader has had joining members but no convergence, or
	// zero. After Config.WeaklyUpAfter, the leader makes those members WeaklyUp.
	stuck     time.Time
	exit      exitPhase
	exitUntil time.Time

	// early holds other members' acknowledgements of a version of the membership state that this
	// node hasn't received yet.
	early      early
	pushesLeft int       // how many more times to push the latest change to other members
	pushed     time.Time // when this node last pushed a change to other members
	round      time.Time // when the next periodic gossip round is due
	// acked is the leader to which this node last acknowledged a version of the membership state.
	acked   membership.Node
	ackHash uint64 // digest of the state that this node last acknowledged to the leader
}

// exitPhase tracks the hand-over of an Exiting node: it starts with [ExitStarted] and is complete
// at [ExitDone].
type exitPhase uint8

const (
	exitNone exitPhase = iota
	exitRunning
	exitDone
)

// New returns the core of a node that isn't in a cluster yet, or an error if cfg is
// invalid.
func New(cfg membership.Config) (*Core, error) {
	cfg, err := withDefaults(cfg)
	if err != nil {
		return nil, fmt.Errorf("membership config: %w", err)
	}
	c := &Core{cfg: cfg, me: Member{Node: cfg.Self, Status: membership.Joining, Roles: cfg.Roles, AppVersion: cfg.AppVersion}}
	c.seeding = newSeeding(cfg.Self, cfg.Seeds)
	c.shown = ViewOf(State{}, cfg.Self)
	return c, nil
}

// Config returns the configuration in force, with the defaults filled in and without Rand.
func (c *Core) Config() membership.Config {
	cfg := c.cfg
	cfg.Rand = nil
	return cfg
}

// View returns the current view.
func (c *Core) View() membership.View { return c.current().View }

func (c *Core) current() View {
	if c.view == nil {
		v := newView(c.state, c.cfg.Self, c.confirmed, c.shown)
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
	case HoldForming:
		c.hold = in
	case SetVersion:
		c.setVersion(in.AppVersion)
	case AddSetting:
		c.addSetting(in.Setting)
	case Received:
		c.receive(in.Message)
	case NoAnswer:
		c.unanswered(in)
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
			c.down([]membership.Node{m.Node})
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
		next = earliest(earliest(next, c.round), c.nextSeedProbe())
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

func (c *Core) send(to membership.Node, m Message) { c.out = append(c.out, Send{to, m}) }

// warn logs a warning, at most once a second: hostile input must not flood the log.
func (c *Core) warn(format string, args ...any) {
	if !c.warned.IsZero() && c.now.Before(c.warned.Add(time.Second)) {
		return
	}
	c.warned = c.now
	c.out = append(c.out, Warning{fmt.Sprintf(format, args...)})
}

// end ends this node's membership: it emits a [Shutdown] effect with the given reason, after which
// the core ignores all inputs. Further calls do nothing.
func (c *Core) end(reason membership.Reason, detail string) {
	if c.ended {
		return
	}
	c.ended = true
	c.out = append(c.out, Shutdown{reason, detail})
}

// settle runs after every input, and does all work that has become due: joining, the leader's
// actions, publishing the view, gossiping and probing lost seeds.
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
	c.probeSeeds()
}

// change makes s the current state as a local change: it advances this node's entry in the vector
// clock, and marks s as seen only by this node.
func (c *Core) change(s State) { c.adopt(s.changedBy(c.me.Node)) }

// adopt makes s the current state, publishes it, and reacts if this node's own status has
// changed.
func (c *Core) adopt(s State) {
	news := !s.equalValue(c.state)
	// Keep the old state as a base for deltas only if its digest has already been computed. A
	// member that has no stored base is sent the whole state instead.
	if news && c.hash != 0 {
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
	// Published views share this slice, so it must not be changed in place.
	c.confirmed = slices.DeleteFunc(slices.Clone(c.confirmed), func(n membership.Node) bool { return !s.has(n) })
	c.view = nil
	c.publish()
	c.checkOwnStatus()
}

// checkOwnStatus shuts the core down if this node is Down or removed, and emits [ExitStarted] if it
// has become Exiting.
func (c *Core) checkOwnStatus() {
	self, ok := c.state.Member(c.me.Node)
	switch {
	case c.ended:
	case !ok:
		c.evicted()
	case self.Status == membership.Down:
		// Tell others directly, in case they don't notice that the heartbeats stop.
		for _, m := range pick(c.cfg.Rand, gossipTargets(c.current()), downedFanout) {
			c.tell(m.Node)
		}
		c.end(membership.Downed, "")
	case self.Status == membership.Exiting && c.exit == exitNone:
		c.exit = exitRunning
		c.out = append(c.out, ExitStarted{})
	}
}

// downedFanout is how many members a downed node tells before it shuts down.
const downedFanout = 5

// evicted shuts the core down because this node has been removed. If it had finished exiting, the
// removal counts as a graceful departure.
func (c *Core) evicted() {
	if c.exit == exitDone {
		c.end(membership.Left, "")
		return
	}
	c.end(membership.Evicted, "the other members have removed this node")
}

// publish emits a [Changed] effect if the view differs from the last published view.
func (c *Core) publish() {
	view := c.current()
	if view.State.equal(c.shown.State) && slices.Equal(view.confirmed, c.shown.confirmed) {
		return
	}
	c.out = append(c.out, Changed{view.View, Diff(c.shown.View, view.View)})
	c.shown = view
}

// valueHash returns the digest of the current state.
func (c *Core) valueHash() uint64 {
	if c.hash == 0 {
		c.hash = c.state.digest()
	}
	return c.hash
}

// lead performs the leader's duties, if this node is the leader. It applies status changes until
// none are left, because in a cluster of one node each change converges at once and may allow the
// next.
func (c *Core) lead() {
	if c.led != nil && c.led == c.view {
		return
	}
	for !c.ended {
		changes := slices.DeleteFunc(LeaderActions(c.current(), c.cfg.Minimum), c.isRetained)
		if len(changes) == 0 {
			break
		}
		// farewell must run first, because a removal deletes the reachability records that it
		// reads.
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
	// If no timeout is running, there is nothing more to do until the view changes.
	if c.stuck.IsZero() && c.silent.since.IsZero() && len(c.state.tombs) == 0 {
		c.led = c.view
	}
}

// isRetained reports whether ch would remove a member whose removal is being delayed by [Retain].
// An Exiting member is retained only if it is merely unreachable, and so may not have finished.
func (c *Core) isRetained(ch Change) bool {
	mayRun := ch.From == membership.Down || !slices.Contains(c.confirmed, ch.Node) && c.state.reach.Worst(ch.Node) == membership.Unreachable
	return mayRun && ch.To == membership.Removed && slices.Contains(c.retained, ch.Node)
}

// endOldIncarnations marks all other members at this node's own address as terminated. Different
// members may have admitted different incarnations concurrently, and only this node knows which one
// is running.
func (c *Core) endOldIncarnations() {
	next := c.state
	for _, m := range c.state.members {
		if m.Addr == c.me.Addr && m.Node != c.me.Node && m.Status != membership.Down {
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
		if ch.To == membership.Removed && c.state.reach.Status(c.me.Node, ch.Node) == membership.Reachable {
			c.send(ch.Node, Farewell{c.me.Node, ch.Node, c.state.Created})
		}
	}
}

// requestRejoin notifies the joining members that the leader has downed in changes, because it
// couldn't safely assign their up-numbers. They must restart and join again.
func (c *Core) requestRejoin(changes []Change) {
	for _, ch := range changes {
		if ch.To == membership.Down && !c.ended {
			c.warn("%v can't become up: its up-number was promised to another member too, and the members that promised it are gone; it is declared dead and must join again", ch.Node)
			c.tell(ch.Node)
		}
	}
}

// leadWeakly makes joining members WeaklyUp if the cluster hasn't converged for WeaklyUpAfter. Only
// the leader does this.
func (c *Core) leadWeakly() {
	changes := WeakActions(c.current(), c.cfg.Minimum)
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

// silence identifies a joining member that doesn't acknowledge gossip, and records since when it
// has kept other members from becoming Up.
type silence struct {
	who   membership.Node
	since time.Time
}

// maxSilent is how long a joining member that doesn't acknowledge gossip may keep others from
// becoming Up. The leader then downs it.
const maxSilent = 10 * time.Second

// endSilent downs a joining member that has kept others from becoming Up for maxSilent. Such a
// member answers heartbeats but doesn't acknowledge gossip, so the failure detector never reports
// it.
func (c *Core) endSilent() {
	m, ok := c.current().blockingJoiner(c.cfg.Minimum)
	switch {
	case !ok:
		c.silent = silence{}
	case c.silent.who != m.Node:
		c.silent = silence{m.Node, c.now}
	case !c.now.Before(c.silent.since.Add(maxSilent)):
		c.silent = silence{}
		c.warn("%v answers heartbeats, but hasn't confirmed for %v that it joins, and others wait for it; it is declared dead and must join again. Does it accept messages as large as the others do?", m.Node, maxSilent)
		c.change(c.state.apply(c.me.Node, []Change{{m.Node, m.Status, membership.Down, 0}}, 0))
		if !c.ended {
			c.tell(m.Node)
		}
	}
}

// pruneTombstones clears old tombstones once every member has seen the removal and no older
// message can still be on its way.
func (c *Core) pruneTombstones() {
	v := c.current()
	leader, ok := v.Leader()
	if len(c.state.tombs) == 0 || !ok || leader.Node != c.me.Node {
		return
	}
	horizon := c.state.overflow(tombstonesKept)
	if oldest := c.oldestTombstone(); horizon == 0 && c.now.UnixNano()-oldest >= int64(c.cfg.TombstoneAfter) &&
		v.Converged() && c.state.seenByAll() {
		// Clear all tombstones older than half of TombstoneAfter together. Clearing each one when
		// it expires would cost a state change per tombstone.
		horizon = c.now.UnixNano() - int64(c.cfg.TombstoneAfter)/2
	}
	if horizon > c.state.Horizon {
		c.change(c.state.cleared(horizon))
	}
}

// tombstonesKept is the number of tombstones above which the leader clears the oldest ones early.
// It bounds the size of the state when many members are removed in a short time.
const tombstonesKept = 2048

func (c *Core) oldestTombstone() int64 {
	oldest := c.state.tombs[0].At
	for _, t := range c.state.tombs {
		oldest = min(oldest, t.At)
	}
	return oldest
}

// observed records in the membership state which members this node's failure detector reports as
// unreachable, and which as reachable again. All of them form a single state change.
func (c *Core) observed(in Observed) {
	if !c.joined() {
		return
	}
	reach := c.state.reach
	say := func(nodes []membership.Node, s membership.ReachStatus) {
		for _, n := range nodes {
			if n != c.me.Node && c.state.has(n) {
				reach = reach.Change(c.me.Node, n, s)
			}
		}
	}
	say(in.Unreachable, membership.Unreachable)
	say(in.Reachable, membership.Reachable)
	if !reach.equal(c.state.reach) {
		c.change(c.state.withReach(reach))
	}
}

// quarantined marks the member n as Terminated, after this node's association with it has closed
// permanently. An Exiting member is exempt, because closing its connections is a normal part of
// leaving.
func (c *Core) quarantined(n membership.Node) {
	m, ok := c.state.Member(n)
	if ok && n != c.me.Node && m.Status != membership.Exiting && c.state.reach.Status(c.me.Node, n) != membership.Terminated {
		c.change(c.state.withReach(c.state.reach.Change(c.me.Node, n, membership.Terminated)))
	}
}

// quarantinedBy handles the report that n has quarantined this node. If n is a member and isn't
// Down, this node downs itself. If this node hasn't joined yet, it may shut down instead; see
// [Core.refusedForGood].
func (c *Core) quarantinedBy(n membership.Node) {
	if !c.joined() {
		c.refusedForGood(n, false)
		return
	}
	if m, ok := c.state.Member(n); ok && m.Status != membership.Down {
		c.warn("%v has quarantined this node", n)
		c.down([]membership.Node{c.me.Node})
	}
}

// down marks the given members as Down in a single state change, and sends them the new state.
func (c *Core) down(nodes []membership.Node) {
	next := c.state
	var told []membership.Node
	for _, n := range nodes {
		m, ok := next.Member(n)
		if !ok || !m.Status.CanBecome(membership.Down) {
			continue
		}
		next = next.apply(c.me.Node, []Change{{n, m.Status, membership.Down, 0}}, 0)
		if n != c.me.Node {
			told = append(told, n)
		}
	}
	if next.equalValue(c.state) {
		return
	}
	next = next.changedBy(c.me.Node)
	c.past.add(c.valueHash(), c.state)
	// Send the new state before adopting it. If this node has downed itself too, adopt emits
	// Shutdown, which must be the last effect.
	for _, n := range told {
		c.tellOf(n, next, next.digest())
	}
	c.adopt(next)
}
