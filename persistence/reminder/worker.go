package reminder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/crashloop"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder/internal/core"
)

// worker is the actor that delivers the reminders of a range of slices. It performs the reads,
// writes and deliveries that its core.Scheduler requests.
type worker struct {
	*table
	health      *health
	slices      Slices
	inFlightMax int
	retry       actor.Backoff
	// send delivers d to an entity with an ask. It passes the result to the callback named then,
	// which runs in a turn of the worker.
	send func(ctx *actor.Context, entity string, d Delivery, then func(error))

	scheduler *core.Scheduler
	wake      time.Time // time for which the wake-up timer is set
	calls     int       // number of store calls started, used to identify each call
	reading   int       // serial number of the store read in progress; 0 if none
	writing   int       // serial number of the store write in progress; 0 if none
	// written passes the result of a finished write to the scheduler. It is deferred until an
	// overlapping read has finished, because that read may return the records as they were before
	// the write.
	written   func()
	storeDown bool
	writeDown bool        // set if a write has failed in the store's current outage
	requested int         // number of reminders requested in the latest store read
	within    core.Period // period to which that read was limited
	failing   failing

	guard   *crashloop.Guard
	started time.Time
	// attempts holds the deliveries in progress that are registered with the crash-loop guard,
	// keyed by Delivery.ID.
	attempts map[string]*crashloop.Attempt

	logged   time.Time // when a failed delivery was last logged
	unlogged int       // number of failed deliveries since the last log message
}

const (
	// readEvery is the maximum interval between a worker's reads of the store. It bounds the delay
	// if the notification of a new reminder is lost.
	readEvery = 10 * time.Second
	// logEvery is the minimum interval between log messages about failed deliveries.
	logEvery = time.Minute
	// lead is how long before its due time an occurrence may be marked as begun in the store, so
	// that this write doesn't delay the delivery.
	lead = 100 * time.Millisecond
	// maxInFlightBytes limits the total size of the encoded values in one worker's concurrent
	// deliveries.
	maxInFlightBytes = 8 << 20
)

// The keys of the worker's timers.
type (
	wakeTimer struct{}
	callTimer struct{ call int }
)

// PreStart creates the scheduler and starts the first read of the store.
func (w *worker) PreStart(ctx *actor.Context) error {
	w.guard, w.started, w.attempts = crashloop.Of(ctx.System()), ctx.Now(), map[string]*crashloop.Attempt{}
	random := ctx.System().Rand("reminders " + w.kind)
	_, bounded := w.store.(*SQL)
	w.scheduler = core.New(core.Config{
		Slots: w.inFlightMax, Bytes: maxInFlightBytes, ReadEvery: w.readInterval(), Lead: lead, Bounded: bounded,
		Delay: func(failures int) time.Duration { return w.retry.Delay(failures, random) },
	})
	w.step(ctx, core.Tick{})
	return nil
}

// readInterval returns this worker's polling interval: readEvery minus a fixed jitter of up to a
// second. If idle workers all polled at the same moment, they would keep several database
// connections in use.
func (w *worker) readInterval() time.Duration {
	return readEvery - time.Duration(crc32.ChecksumIEEE(fmt.Append(nil, w.kind, w.slices))%1000)*time.Millisecond
}

// PostStop clears the worker's health reports, and unregisters its deliveries from the crash-loop
// guard.
func (w *worker) PostStop(*actor.Context) {
	w.health.set(w.slices, nil)
	w.health.setFailing(w.slices, failingSummary{})
	for _, id := range slices.Sorted(maps.Keys(w.attempts)) {
		w.attempts[id].End()
	}
}

func (w *worker) Receive(ctx *actor.Context, msg signal) {
	switch m := msg.(type) {
	case changed:
		w.step(ctx, core.Changed{At: m.At})
	case tick:
		w.wake = time.Time{}
		w.step(ctx, core.Tick{})
	case expired:
		w.answered(ctx, m.call, nil, errStoreTimeout)
	}
}

// step passes event to the scheduler and performs the resulting actions.
func (w *worker) step(ctx *actor.Context, event any) {
	now := ctx.Now()
	if read, ok := event.(core.Read); ok {
		w.health.setFailing(w.slices, w.failing.read(read.Items, w.requested, w.within))
	}
	todo := w.scheduler.Step(now, event)
	if todo.Read > 0 {
		w.requested, w.within = todo.Read, todo.Within
		w.reading = w.callStore(ctx, func(c context.Context) (any, error) {
			items, err := w.next(c, w.slices, todo.Within, todo.Read, now.Add(2*lead))
			return core.Read{Items: items}, err
		})
	}
	if len(todo.Write) > 0 {
		w.failing.writing(todo.Write)
		w.writing = w.callStore(ctx, func(c context.Context) (any, error) {
			err := w.store.Update(c, w.kind, todo.Write)
			if locked, ok := errors.AsType[lockedError](err); ok {
				return core.Written{Locked: locked.keys}, nil
			}
			return core.Written{}, err
		})
	}
	if !todo.Wake.IsZero() && !todo.Wake.Equal(w.wake) {
		w.wake = todo.Wake
		ctx.AfterKey(wakeTimer{}, max(0, todo.Wake.Sub(ctx.Now())), tick{w.scheduler.NeededBy(todo.Wake)})
	}
	var large []core.Delivery
	for _, d := range todo.Deliver {
		if len(d.Payload) < d.Size {
			large = append(large, d)
		} else {
			w.deliver(ctx, d, d.Err)
		}
	}
	if len(large) > 0 {
		w.load(ctx, large)
	}
}

// load reads the full values of deliveries whose payloads were truncated by the first read, and
// then delivers them.
func (w *worker) load(ctx *actor.Context, large []core.Delivery) {
	clock := ctx.System().Clock()
	actor.Go(ctx, func(c context.Context) ([]Record, error) {
		c, end := limited(c, clock)
		defer end()
		return w.whole(c, large)
	}, func(records []Record, err error) {
		for i, d := range large {
			switch {
			case i >= len(records):
				w.deliver(ctx, d, fmt.Errorf("read the value: %w", err))
			case records[i].Revision != d.Revision: // cancelled or replaced in the meantime
				w.step(ctx, core.Failed{Delivery: d})
			default:
				d.Payload = records[i].Payload
				w.deliver(ctx, d, d.Err)
			}
		}
	})
}

// callStore runs work on another goroutine, and returns the call's serial number. The result of
// work is passed to the scheduler as an event. A result that arrives after storeTimeout counts as a
// failure, even if the process was merely frozen: another worker may have taken over and delivered
// those reminders.
func (w *worker) callStore(ctx *actor.Context, work func(c context.Context) (any, error)) int {
	w.calls++
	call, begun, clock := w.calls, ctx.Now(), ctx.System().Clock()
	ctx.AfterKey(callTimer{call}, storeTimeout, expired{call})
	actor.Go(ctx, func(c context.Context) (any, error) {
		c, end := limited(c, clock)
		defer end()
		return work(c)
	}, func(event any, err error) {
		if err == nil && ctx.Now().Sub(begun) > storeTimeout {
			err = errStoreTimeout
		}
		w.answered(ctx, call, event, err)
	})
	return call
}

func (w *worker) answered(ctx *actor.Context, call int, event any, err error) {
	ctx.CancelKey(callTimer{call})
	switch call { // any other call has already timed out
	case w.reading:
		w.reading = 0
		w.conclude(ctx, false, event, err)
	case w.writing:
		w.writing = 0
		w.written = func() { w.conclude(ctx, true, event, err) }
	}
	if written := w.written; written != nil && w.reading == 0 {
		w.written = nil
		written()
	}
}

// conclude passes the result of a store call to the scheduler, and updates the worker's health
// report. wrote is true for a write and false for a read.
func (w *worker) conclude(ctx *actor.Context, wrote bool, event any, err error) {
	if err != nil {
		if !w.storeDown {
			ctx.Log().Error().Str("reminders", w.kind).Err(err).Msg("the store of the reminders fails; trying again until it works")
		}
		w.storeDown, w.writeDown = true, w.writeDown || wrote
		w.health.set(w.slices, err)
		w.step(ctx, core.StoreFailed{})
		return
	}
	w.step(ctx, event)
	// A read-only or full store still answers reads. After a failed write, wait for the result of
	// the next write before reporting a recovery.
	if undecided := w.writeDown && !wrote && w.writing != 0; w.storeDown && !undecided {
		ctx.Log().Info().Str("reminders", w.kind).Msg("the store of the reminders works again")
		w.storeDown, w.writeDown = false, false
		w.health.set(w.slices, nil)
	}
}

// deliver sends a due reminder to its entity, and reports the outcome to the scheduler. If obstacle
// isn't nil or the value can't be decoded, the delivery fails without being sent.
func (w *worker) deliver(ctx *actor.Context, due core.Delivery, obstacle error) {
	d := Delivery{
		ID:   due.Revision + dueSuffix(due.Due),
		Name: nameOf(due.Record), Due: due.Due, Missed: due.Missed, Tries: due.Tries,
	}
	then := func(err error) {
		// ErrRepeated confirms the occurrence too: the entity has stored it, but not its reply.
		if err != nil && !errors.Is(err, persistence.ErrRepeated) {
			w.failed(ctx, Failed{Kind: w.kind, Entity: due.Entity, Delivery: d, Err: err})
			w.failing.failed(due.Record, err)
			failed := core.Failed{Delivery: due}
			if delay, ok := errors.AsType[*crashloop.Delay](err); ok {
				failed.NotBefore = delay.Until
			}
			w.step(ctx, failed)
			return
		}
		w.step(ctx, core.Delivered{Delivery: due})
	}
	value, err := valueOf(ctx.System(), due.Record)
	if err = cmp.Or(obstacle, err); err != nil {
		then(err)
		return
	}
	d.Value = value
	if w.guard.Active() {
		w.sendGuarded(ctx, due.Entity, d, then)
		return
	}
	w.send(ctx, due.Entity, d, then)
}

// sendGuarded is like send, but uses the crash-loop guard to keep a reminder from crashing one node
// after another. The worker has to do this because the application chooses the message type, so the
// entity's node can't recognise a reminder.
func (w *worker) sendGuarded(ctx *actor.Context, entity string, d Delivery, then func(error)) {
	item := crashloop.Item{Source: "reminder " + d.ID, Name: fmt.Sprintf("reminder %q of entity %s/%s", d.Name, w.kind, entity)}
	if delay := w.guard.Check(item); delay != nil {
		then(delay)
		return
	}
	// Treat a reminder that was due before this worker started as a retry. A previous worker that
	// crashed together with the entity couldn't record its attempt.
	attempt := w.guard.Begin(item, d.Tries > 0 || d.Due.Before(w.started.Add(lead)))
	if attempt == nil {
		w.send(ctx, entity, d, then)
		return
	}
	w.attempts[d.ID] = attempt
	sys := ctx.System()
	actor.Go(ctx, func(c context.Context) (struct{}, error) { return struct{}{}, sys.Wait(c, attempt.Announced()) }, func(struct{}, error) {
		w.send(ctx, entity, d, func(err error) {
			delete(w.attempts, d.ID)
			attempt.EndWith(err)
			then(err)
		})
	})
}

// failed publishes f, and logs failed deliveries at most once per logEvery.
func (w *worker) failed(ctx *actor.Context, f Failed) {
	ctx.System().Publish(f)
	w.unlogged++
	if now := ctx.Now(); w.logged.IsZero() || now.Sub(w.logged) >= logEvery {
		ctx.Log().Warn().Str("reminders", w.kind).Str("entity", f.Entity).Str("name", f.Delivery.Name).Int("tries", f.Delivery.Tries+1).
			Int("failures", w.unlogged).Err(f.Err).Msg("reminder not confirmed; trying again later")
		w.logged, w.unlogged = now, 0
	}
}
