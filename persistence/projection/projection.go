package projection

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/failure/crashloop"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// New returns the actor of a projection, for actor.SpawnTyped, a singleton or a sharded
// daemon. Call it in the factory, once for each start. With an invalid Config the start
// fails.
//
// The actor stops when an instance with a newer epoch replaces it.
func New(cfg Config) actor.Receiver[Command] { return &projection{cfg: cfg, whole: cfg.Name} }

// projection is the actor that [New] returns. It runs one task at a time on a separate goroutine:
// claiming its progress, handling a batch, or storing an operator's command. On its own turns it
// processes the result and chooses the next task.
type projection struct {
	cfg Config
	// whole is the name that was passed to New or NewShare. If the projection is split into
	// parallel parts, each part adds a suffix to this name.
	whole string
	// parts is the number of parallel parts into which the projection is split (Share.Parts), or 0
	// if it isn't split.
	parts int

	random  *rand.Rand
	self    actor.PID
	running *instances
	// ended opens when the actor has stopped and its handler has returned. Another instance may
	// then use the projection's name.
	ended      actor.Latch
	subscriber *subscriber // subscription to the shared cache of recent events
	endHold    func()      // lets the hold on deletions expire; nil if the instance has none
	// node is the node's default store if the entities have a separate journal, and otherwise nil;
	// see [twoJournals].
	node persistence.ReadJournal

	// status holds the progress and the counters. [projection.report] computes the other fields of
	// Status on demand.
	status Status
	// known is set while the projection's copy of its progress is known to match the offset store.
	// Clearing it makes the projection call [Offsets.Claim] again, which rereads the progress.
	known         bool
	claimed       claimed
	cursor        cursor
	savedAt       time.Time
	polling       time.Duration // current interval at which the journal is polled
	task          *task
	mayHaveEvents bool // set if the journal may have unread events

	since time.Time // timestamp of the oldest unhandled event; zero if none
	// unsure is set if the timestamp of the oldest unhandled event is unknown, for example after a
	// failed read. The field since is then only an estimate.
	unsure bool

	guard        *crashloop.Guard
	firstHandled time.Time // when this instance handled its first event; zero before that
	caughtUp     bool      // set once this instance has reached the journal's end

	failures  failures
	halt      halt
	notices   notices
	changes   []change
	skipping  change // Skip command that is being executed; zero if none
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
	if err := p.holdDeletions(ctx, journal); err != nil {
		return err
	}
	p.subscribe(ctx, journal)
	p.poll(ctx, journals.PollEvery)
	p.next(ctx)
	p.show(ctx)
	return nil
}

// subscribe makes the projection read from journal, and subscribes it to that journal's commit
// notifications and shared cache of recent events. It cancels any previous subscription.
func (p *projection) subscribe(ctx *actor.Context, journal persistence.ReadJournal) {
	p.unsubscribe()
	p.cfg.Journal = journal
	p.subscriber = tailsOn(ctx.System()).join(journal, p.cfg.Filter, ctx.Self())
}

func (p *projection) unsubscribe() {
	if p.subscriber != nil {
		p.subscriber.leave()
	}
}

// PostStop unsubscribes from the journal, lets the current batch finish, and answers all pending
// requests.
func (p *projection) PostStop(ctx *actor.Context) {
	p.unsubscribe()
	p.drain(ctx)
	p.dismiss(ctx)
	if p.endHold != nil {
		p.endHold()
	}
	if p.running != nil {
		component.Remove[entry](ctx.System(), registryKey(p.cfg.Name, ctx.Self()))
	}
}

func (p *projection) Receive(ctx *actor.Context, command Command) {
	switch m := command.(type) {
	case checkJournal:
		p.subscriber.woken.Store(false)
		p.mayHaveEvents = true
	case pollJournal:
		p.subscriber.woken.Store(false)
		p.subscriber.poll(ctx.Now(), p.polling)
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

// show publishes the current status in the registry that [Running] reads.
func (p *projection) show(ctx *actor.Context) {
	e := entry{Instance{p.cfg.Name, actor.Narrow[Command](p.self), p.report(ctx)}, lag{p.since, p.task}}
	// An error only leaves Running with an older status.
	_ = component.Put(ctx.System(), registryKey(p.cfg.Name, p.self), e)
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

// pauseTimer is the key of the timer that delays the next task, either as backoff after a failure
// or to let events accumulate after a batch.
const pauseTimer = "pause"

// idlePollEvery is the polling interval of an idle projection whose journal notifies it of the
// commits of all processes. Otherwise the interval is journals.PollEvery.
const idlePollEvery = time.Second

// poll sets the interval at which the projection polls the journal for new events.
func (p *projection) poll(ctx *actor.Context, every time.Duration) {
	if p.polling != every {
		p.polling = every
		ctx.EveryKey("poll", every, pollJournal{})
	}
}

// next starts the projection's next background task, unless one is running or a backoff is in
// progress. Claiming the stored progress comes first, because every write needs it. Operator
// commands come next, so that a backlog can't delay them, and reading events comes last.
func (p *projection) next(ctx *actor.Context) {
	if by := p.halt.reservation; by != nil && by.ended.IsOpen() {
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

// peek starts a task that reads the next event without handling it, so that a paused projection can
// report its lag.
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

// peeked updates the projection's lag from b, a batch that was read but not handled.
func (p *projection) peeked(ctx *actor.Context, b batch) {
	if b.stored > 0 {
		p.since, p.unsure = b.first, false
		p.leaveTail() // cached events may be deleted while the projection is paused
		return
	}
	p.advance(ctx, b)
}

const (
	// gatherFor is the delay after a batch during which new events have arrived. It lets more
	// events accumulate; otherwise a projection under load would spend its time on many small
	// transactions.
	gatherFor = 10 * time.Millisecond
	// saveEvery is the minimum interval between writes of the progress when the projection has only
	// passed over events that its filter doesn't select.
	saveEvery = time.Second
)

// handle starts a task that reads the next batch of events and passes it to the target.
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
		case !t.enter(c):
			return context.Canceled
		case len(b.events) == 0: // the filter or the adapters have dropped every event
			return asStoreError(cfg.Target.Save(c, cfg.Name, cfg.Epoch, from, to))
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
			p.applyFailed(attempt{batch: b, from: from, err: explainRefusedText(err), consumed: t.call.consumed.Load()})
		case p.postponed(ctx, b, err):
		default:
			p.readFailed(ctx, b, err)
		}
	})
}

// handled updates the projection after the batch b has succeeded. It clears the failure state,
// advances the counters and the read position, and answers the WaitFor and CatchUp requests that
// are now satisfied.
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
	p.advance(ctx, b)
	p.release(ctx)
}

// advance moves the cursor to the end of b, and updates the lag, the polling interval and the
// operator's notices from that read.
func (p *projection) advance(ctx *actor.Context, b batch) {
	p.cursor = cursor{
		offset: b.reached, window: b.window, idle: b.reached == p.cursor.offset && b.held.IsZero(),
		plain: p.cursor.plain || b.plain, checked: true, tail: b.tail,
	}
	p.subscriber.follows.Store(b.tail.follows)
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
	if p.cursor.idle && b.notifies && p.subscriber.tail.notified() {
		p.poll(ctx, idlePollEvery)
	} else {
		p.poll(ctx, journals.PollEvery)
	}
	p.heldBack(ctx, b.held)
	p.missed(ctx, b.deleted)
}

// leaveTail makes the projection read the journal directly instead of using the shared cache, until
// it has caught up again.
func (p *projection) leaveTail() {
	p.cursor = p.cursor.alone()
	p.subscriber.follows.Store(false)
}

// moveTo sets the projection's progress to a value that was read from or written to the store. If
// the offset differs, it resets the cursor and forgets the failing event.
func (p *projection) moveTo(progress Progress) {
	if progress.Offset != p.status.Offset {
		p.cursor = cursor{offset: progress.Offset, plain: p.cursor.plain}
		p.failures.forgetEvent()
	}
	p.status.Progress, p.mayHaveEvents = progress, true
}
