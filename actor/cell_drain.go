package actor

import (
	"math"
	"time"

	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/base/logging"
)

// draining is the state of an actor that has received a lifecycle.Drain.
type draining struct {
	waiting         bool // for work or the stash; no Drain is in the mailbox
	ignoreStash     bool
	awaitsTimerWork bool // the work that timers and watches begin is accepted work, as without a Drain
	rounds          int  // times in a row that the Drain has gone behind other messages
	timers          []Timer
	workBegan       time.Time       // of the latest work in a move
	readWork        int             // how much of the accepted work read-only requests have begun in a move
	repeat          lifecycle.Drain // what the actor sends to itself; it is cancelled with the first Drain
}

// maxDrainRounds is how often a Drain goes behind the messages that have arrived since. An actor
// that keeps its own mailbox busy must still stop.
const maxDrainRounds = 16

// stashExpired is the StashWithin of the Drain that ends the wait for the stash.
const stashExpired = -1

// drain stops the actor if it has finished its accepted work. Otherwise the Drain comes again later.
func (c *cell) drain(m lifecycle.Drain) {
	if c.spec.mailboxMax > 0 {
		c.mailbox.ownGone()
	}
	c.forgetCancelledDrain()
	if m.IsCancelled() {
		return
	}
	if m.Marker {
		c.reachMarker(m)
		return
	}
	if !c.hasAcceptedWork() && !c.mailbox.any() {
		c.beginStop()
		return
	}
	d := c.extras().drain
	if d == nil || d.repeat.Marker {
		d = c.beginDrain(m)
	}
	if m.Cancelled == nil { // a second Drain, which is final
		d.repeat.Cancelled = nil
	}
	d.ignoreStash = d.ignoreStash || m.StashWithin == stashExpired
	d.waiting = c.hasAcceptedWork()
	switch {
	case d.waiting:
		d.rounds = 0
	case c.mailbox.any() && d.rounds < maxDrainRounds: // it may have the result of the work
		d.rounds++
		_ = c.deliver(envelope{msg: d.repeat}) // the mailbox is open, and a Drain ignores its bound
	default:
		c.beginStop()
	}
}

func (c *cell) forgetCancelledDrain() {
	if c.x != nil && c.x.drain != nil && c.x.drain.repeat.IsCancelled() {
		c.x.drain.stop()
		c.x.drain = nil
	}
}

// passesPill reports whether the PoisonPill that has just left the mailbox goes to Receive.
func (c *cell) passesPill() bool {
	host, hosted := hooks(c.actor).(lifecycle.Host[PID])
	receives := hosted && host.HostKind() == lifecycle.SelfDraining
	if receives && c.spec.mailboxMax > 0 {
		c.mailbox.ownGone()
	}
	return receives
}

// endDrain stops an actor whose time for draining is over.
func (c *cell) endDrain(within time.Duration) {
	if due, unlogged := c.sys.logLimiter.Take(logging.Source{Kind: logging.Ends, Name: "drain"}, c.sys.clock.Now()); due {
		c.sys.Log().Warn().Str("actor", c.path()).Stringer("within", within).Func(unlogged).
			Msg("actor is stopped, although it hasn't finished its work in time; its calls of actor.Go and actor.AskThen are cancelled")
	}
	c.signal(signal{kind: signalStop})
}

func (c *cell) beginDrain(m lifecycle.Drain) *draining {
	d := &draining{repeat: lifecycle.Drain{Cancelled: m.Cancelled}}
	c.x.drain = d
	if m.Within > 0 {
		d.timers = append(d.timers, c.sys.clock.AfterFunc(m.Within, func() { c.endDrain(m.Within) }))
	}
	if m.StashWithin > 0 {
		expired := lifecycle.Drain{StashWithin: stashExpired, Cancelled: m.Cancelled}
		d.timers = append(d.timers, c.sys.clock.AfterFunc(m.StashWithin, func() { _ = c.deliver(envelope{msg: expired}) }))
	}
	return d
}

// stop stops the timers. d may be nil.
func (d *draining) stop() {
	if d == nil {
		return
	}
	for _, t := range d.timers {
		t.Stop()
	}
}

func (c *cell) hasAcceptedWork() bool {
	return c.accepted > 0 || c.x != nil && len(c.x.stash) > 0 && (c.x.drain == nil || !c.x.drain.ignoreStash)
}

// continueDrain repeats the Drain of an actor that has just finished what the Drain waits for.
func (c *cell) continueDrain() {
	if c.isMoving() {
		c.reportToHost()
		return
	}
	if c.x == nil || c.x.drain == nil || !c.x.drain.waiting || c.hasAcceptedWork() {
		return
	}
	c.x.drain.waiting = false
	_ = c.deliver(envelope{msg: c.x.drain.repeat}) // an actor that has stopped needs none
}

func (c *cell) refusesTimerWork() bool {
	return c.x != nil && c.x.drain != nil && !c.x.drain.awaitsTimerWork
}

// acceptWork counts the work that k waits for, unless it is background work.
func (c *cell) acceptWork(k *continuation) {
	k.background = c.background || c.phase != running || c.refusesTimerWork() && c.x.origin != nil
	if !k.background {
		c.countWork(k)
	}
}

// countWork makes the work that k waits for accepted work.
func (c *cell) countWork(k *continuation) {
	k.background = c.accepted == math.MaxUint16 // a wider counter would enlarge every actor
	if k.background {
		return
	}
	c.accepted++
	c.status.setWorking(true)
	if c.isMoving() && !k.await {
		c.noteWorkInMove(k)
	}
}

func (t hostedTurn) MarkDone() { t.c.extras().done = true }

// unmarkDone takes back MarkDone if env comes from outside of the actor and its children.
func (c *cell) unmarkDone(env envelope) {
	if _, identify := env.msg.(Identify); identify || endsActor(env.msg) || c.isFromFamily(env) {
		return
	}
	c.x.done = false
}

// isFromFamily reports whether the sender of a message is the actor or one of its children.
func (c *cell) isFromFamily(env envelope) bool {
	if env.from == nil {
		return false
	}
	from, ok := env.from.t.(*cell)
	return ok && (from == c || from.parent == c)
}

// handUnhandledToHost closes the mailbox, offers the messages that the actor hasn't handled to its last
// incarnation, and returns those that are left.
func (c *cell) handUnhandledToHost(last Actor) []envelope {
	host := hostOf(last)
	if host == nil || host.HostKind() == lifecycle.SelfDraining {
		return c.leftovers()
	}
	end := lifecycle.End[PID]{Handled: c.handled > 0 || c.mailbox.handled() > 0}
	stashed := 0
	if c.isMoving() {
		c.undoUnstash()
	}
	if c.x != nil {
		end.Failure, end.Done = c.x.cause, c.x.done
		for _, env := range c.x.stash {
			if _, own := env.msg.(*stashedOwn); !own {
				stashed++
			}
		}
	}
	var rest []envelope
	migrates := host.HostKind() == lifecycle.Entity
	for i, env := range c.leftovers() {
		_, adapts := untraced(env.msg).(*adapted)
		switch own := env.from == &c.process; {
		case adapts || own && !migrates:
			rest = append(rest, env)
		case c.isMoving() && c.isOwnAsk(env.from): // the asker has ended, and a successor that resumes the work asks again
			rest = append(rest, env)
		case own:
			end.Messages = append(end.Messages, lifecycle.Message[PID]{Msg: env.msg, Stashed: i < stashed, Own: true})
		default:
			end.Messages = append(end.Messages, lifecycle.Message[PID]{Msg: env.msg, From: PID{p: env.from}, Stashed: i < stashed})
		}
	}
	host.TakeUnhandled(end)
	for _, m := range end.Messages {
		env := (envelope{msg: m.Msg, from: m.From.p})
		if m.Own {
			env.from = &c.process
		}
		if m.Taken {
			c.observeHandling(envelope{msg: lifecycle.HandedToHost{}, from: env.from}, false)
		} else {
			rest = append(rest, env)
		}
	}
	return rest
}

func isDrain(msg any) bool {
	_, ok := untraced(msg).(lifecycle.Drain)
	return ok
}
