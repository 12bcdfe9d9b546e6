package projection

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/outage"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/pageread"
)

// failures records a projection's failures since its last success.
type failures struct {
	count int    // number of consecutive failures
	text  string // error text of the latest failure
	// singles is the number of events still to be handled one at a time, in order to find the event
	// that made a batch fail.
	singles int
	event   *attempt // latest attempt at the failing event; nil if none is known
	tries   int      // failed tries of the failing event, excluding outages
	// pending is a failed attempt whose outcome is unknown until the stored progress has been read
	// again; see [projection.resolveFailure].
	pending *attempt
	ahead   persistence.Offset // offset that the journal rejected with ErrOffsetAhead
}

// forgetEvent forgets the failing event and its tries.
func (f *failures) forgetEvent() { f.event, f.tries = nil, 0 }

// attempt describes a failed attempt to read, handle or skip a batch.
type attempt struct {
	batch
	from Progress
	err  error
	// consumed is set if AtMostOnce had already stored the progress and called the handler, so the
	// batch won't be repeated.
	consumed bool
	// skipping is set if the step that failed was skipping the event. err then holds the original
	// error that led to the skip.
	skipping bool
}

// temporary reports whether the attempt failed because of an outage or an unregistered event type,
// which is expected during a rolling upgrade.
func (a attempt) temporary() bool {
	return isOutage(a.err) || errors.Is(a.err, codec.ErrUnregistered)
}

// halt describes why a projection has stopped handling events and waits for an operator. The zero
// value means that it hasn't stopped.
type halt struct {
	kind haltKind
	text string
	// unclaimed is set if the store refused to let the projection take ownership of its stored
	// progress.
	unclaimed bool
	// pause is set if an operator sent Pause while the projection was unable to take ownership of
	// its stored progress. The pause can't be stored then, so a later Rewind stores it.
	pause bool
	// paused is set if the projection has paused itself in the store, so that it stays stopped
	// after a restart. A Rewind removes such a pause.
	paused bool
	// reservation identifies the other projection on this node that uses the same name, if that
	// conflict is the reason for stopping (haltInUse).
	reservation *reservation
}

type haltKind uint8

const (
	notHalted  haltKind = iota
	haltEvent           // an event has failed Config.StopAfter times
	haltAhead           // the journal never issued the stored offset
	haltFilter          // the progress belongs to another filter
	haltSource          // the progress belongs to another journal or number of parts
	haltInUse           // another instance on this node uses the same name
)

// stop halts event handling for the reason h, and logs the reason if it is new. The actor keeps
// running, so that an operator can send it commands.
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

// ahead returns the reason for stopping a projection whose stored offset the journal has never
// issued, as after a restore. Its text tells the operator to rewind, and includes err.
func ahead(err error) halt {
	return halt{kind: haltAhead, text: fmt.Sprintf("stopped until it is rewound, because its target may show events that the journal doesn't have: %v", err)}
}

// readFailed handles an error that occurred while reading or decoding events, before the target was
// called. b contains the event that caused the error, if that event is known.
func (p *projection) readFailed(ctx *actor.Context, b batch, err error) {
	p.mayHaveEvents, p.cursor.window = true, 0
	p.leaveTail()
	switch {
	case errors.Is(err, pageread.ErrOtherJournal):
		// Claim again, so that the progress is checked against the new id. Stop using scans if the
		// id has changed more than once.
		p.known, p.cursor.plain = false, p.claimed.again
		p.claimed.again = true
	case b.stored > 0 && b.last.Name == "": // corrupt: only an operator may skip it
		p.failures.event = &attempt{batch: b, err: err}
		p.retry(ctx, err)
	case b.stored > 0:
		p.eventFailed(ctx, attempt{batch: b, err: err})
	case !errors.Is(err, persistence.ErrOffsetAhead):
		p.known = false
		p.retry(ctx, err)
	// The journal rejected the cursor, which is past the stored offset. No event in between was
	// selected, so go back to the stored offset.
	case p.cursor.offset != p.status.Offset:
		p.cursor.offset = p.status.Offset
	// The stored progress may have been restored together with the journal, so read it again before
	// halting.
	case p.failures.ahead != p.status.Offset:
		p.failures.ahead, p.known = p.status.Offset, false
	default:
		p.stop(ctx, ahead(err))
		// A journal without an id may accept the offset again once its counter has passed it. Store
		// a pause, so that a restart doesn't silently continue from there.
		if p.claimed.source.Journal == "" && !p.status.Paused {
			p.halt.paused = true
			p.changes = append(p.changes, change{command: Pause{}})
		}
	}
}

// applyFailed records that handling a batch of events or storing the progress has failed, and makes
// the projection claim and read its stored progress again. The error alone doesn't show what
// happened: the progress may have been stored anyway, and ErrFenced or ErrConflict may come from
// the handler. After the read, [projection.resolveFailure] determines the outcome.
func (p *projection) applyFailed(a attempt) {
	p.failures.pending, p.known, p.mayHaveEvents = &a, false, true
	if a.stored > 0 {
		p.since, p.unsure = a.first, false
	}
}

// PostgreSQL's error codes for a text that it can't store.
const (
	characterNotInRepertoire = "22021" // a zero byte or invalid UTF-8 in any text
	untranslatableCharacter  = "22P05" // \u0000 in jsonb, or a character that the database's encoding lacks
)

// explainRefusedText adds the cause and the remedy to a handler's error if PostgreSQL has refused a
// text, and returns other errors unchanged. The journal stores such a text without complaint, so a
// projection is the first to fail on it. The advice precedes err, because the doctor shows only the
// beginning of a long error.
func explainRefusedText(err error) error {
	if state := outage.SQLState(err); state != characterNotInRepertoire && state != untranslatableCharacter {
		return err
	}
	return fmt.Errorf("PostgreSQL can't store a character of a text, usually a zero byte (U+0000) or invalid UTF-8; "+
		"strip or replace it in the handler, or skip the event; httpapi.Config.RefuseNUL keeps zero bytes out of requests: %w", err)
}

// resolveFailure determines the outcome of a, a failed attempt at a batch of events, from the
// stored progress that the projection has just read again. The batch may have succeeded after all,
// been lost under AtMostOnce, conflicted with another instance, or need a retry.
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

// eventFailed handles a failed attempt at a single event. It counts the try, unless an outage
// caused it. Then it skips the event (Config.SkipAfter), halts the projection (Config.StopAfter),
// or schedules a retry.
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

// retry logs err unless it repeats the previous failure, and starts the backoff before the next
// attempt. A queued operator command bypasses the backoff once.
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

// skipped logs, counts and publishes the events of a as [Skipped]. They weren't handled and won't
// be retried.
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

// skip starts a task that calls Config.OnSkip for the failed event in a, and stores progress beyond
// that event without handling it. done receives the result.
func (p *projection) skip(ctx *actor.Context, a attempt, done func(error)) {
	cfg, from := p.cfg, p.status.Progress
	to := Progress{Offset: a.reached, Paused: from.Paused}
	p.run(ctx, func(c context.Context, t *task) error {
		if !t.enter(c) {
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
