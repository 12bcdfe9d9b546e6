package projection

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/crashloop"
	"github.com/troupe-go/troupe/internal/local/started"
	"github.com/troupe-go/troupe/persistence"
)

// New returns the actor of a projection, for actor.SpawnTyped, a singleton or a sharded
// daemon. Call it in the factory, once for each start. With an invalid Config the start
// fails.
//
// The actor stops when an instance with a newer epoch replaces it.
func New(cfg Config) actor.Receiver[Command] { return &projection{cfg: cfg, whole: cfg.Name} }

// projection is the actor. It runs one task at a time on a goroutine of the executor:
// claiming its progress, handling a batch, or storing an operator's change. On its own turns
// it decides what comes next.
type projection struct {
	cfg   Config
	whole string // the name that was given to New or NewShare
	parts int    // Share.Parts, or 0

	random  *rand.Rand
	self    actor.PID
	running *instances
	ended   actor.Latch             // see holder
	member  *member                 // its place in the tail of its journal
	node    persistence.ReadJournal // see twoJournals; nil: there is only cfg.Journal

	status        Status // only the progress and the counters: see report
	known         bool   // status.Progress is up to date with the store
	claimed       claimed
	cursor        cursor
	savedAt       time.Time
	polling       time.Duration // the period of the timer
	task          *task
	mayHaveEvents bool // there may be new events

	since  time.Time // the time of the oldest event that isn't handled; zero: there is none
	unsure bool      // since is the time when that could no longer be read

	guard        *crashloop.Guard
	firstHandled time.Time // when this instance handled its first event; zero before that
	caughtUp     bool      // this instance has reached the end of the journal

	failures  failures
	halt      halt
	notices   notices
	changes   []change
	skipping  change // the Skip that the task carries out; zero: none
	waiting   []waiter
	searching []*search
}

func (p *projection) PreStart(ctx *actor.Context) error {
	if err := p.cfg.Validate(); err != nil {
		return err
	}
	p.random = ctx.System().Rand("projection " + p.cfg.Name)
	p.mayHaveEvents, p.since, p.unsure = true, ctx.Now(), true
	p.self, p.running = ctx.Self(), instancesOn(ctx.System())
	p.guard = crashloop.Of(ctx.System())
	journal := p.cfg.Journal
	if two, ok := journal.(twoJournals); ok {
		journal, p.node = two.EntityAndNodeJournal()
	}
	p.subscribe(ctx, journal)
	p.poll(ctx, persistence.PollEvery)
	p.next(ctx)
	p.show(ctx)
	return nil
}

// subscribe makes journal the source of the events.
func (p *projection) subscribe(ctx *actor.Context, journal persistence.ReadJournal) {
	p.unsubscribe()
	p.cfg.Journal = journal
	p.member = tailsOn(ctx.System()).join(journal, p.cfg.Filter, ctx.Self())
}

func (p *projection) unsubscribe() {
	if p.member != nil {
		p.member.leave()
	}
}

// PostStop lets the batch in flight finish, answers those who wait, and unsubscribes from the journal.
func (p *projection) PostStop(ctx *actor.Context) {
	p.unsubscribe()
	p.drain(ctx)
	p.dismiss(ctx)
	if p.running != nil {
		started.Remove[entry](ctx.System(), registryKey(p.cfg.Name, ctx.Self()))
	}
}

func (p *projection) Receive(ctx *actor.Context, command Command) {
	switch m := command.(type) {
	case checkJournal:
		p.member.woken.Store(false)
		p.mayHaveEvents = true
	case pollJournal:
		p.member.woken.Store(false)
		p.member.poll(ctx.Now(), p.polling)
		p.mayHaveEvents = true
	case tooLong:
		p.timedOut(ctx, m.task)
	case taskEnded:
		p.finish(ctx, m.task)
	case GetStatus:
		actor.Reply(ctx, m, p.report(ctx))
		return
	case Pause, Resume, Rewind, Skip:
		p.request(ctx, command)
	case WaitFor:
		p.wait(ctx, &m.At)
	case CatchUp:
		p.wait(ctx, nil)
	case locateAgain:
		p.locate(ctx, m.search)
	}
	p.next(ctx)
	p.show(ctx)
}

// show makes [Running] return the current status.
func (p *projection) show(ctx *actor.Context) {
	e := entry{Instance{p.cfg.Name, actor.Narrow[Command](p.self), p.report(ctx)}, lag{p.since, p.task}}
	_ = started.Put(ctx.System(), registryKey(p.cfg.Name, p.self), e) // after an error, only Running misses this status
}

func (p *projection) report(ctx *actor.Context) Status {
	s := p.status
	s.Stopped = p.halt.kind != notHalted
	s.Trouble = cmp.Or(p.halt.text, p.failures.text, p.notices.trouble(ctx.Now()))
	if f := p.failures.event; f != nil {
		s.Failing, s.Temporary = f.position(), f.temporary()
	}
	return lag{p.since, p.task}.in(s, ctx.Now())
}

// pauseTimer is the key of the pause after a failure, or after a batch.
const pauseTimer = "pause"

// idlePollEvery replaces persistence.PollEvery while nothing happens and the journal notifies of all commits.
const idlePollEvery = time.Second

// poll sets how often the projection looks for events without a notification.
func (p *projection) poll(ctx *actor.Context, every time.Duration) {
	if p.polling != every {
		p.polling = every
		ctx.EveryKey("poll", every, pollJournal{})
	}
}

func (p *projection) next(ctx *actor.Context) {
	if by := p.halt.holder; by != nil && by.ended.IsOpen() {
		p.halt = halt{}
	}
	switch {
	case p.task != nil:
	case ctx.HasTimer(pauseTimer):
	case !p.known:
		if !p.halt.unclaimed || len(p.changes) > 0 {
			p.claim(ctx)
		}
	case len(p.changes) > 0:
		p.applyChange(ctx)
	case !p.mayHaveEvents || p.halt.kind != notHalted:
	case !p.status.Paused:
		p.mayHaveEvents = false
		p.handle(ctx)
	case p.since.IsZero() || p.unsure:
		p.mayHaveEvents = false
		p.peek(ctx)
	}
}

// peek looks for the first event that waits for the end of a pause.
func (p *projection) peek(ctx *actor.Context) {
	r := p.sharingReader(ctx, 1)
	p.run(ctx, func(c context.Context, t *task) error { return r.peek(c, t) }, func(t *task, err error) {
		if err != nil {
			p.readFailed(ctx, batch{}, err)
			return
		}
		if p.failures.event == nil {
			p.recovered(ctx)
		}
		p.peeked(ctx, *t.batch.Load())
	})
}

// peeked records the lag that a batch shows which isn't handled.
func (p *projection) peeked(ctx *actor.Context, b batch) {
	if b.stored > 0 {
		p.since, p.unsure = b.first, false
		p.leaveTail() // the events may be deleted during the pause
		return
	}
	p.passed(ctx, b)
}

const (
	// gatherFor is the pause after a batch if more events have come meanwhile. Without it, a
	// projection under load would spend its time on transactions with few events each.
	gatherFor = 10 * time.Millisecond
	// saveEvery limits how often the progress is stored past events that the filter doesn't select.
	saveEvery = time.Second
)

// handle reads a batch of events and gives them to the target.
func (p *projection) handle(ctx *actor.Context) {
	most := p.cfg.batchMax(p.claimed.atMostOnce)
	if p.failures.singles > 0 {
		most = 1
	}
	r, cfg, from := p.sharingReader(ctx, most), p.cfg, p.status.Progress
	due := len(p.waiting) > 0 || ctx.Now().Sub(p.savedAt) >= saveEvery
	guarded, repeated := p.isGuarded(), p.isReplaying(ctx.Now())
	p.run(ctx, func(c context.Context, t *task) (failure error) {
		b, err := r.read(c)
		if guarded && err == nil && len(b.events) > 0 {
			var announced *crashloop.Attempt
			announced, err = r.announce(c, b, repeated)
			defer func() { announced.EndWith(failure) }()
		}
		if t.call.schema != "" && len(b.events) > 0 {
			t.call.witnesses = witnessed(t.call.witnesses, b.events)
		}
		b.store = b.stored > 0 || b.seeked || due && !r.seeking && from.Offset.Before(b.reached)
		t.batch.Store(&b)
		to := Progress{Offset: b.reached}
		switch {
		case err != nil || !b.store:
			return err
		case !t.enter():
			return context.Canceled
		case len(b.events) == 0: // the filter or the adapters have dropped them all
			return ofStore(cfg.Target.Save(c, cfg.Name, cfg.Epoch, from, to))
		}
		return cfg.Target.Apply(c, cfg.Name, cfg.Epoch, b.events, from, to)
	}, func(t *task, err error) {
		var b batch
		if read := t.batch.Load(); read != nil {
			b = *read
		}
		switch {
		case err == nil:
			p.claimed.witnesses = t.call.witnesses
			p.handled(ctx, b)
			if p.mayHaveEvents && !b.more {
				ctx.AfterKey(pauseTimer, gatherFor, checkJournal{})
			}
		case t.entered():
			p.applyFailed(attempt{batch: b, from: from, err: err, consumed: t.call.consumed.Load()})
		case p.postponed(ctx, b, err):
		default:
			p.readFailed(ctx, b, err)
		}
	})
}

// handled records a batch that has succeeded.
func (p *projection) handled(ctx *actor.Context, b batch) {
	p.recovered(ctx)
	p.failures.singles = max(0, p.failures.singles-b.stored)
	p.status.Handled += uint64(b.stored)
	if b.stored > 0 && p.firstHandled.IsZero() {
		p.firstHandled = ctx.Now()
	}
	p.caughtUp = p.caughtUp || !b.more && b.held.IsZero()
	if b.store {
		p.status.Offset, p.savedAt = b.reached, ctx.Now()
	}
	p.passed(ctx, b)
	p.release(ctx)
}

// passed moves the cursor to the end of a batch.
func (p *projection) passed(ctx *actor.Context, b batch) {
	p.cursor = cursor{
		offset: b.reached, window: b.window, idle: b.reached == p.cursor.offset && b.held.IsZero(),
		plain: p.cursor.plain || b.plain, checked: true, tail: b.tail,
	}
	p.member.follows.Store(b.tail.follows)
	p.mayHaveEvents = p.mayHaveEvents || b.more || b.stale
	switch {
	case !b.more:
		p.since, p.unsure = b.held, false
	case b.stored > 0: // the next event is about as old
		p.since, p.unsure = b.last.Time, false
	case p.since.IsZero():
		p.since, p.unsure = ctx.Now(), true
	default:
		p.unsure = true
	}
	if p.cursor.idle && b.notifies && p.member.tail.notified() {
		p.poll(ctx, idlePollEvery)
	} else {
		p.poll(ctx, persistence.PollEvery)
	}
	p.heldBack(ctx, b.held)
	p.missed(ctx, b.deleted)
}

// leaveTail makes the projection read the journal itself, until it has caught up again.
func (p *projection) leaveTail() {
	p.cursor = p.cursor.alone()
	p.member.follows.Store(false)
}

// moveTo adopts progress that the store has.
func (p *projection) moveTo(progress Progress) {
	if progress.Offset != p.status.Offset {
		p.cursor = cursor{offset: progress.Offset, plain: p.cursor.plain}
		p.failures.forgetEvent()
	}
	p.status.Progress, p.mayHaveEvents = progress, true
}
