package core

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/restart"
	"github.com/troupe-go/troupe/internal/roster"
)

// Settings are the parameters of a core.
type Settings struct {
	Self          membership.Node
	Role          string
	Margin        time.Duration // between the end of a host and the start of its replacement
	Retry         time.Duration // between repeats of unanswered messages
	PauseMax      time.Duration // how long a hand-over waits for proxies to pause
	Backoff       actor.Backoff // before the next instance after a failure
	BackoffChosen bool          // by the program
	// MinBackoffForAsks is taken from the actor.Supervise among the program's options.
	MinBackoffForAsks bool
	// PauseLimit is how long a hand-over waits at most for proxies whose messages still arrive, if that is
	// longer than pauseExtensions times PauseMax.
	PauseLimit time.Duration
}

// maxPromises is how many promises are kept before outdated ones are dropped.
const maxPromises = 1024

// running is the state of the instance on this node.
type running uint8

const (
	notRunning running = iota
	isRunning
	isPausing  // proxies have been asked to hold messages back
	isStopping // the instance has been told to stop
)

// Core is the manager and the proxy of one node as a value: inputs go into its methods,
// effects come out, in order. It reads no clock and sends nothing.
//
// The safety argument: a node starts the instance only when every older host is cleared.
// A host is cleared when it has promised never to run the instance again (HandOverDone,
// which only a node sends that is leaving and runs nothing), or when it has been out of
// the membership for the margin. Ages are the same on all nodes, and a new node never
// counts as older than an existing one. So of any two nodes, the younger always waits for
// the older, however else their views differ. The promise also says which members its
// sender had seen, and the next instance waits until its own node has seen them too: it
// knows every node that the last instance has dealt with. A host that has yielded counts as
// younger than it is; see [Rank].
type Core struct {
	Settings
	Roster  *roster.Roster
	created uint64 // creation stamp of the cluster
	starts  uint64 // number of instances that this node has ever started

	phase   phase
	running running
	epoch   actor.Epoch
	leaving bool // the node's shutdown has reached the hand-over
	cleared map[membership.Node]bool
	upTo    uint64 // largest up-number seen by the nodes that have sent a promise

	failures  restart.Streak
	restartAt time.Time
	startedAt time.Time
	askAt     time.Time

	waiting    map[membership.Node]bool // proxies waiting for an instance here
	clients    map[membership.Node]bool // proxies that know that the instance runs here
	pausing    map[membership.Node]bool
	pauseLimit time.Time // of pauseBy
	pauseBy    time.Time
	paused     []membership.Node // the proxies that were asked to pause
	remindAt   time.Time         // when they may be asked again

	succession
	proxy location

	effects []Effect
}

// location is what a node knows about the location of the instance.
type location struct {
	host    membership.Node // zero: unknown
	epoch   actor.Epoch     // newest epoch heard of
	wanted  bool            // messages are waiting
	whereAt time.Time
}

// Effect is something that the manager actor has to carry out.
type Effect interface{ isEffect() }

type (
	// Send sends a protocol message to the manager of another node.
	Send struct {
		To  membership.Node
		Msg any
	}
	// StartInstance starts the instance with the epoch.
	StartInstance struct{ Epoch actor.Epoch }
	// StopInstance stops the instance; Now means without handling the messages in its
	// mailbox. The manager answers with [Core.Stopped], also if there is no instance.
	StopInstance struct{ Now bool }
	// Route says where messages go from now on; with a zero host they wait.
	Route struct{ Host membership.Node }
	// LeaveDone says that this node has nothing left to hand over.
	LeaveDone struct{}
	// CheckFitness asks the manager to send [Fitness] to a host.
	CheckFitness struct{ For membership.Node }
	// PhaseChanged reports a change of phase, for the log.
	PhaseChanged struct{ From, To phase }
)

func (Send) isEffect()          {}
func (StartInstance) isEffect() {}
func (StopInstance) isEffect()  {}
func (Route) isEffect()         {}
func (LeaveDone) isEffect()     {}
func (CheckFitness) isEffect()  {}
func (PhaseChanged) isEffect()  {}

// New returns the core of a node that has seen no members yet.
func New(s Settings) *Core {
	return &Core{
		Settings: s, Roster: roster.New(s.Role, s.Self), succession: succession{ranks: map[membership.Node]Rank{}},
		cleared: map[membership.Node]bool{}, waiting: map[membership.Node]bool{},
		clients: map[membership.Node]bool{}, pausing: map[membership.Node]bool{},
	}
}

// hostable reports whether this node may run the instance.
func (c *Core) hostable() bool { return c.Roster.Self().HasRole(c.Role) }

// Location returns the node of the instance, which is zero if it is unknown, and the newest epoch
// that this node has heard of.
func (c *Core) Location() (membership.Node, actor.Epoch) { return c.proxy.host, c.proxy.epoch }

// Oldest reports whether the next instance starts on this node.
func (c *Core) Oldest() bool { return c.phase == phaseOldest }

// Idle reports whether this node neither runs an instance nor is about to.
func (c *Core) Idle() bool { return c.running == notRunning }

// HasRun reports whether this node has ever begun to start an instance.
func (c *Core) HasRun() bool { return c.starts > 0 }

// Successor returns the host that runs the next instance if this node is handing over. direct says
// that no other host can run an instance in between.
func (c *Core) Successor() (next membership.Node, direct, ok bool) {
	if c.phase != phaseHandingOver {
		return next, false, false
	}
	direct = true
	for _, m := range c.order() {
		switch {
		case m.Node == c.Self || c.cleared[m.Node] || m.Status == membership.Exiting: // it knows that it leaves
		case m.Status.IsUp():
			return m.Node, direct, !m.Status.Closing()
		default: // it may not know yet that it is leaving or down
			direct = false
		}
	}
	return next, false, false
}

// Accepting reports whether the instance on this node takes messages from proxies.
func (c *Core) Accepting() bool { return c.running == isRunning || c.running == isPausing }

// Take returns the effects since the last call.
func (c *Core) Take() []Effect {
	e := c.effects
	c.effects = nil
	return e
}

func (c *Core) emit(e Effect) { c.effects = append(c.effects, e) }

func (c *Core) send(to membership.Node, msg any) {
	if to != c.Self {
		c.emit(Send{To: to, Msg: msg})
	}
}

// Members takes the current members.
func (c *Core) Members(now time.Time, created uint64, members []membership.Member) {
	c.created = created
	c.Roster.Update(now, members)
	c.forgetRanks(now)
	for _, set := range []map[membership.Node]bool{c.waiting, c.clients, c.pausing} {
		for n := range set {
			if isGone(c.Roster.Status(n)) {
				delete(set, n)
			}
		}
	}
	if c.proxy.host != (membership.Node{}) && c.proxy.host != c.Self && isGone(c.Roster.Status(c.proxy.host)) {
		c.forgetLocation(now)
	}
	c.advance(now)
}

func isGone(s membership.Status) bool { return s == membership.Removed || s == membership.Down }

// Tick repeats unanswered messages and starts what is due.
func (c *Core) Tick(now time.Time) {
	c.advance(now)
	if c.phase == phaseBecomingOldest && !now.Before(c.askAt) {
		c.ask(now)
	}
	c.announce(now)
	c.locate(now)
}

// Leave says that the node's shutdown has reached the hand-over.
func (c *Core) Leave(now time.Time) {
	c.leaving = true
	if c.phase == phaseEnded {
		c.emit(LeaveDone{})
		return
	}
	c.advance(now)
}

// Stopped says that the instance on this node has stopped.
func (c *Core) Stopped(now time.Time) { c.StoppedBy(now, restart.Panic{}) }

// StoppedBy is [Core.Stopped] for an instance that may have panicked. The next instance starts at the first tick after the delay.
func (c *Core) StoppedBy(now time.Time, p restart.Panic) (delay time.Duration) {
	if c.running == isRunning { // without being told to
		if now.Sub(c.startedAt) > c.Backoff.Max {
			c.failures = restart.Streak{}
		}
		policy := restart.Policy{Backoff: restart.Backoff(c.Backoff), IsDefault: !c.BackoffChosen, MinForAsks: c.MinBackoffForAsks}
		backoff, attempt := c.failures.Add(p, policy)
		delay = actor.Backoff(backoff).Delay(attempt, nil)
		c.restartAt = now.Add(delay)
	}
	c.running = notRunning
	if c.proxy.host == c.Self {
		c.forgetLocation(now)
	}
	c.advance(now)
	return delay
}

// advance updates the phase from everything that is known, and acts on the change.
func (c *Core) advance(now time.Time) {
	if c.running == isPausing && (len(c.pausing) == 0 || !now.Before(c.pauseBy)) {
		c.running = isStopping
		c.emit(StopInstance{})
	}
	c.yieldIfStopped(now)
	next := c.nextPhase(now)
	withoutInstance := next == phaseEnded && c.servesProxies()
	if withoutInstance { // their messages need a hand-over, as if an instance ran
		next, c.running = phaseHandingOver, isRunning
	}
	if next == c.phase {
		c.startIfDue(now)
		return
	}
	from := c.phase
	c.phase = next
	c.emit(PhaseChanged{From: from, To: next})
	switch next {
	case phaseBecomingOldest:
		c.ask(now)
	case phaseOldest:
		c.startIfDue(now)
	case phaseHandingOver:
		if successor, _, ok := c.Successor(); ok && withoutInstance {
			c.clients[successor] = true // its answer to the pause shows that it can take the messages
		}
		c.pauseProxies(now)
	case phaseReverted:
		c.pauseProxies(now)
	case phaseStopping:
		if c.running != isStopping {
			c.setRoute(membership.Node{})
		}
		c.running = isStopping
		c.emit(StopInstance{Now: true})
	case phaseEnded:
		c.end()
	}
}

// servesProxies reports whether proxies still send to this node, which they also do between two instances.
func (c *Core) servesProxies() bool {
	return len(c.clients) > 0 && (c.phase == phaseOldest || c.phase == phaseWasOldest) && !c.Roster.SelfEnded()
}

// nextPhase returns the phase that follows from everything that is known.
func (c *Core) nextPhase(now time.Time) phase {
	self := c.Roster.Self()
	if c.phase == phaseEnded {
		return phaseEnded
	}
	if c.Roster.SelfEnded() {
		if c.running != notRunning {
			return phaseStopping
		}
		return phaseEnded
	}
	going := self.Status == membership.Leaving || self.Status == membership.Exiting || c.leaving
	if going {
		if c.running == notRunning {
			return phaseEnded
		}
		if c.leaving || self.Status == membership.Exiting || c.phase == phaseHandingOver {
			return phaseHandingOver
		}
		if c.phase == phaseReverted {
			return phaseReverted
		}
		return phaseWasOldest
	}
	if !self.Status.IsUp() || self.UpNumber == 0 || !c.hostable() {
		return phaseStart
	}
	older, up := c.olderHosts(now)
	switch {
	case self.Status.Closing() && c.running == notRunning && c.phase != phaseOldest:
		return phaseYounger // the whole cluster is about to end: nothing moves any more
	case c.running != notRunning && (older || c.phase == phaseReverted || c.yieldTo != Rank{}):
		return phaseReverted
	case c.running != notRunning || !older:
		return phaseOldest
	case up:
		return phaseYounger
	}
	return phaseBecomingOldest
}

// olderHosts reports whether an older host may still run the instance, perhaps one that
// had gone before this node joined, and whether such a host is Up.
func (c *Core) olderHosts(now time.Time) (older, up bool) {
	self := c.Roster.Self()
	older = !c.Roster.Knows(now, c.Margin) || c.running == notRunning && c.Roster.UpTo() < c.upTo
	for _, m := range c.order() {
		if m.Node == c.Self {
			break
		}
		if c.cleared[m.Node] {
			continue
		}
		older = true
		up = up || m.Status.IsUp()
	}
	for _, g := range c.Roster.Gone(now, c.Margin) {
		older = older || c.compareHosts(g.Member, self) < 0 && !c.cleared[g.Node]
	}
	return older, up
}

// startIfDue starts the instance if this node should run it and doesn't.
func (c *Core) startIfDue(now time.Time) {
	if c.phase != phaseOldest || c.running != notRunning || now.Before(c.restartAt) {
		return
	}
	if c.passOn(now) {
		return
	}
	c.starts++
	c.epoch = c.nextEpoch()
	c.running, c.startedAt = isRunning, now
	c.emit(StartInstance{Epoch: c.epoch})
	c.found(c.Self, c.epoch)
	for _, n := range sorted(c.waiting) {
		c.clients[n] = true
	}
	clear(c.waiting)
	for _, n := range sorted(c.clients) {
		c.send(n, Here{From: c.Self, Epoch: c.epoch})
	}
}

// pauseProxies asks the proxies to hold their messages back. What they have sent before is
// handled before the instance stops; the rest goes to the next instance.
func (c *Core) pauseProxies(now time.Time) {
	if c.running != isRunning {
		return
	}
	c.running, c.pauseBy = isPausing, now.Add(c.PauseMax)
	c.pauseLimit = now.Add(max(pauseExtensions*c.PauseMax, c.PauseLimit))
	if c.proxy.host != (membership.Node{}) {
		c.forgetLocation(now)
	}
	c.paused, c.remindAt = sorted(c.clients), now.Add(c.Retry)
	for _, n := range c.paused {
		c.pausing[n] = true
		c.send(n, Pause{From: c.Self, Epoch: c.epoch})
	}
	clear(c.clients)
	c.advance(now)
}

// pauseExtensions is how many times PauseMax a hand-over may always wait for proxies whose messages still arrive.
const pauseExtensions = 5

// Pausing returns the nodes whose proxies a hand-over waits for.
func (c *Core) Pausing() []membership.Node { return sorted(c.pausing) }

// Progress says that messages of a hand-over are moving between nodes. The proxies get Pause again, so that their
// senders keep waiting. arriving says that data has come from a node in Pausing, whose answer may be behind that data.
func (c *Core) Progress(now time.Time, arriving bool) {
	if (c.running == isPausing || c.running == isStopping) && !now.Before(c.remindAt) {
		c.remindAt = now.Add(c.Retry)
		for _, n := range c.paused {
			if !isGone(c.Roster.Status(n)) {
				c.send(n, Pause{From: c.Self, Epoch: c.epoch})
			}
		}
	}
	if c.running != isPausing || !arriving {
		return
	}
	c.pauseBy = now.Add(c.PauseMax)
	if c.pauseBy.After(c.pauseLimit) {
		c.pauseBy = c.pauseLimit
	}
}

// end promises the other hosts never to run the instance again. A node that was declared
// dead doesn't: no node listens to it, and the others wait for the margin instead.
func (c *Core) end() {
	if !c.Roster.SelfEnded() && c.hostable() {
		for _, m := range c.Roster.Hosts() {
			if m.Status.IsUp() {
				c.send(m.Node, HandOverDone{From: c.Self, UpTo: c.Roster.UpTo()})
			}
		}
	}
	if c.leaving || c.Roster.SelfEnded() {
		c.emit(LeaveDone{})
	}
}

// ask asks every older host that may still run the instance to hand it over.
func (c *Core) ask(now time.Time) {
	c.askAt = now.Add(c.Retry)
	for _, m := range c.order() {
		if m.Node == c.Self {
			return
		}
		if !c.cleared[m.Node] && m.Status != membership.Down {
			c.send(m.Node, HandOverToMe{From: c.Self})
		}
	}
}

// Message handles a protocol message from the manager of another node.
func (c *Core) Message(now time.Time, msg any) {
	switch m := msg.(type) {
	case HandOverToMe:
		// The promise is the only answer. Until this node can give it, the other one
		// keeps asking.
		if c.phase == phaseEnded && !c.Roster.SelfEnded() {
			c.send(m.From, HandOverDone{From: c.Self, UpTo: c.Roster.UpTo()})
		}
	case HandOverDone:
		c.cleared[m.From] = true
		c.upTo = max(c.upTo, m.UpTo)
		c.prunePromises(now)
		c.advance(now)
	case Unfit:
		if c.phase == phaseYounger {
			c.emit(CheckFitness{For: m.From})
		}
	case Fitness:
		if _, host := c.Roster.Host(m.From); host && c.answers != nil && !m.Survey {
			c.answers[m.From] = m.Fit
		}
	case Yielded:
		c.learnRank(now, m)
	case Where:
		c.answerWhere(m)
	case Here:
		c.found(m.From, m.Epoch)
	case Pause:
		if c.proxy.host == m.From && !m.Epoch.Older(c.proxy.epoch) {
			c.proxy.epoch = m.Epoch
			c.forgetLocation(now)
		}
		c.send(m.From, Paused{From: c.Self, Epoch: m.Epoch})
	case Paused:
		if m.Epoch == c.epoch {
			delete(c.pausing, m.From)
			c.advance(now)
		}
	}
}

// prunePromises drops the promises of nodes that are neither hosts nor recently gone, which
// limits the table to the size of the cluster.
func (c *Core) prunePromises(now time.Time) {
	if len(c.cleared) < maxPromises {
		return
	}
	kept := map[membership.Node]bool{}
	for _, m := range c.Roster.Hosts() {
		kept[m.Node] = c.cleared[m.Node]
	}
	for _, g := range c.Roster.Gone(now, c.Margin) {
		kept[g.Node] = c.cleared[g.Node]
	}
	c.cleared = kept
}

// answerWhere answers a proxy that looks for the instance: now, or when the instance starts.
func (c *Core) answerWhere(m Where) {
	if isGone(c.Roster.Status(m.From)) {
		return
	}
	switch {
	case c.running == isRunning:
		c.clients[m.From] = true
		c.send(m.From, Here{From: c.Self, Epoch: c.epoch})
	case c.phase != phaseEnded && c.phase != phaseStopping && c.hostable():
		if (c.running == isPausing || c.running == isStopping) && !slices.Contains(c.paused, m.From) {
			c.paused = append(c.paused, m.From)
			c.send(m.From, Pause{From: c.Self, Epoch: c.epoch}) // its senders wait for the hand-over too
		}
		c.waiting[m.From] = true
		c.redirect(m)
	}
}

// found takes the location of an instance, unless a newer instance is known.
func (c *Core) found(host membership.Node, epoch actor.Epoch) {
	if host != c.Self && (epoch.Older(c.proxy.epoch) || isGone(c.Roster.Status(host))) {
		return
	}
	c.proxy.epoch = epoch
	c.setRoute(host)
}

func (c *Core) setRoute(host membership.Node) {
	if c.proxy.host != host {
		c.proxy.host = host
		c.emit(Route{Host: host})
	}
}

// forgetLocation forgets the location of the instance, and looks for it again if messages wait.
func (c *Core) forgetLocation(now time.Time) {
	// Only accept a newer epoch: an equal one would be the instance that is stopping.
	c.proxy.epoch.Count++
	c.setRoute(membership.Node{})
	c.proxy.whereAt = now
	c.locate(now)
}

// Want says whether messages wait for the instance.
func (c *Core) Want(now time.Time, wanted bool) {
	c.proxy.wanted = wanted
	c.locate(now)
}

// locate asks the nodes that may run the instance, if messages wait.
func (c *Core) locate(now time.Time) {
	if c.proxy.host != (membership.Node{}) || !c.proxy.wanted || now.Before(c.proxy.whereAt) || c.Roster.SelfEnded() {
		return
	}
	c.proxy.whereAt = now.Add(c.Retry)
	for _, n := range c.Roster.Candidates() {
		c.send(n, Where{From: c.Self})
	}
	c.redirect(Where{From: c.Self})
}

func sorted(set map[membership.Node]bool) []membership.Node {
	return slices.SortedFunc(maps.Keys(set), membership.Node.Compare)
}
