package saga

import (
	"context"
	"strconv"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
)

// An idle saga passivates, which also makes sharding stop remembering it. Before that, it stores up
// to two rows in the reminder store: a wake-up reminder and an index entry. So at every moment,
// either sharding or a reminder will restart the saga when it has work to do.
//
// The names of both rows are derived from the saga's events, so writing a row twice is harmless. A
// late write from a former host can at worst leave a surplus row: a reminder that wakes the saga
// needlessly, or an entry that the next reader of the index removes.

const (
	// idleFor is how long an idle saga stays in memory, because another request, such as Wait,
	// often follows.
	idleFor = 250 * time.Millisecond
	// stayFor is the longest wait that a saga spends in memory with a timer, instead of
	// passivating. A saga that finishes while nobody waits for it also stays in memory this long,
	// so that the first request for its result needs no recovery.
	stayFor = 2 * time.Second
	// maxReplay is the number of events above which a saga stays in memory between retries of a
	// step. Each recovery reads all events, so without this limit the total work would be quadratic
	// in the number of attempts.
	maxReplay = 32
	// minRecheck and maxRecheck bound the interval at which a saga that is parked as incompatible
	// wakes up to check whether the running release can continue it.
	minRecheck, maxRecheck = 10 * time.Second, time.Hour
	// minQueueRecheck replaces minRecheck for a saga that waits for a permit. Such a saga must wake
	// up too, because no grant arrives once a release has removed the limit.
	minQueueRecheck = time.Minute
)

// rows describes the records that a passivated saga keeps in the reminder store: its index entry
// and its wake-up reminder.
type rows struct {
	// entry is the saga's record in the index of unfinished, passivated sagas. It is zero if the
	// saga has none.
	entry entry
	wake  time.Time // time of the wake-up reminder; zero if there is none
}

func (r rows) equal(other rows) bool { return r.entry == other.entry && r.wake.Equal(other.wake) }

// shared returns the intersection of r and other: each field in which they differ is zero.
func (r rows) shared(other rows) rows {
	if r.entry != other.entry {
		r.entry = entry{}
	}
	if !r.wake.Equal(other.wake) {
		r.wake = time.Time{}
	}
	return r
}

func wakeName(at time.Time) string { return "wake-" + strconv.FormatInt(at.UnixNano(), 36) }

// passivation holds the state that determines when a saga may leave memory, and tracks the saga's
// rows in the reminder store.
type passivation struct {
	used time.Time // time of the saga's latest request or event
	// unasked is set if the saga finished while no caller was waiting for it, and it has received
	// no request since.
	unasked bool
	// rows describes the records that the saga may have in the reminder store: its wake-up
	// reminder, and its entry in the index of passivated sagas.
	rows rows
	// stored is set if the saga's wake-up reminder, and its entry in the index of passivated sagas,
	// are known to be stored.
	stored bool
	// orphans holds the times of wake-up reminders that an earlier incarnation of the saga may have
	// left in the store.
	orphans  []time.Time
	busy     bool // a call to the reminder store is in progress
	failures int  // number of consecutive failed calls to the reminder store
	retry    time.Time
}

// rowsUpdated is the message that reports to a saga the result of storing or removing its rows in
// the reminder store.
type rowsUpdated struct {
	removed bool
	// kept describes the saga's records that remain in the reminder store after the outdated ones
	// were removed.
	kept rows
	// swept is set if the removal also covered the reminders that earlier incarnations of the
	// saga's actor left in the store.
	swept bool
	err   error
}

// wanted returns the index entry and the wake-up reminder that the saga needs in order to passivate
// now.
func (e *entity) wanted(now time.Time) rows {
	r := rows{entry: e.entry(e.id), wake: earliest(e.wake(), e.expiry())}
	if e.parking == eventIncompatible {
		r.wake = earliest(r.wake, recheckAt(e.parkedAt, now.Add(stayFor), minRecheck))
	} else if e.awaitsPermit() {
		r.wake = earliest(r.wake, recheckAt(e.ticket.since, now.Add(stayFor), minQueueRecheck))
		r.wake = earliest(r.wake, e.permitDeadline())
	}
	return r
}

// recheckAt returns when a saga that has waited since the given time should next check whether a new
// release lets it continue. The checks follow a fixed schedule with growing intervals, of which pause
// is the first. The result is the first check that is later than the parameter after.
func recheckAt(since, after time.Time, pause time.Duration) time.Time {
	passed := after.Sub(since)
	for pause <= passed && pause < maxRecheck {
		pause *= 2
	}
	if pause <= passed {
		pause = passed.Truncate(maxRecheck) + maxRecheck
	}
	return since.Add(pause)
}

// recoverRows works out, after a recovery, which reminders and index entry an earlier incarnation
// may have stored, so that they can be removed when they become outdated.
func (e *entity) recoverRows(now time.Time) {
	e.passivation.used = now
	if e.waiting || e.awaitsPermit() || e.parking != "" || !e.until.IsZero() || e.status().finished() {
		e.passivation.rows = e.wanted(now)
	}
	for _, at := range []time.Time{e.deadline, e.lastWake} {
		if e.paused && at.After(now) {
			e.passivation.orphans = append(e.passivation.orphans, at)
		}
	}
}

// reconcile brings the saga's reminder and index entry up to date, and passivates the saga if it is
// idle. It returns the time for which the entity must set its timer, or zero if no timer is needed.
func (e *entity) reconcile(ctx *actor.Context, now time.Time) time.Time {
	want := e.wanted(now)
	action, again := e.nextAction(want, now)
	switch action {
	case removeOutdated:
		e.removeRows(ctx, now, want)
	case storeWanted:
		e.storeRows(ctx, want)
	case passivate:
		ctx.CancelKey(tick{})
		e.timer = time.Time{}
		sharding.Passivate(ctx)
		return time.Time{}
	}
	return earliest(e.nextWake(want.wake, now), again)
}

// nextWake returns when the saga has work to do if it stays in memory, or zero if only a message
// can give it any. wake is the time of the reminder that it would store. nextWake changes nothing.
func (e *entity) nextWake(wake, now time.Time) (next time.Time) {
	switch {
	case e.attempt == nil && e.overtime: // the deadline has passed, and no longer wakes the saga
		next = earliest(e.repeatAt, e.permitDeadline())
	case e.attempt == nil && e.repeatAt.After(now) && due(wake, now): // a backoff that is over would wake the saga at once
		next = earliest(e.repeatAt, e.activeDeadline())
	case e.attempt == nil:
		next = earliest(wake, e.repeatAt)
	case e.attempt.cause == nil:
		next = e.activeDeadline()
	}
	if len(e.waiters) > 0 {
		next = earliest(next, e.waiters[0].until)
	}
	return next
}

// idleAction is a saga's next step on its way out of memory.
type idleAction uint8

const (
	stay           idleAction = iota // do nothing for now
	removeOutdated                   // remove the rows that the saga no longer needs
	storeWanted                      // store the rows that it needs
	passivate
)

// nextAction returns what the saga must do now so that it can passivate with the rows want. If the
// saga only waits for time to pass, again is when to decide anew. nextAction changes nothing.
func (e *entity) nextAction(want rows, now time.Time) (_ idleAction, again time.Time) {
	p := &e.passivation
	stored := p.stored && p.rows.equal(want)
	// The first matching case wins, and an empty case keeps the saga in memory. Passivation must
	// stay last, because the wanted rows have to be stored before sharding forgets the saga.
	switch {
	case p.busy:
		// The rows are uncertain during a call to the store. Its result causes a new decision.
	case p.retry.After(now):
		return stay, p.retry
	case !p.rows.equal(p.rows.shared(want)), len(p.orphans) > 0 && want.entry == entry{}:
		return removeOutdated, time.Time{}
	case e.parking != "" && !stored: // the index counts the saga even while a waiter keeps it in memory
		return storeWanted, time.Time{}
	case e.attempt != nil || len(e.waiters) > 0 || due(want.wake, now.Add(stayFor)):
		// A running attempt and waiting callers exist only in memory, and a short wait needs no
		// reminder.
	case !e.repeatAt.IsZero(), e.failures > 0 && e.parking == "" && !e.awaitsPermit() && e.version > maxReplay:
		// A recovery would lose repeatAt, which isn't stored, or replay a long history for each retry.
	case p.unasked && p.used.Add(stayFor).After(now):
		return stay, p.used.Add(stayFor)
	case p.used.Add(idleFor).After(now):
		return stay, p.used.Add(idleFor)
	case !want.equal(rows{}) && !stored:
		return storeWanted, time.Time{}
	default:
		return passivate, time.Time{}
	}
	return stay, time.Time{}
}

func (e *entity) storeRows(ctx *actor.Context, want rows) {
	e.passivation.rows = want
	e.callStore(ctx, rowsUpdated{}, func(c context.Context) error {
		if !want.wake.IsZero() {
			if err := e.reminders.Set(c, reminder.Reminder{Entity: e.id, Name: wakeName(want.wake), At: want.wake}); err != nil {
				return err
			}
		}
		return e.index.add(c, want.entry)
	})
}

// removeRows deletes the saga's reminders and index entry from the store, except those in want. It
// doesn't cancel a reminder that is already due, because delivering that reminder removes it.
func (e *entity) removeRows(ctx *actor.Context, now time.Time, want rows) {
	old, done := e.passivation.rows, rowsUpdated{removed: true, kept: e.passivation.rows.shared(want), swept: want.entry == entry{}}
	wakes := []time.Time{old.wake}
	if done.swept {
		wakes = append(wakes, e.passivation.orphans...)
	}
	e.passivation.stored = false
	e.callStore(ctx, done, func(c context.Context) error {
		for _, at := range wakes {
			if !at.After(now) || at.Equal(want.wake) {
				continue
			}
			if err := e.reminders.Cancel(c, e.id, wakeName(at)); err != nil {
				return err
			}
		}
		if old.entry == want.entry {
			return nil
		}
		return e.index.remove(c, old.entry)
	})
}

func (e *entity) callStore(ctx *actor.Context, done rowsUpdated, call func(context.Context) error) {
	e.passivation.busy = true
	self := ctx.Self()
	e.local.submit(e.sys, func() {
		if e.stopped.Load() {
			return
		}
		c, end := e.limited(context.Background(), storeTimeout)
		defer end()
		_, done.err = guarded(func() (any, error) { return nil, call(c) })
		if !e.stopped.Load() {
			_ = self.TellFrom(done, self) // if the entity has stopped since, its successor repeats the call
		}
	})
}

func (e *entity) rowsUpdated(ctx *actor.Context, m rowsUpdated) {
	r := &e.passivation
	r.busy = false
	if m.err != nil {
		e.local.writeFailed(ctx.Now(), m.err)
		e.logStoreFailure(ctx, m.err)
		r.retry = ctx.Now().Add(actor.Backoff{Min: 500 * time.Millisecond, Max: maxWriteRetry}.Delay(r.failures, nil))
		r.failures++
		return
	}
	r.failures, r.stored = 0, !m.removed
	if m.removed {
		r.rows = m.kept
	}
	if r.stored && r.rows.wake.After(e.expires) {
		e.confirmExpiry(ctx)
	}
	if m.swept {
		r.orphans = nil
	}
}
