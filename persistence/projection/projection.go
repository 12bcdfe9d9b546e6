package projection

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/sqltable"
	"github.com/troupe-go/troupe/persistence"
)

// New returns the actor of a projection, for actor.SpawnTyped, a singleton or a sharded
// daemon. Call it in the factory, once for each start. With an invalid Config the start
// fails.
//
// The actor stops when an instance with a newer epoch replaces it.
func New(cfg Config) actor.Receiver[Command] { return &projection{cfg: cfg} }

// projection is the actor. It runs one task at a time on a goroutine of the executor:
// reading its progress, handling a batch, or storing an operator's change. On its own turns
// it decides what comes next.
type projection struct {
	cfg     Config
	random  *rand.Rand
	status  Status // without Behind, which grows by itself: see report
	self    actor.PID
	running *instances
	task    *task
	unsign  func()      // unsubscribes from the journal
	signals atomic.Bool // a lookAgain from the journal is in the mailbox

	since    time.Time                // the time of the oldest event that isn't handled; zero: there is none
	unsure   bool                     // since is the time when that could no longer be read
	known    bool                     // status.Progress is up to date with the store
	missed   bool                     // there may be new events
	singles  int                      // how many events to handle one by one, because one of them has failed
	failures int                      // in a row
	tries    int                      // of the failing event
	batch    *atomic.Pointer[handled] // what the running task handles; nil: nothing
	begun    attempt                  // AtMostOnce only: what has failed, and may not come again
	changes  []change
	waiting  []waiter
}

// waiter is an actor that waits until an offset is handled.
type waiter struct {
	at  persistence.Offset
	who actor.PID
}

// change is a change of the progress that an operator has requested.
type change struct {
	apply func(p *Progress)
	who   actor.PID
}

// waitersMax limits how many actors may wait for events.
const waitersMax = 10_000

// PreStart starts reading the projection's progress.
func (p *projection) PreStart(ctx *actor.Context) error {
	if err := p.cfg.Validate(); err != nil {
		return err
	}
	p.random = ctx.System().Rand("projection " + p.cfg.Name)
	p.missed, p.since, p.unsure = true, ctx.Now(), true
	p.self, p.running = ctx.Self(), instancesOn(ctx.System())
	p.show()
	if n, ok := p.cfg.Journal.(persistence.Notifier); ok {
		self := ctx.Self()
		p.unsign = n.Notify(func() {
			if !p.signals.Swap(true) {
				self.Tell(lookAgain{})
			}
		})
	}
	ctx.Every(persistence.PollEvery, lookAgain{})
	p.claim(ctx)
	return nil
}

// PostStop unsubscribes from the journal.
func (p *projection) PostStop(ctx *actor.Context) {
	if p.running != nil {
		p.running.remove(ctx.Self())
	}
	if p.unsign != nil {
		p.unsign()
	}
}

// show makes [Running] return the current status.
func (p *projection) show() {
	p.running.show(entry{Instance{p.cfg.Name, actor.Narrow[Command](p.self), p.status}, p.lag()})
}

// report returns the status as it is now.
func (p *projection) report(ctx *actor.Context) Status { return p.lag().in(p.status, ctx.Now()) }

func (p *projection) lag() lag { return lag{p.since, p.batch} }

// Receive handles a command.
func (p *projection) Receive(ctx *actor.Context, command Command) {
	switch m := command.(type) {
	case lookAgain:
		p.signals.Store(false)
		p.missed = true
		p.next(ctx)
	case tooLong:
		p.giveUp(ctx, m.task)
	case GetStatus:
		actor.Reply(ctx, m, p.report(ctx))
	case Pause:
		p.ask(ctx, func(to *Progress) { to.Paused = true })
	case Resume:
		p.status.Stopped, p.tries = false, 0
		p.show()
		p.ask(ctx, func(to *Progress) { to.Paused = false })
	case Rewind:
		p.ask(ctx, func(to *Progress) { to.Offset = m.After })
	case WaitFor:
		p.wait(ctx, m)
	}
}

// ask queues a change of the progress until no other task is running.
func (p *projection) ask(ctx *actor.Context, apply func(to *Progress)) {
	p.changes = append(p.changes, change{apply, ctx.Sender()})
	p.next(ctx)
}

// task is work on a goroutine of the executor. Only one runs at a time. One that takes too
// long is given up, and its result is ignored.
type task struct {
	cancel atomic.Pointer[context.CancelFunc] // nil: it hasn't started
	timer  actor.TimerHandle
}

// run starts work. then gets its result on a turn of the actor.
func run[R any](p *projection, ctx *actor.Context, work func(ctx context.Context) (R, error), then func(R, error)) {
	t := &task{}
	t.timer = ctx.After(p.cfg.handleTimeout(), tooLong{t})
	p.task, p.batch = t, nil
	actor.Go(ctx, func(c context.Context) (R, error) {
		c, cancel := context.WithCancel(sqltable.WithIdleTimeout(c, p.cfg.handleTimeout()))
		defer cancel()
		t.cancel.Store(&cancel)
		return work(c)
	}, func(r R, err error) {
		if p.task == t {
			t.timer.Cancel()
			p.task, p.batch = nil, nil
			then(r, err)
			p.show()
		}
	})
}

// giveUp ends a task that has taken too long.
func (p *projection) giveUp(ctx *actor.Context, t *task) {
	if p.task != t {
		return
	}
	if cancel := t.cancel.Load(); cancel != nil {
		(*cancel)()
	}
	p.task = nil
	defer p.show()
	var h handled
	if p.batch != nil {
		if read := p.batch.Load(); read != nil {
			h = *read
		}
	}
	p.batch = nil
	p.failed(ctx, h, fmt.Errorf("not done within %v", p.cfg.handleTimeout()))
}

// claim reads the progress and shuts out older instances.
func (p *projection) claim(ctx *actor.Context) {
	p.known = false
	run(p, ctx, func(c context.Context) (Progress, error) { return p.cfg.Target.Claim(c, p.cfg.Name, p.cfg.Epoch) },
		func(progress Progress, err error) {
			if err != nil {
				p.failed(ctx, handled{}, err)
				return
			}
			p.known, p.status.Progress = true, progress
			p.settle(ctx)
			p.advance(ctx, progress.Offset)
			p.next(ctx)
		})
}

// next starts the next task, if there is one.
func (p *projection) next(ctx *actor.Context) {
	switch {
	case p.task != nil || ctx.HasTimer(pauseTimer):
	case !p.known:
		p.claim(ctx)
	case len(p.changes) > 0:
		p.carryOut(ctx)
	case !p.missed || p.status.Stopped:
	case !p.status.Paused:
		p.missed = false
		p.handle(ctx)
	case p.since.IsZero() || p.unsure:
		p.missed = false
		p.peek(ctx)
	}
}

// peek looks for the first event that waits for the end of a pause.
func (p *projection) peek(ctx *actor.Context) {
	after := p.status.Offset
	run(p, ctx, func(c context.Context) (time.Time, error) { return p.first(c, after) }, func(at time.Time, err error) {
		if err != nil {
			p.failed(ctx, handled{}, err)
			return
		}
		p.recovered(ctx)
		p.since, p.unsure = at, false
		p.next(ctx)
	})
}

// first returns the time of the first event after an offset; zero if there is none.
func (p *projection) first(ctx context.Context, after persistence.Offset) (time.Time, error) {
	for e, err := range p.cfg.Journal.Events(ctx, p.cfg.Filter, after) {
		return e.Time, err
	}
	return time.Time{}, nil
}

// handled is the result of a batch.
type handled struct {
	stored int                  // how many events were read
	first  time.Time            // the time of the first of them
	last   persistence.Envelope // the last of them
	events []Event              // what they mean today, see persistence.Adapters
	full   bool                 // there may be more
}

// handle reads a batch of events and gives them to the target.
func (p *projection) handle(ctx *actor.Context) {
	from, most, sys := p.status.Progress, p.cfg.batchMax(), ctx.System()
	if p.singles > 0 {
		most = 1
	}
	batch := &atomic.Pointer[handled]{}
	run(p, ctx, func(c context.Context) (h handled, err error) {
		h, err = p.read(c, sys, from.Offset, most)
		batch.Store(&handled{stored: h.stored, first: h.first, last: h.last, events: h.events})
		to := Progress{Offset: h.last.Offset}
		switch {
		case err != nil || h.stored == 0:
		case len(h.events) == 0: // adapters dropped them all
			err = p.cfg.Target.Save(c, p.cfg.Name, p.cfg.Epoch, from, to)
		default:
			err = p.cfg.Target.Apply(c, p.cfg.Name, p.cfg.Epoch, h.events, from, to)
		}
		return h, err
	}, func(h handled, err error) {
		if err != nil {
			if read := batch.Load(); read != nil && h.stored == 0 { // a panic has no result
				h = *read
			}
			p.failed(ctx, h, err)
			return
		}
		p.recovered(ctx)
		p.missed = p.missed || h.full
		p.since, p.unsure = time.Time{}, false
		if h.full { // the next one is about as old
			p.since = h.last.Time
		}
		if h.stored > 0 {
			p.singles = max(0, p.singles-h.stored)
			p.status.Handled += uint64(h.stored)
			p.advance(ctx, h.last.Offset)
			if p.missed && !h.full {
				ctx.AfterKey(pauseTimer, gatherFor, lookAgain{})
			}
		}
		p.next(ctx)
	})
	p.batch = batch
	p.show()
}

// read reads and decodes the events after an offset. It ends before an event that can't be
// read or decoded. If that is the first one, read returns the error, and with one that can't
// be decoded also its envelope.
func (p *projection) read(ctx context.Context, sys *actor.System, after persistence.Offset, most int) (h handled, err error) {
	for e, err := range p.cfg.Journal.Events(ctx, p.cfg.Filter, after) {
		if err != nil {
			return h.upTo(ctx, err)
		}
		values, err := p.cfg.Adapters.Decode(sys.Scope(), e.Event)
		if err != nil && h.stored == 0 {
			return handled{stored: 1, first: e.Time, last: e, events: []Event{{Envelope: e}}}, err
		}
		if err != nil {
			return h.upTo(ctx, err)
		}
		if h.stored == 0 {
			h.first = e.Time
		}
		h.stored, h.last = h.stored+1, e
		for _, value := range values {
			h.events = append(h.events, Event{e, value})
		}
		if h.stored == most {
			h.full = true
			return h, nil
		}
	}
	return h, nil
}

// upTo returns what was read before an error, or the error if that is nothing.
func (h handled) upTo(ctx context.Context, err error) (handled, error) {
	if h.stored == 0 || ctx.Err() != nil {
		return handled{}, err
	}
	h.full = true
	return h, nil
}

// advance records progress and answers the actors that waited for it.
func (p *projection) advance(ctx *actor.Context, to persistence.Offset) {
	p.status.Offset = to
	p.waiting = slices.DeleteFunc(p.waiting, func(w waiter) bool {
		if to.Before(w.at) {
			return false
		}
		ctx.Tell(w.who, p.report(ctx))
		return true
	})
}

// pauseTimer is the key of the pause after a failure, or after a batch.
const pauseTimer = "pause"

// gatherFor is the pause after a batch if more events have come meanwhile. Without it, a
// projection under load would spend its time on transactions with few events each.
const gatherFor = 10 * time.Millisecond

// carryOut stores the changes that operators have requested.
func (p *projection) carryOut(ctx *actor.Context) {
	changes, from := p.changes, p.status.Progress
	p.changes = nil
	to := from
	for _, c := range changes {
		c.apply(&to)
	}
	run(p, ctx, func(c context.Context) (next *time.Time, err error) {
		if err := p.cfg.Target.Save(c, p.cfg.Name, p.cfg.Epoch, from, to); err != nil {
			return nil, err
		}
		if at, err := p.first(c, to.Offset); err == nil {
			next = &at
		}
		return next, nil // a pause doesn't need the journal
	}, func(next *time.Time, err error) {
		if err != nil {
			p.changes = append(changes, p.changes...) // keep them for the next attempt
			p.failed(ctx, handled{}, err)
			return
		}
		p.status.Progress, p.missed, p.unsure = to, true, next == nil
		if next != nil {
			p.since = *next
		}
		p.advance(ctx, to.Offset)
		for _, c := range changes {
			if !c.who.IsZero() {
				ctx.Tell(c.who, p.report(ctx))
			}
		}
		p.next(ctx)
	})
}

// wait answers m when its event has been handled.
func (p *projection) wait(ctx *actor.Context, m WaitFor) {
	refuse := func(err error) {
		ctx.Reply(actor.Failure{Err: fmt.Errorf("wait for event %d of %q: %w", m.At.Seq, m.At.ID, err)})
	}
	if len(p.waiting) >= waitersMax {
		refuse(fmt.Errorf("%w: %d others wait", persistence.ErrUnavailable, len(p.waiting)))
		return
	}
	actor.Go(ctx, func(c context.Context) (persistence.Offset, error) {
		return p.cfg.Journal.OffsetOf(c, m.At.ID, m.At.Seq)
	}, func(at persistence.Offset, err error) {
		switch {
		case err != nil:
			refuse(err)
		case at.IsZero():
			refuse(fmt.Errorf("%w: it isn't in the journal", persistence.ErrInvalid))
		case !p.status.Offset.Before(at):
			ctx.Reply(p.report(ctx))
		default:
			p.waiting = append(p.waiting, waiter{at, ctx.Sender()})
			p.missed = true
			p.next(ctx)
		}
	})
}
