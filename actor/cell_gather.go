package actor

import (
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
)

// An actor that awaits normally handles no messages. A persistent entity makes one exception, so that
// several commands can share an append: it lets each command await that append, and meanwhile takes
// the commands that are already in its mailbox. This file is the runtime's part of such a gathering;
// see handle.Gatherer.

func (t turnHandle) HasBacklog() bool { return t.ctx.cell.mailbox.any() }

// CanGather is false for a mailbox with a Priority, because an urgent message could no longer overtake
// the messages that have been gathered.
func (t turnHandle) CanGather() bool {
	m := t.ctx.cell.spec.mailbox
	return m == nil || m.Priority == nil
}

func (t turnHandle) Gather(g handle.Gatherer) { t.ctx.cell.rareExtras().gatherer = g }

// isGathering reports whether the actor has a gatherer that hasn't been ended. The turn must not end
// then, because the actor awaits work that only [cell.endGathering] starts.
func (c *cell) isGathering() bool { return c.x != nil && c.x.rare != nil && c.x.rare.gatherer != nil }

// gather handles the waiting messages that the actor's gatherer takes, and counts them in *batched.
// They pass load shedding, tracing and interceptors as usual.
func (c *cell) gather(batched *int) {
	g := c.x.rare.gatherer
	// An interceptor may call Await too, and messages must then wait.
	for c.active() && !c.signals.waiting() && int(c.x.awaits) == g.Awaits() && g.IsOpen() {
		env, ok := c.mailbox.pop()
		if !ok {
			return
		}
		if msg := untraced(env.msg); isForRuntime(msg) || !g.Takes(msg) {
			c.mailbox.putBack(env)
			return
		}
		*batched++
		if c.status.Load()&checked == 0 || !c.isTakenByChecks(env) {
			c.handleMessage(env)
		}
		// Refused asks don't fill the gathering, so a flood of them could keep it open for ever.
		if *batched >= maxGathered {
			return
		}
	}
}

// maxGathered limits the messages that one gathering takes from the mailbox.
const maxGathered = 4096

// isForRuntime reports whether the runtime interprets or unwraps msg before the actor sees it.
func isForRuntime(msg any) bool {
	switch msg.(type) {
	case PoisonPill, Kill, Identify, lifecycle.Drain, *timer, *idleTick, *terminatedNote, *stashedOwn, *coalesced, *adapted:
		return true
	}
	return false
}

// endGathering ends the actor's gathering, if it has one. It must be called between messages.
func (c *cell) endGathering() {
	if !c.isGathering() {
		return
	}
	g := c.x.rare.gatherer
	c.x.rare.gatherer = nil
	g.End(&c.ctx)
}

// handlerFailed fails the actor with err, the failure of the current message's handler. During a
// gathering, it leaves that to the gatherer, because failing now would discard the earlier messages.
func (c *cell) handlerFailed(err error) {
	if !c.isGathering() {
		c.failed(err)
		return
	}
	c.takeFailure()
	c.withdrawStashed(err)
	c.endForward()
	c.x.rare.gatherer.FailLater(&c.ctx, err)
	c.endSpan(nil) // the span stays open until the failure is reported
}
