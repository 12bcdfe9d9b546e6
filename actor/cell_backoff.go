package actor

import (
	"time"

	"github.com/troupe-go/troupe/internal/base/restart"
)

// noteHandled is called when a handler or a continuation has returned. An ask that has been answered or forwarded resets the
// backoff. An ask that waits for work or in the stash doesn't, because its panic may be yet to come.
func (c *cell) noteHandled() {
	if !c.failing() && (isAnswered(c.from) || c.response.has(forwarded)) {
		c.noteServed(c.from)
	}
}

// noteServed resets the backoff if asker is the ask of another sender than the actor. It is safe on every goroutine.
func (c *cell) noteServed(asker *process) {
	if a := askScopeOf(asker); a != nil && !c.isOwnAsk(asker) {
		c.status.markServed()
	}
}

// noteRestart begins an incarnation without answers. If the actor keeps restarting, its queue grows because of the backoff,
// so the shedder's evidence of an overload is discarded, unless that evidence was complete before.
func (c *cell) noteRestart() {
	if l := c.extras().load; l != nil {
		if c.status.hasServed() {
			l.restarts = 0
		}
		l.restarts++
		if l.restarts >= restart.BacksOffAfter && l.shedder != nil && !l.shedder.IsOverloaded(c.sys.clock.Now()) {
			l.shedder = nil
		}
	}
	c.status.clearServed()
}

// notePanic records the circumstances of a failure that is a panic, for the choice of the backoff.
func (c *cell) notePanic(failure error) {
	p, panicked := failure.(*PanicError)
	if !panicked || p == nil || p.pc == 0 || p.circumstances != nil {
		return
	}
	found := restart.Panic{AfterAnswer: c.status.hasServed()}
	if a := askScopeOf(c.from); a != nil && !c.isOwnAsk(c.from) {
		found.InAsk, found.Remaining = true, a.deadline.Sub(c.sys.clock.Now())
		found.Timeout = a.timeLimit
		c.noteWaitingAsks(&found)
	}
	p.circumstances = &found
}

// noteWaitingAsks records the asks in the stash, the mailbox and the shared queue.
func (c *cell) noteWaitingAsks(p *restart.Panic) {
	now, position := c.sys.clock.Now(), 0
	note := func(env envelope) (more bool) {
		if a := askScopeOf(env.from); a != nil {
			p.NoteWaiting(a.deadline.Sub(now), position)
		}
		position++
		return position < restart.LookAhead
	}
	if visitAll(note, c.extras().stash) {
		c.mailbox.visit(note)
	}
	if c.spec.consumer != nil {
		c.spec.consumer.VisitAsks(func(deadline time.Time, behind int) { p.NoteWaiting(deadline.Sub(now), position+behind) })
	}
}

func panicOf(failure error) restart.Panic {
	if p, panicked := failure.(*PanicError); panicked && p != nil && p.circumstances != nil {
		return *p.circumstances
	}
	return restart.Panic{}
}

// PanicOf implements handle.Supervision.
func (runtimeOf) PanicOf(failure error) restart.Panic { return panicOf(failure) }

// DefaultSupervision implements handle.Supervision.
func (runtimeOf) DefaultSupervision(b restart.Backoff) any {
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
