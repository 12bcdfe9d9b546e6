package actor

import (
	"time"

	"github.com/troupe-go/troupe/internal/actors/lifecycle"
)

// noteHandled is called when a handler or a continuation has returned. It resets the restart
// backoff if the current ask was answered or forwarded. An ask that is stashed or waits for work
// doesn't reset the backoff, because it may still cause a panic.
func (c *cell) noteHandled() {
	if !c.failing() && (isAnswered(c.from) || c.response.has(forwarded)) {
		c.noteServed(c.from)
	}
}

// noteServed records that the actor has dealt with the ask asker, which resets its restart backoff.
// Tells and the actor's asks to itself don't count. It may be called from any goroutine.
func (c *cell) noteServed(asker *process) {
	if a := askScopeOf(asker); a != nil && !c.isOwnAsk(asker) {
		c.status.markServed()
	}
}

// noteRestart is called at each restart, and records that the new incarnation hasn't served an ask
// yet.
//
// When an actor restarts repeatedly, its mailbox grows during the backoff delays, which the load
// shedder could mistake for an overload. noteRestart therefore resets the shedder after repeated
// restarts. It keeps a shedder that has already detected an overload.
func (c *cell) noteRestart() {
	if l := c.extras().load; l != nil {
		if c.status.hasServed() {
			l.restarts = 0
		}
		l.restarts++
		if l.restarts >= lifecycle.BacksOffAfter && l.shedder != nil && !l.shedder.IsOverloaded(c.sys.clock.Now()) {
			l.shedder = nil
		}
	}
	c.status.clearServed()
}

// notePanic annotates failure, if it is a panic, with the deadlines of the current and the waiting
// asks, and with whether the actor has served an ask. The supervisor chooses the backoff from these
// facts.
func (c *cell) notePanic(failure error) {
	p, panicked := failure.(*PanicError)
	if !panicked || p == nil || p.pc == 0 || p.circumstances != nil {
		return
	}
	found := lifecycle.Panic{AfterAnswer: c.status.hasServed()}
	if a := askScopeOf(c.from); a != nil && !c.isOwnAsk(c.from) {
		found.InAsk, found.Remaining = true, a.deadline.Sub(c.sys.clock.Now())
		found.Timeout = a.timeLimit
		c.noteWaitingAsks(&found)
	}
	p.circumstances = &found
}

// noteWaitingAsks adds to p the remaining time and queue position of the asks that wait for the
// actor in its stash, its mailbox and its shared queue.
func (c *cell) noteWaitingAsks(p *lifecycle.Panic) {
	now, position := c.sys.clock.Now(), 0
	note := func(env envelope) (more bool) {
		if a := askScopeOf(env.from); a != nil {
			p.NoteWaiting(a.deadline.Sub(now), position)
		}
		position++
		return position < lifecycle.BackoffLookAhead
	}
	if visitAll(note, c.extras().stash) {
		c.mailbox.visit(note)
	}
	if c.spec.consumer != nil {
		c.spec.consumer.VisitAsks(func(deadline time.Time, behind int) { p.NoteWaiting(deadline.Sub(now), position+behind) })
	}
}

func panicOf(failure error) lifecycle.Panic {
	if p, panicked := failure.(*PanicError); panicked && p != nil && p.circumstances != nil {
		return *p.circumstances
	}
	return lifecycle.Panic{}
}

// PanicOf implements handle.Supervision.
func (runtimeOf) PanicOf(failure error) lifecycle.Panic { return panicOf(failure) }

// DefaultSupervision implements handle.Supervision.
func (runtimeOf) DefaultSupervision(b lifecycle.Backoff) any {
	return Supervise{Backoff: Backoff(b), isDefault: true}
}

// SuperviseIn implements handle.Supervision.
func (runtimeOf) SuperviseIn(spawnOptions any) any {
	var all options
	for _, o := range spawnOptions.([]SpawnOption) {
		if !isNil(o) { // the spawn reports a nil option
			o.applySpawn(&all)
		}
	}
	return all.supervise
}
