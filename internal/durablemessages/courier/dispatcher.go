package courier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/durablemessages/courier/internal/core"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

func (c Config) limits() core.Limits {
	busy := max(cmp.Or(c.BusyMax, BusyMaxDefault), 0)
	return core.Limits{
		Window: 16_384, WindowBytes: 32 << 20, Batch: relay.BatchItems, BatchBytes: relay.BatchBytes, Write: 4096, WriteBytes: 4 << 20,
		Batches: 512, ParkedBatches: 128, Writes: 64, Listed: maxListed, Busy: busy,
		// A program that lowers the limit wants its senders slowed down. Others may have many slow
		// receivers, which must not make the senders refuse commands.
		SlowIsBusy: busy < BusyMaxDefault,
		SlowAfter:  time.Second, ParkAfter: 10 * time.Second, SaveEvery: time.Second,
	}
}

const (
	tickEvery = 250 * time.Millisecond
	// maxListed is the maximum number of receivers that may have parked messages.
	maxListed = 65_536
	// minRetry and maxRetry are the initial and the maximum backoff before a failed delivery to a
	// receiver is retried.
	minRetry, maxRetry = 50 * time.Millisecond, 30 * time.Second
	// maxRetryIfFull replaces maxRetry while a saga's queue of signals is full. The saga can drain
	// that queue at any moment, and its Await step would then time out during a long backoff. With
	// jitter, the backoff stays below a second.
	maxRetryIfFull = 800 * time.Millisecond
	// lastSaveWithin is the timeout for saving the progress when a courier stops. It can be short:
	// if that save fails, the next courier merely resends more messages.
	lastSaveWithin = time.Second
)

// dispatcher is the actor that drives the courier's protocol core and performs its effects: sending
// batches, parking messages and saving the progress.
type dispatcher struct {
	store   store
	random  *rand.Rand
	stopped atomic.Bool // set on stopping; later answers to batches are dropped

	core   *core.Core // protocol core; nil until the stored progress is read
	ledger *ledger    // stored progress; a running save has exclusive use of it
	// log identifies this courier's message stream. Receivers store the offset of their last
	// decided message under this name, to detect duplicates.
	log   string
	start outbox.Offset // messages up to this journal offset are never delivered

	offered readOffer // messages from the projection that await buffer capacity
	// offeredBy is the asker to reply to once the courier has buffered the messages that its
	// projection has just read from the journal. It is zero if no such messages are waiting.
	offeredBy actor.PID
	// toConfirm is the asker whose offer the core has accepted. The reply waits while a pause or a
	// resume is being saved, because a crash must not undo one that the operator saw succeed.
	toConfirm actor.PID

	keys        *usedKeys
	requests    requests
	deadLetters uint64
	shown       *report
	shownAt     time.Time
}

// storeFailed reports a journal error to the dispatcher, which stops the courier if the error shows
// that a newer courier has fenced it.
type storeFailed struct{ err error }

func (d *dispatcher) PreStart(ctx *actor.Context) error {
	d.random = ctx.System().Rand("courier " + d.store.cfg.Senders)
	d.keys = &usedKeys{}
	d.show(ctx)
	return nil
}

// PostStop fails all pending requests, and then tries to save the progress.
func (d *dispatcher) PostStop(ctx *actor.Context) {
	d.stopped.Store(true)
	d.hide(ctx)
	ended := actor.Failure{Err: fmt.Errorf("%w: the courier has stopped; ask its successor", persistence.ErrUnavailable)}
	d.requests.dismiss(ctx, ended)
	for _, reader := range []actor.PID{d.offeredBy, d.toConfirm} {
		if !reader.IsZero() {
			ctx.Tell(reader, ended)
		}
	}
	if d.core == nil {
		return
	}
	if save, ok := d.core.Unsaved(); ok {
		_ = d.store.within(context.Background(), lastSaveWithin, func(c context.Context) error { return d.keys.deleteAndSave(c, d.ledger, save) })
	}
}

func (d *dispatcher) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case getProgress:
		d.reportProgress(ctx)
	case readOffer:
		// Drop the messages up to the start offset. If the projection is rewound in a copied
		// journal, those messages have new offsets, so receivers wouldn't recognise them as
		// duplicates.
		m.read.Messages = slices.DeleteFunc(m.read.Messages, func(p *outbox.Posted) bool { return !p.Offset.After(d.start) })
		d.offered, d.offeredBy = m, ctx.Sender()
		d.takeOffered(ctx)
	case core.Sent:
		d.sent(ctx, m)
	case core.Input:
		d.step(ctx, m)
	case storeFailed:
		d.stopIfReplaced(ctx, m.err)
	case getLag:
		ctx.Reply(lag{d.shown.status(ctx.System()).Lag})
	case show:
		d.show(ctx)
	default:
		d.operate(ctx)
	}
}

// reportProgress replies to the projection with the offset from which to continue reading. The
// first call loads the ledger. Messages that were offered but not yet accepted are dropped, because
// the projection will read them again.
func (d *dispatcher) reportProgress(ctx *actor.Context) {
	d.offered, d.offeredBy = readOffer{}, actor.PID{}
	if d.core != nil {
		read := d.core.Reached()
		ctx.Reply(projection.Progress{Offset: persistence.Offset(read.Reached), Paused: read.Paused})
		return
	}
	actor.Await(ctx, timed(d.store, d.store.openLedger), func(l *ledger, err error) {
		if err != nil {
			ctx.Reply(actor.Failure{Err: err})
			return
		}
		d.ledger, d.log, d.start = l, l.log, l.progress.Start
		d.core = core.New(d.store.cfg.limits(), l.start())
		d.reportProgress(ctx)
		d.step(ctx, core.Tick{})
	})
}

// hasCapacity reports whether the courier can accept more messages from the journal. It can't while
// the protocol core's buffer is full, or while too many encryption keys of IfRefused commands await
// deletion. The second limit doesn't apply to an idle core: keys are deleted when the progress is
// saved, and an idle core would never save.
func (d *dispatcher) hasCapacity() bool {
	return d.core.HasCapacity() && (!d.keys.isFull() || !d.core.NeedsTick())
}

// takeOffered passes the messages that the projection has offered to the core, if there is capacity
// for them. The projection waits for the reply, which provides backpressure.
func (d *dispatcher) takeOffered(ctx *actor.Context) {
	if d.offeredBy.IsZero() || len(d.offered.read.Messages) > 0 && !d.hasCapacity() {
		return
	}
	read := d.offered.read
	d.keys.add(d.offered.keys)
	d.offered, d.offeredBy, d.toConfirm = readOffer{}, actor.PID{}, d.offeredBy
	d.step(ctx, read)
}

// step passes an input to the protocol core, performs the resulting effects, and serves the
// requests that the input has unblocked.
func (d *dispatcher) step(ctx *actor.Context, in core.Input) {
	ctx.Detach() // the work doesn't belong to the ask that happens to start it
	for _, e := range d.core.Step(ctx.Now(), in) {
		d.carryOut(ctx, e)
	}
	if !d.toConfirm.IsZero() && !d.core.IsSavingPause() {
		ctx.Tell(d.toConfirm, done{})
		d.toConfirm = actor.PID{}
	}
	d.requests.releaseSenders(ctx, d.core)
	if d.core.NeedsTick() && !ctx.HasTimer(core.Tick{}) {
		ctx.AfterKey(core.Tick{}, tickEvery, core.Tick{})
	}
	d.showSoon(ctx)
	d.takeOffered(ctx)
}

func (d *dispatcher) carryOut(ctx *actor.Context, effect core.Effect) {
	switch e := effect.(type) {
	case core.Send:
		d.send(ctx, e)
	case core.Park:
		d.park(ctx, e)
	case core.Save:
		d.save(ctx, e)
	case core.Pause:
		backoff := actor.Backoff{Min: minRetry, Max: maxRetry}
		if errors.Is(e.Cause, relay.ErrQueueFull) {
			backoff.Max = maxRetryIfFull
		}
		ctx.AfterKey(e.To, backoff.Delay(e.Failures-1, d.random), e.Due)
	case core.Stuck:
		ctx.Log().Warn().Str("senders", d.store.cfg.Senders).Stringer("receiver", e.To).Err(e.Cause).
			Msg("a receiver of durable messages is stuck; its messages are parked and retried. Deploy a fix, or use troupe outbox reject")
	case core.Ended:
		d.requests.answerRetries(ctx, e.To, func(*pendingRetry) bool { return true }, nil)
	}
}

func (d *dispatcher) park(ctx *actor.Context, p core.Park) {
	queue := d.store.queue(outbox.ParkedID(d.store.cfg.Senders, p.To))
	work := timed(d.store, func(c context.Context) (core.Extent, error) { return queue.Append(c, p.Messages) })
	actor.Go(ctx, work, func(extent core.Extent, err error) {
		d.stopIfReplaced(ctx, err)
		d.step(ctx, core.Parked{To: p.To, Through: latest(p.Messages), Extent: extent, Err: err})
	})
}

func (d *dispatcher) save(ctx *actor.Context, s core.Save) {
	l, keys := d.ledger, d.keys
	work := timed(d.store, func(c context.Context) (done, error) { return done{}, keys.deleteAndSave(c, l, s) })
	actor.Go(ctx, work, func(_ done, err error) {
		d.stopIfReplaced(ctx, err)
		d.step(ctx, core.Saved{Err: err})
	})
}

// stopIfReplaced stops the courier if err, the result of one of its journal writes, shows that a
// newer courier has fenced it.
func (d *dispatcher) stopIfReplaced(ctx *actor.Context, err error) {
	if !errors.Is(err, persistence.ErrFenced) || d.stopped.Swap(true) {
		return
	}
	component.Fenced(ctx.System()).Add(1)
	ctx.System().Publish(component.Refusal{Err: err})
	ctx.Log().Warn().Str("senders", d.store.cfg.Senders).Err(err).Msg("replaced by another courier, stopping")
	ctx.Stop(ctx.Parent())
}

// latest returns the highest offset among messages. After the projection has been rewound, that
// needn't be the offset of the last message.
func latest(messages []*outbox.Posted) (at outbox.Offset) {
	for _, m := range messages {
		at = at.Max(m.Offset)
	}
	return at
}
