package host

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/failure/callback"
	"github.com/troupe-go/troupe/internal/failure/clusterclass"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/messaging/relay"
	"github.com/troupe-go/troupe/sharding/internal/life"
)

// requestPermit tries to obtain a permit of EntitiesMax for an entity. If the entity has just been
// queued for one, it returns the position in the queue, counted from 1.
func (s *entitySet) requestPermit(r *record) (granted bool, position int) {
	if !r.life.HasPermit() && !r.life.AwaitsPermit() {
		r.note(life.PermitQueued)
		position = s.capacity.acquire(r)
		if position == 0 {
			r.note(life.PermitGranted)
		}
	}
	return r.life.HasPermit(), position
}

// spawning records that the shard is about to spawn a new actor for an entity.
func (s *entitySet) spawning(r *record, now time.Time) {
	r.note(life.Spawned)
	r.since = now.UnixNano()
	s.starts.begin(r)
	if r.rare != nil {
		r.rare.move = nil
	}
}

// started delivers the buffered messages to an entity whose PreStart has succeeded. ctx belongs to
// the entity.
func (s *entitySet) started(ctx *actor.Context, r *record) {
	turn := access.Turn(ctx).Hosted()
	if !turn.Activity().Awaits { // otherwise the start lasts until the entity has recovered
		s.starts.end(r, true)
	}
	effects := r.note(life.Started)
	if !effects.Has(life.Deliver) {
		return
	}
	r.pid = ctx.Self() // the shard may not have returned from Spawn yet
	s.noteUse(r)
	if r.recoverable {
		setOnce(&s.counters.recoverable)
	}
	if mailbox := turn.MailboxCapacity(); mailbox != nil {
		r.rareFields().mailbox = mailbox
		mailbox.Allow(true) // the senders of the buffered messages can no longer be blocked
		defer mailbox.Allow(false)
	}
	s.buffer.release(r.buffered)
	s.buffer.stall.Reset()
	var halts []Message // a Halt is buffered only while the entity may run on a former host
	for _, m := range r.buffered {
		switch m.Msg.(type) {
		case Wake:
			m.From.Tell(Woken{ID: r.id})
		case Halt:
			halts = append(halts, m)
		default:
			ctx.TellFrom(r.pid, m.Msg, m.From)
		}
	}
	r.takeBuffered()
	for _, m := range halts {
		s.halt(m, r)
	}
	if effects.Has(life.StopAgain) || s.capacity != nil && s.capacity.contended() {
		s.stop(r.id)
	}
}

// keepUnhandled buffers the messages that a stopped actor has left, in front of those that have
// arrived since. The runtime turns the messages that aren't kept into dead letters.
func (s *entitySet) keepUnhandled(r *record, end lifecycle.End[actor.PID]) {
	s.starts.end(r, false)
	orderly := end.Failure == nil
	var kept []Message
	for i, left := range end.Messages {
		// Only a move continues what the entity has told itself. A daemon's worker starts its own
		// loop.
		if left.Own && !(s.stopping && !s.settings.Daemon && orderly && !end.Done && s.buffer.travels(left)) {
			continue
		}
		m := Message{ID: r.id, Msg: left.Msg, From: left.From}
		keeps := s.keeps(r, end, m, left.Stashed)
		if !keeps && s.stopping && r.life.WasAskedToStop() && !r.isHalted() && orderly && m.canFollow() {
			keeps, m.inBacklog, m.exempt = true, true, true
		}
		if keeps {
			_, keeps = s.buffer.reserve(&m, kept, true)
		}
		if keeps {
			kept = append(kept, m)
		}
		end.Messages[i].Taken = keeps || failStep(m.From, cmp.Or(end.Failure, actor.ErrStopped))
	}
	if len(kept) > 0 {
		r.buffered = append(kept, r.buffered...)
		s.touch(r.id, r)
	}
	r.failSteps(end)
	if s.stopping { // the shard may not receive the entity's Terminated
		s.acknowledge(r)
	}
	facts := life.Facts{Finished: orderly && end.Done, LeftStash: orderly && len(kept) > 0 && end.Messages[0].Stashed}
	if s.step(r, life.MailboxClosed, facts).Has(life.CountStop) {
		s.moving--
		if s.moving == 0 {
			s.pid.Tell(allStopped{})
		}
	}
}

// keeps reports whether an unhandled message waits for the entity's next incarnation. In a hand-off,
// a message that doesn't may still join the backlog.
func (s *entitySet) keeps(r *record, end lifecycle.End[actor.PID], m Message, stashed bool) bool {
	switch {
	case r.isHalted():
		return false
	case end.Failure != nil:
		// An entity that fails before its first message, as in a recovery, has in effect not started.
		// Its askers receive the cause.
		return end.Handled || !m.isAsk()
	case r.life.WasServedLate():
		return stashed || !s.forced && s.lingerGroup == nil
	case !r.life.WasAskedToStop():
		return false // it has stopped itself, and might do so in every incarnation
	}
	return stashed || !s.stopping
}

// failSteps fails the batches whose current record was lost in the failure of the entity's actor, so
// that their feeds send them again.
func (r *record) failSteps(end lifecycle.End[actor.PID]) {
	if end.Failure == nil || r.rare == nil || r.rare.inlet == nil {
		return
	}
	_, panicked := errors.AsType[*actor.PanicError](end.Failure)
	panicked = panicked || errors.Is(end.Failure, callback.ErrGoexit)
	cause := fmt.Errorf("the entity has failed (%w): %w", relay.ErrTemporary, end.Failure)
	if end.Handled && !clusterclass.Of(end.Failure).Blameless() {
		cause = fmt.Errorf("%w: %w", relay.ErrPanicked, end.Failure)
		if !panicked {
			cause = errclass.Mark(cause, relay.ErrNoPanic)
		}
	}
	for _, step := range r.rare.inlet.Steps() {
		if !slices.ContainsFunc(r.buffered, func(m Message) bool { return m.From == step.PID() }) {
			if end.Handled && panicked {
				step.Blame(true)
			}
			step.Fail(cause)
		}
	}
}

// terminated records the end of a watched actor. failure is the cause of its stop, or nil. It returns
// the backoff, if any, and the asks that fail because the entity couldn't start. Told messages wait
// for the next attempt instead.
func (s *entitySet) terminated(r *record, failure error) (_ life.Effects, backoff time.Duration, asks []Message) {
	r.Actor = nil
	s.starts.end(r, false)
	s.acknowledge(r)
	_, failedToStart := errors.AsType[*actor.StartError](failure)
	if failedToStart {
		asks = takeMatching(&r.buffered, Message.isAsk)
	}
	effects := s.step(r, life.Terminated, life.Facts{Failed: failure != nil, FailedToStart: failedToStart})
	if effects.Has(life.CountFailure) {
		backoff = s.countFailure(r, failure)
	} else if r.rare != nil {
		r.rare.failure, r.rare.failures = nil, lifecycle.FailureStreak{}
	}
	return effects, backoff, asks
}

// countFailure returns how long an entity stays stopped. The time doubles with each failure, and
// starts over once the entity has run for long enough. failure is nil if the entity stopped itself.
func (s *entitySet) countFailure(r *record, failure error) time.Duration {
	now, rare := s.now(), r.rareFields()
	if time.Duration(now.UnixNano()-r.since) > s.settings.Backoff.Max {
		rare.failures = lifecycle.FailureStreak{}
	}
	var cause lifecycle.Panic
	if failure != nil {
		cause = access.System(s.sys).Supervision.PanicOf(failure)
		s.counters.failed.Add(1)
	}
	cause.InDurableMessage = rare.inlet.TakeBlame()
	policy := lifecycle.RestartPolicy{Backoff: lifecycle.Backoff(s.settings.Backoff), IsDefault: !s.settings.BackoffChosen, MinForAsks: s.settings.MinBackoffForAsks}
	backoff, attempt := rare.failures.Add(cause, policy)
	delay := actor.Backoff(backoff).Delay(attempt, nil)
	rare.failure, rare.until = failure, now.Add(delay)
	if s.backoffEnd.Before(r.backoffEnd()) {
		s.backoffEnd = rare.until
	}
	return delay
}

// endBackoff handles an expired timer of an entity, unless the timer belongs to an earlier backoff.
func (s *entitySet) endBackoff(id string) (r *record, effects life.Effects) {
	r = s.records.get(id)
	if r != nil && !s.now().Before(r.backoffEnd()) {
		effects = s.step(r, life.TimerExpired, life.Facts{})
	}
	if effects.Has(life.SetTimer) {
		r.rare.until = s.now().Add(s.settings.Backoff.Max)
	}
	return r, effects
}
