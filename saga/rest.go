package saga

import (
	"context"
	"strconv"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
)

// A saga with nothing to do leaves memory. It first stores a reminder and an entry in the index, and only then
// passivates, which makes sharding forget it. So at every moment, sharding or a reminder will start it.
//
// The names of both rows are derived from the events. Writing one again changes nothing, and a late write of a
// former owner can at worst leave a row too many: a reminder that wakes the saga in vain, or an entry that
// the next reader of the index removes.

const (
	// lingerFor is how long an idle entity stays in memory, for the request that often follows, such as a wait.
	lingerFor = 250 * time.Millisecond
	// stayFor is the longest wait that an entity spends in memory, with a timer. A saga that ends without a waiter also stays
	// that long for the first request, which would otherwise cost a recovery.
	stayFor = 2 * time.Second
	// maxReplay is the number of events up to which a saga leaves memory between two attempts. Each return reads all events, so
	// without a limit the work would grow with the square of the attempts.
	maxReplay = 32
	// minRecheck and maxRecheck limit the time between two checks whether a compatible release runs.
	minRecheck, maxRecheck = 10 * time.Second, time.Hour
)

// rows is what a saga outside of memory has in the store of reminders.
type rows struct {
	entry entry     // zero: none
	wake  time.Time // zero: no reminder
}

func (r rows) equal(other rows) bool { return r.entry == other.entry && r.wake.Equal(other.wake) }

// shared returns the rows that other has too.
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

type passivation struct {
	used     time.Time   // when the last request or event came
	unasked  bool        // the saga has ended without a waiter, and no request has come since
	rows     rows        // that may exist
	stored   bool        // they do exist
	orphans  []time.Time // reminders that an earlier incarnation may not have removed
	busy     bool        // the store is being called
	failures int         // of the store, in a row
	retry    time.Time
}

// restStored is the message with which an entity handles the end of a call of the store.
type restStored struct {
	removed bool
	kept    rows // by a removal
	swept   bool // the removal has included the orphans
	err     error
}

// wanted returns the rows for the current progress.
func (e *entity) wanted(now time.Time) rows {
	r := rows{entry: e.entry(e.id), wake: earliest(e.wake(), e.expiry())}
	if e.parking == eventIncompatible {
		r.wake = earliest(r.wake, recheckAt(e.parkedAt, now.Add(stayFor)))
	}
	return r
}

// recheckAt returns the first time after a given one in a series with growing intervals.
func recheckAt(parked, after time.Time) time.Time {
	pause, passed := minRecheck, after.Sub(parked)
	for pause <= passed && pause < maxRecheck {
		pause *= 2
	}
	if pause <= passed {
		pause = passed.Truncate(maxRecheck) + maxRecheck
	}
	return parked.Add(pause)
}

// recoverRest notes the rows that an earlier incarnation may have stored.
func (e *entity) recoverRest(now time.Time) {
	e.passivation.used = now
	if e.waiting || e.parking != "" || !e.until.IsZero() || e.status().finished() {
		e.passivation.rows = e.wanted(now)
	}
	for _, at := range []time.Time{e.deadline, e.lastWake} {
		if e.paused && at.After(now) {
			e.passivation.orphans = append(e.passivation.orphans, at)
		}
	}
}

// reconcile removes outdated rows, and takes an idle entity out of memory. It returns when the entity has to advance
// again without a message, or the zero time.
func (e *entity) reconcile(ctx *actor.Context, now time.Time) (next time.Time) {
	want, r := e.wanted(now), &e.passivation
	stored := r.stored && r.rows.equal(want)
	switch {
	case e.attempt == nil && e.overtime: // the deadline has passed, and no longer wakes the saga
		next = e.repeatAt
	case e.attempt == nil && e.repeatAt.After(now) && due(want.wake, now): // a backoff that is over would wake the saga at once
		next = e.repeatAt
		if e.abortable() {
			next = earliest(next, e.deadline)
		}
	case e.attempt == nil:
		next = earliest(want.wake, e.repeatAt)
	case e.abortable() && e.attempt.cause == nil:
		next = e.deadline
	}
	if len(e.waiters) > 0 {
		next = earliest(next, e.waiters[0].until)
	}
	switch {
	case r.busy:
	case r.retry.After(now):
		return earliest(next, r.retry)
	case !r.rows.equal(r.rows.shared(want)), len(r.orphans) > 0 && want.entry == entry{}:
		e.removeRows(ctx, now, want)
	case e.parking != "" && !stored: // the index counts the saga even while a waiter keeps it in memory
		e.storeRows(ctx, want)
	case e.attempt != nil || len(e.waiters) > 0 || due(want.wake, now.Add(stayFor)):
	case !e.repeatAt.IsZero(), e.failures > 0 && e.parking == "" && e.version > maxReplay:
	case r.unasked && r.used.Add(stayFor).After(now):
		return earliest(next, r.used.Add(stayFor))
	case r.used.Add(lingerFor).After(now):
		return earliest(next, r.used.Add(lingerFor))
	case !want.equal(rows{}) && !stored:
		e.storeRows(ctx, want)
	default:
		ctx.CancelKey(tick{})
		e.timer = time.Time{}
		sharding.Passivate(ctx)
		return time.Time{}
	}
	return next
}

func (e *entity) storeRows(ctx *actor.Context, want rows) {
	e.passivation.rows = want
	e.callStore(ctx, restStored{}, func(c context.Context) error {
		if !want.wake.IsZero() {
			if err := e.reminders.Set(c, reminder.Reminder{Entity: e.id, Name: wakeName(want.wake), At: want.wake}); err != nil {
				return err
			}
		}
		return e.index.add(c, want.entry)
	})
}

// removeRows removes the rows that may exist and aren't wanted. A reminder that is due is left to its delivery.
func (e *entity) removeRows(ctx *actor.Context, now time.Time, want rows) {
	old, done := e.passivation.rows, restStored{removed: true, kept: e.passivation.rows.shared(want), swept: want.entry == entry{}}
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

func (e *entity) callStore(ctx *actor.Context, done restStored, call func(context.Context) error) {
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

func (e *entity) restStored(ctx *actor.Context, m restStored) {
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
