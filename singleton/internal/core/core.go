package core

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/clustered/roster"
)

// Settings are the parameters of a core.
type Settings struct {
	Self membership.Node
	Role string
	// Margin is the removal margin: the delay between declaring a host dead and starting the
	// instance on another host.
	Margin        time.Duration
	Retry         time.Duration // interval at which unanswered messages are resent
	PauseMax      time.Duration // how long a hand-over waits for proxies to pause
	Backoff       actor.Backoff // delay before a failed instance is replaced
	BackoffChosen bool          // the application has set Backoff, so it isn't the default
	// MinBackoffForAsks is a copy of actor.Supervise.MinBackoffForAsks from the instance's spawn
	// options.
	MinBackoffForAsks bool
	// PauseLimit is the longest time that a hand-over waits for proxies whose messages are still
	// arriving. The effective limit is at least pauseExtensions times PauseMax.
	PauseLimit time.Duration
}

// maxPromises limits the set of hosts that have promised never to run the singleton again. When the
// set reaches this size, hosts that were removed from the cluster long ago are dropped from it.
const maxPromises = 1024

// running is the state of the instance on this node.
type running uint8

const (
	notRunning running = iota
	isRunning
	isPausing  // proxies have been asked to hold messages back
	isStopping // the instance has been told to stop
)

// Core is the singleton protocol's state machine for one node. Its methods accept events and queue
// effects, which the caller collects with [Core.Take] and performs in order. It reads no clock and
// sends nothing.
//
// Two instances never run at once, because a node starts the instance only when every older host is
// cleared. A host is cleared when it has been out of the membership for the removal margin, or when
// it has sent HandOverDone. That message is a promise never to run the instance again, and a node
// sends it only when it is leaving and runs no instance. All nodes agree on the members' ages, and
// a new node never counts as older than an existing one. So of any two nodes, the younger always
// waits for the older, however else their views differ.
//
// HandOverDone also carries the largest up-number that its sender has seen. The next host waits
// until it has seen that number too, so it knows every node that the previous instance has dealt
// with. A host that has yielded the instance counts as younger than it is; see [Rank].
type Core struct {
	Settings
	Roster  *roster.Roster
	created uint64 // creation stamp of the cluster
	starts  uint64 // number of instances that this node has ever started

	phase   phase
	running running
	epoch   actor.Epoch
	leaving bool // the node's shutdown has reached the hand-over
	backlog bool // this node has buffered messages that it must hand over if it leaves
	// cleared contains the hosts that have promised, with HandOverDone, never to run the instance
	// again.
	cleared map[membership.Node]bool
	// upTo is the largest up-number known to any host that has handed over the singleton. This node
	// starts no instance until its own view of the members has reached that number.
	upTo uint64

	failures  lifecycle.FailureStreak
	restartAt time.Time
	startedAt time.Time
	askAt     time.Time

	waiting         map[membership.Node]bool // nodes to notify when an instance starts on this node
	informedProxies map[membership.Node]bool // nodes that were told that the instance runs on this node
	pausing         map[membership.Node]bool
	pauseLimit      time.Time // latest time to which the wait for proxies to pause can be extended
	pauseBy         time.Time
	paused          []membership.Node // nodes whose proxies were asked to pause for the hand-over
	remindAt        time.Time         // earliest time at which Pause may be sent to the proxies again

	succession
	proxy location

	effects []Effect
}

// location holds a node's knowledge of where the instance runs, and the state of its search for the
// instance.
type location struct {
	host membership.Node // node that runs the instance; zero if unknown
	// epoch is the newest known epoch. Announcements of instances with an older epoch are ignored.
	epoch   actor.Epoch
	wanted  bool // messages are waiting, so the instance must be located
	whereAt time.Time
}

// Effect is an action that the core asks the manager actor to perform.
type Effect interface{ isEffect() }

type (
	// Send sends a protocol message to the manager of another node.
	Send struct {
		To  membership.Node
		Msg any
	}
	// StartInstance asks the manager to start the instance with the given epoch.
	StartInstance struct{ Epoch actor.Epoch }
	// StopInstance asks the manager to stop the instance. If Now is set, the instance doesn't
	// handle the messages in its mailbox first. The manager must then call [Core.Stopped], even if
	// no instance was running.
	StopInstance struct{ Now bool }
	// Route directs the proxy to send messages to Host, or to buffer them if Host is zero.
	Route struct{ Host membership.Node }
	// LeaveDone reports that this node has nothing left to hand over.
	LeaveDone struct{}
	// CheckFitness asks the manager to test whether this node could run the instance, and to send
	// the result to the host For in a [Fitness] message.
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
		informedProxies: map[membership.Node]bool{}, pausing: map[membership.Node]bool{},
	}
}

// hostable reports whether this node may run the instance.
func (c *Core) hostable() bool { return c.Roster.Self().HasRole(c.Role) }

// Location returns the node that runs the instance, or zero if it is unknown, and the newest epoch
// that this node knows.
func (c *Core) Location() (membership.Node, actor.Epoch) { return c.proxy.host, c.proxy.epoch }

// Oldest reports whether this node is the host that should run the instance. It remains true while
// the node waits to restart a failed instance.
func (c *Core) Oldest() bool { return c.phase == phaseOldest }

// Idle reports whether this node neither runs an instance nor is about to.
func (c *Core) Idle() bool { return c.running == notRunning }

// HasRun reports whether this node has ever begun to start an instance.
func (c *Core) HasRun() bool { return c.starts > 0 }

// Successor returns the host that will run the next instance. ok is false if this node isn't
// handing over, or no host can take over. direct is true if no other host can run an instance
// between this node's and the successor's.
func (c *Core) Successor() (next membership.Node, direct, ok bool) {
	if c.phase != phaseHandingOver {
		return next, false, false
	}
	direct = true
	for _, m := range c.order() {
		switch {
		// An Exiting host knows that it must not start an instance.
		case m.Node == c.Self || c.cleared[m.Node] || m.Status == membership.Exiting:
		case m.Status.IsUp():
			return m.Node, direct, !m.Status.Closing()
		default: // this host may not know yet that it is leaving or down
			direct = false
		}
	}
	return next, false, false
}

// Accepting reports whether the instance on this node accepts messages from proxies. It still does
// while a hand-over waits for the proxies to pause.
func (c *Core) Accepting() bool { return c.running == isRunning || c.running == isPausing }

// Take removes and returns the effects that were queued since the previous call.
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

// Members updates the core with the cluster's current members. created is the cluster's stamp,
// which becomes the first part of each epoch.
func (c *Core) Members(now time.Time, created uint64, members []membership.Member) {
	c.created = created
	c.Roster.Update(now, members)
	c.forgetRanks(now)
	for _, set := range []map[membership.Node]bool{c.waiting, c.informedProxies, c.pausing} {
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

// Tick resends unanswered messages, handles expired timeouts, and starts the instance if its start
// is due.
func (c *Core) Tick(now time.Time) {
	c.advance(now)
	// A leaving host with a backlog waits for the older hosts too; see Outlook.
	if (c.phase == phaseBecomingOldest || c.phase == phaseHandingOver && c.backlog) && !now.Before(c.askAt) {
		c.ask(now)
	}
	c.announce(now)
	c.locate(now)
}

// Leave notifies the core that the node's shutdown has reached the phase in which the instance is
// handed over. The core emits [LeaveDone] when the hand-over is complete.
func (c *Core) Leave(now time.Time) {
	c.leaving = true
	if c.phase == phaseEnded {
		c.emit(LeaveDone{})
		return
	}
	c.advance(now)
}

// Stopped notifies the core that the instance on this node has stopped.
func (c *Core) Stopped(now time.Time) { c.StoppedBy(now, lifecycle.Panic{}) }

// StoppedBy is like [Core.Stopped], where p describes the panic that stopped the instance, if any.
// It returns the backoff delay, which is zero if the core requested the stop. The next instance
// starts at the first tick after the delay.
func (c *Core) StoppedBy(now time.Time, p lifecycle.Panic) (delay time.Duration) {
	if c.running == isRunning { // the core didn't request this stop, so it counts as a failure
		if now.Sub(c.startedAt) > c.Backoff.Max {
			c.failures = lifecycle.FailureStreak{}
		}
		policy := lifecycle.RestartPolicy{Backoff: lifecycle.Backoff(c.Backoff), IsDefault: !c.BackoffChosen, MinForAsks: c.MinBackoffForAsks}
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

// advance recomputes this node's [phase] in the singleton protocol, and queues the actions that are
// due, such as starting or stopping the instance, pausing the proxies or requesting a hand-over.
func (c *Core) advance(now time.Time) {
	if c.running == isPausing && (len(c.pausing) == 0 || !now.Before(c.pauseBy)) {
		c.running = isStopping
		c.emit(StopInstance{})
	}
	c.yieldIfStopped(now)
	next := c.nextPhase(now)
	withoutInstance := next == phaseEnded && c.owesHandOver()
	// No instance runs, but messages must be handed over as if one did.
	if withoutInstance {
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
	case phaseHandingOver, phaseReverted:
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

// nextPhase computes the phase that this node should be in. That depends on the membership, on the
// state of the local instance, and on which other hosts have promised never to run the instance
// again.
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
		return phaseYounger // the whole cluster is shutting down, so the instance isn't moved
	case c.running != notRunning && (older || c.phase == phaseReverted || c.yieldTo != Rank{}):
		return phaseReverted
	case c.running != notRunning || !older:
		return phaseOldest
	case up:
		return phaseYounger
	}
	return phaseBecomingOldest
}

// olderHosts checks the hosts that precede this node in the order of succession. older is true if
// one of them may still be running the instance, including a host that was removed before this node
// joined. up is true if such a host is Up.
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

// startIfDue starts the instance if this node should run it, none is running, and any backoff after
// a failure has passed.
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
		c.informedProxies[n] = true
	}
	clear(c.waiting)
	for _, n := range sorted(c.informedProxies) {
		c.send(n, Here{From: c.Self, Epoch: c.epoch})
	}
}

// pauseProxies asks all proxies that send to this node to buffer further messages. The messages
// that they have already sent are handled before the instance stops, and the buffered ones go to
// the next instance.
func (c *Core) pauseProxies(now time.Time) {
	if c.running != isRunning {
		return
	}
	c.running, c.pauseBy = isPausing, now.Add(c.PauseMax)
	c.pauseLimit = now.Add(max(pauseExtensions*c.PauseMax, c.PauseLimit))
	if c.proxy.host != (membership.Node{}) {
		c.forgetLocation(now)
	}
	c.paused, c.remindAt = sorted(c.informedProxies), now.Add(c.Retry)
	for _, n := range c.paused {
		c.pausing[n] = true
		c.send(n, Pause{From: c.Self, Epoch: c.epoch})
	}
	clear(c.informedProxies)
	c.advance(now)
}

// pauseExtensions limits how long a hand-over waits for proxies whose messages are still arriving,
// as a multiple of Settings.PauseMax. Settings.PauseLimit can raise the limit.
const pauseExtensions = 5

// Pausing returns the nodes whose proxies haven't yet acknowledged the Pause of a hand-over.
func (c *Core) Pausing() []membership.Node { return sorted(c.pausing) }

// Progress notifies the core that a hand-over is still transferring messages. The core periodically
// resends Pause, so that the senders on other nodes keep waiting. arriving indicates that data has
// arrived from a node that hasn't acknowledged Pause yet. The acknowledgement may be queued behind
// that data, so its deadline is extended.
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

// end sends the other hosts this node's promise never to run the instance again. A node that was
// declared dead sends nothing, because the others ignore it and wait for the removal margin
// instead.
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
		// The only answer is HandOverDone. The other node repeats its request until this node can
		// make that promise.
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

// prunePromises limits the set of hosts that have promised never to run the singleton again. Once
// the set has maxPromises entries, it keeps only the current hosts and the removed hosts whose
// removal margin hasn't passed.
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
		c.informedProxies[m.From] = true
		c.send(m.From, Here{From: c.Self, Epoch: c.epoch})
	case c.phase != phaseEnded && c.phase != phaseStopping && c.hostable():
		if (c.running == isPausing || c.running == isStopping) && !slices.Contains(c.paused, m.From) {
			c.paused = append(c.paused, m.From)
			// Makes that node's senders wait for the hand-over too.
			c.send(m.From, Pause{From: c.Self, Epoch: c.epoch})
		}
		c.waiting[m.From] = true
		c.redirect(m)
	}
}

// found records that the instance with the given epoch runs on host. It ignores a remote host if a
// newer instance is known, or if the host is Down or removed.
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

// Want sets whether messages are waiting for the instance. The core searches for an unknown
// instance only while wanted is true.
func (c *Core) Want(now time.Time, wanted bool) {
	c.proxy.wanted = wanted
	c.backlog = c.backlog && wanted
	c.locate(now)
}

// locate sends Where to the nodes that may run the instance, if the location is unknown and
// messages are waiting. It does so at most once per Settings.Retry.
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
