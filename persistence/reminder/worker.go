package reminder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/crashloop"
	"github.com/troupe-go/troupe/persistence/reminder/internal/core"
)

// worker delivers the reminders of some slices. It carries out what a core.Scheduler
// decides.
type worker struct {
	*table
	health      *health
	slices      Slices
	inFlightMax int
	retry       actor.Backoff
	// send asks an entity and passes on the outcome on a turn of the worker.
	send func(ctx *actor.Context, entity string, d Delivery, then func(error))

	scheduler *core.Scheduler
	wake      time.Time // what the timer is set to
	calls     int       // how many calls of the store have begun
	reading   int       // the number of the call that reads; 0 for none
	writing   int       // the same for the call that writes
	written   func()    // handles the end of a write, once the read that overlaps it has ended
	storeDown bool
	writeDown bool // a write has failed since the store went down
	requested int  // how many reminders the latest read has asked for
	failing   failing

	guard    *crashloop.Guard
	started  time.Time
	attempts map[string]*crashloop.Attempt // the announced deliveries in flight, by Delivery.ID

	logged   time.Time // when failed deliveries were logged last
	unlogged int       // failed deliveries since then
}

const (
	// readEvery limits how long a worker doesn't know of a new reminder if the message about
	// it was lost.
	readEvery = 10 * time.Second
	// logEvery is the time between two messages in the log about failed deliveries.
	logEvery = time.Minute
	// lead is how long before its time a delivery may be marked as begun, so that the write
	// doesn't delay it.
	lead = 100 * time.Millisecond
	// maxInFlightBytes limits the encoded values of the deliveries that are under way.
	maxInFlightBytes = 8 << 20
)

// The keys of the worker's timers.
type (
	wakeTimer struct{}
	callTimer struct{ call int }
)

// PreStart takes the first look at the store.
func (w *worker) PreStart(ctx *actor.Context) error {
	w.guard, w.started, w.attempts = crashloop.Of(ctx.System()), ctx.Now(), map[string]*crashloop.Attempt{}
	random := ctx.System().Rand("reminders " + w.kind)
	w.scheduler = core.New(core.Config{
		Slots: w.inFlightMax, Bytes: maxInFlightBytes, ReadEvery: w.readInterval(), Lead: lead,
		Delay: func(failures int) time.Duration { return w.retry.Delay(failures, random) },
	})
	w.step(ctx, core.Tick{})
	return nil
}

// readInterval is up to a second below readEvery. Idle workers that read in step would keep several connections in use.
func (w *worker) readInterval() time.Duration {
	return readEvery - time.Duration(crc32.ChecksumIEEE(fmt.Append(nil, w.kind, w.slices))%1000)*time.Millisecond
}

// PostStop withdraws what the worker has reported.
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
		w.answered(ctx, m.call, nil, errSilent)
	}
}

// step gives the scheduler an event and carries out what it decides.
func (w *worker) step(ctx *actor.Context, event any) {
	now := ctx.Now()
	if read, ok := event.(core.Read); ok {
		w.health.setFailing(w.slices, w.failing.read(read.Items, w.requested))
	}
	todo := w.scheduler.Step(now, event)
	if todo.Read > 0 {
		w.requested = todo.Read
		w.reading = w.ask(ctx, func(c context.Context) (any, error) {
			items, err := w.next(c, w.slices, todo.Read, now.Add(2*lead))
			return core.Read{Items: items}, err
		})
	}
	if len(todo.Write) > 0 {
		w.failing.writing(todo.Write)
		w.writing = w.ask(ctx, func(c context.Context) (any, error) {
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

// load reads the values that were too large to come with their reminders, and delivers them.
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

// ask calls the store on another goroutine, and returns the number of the call. Its result is an event
// for the scheduler. An answer that comes too late is ignored, even if the process was frozen in the meantime:
// another worker may have taken over and delivered what was read.
func (w *worker) ask(ctx *actor.Context, work func(c context.Context) (any, error)) int {
	w.calls++
	call, begun, clock := w.calls, ctx.Now(), ctx.System().Clock()
	ctx.AfterKey(callTimer{call}, storeTimeout, expired{call})
	actor.Go(ctx, func(c context.Context) (any, error) {
		c, end := limited(c, clock)
		defer end()
		return work(c)
	}, func(event any, err error) {
		if err == nil && ctx.Now().Sub(begun) > storeTimeout {
			err = errSilent
		}
		w.answered(ctx, call, event, err)
	})
	return call
}

func (w *worker) answered(ctx *actor.Context, call int, event any, err error) {
	ctx.CancelKey(callTimer{call})
	switch call { // any other call was given up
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

// conclude passes the result of a call of the store to the scheduler, and updates the health.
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
	// A store that is read-only or full answers reads, so the write that follows one decides.
	if undecided := w.writeDown && !wrote && w.writing != 0; w.storeDown && !undecided {
		ctx.Log().Info().Str("reminders", w.kind).Msg("the store of the reminders works again")
		w.storeDown, w.writeDown = false, false
		w.health.set(w.slices, nil)
	}
}

// deliver sends a reminder to its entity, unless there is a reason why it can't be sent.
func (w *worker) deliver(ctx *actor.Context, due core.Delivery, obstacle error) {
	d := Delivery{
		ID:   due.Revision + "." + strconv.FormatInt(due.Due.UnixNano(), 36),
		Name: nameOf(due.Record), Due: due.Due, Missed: due.Missed, Tries: due.Tries,
	}
	then := func(err error) {
		if err != nil {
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

// sendGuarded is send that keeps a reminder from crashing one host after another. The entity's node
// can't recognise a reminder, because the program chooses the message, so the worker does it here.
func (w *worker) sendGuarded(ctx *actor.Context, entity string, d Delivery, then func(error)) {
	item := crashloop.Item{Source: "reminder " + d.ID, Name: fmt.Sprintf("reminder %q of entity %s/%s", d.Name, w.kind, entity)}
	if delay := w.guard.Check(item); delay != nil {
		then(delay)
		return
	}
	// A former worker that crashed together with the entity couldn't count its try.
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

// failed publishes that a delivery has failed, and logs it, but not each one.
func (w *worker) failed(ctx *actor.Context, f Failed) {
	ctx.System().Publish(f)
	w.unlogged++
	if now := ctx.Now(); w.logged.IsZero() || now.Sub(w.logged) >= logEvery {
		ctx.Log().Warn().Str("reminders", w.kind).Str("entity", f.Entity).Str("name", f.Delivery.Name).Int("tries", f.Delivery.Tries+1).
			Int("failures", w.unlogged).Err(f.Err).Msg("reminder not confirmed; trying again later")
		w.logged, w.unlogged = now, 0
	}
}
