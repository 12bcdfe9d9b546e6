package projection

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

// failures is what has gone wrong since the last success.
type failures struct {
	count   int                // in a row
	text    string             // of the last one
	singles int                // how many events to handle one by one, because one of them has failed
	event   *attempt           // the event that fails; nil: none is known to
	tries   int                // of that event
	pending *attempt           // waits for the next claim, see resolveFailure
	ahead   persistence.Offset // the offset that the journal has refused
}

// forgetEvent forgets the failing event and its tries.
func (f *failures) forgetEvent() { f.event, f.tries = nil, 0 }

// attempt is a batch that has failed.
type attempt struct {
	batch
	from     Progress
	err      error
	consumed bool // AtMostOnce has stored the progress and begun to handle the batch
	skipping bool // the failure was in skipping the event; err is why it is skipped
}

// temporary reports whether an outage or a rollout can explain the failure.
func (a attempt) temporary() bool {
	return isOutage(a.err) || errors.Is(a.err, codec.ErrUnregistered)
}

// halt is why a projection waits for an operator.
type halt struct {
	kind      haltKind
	text      string
	unclaimed bool    // the store has refused the claim
	pause     bool    // an operator has paused it while unclaimed; stored with the decision
	paused    bool    // the projection has stored a pause of its own, so that it stays stopped
	holder    *holder // haltInUse only
}

type haltKind uint8

const (
	notHalted  haltKind = iota
	haltEvent           // see Config.StopAfter
	haltAhead           // the journal never issued the offset
	haltFilter          // the progress belongs to another filter
	haltSource          // the progress belongs to another journal or number of parts
	haltInUse           // another instance on this node has the name
)

// stop makes the projection wait for an operator.
func (p *projection) stop(ctx *actor.Context, h halt) {
	if h.text != p.halt.text {
		ctx.Log().Error().Str("projection", p.cfg.Name).Msg("projection " + h.text)
	}
	h.pause, h.paused = p.halt.pause, p.halt.paused
	p.halt = h
	if p.since.IsZero() {
		p.since, p.unsure = ctx.Now(), true
	}
}

func ahead(err error) halt {
	return halt{kind: haltAhead, text: fmt.Sprintf("stopped until it is rewound, because its target may show events that the journal doesn't have: %v", err)}
}

// readFailed handles a failure before the target was called. b has the event at fault, if that is known.
func (p *projection) readFailed(ctx *actor.Context, b batch, err error) {
	p.mayHaveEvents, p.cursor.window = true, 0
	p.leaveTail()
	switch {
	case errors.Is(err, errUnclaimed):
		p.known, p.cursor.plain = false, p.claimed.again // a journal that keeps changing its id gets no scans
		p.claimed.again = true
	case b.stored > 0 && b.last.Name == "": // corrupt: only an operator may skip it
		p.failures.event = &attempt{batch: b, err: err}
		p.retry(ctx, err)
	case b.stored > 0:
		p.eventFailed(ctx, attempt{batch: b, err: err})
	case !errors.Is(err, persistence.ErrOffsetAhead):
		p.known = false
		p.retry(ctx, err)
	case p.cursor.offset != p.status.Offset: // only events that the filter doesn't select may be lost
		p.cursor.offset = p.status.Offset
	case p.failures.ahead != p.status.Offset: // the stored progress may have gone back with the journal
		p.failures.ahead, p.known = p.status.Offset, false
	default:
		p.stop(ctx, ahead(err))
		// Other journals may accept the offset again once their counter has passed it.
		if p.claimed.source.Journal == "" && !p.status.Paused {
			p.halt.paused = true
			p.changes = append(p.changes, change{command: Pause{}})
		}
	}
}

// applyFailed handles a failure of the target. The error doesn't tell what has happened: the progress
// may have been stored nevertheless, and ErrFenced or ErrConflict may come from the handler. So the
// progress is claimed again, and then resolveFailure decides.
func (p *projection) applyFailed(a attempt) {
	p.failures.pending, p.known, p.mayHaveEvents = &a, false, true
	if a.stored > 0 {
		p.since, p.unsure = a.first, false
	}
}

// resolveFailure decides about the pending failure, given the progress that the store has.
func (p *projection) resolveFailure(ctx *actor.Context, a attempt) {
	_, own := errors.AsType[storeError](a.err)
	moved, arrived := p.status.Progress != a.from, p.status.Offset == a.reached
	switch {
	case a.skipping:
		if arrived {
			p.skipped(ctx, a)
		}
	case !a.consumed && moved && errors.Is(a.err, persistence.ErrConflict):
		p.noteConflict(ctx)
	case a.consumed || p.claimed.atMostOnce && arrived && a.stored > 0:
		p.skipped(ctx, a)
		p.retry(ctx, a.err)
	case moved && arrived: // only the confirmation was lost
		p.handled(ctx, a.batch)
	case moved:
		p.noteConflict(ctx)
	case own || len(a.events) == 0:
		p.retry(ctx, a.err)
	case a.stored > 1: // one of the events is at fault: find it without a pause
		ctx.Log().Warn().Str("projection", p.cfg.Name).Err(a.err).Msg(a.String() + " not handled; trying them one by one")
		p.failures.singles = a.stored
	default:
		p.eventFailed(ctx, a)
	}
}

// eventFailed counts a try of an event, and then skips the event, stops or retries.
func (p *projection) eventFailed(ctx *actor.Context, a attempt) {
	f := &p.failures
	if f.event == nil || f.event.last.Offset != a.last.Offset {
		f.forgetEvent()
	}
	f.event, p.since, p.unsure = &a, a.first, false
	if isOutage(a.err) {
		p.retry(ctx, fmt.Errorf("%v: %w%s", a.batch, a.err, p.cfg.outageAdvice(a.position(), a.err)))
		return
	}
	f.tries++
	switch {
	case p.cfg.SkipAfter > 0 && f.tries >= p.cfg.SkipAfter:
		p.skip(ctx, a, func(error) {})
	case p.cfg.StopAfter > 0 && f.tries >= p.cfg.StopAfter:
		f.count++
		p.stop(ctx, halt{kind: haltEvent, text: fmt.Sprintf("stopped after %d tries at %v, until it is resumed: %v", f.tries, a.batch, a.err)})
	default:
		p.retry(ctx, fmt.Errorf("%v: %w", a.batch, a.err))
	}
}

// retry reports a failure, and pauses. An operator's change doesn't wait for the pause.
func (p *projection) retry(ctx *actor.Context, err error) {
	f := &p.failures
	f.count++
	if f.count == 1 || f.text != err.Error() {
		line := ctx.Log().Error().Str("projection", p.cfg.Name).Stringer("after", p.status.Offset).Err(err)
		if e := f.event; e != nil {
			line = line.Str("id", e.last.PersistenceID).Uint64("event", e.last.Seq)
		}
		line.Msg("events not handled; trying again after a pause")
	}
	f.text = err.Error()
	if p.since.IsZero() {
		p.since, p.unsure = ctx.Now(), true
	}
	if len(p.changes) == 0 || p.changes[0].delayed {
		ctx.AfterKey(pauseTimer, p.cfg.retry().Delay(f.count-1, p.random), checkJournal{})
		return
	}
	p.changes[0].delayed = true // if the next attempt fails too, the store is at fault
}

// recovered resets the failure state after a success.
func (p *projection) recovered(ctx *actor.Context) {
	if p.failures.count > 0 {
		ctx.Log().Info().Str("projection", p.cfg.Name).Int("failures", p.failures.count).Msg("events are handled again")
	}
	p.failures = failures{singles: p.failures.singles}
}

// skipped reports events that weren't handled and don't come again.
func (p *projection) skipped(ctx *actor.Context, a attempt) {
	ctx.Log().Error().Str("projection", p.cfg.Name).Str("id", a.last.PersistenceID).Uint64("event", a.last.Seq).Int("events", a.stored).Err(a.err).
		Msg("event skipped")
	for _, event := range a.events {
		ctx.System().Publish(Skipped{Name: p.cfg.Name, Event: event, Err: a.err})
	}
	p.status.Skipped += uint64(a.stored)
	p.failures.singles = max(0, p.failures.singles-a.stored)
	if p.halt.kind == haltEvent {
		p.halt = halt{}
	}
}

// skip moves the progress past a stored event without handling it, and then calls done.
func (p *projection) skip(ctx *actor.Context, a attempt, done func(error)) {
	cfg, from := p.cfg, p.status.Progress
	to := Progress{Offset: a.reached, Paused: from.Paused}
	p.run(ctx, func(c context.Context, t *task) error {
		if !t.enter() {
			return context.Canceled
		}
		for _, event := range a.events {
			if cfg.OnSkip == nil {
				break
			}
			if err := cfg.OnSkip(c, Skipped{Name: cfg.Name, Event: event, Err: a.err}); err != nil {
				return fmt.Errorf("%v can't be handled, and isn't skipped: OnSkip: %w", a.batch, err)
			}
		}
		return cfg.Target.Save(c, cfg.Name, cfg.Epoch, from, to)
	}, func(_ *task, err error) {
		if err != nil {
			p.applyFailed(attempt{batch: a.batch, from: from, err: a.err, skipping: true})
			p.retry(ctx, err)
		} else {
			p.skipped(ctx, a)
			p.recovered(ctx)
			p.moveTo(to)
			p.unsure = true
			p.missed(ctx, a.deleted)
			p.release(ctx)
		}
		done(err)
	})
}
