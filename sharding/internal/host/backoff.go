package host

import (
	"errors"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/restart"
	"github.com/troupe-go/troupe/internal/local/access"
)

// terminated decides what happens after an entity's actor has stopped. failure is why it was
// stopped, or nil.
func (sh *shard) terminated(ctx *actor.Context, pid actor.PID, failure error) {
	sh.running--
	id, ok := sh.idOf(pid)
	if !ok {
		return
	}
	now := ctx.Now()
	var restarts, forget bool
	var delay time.Duration
	var asks, waiting []Message
	var halts []actor.PID
	sh.with(id, func(r *record) {
		r.pid, r.Actor = actor.PID{}, nil
		sh.starts.end(r, false)
		sh.acknowledge(r)
		asks = r.noteFailure(failure)
		switch {
		case failure != nil:
			delay = sh.backoff(now, r, access.System(ctx.System()).Supervision.PanicOf(failure))
			sh.counters.failed.Add(1)
		case sh.remembered != nil && !r.done && r.state != passivating:
			delay = sh.backoff(now, r, restart.Panic{}) // it has stopped by itself but is remembered, so it starts again
		case r.rare != nil:
			r.rare.failures = restart.Streak{}
		}
		switch {
		case r.isHalted():
			waiting, halts = r.buffered, r.rare.halts
			sh.remove(id)
		case sh.stopping:
			// The waiting messages return to the route when the shard has stopped.
		case delay > 0:
			r.state, r.rare.backoffOver, r.rare.until = backingOff, false, now.Add(delay)
			if sh.backoffEnd.Before(r.rare.until) {
				sh.backoffEnd = r.rare.until
			}
		case len(r.buffered) > 0 || sh.remembered != nil && !r.done:
			r.state, restarts = starting, true
		default:
			sh.remove(id)
			forget = true
		}
		if sh.capacity != nil && !r.keepsPermit(restarts) {
			sh.releasePermit(r)
		}
	})
	sh.halted(id, waiting, halts)
	if forget {
		sh.forget(ctx, id)
	}
	sh.buffer.refuseAll(asks, failure)
	switch {
	case restarts:
		sh.startID(ctx, id)
	case delay > 0:
		ctx.After(delay, backoffOver{id: id})
	}
	sh.stopIfDrained(ctx)
}

// keepsPermit reports whether an entity that has stopped takes its permit into its next incarnation.
// One that has been evicted again meanwhile does, because no policy frees a permit for it. It doesn't
// twice in a row, so that the waiters get their turn.
func (r *record) keepsPermit(restarts bool) bool {
	if restarts && r.evict || r.rare != nil {
		rare := r.rareFields()
		rare.keptPermit = restarts && r.evict && !rare.keptPermit
		return rare.keptPermit
	}
	return false
}

// noteFailure records why the entity's actor has stopped. If it could not start, told messages
// wait for the next attempt, and noteFailure removes and returns the asks, which fail at once.
func (r *record) noteFailure(failure error) (asks []Message) {
	if failure == nil && r.rare == nil {
		return nil
	}
	rare := r.rareFields()
	rare.failure = failure
	_, rare.unstarted = errors.AsType[*actor.StartError](failure)
	if !rare.unstarted {
		return nil
	}
	return takeMatching(&r.buffered, Message.isAsk)
}

// backoff returns how long an entity stays stopped after a failure. It doubles with every
// failure, and starts over once the entity has run for long enough.
func (sh *shard) backoff(now time.Time, r *record, p restart.Panic) time.Duration {
	b, rare := sh.settings.Backoff, r.rareFields()
	if time.Duration(now.UnixNano()-r.since) > b.Max {
		rare.failures = restart.Streak{}
	}
	policy := restart.Policy{Backoff: restart.Backoff(b), IsDefault: !sh.settings.BackoffChosen, MinForAsks: sh.settings.MinBackoffForAsks}
	p.InDurableMessage = rare.inlet.TakeBlame()
	backoff, attempt := rare.failures.Add(p, policy)
	return actor.Backoff(backoff).Delay(attempt, nil)
}

// endBackoff ends the backoff of an entity. The next message starts the entity at once, but
// its failures are remembered for as long as they count.
func (sh *shard) endBackoff(ctx *actor.Context, id string) {
	restarts, now := false, ctx.Now()
	var waiting []Message
	var halts []actor.PID
	sh.with(id, func(r *record) {
		switch {
		case r.isHalted() && r.state == backingOff && !sh.stopping:
			waiting, halts = r.buffered, r.rare.halts
			sh.remove(id)
		case r.state != backingOff || sh.stopping || now.Before(r.rare.until):
		case r.rare.backoffOver:
			sh.remove(id)
		case len(r.buffered) > 0 || sh.remembered != nil:
			r.state, restarts = starting, true
		default:
			r.rare.backoffOver, r.rare.until = true, now.Add(sh.settings.Backoff.Max)
			ctx.After(sh.settings.Backoff.Max, backoffOver{id: id})
		}
	})
	sh.halted(id, waiting, halts)
	if restarts {
		sh.startID(ctx, id)
	}
}

// halted answers the halts of an entity that has stopped permanently. The messages that wait for it go
// to whatever the factory makes in its place.
func (sh *shard) halted(id string, waiting []Message, halts []actor.PID) {
	if len(halts) == 0 {
		return
	}
	sh.buffer.release(waiting)
	for _, m := range waiting {
		_ = sh.table.Send(m) // a drop is counted
	}
	for _, who := range halts {
		who.Tell(Halted{ID: id})
	}
}
