package persistence

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/relay"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// A record of a feed that led to no events may lead to events when it is redelivered after a deletion. So the deletion must
// store its position too. Until then, the position is kept under a second persistence id, where it neither lengthens the
// actor's history nor shows as a change of a durable state. Each event of that id has all positions. Recoveries don't read it.

// refusedSuffix follows the name of a log in the position of the last refused record. Only a deletion adds such a position to those
// of the actor, which then refuses the record again. Confirming the record instead could lose its dead letter.
const refusedSuffix = "!"

// confirmed is the last event of the second persistence id. Its zero value is an id without events.
type confirmed struct {
	seq       uint64
	positions positions
}

// confirmedID returns the second persistence id. The digest keeps it within [IDMax].
func (c Config[S]) confirmedID() string {
	sum := sha256.Sum256([]byte(c.ID))
	return fmt.Sprintf("troupe.positions/%x", sum[:16])
}

// loadConfirmed reads the second persistence id. A damaged event has no positions, because it must not prevent a deletion.
func (c Config[S]) loadConfirmed(l *idleTimeout) (last confirmed, err error) {
	id := c.confirmedID()
	if last.seq, err = c.Journal.HighestSeq(l, id); err != nil || last.seq == 0 {
		return last, err
	}
	for e, err := range c.Journal.Replay(l, id, last.seq, SeqMax) { // another owner may have replaced the event meanwhile
		if errors.Is(err, ErrCorrupt) {
			break
		}
		if err != nil {
			return last, err
		}
		if o, err := decodeOutcome(e.Payload); err == nil {
			last = confirmed{e.Seq, readPositions(o)}
		}
	}
	return last, nil
}

// saveConfirmed adds positions to the second persistence id, whose last event is known unless it is nil.
func (c Config[S]) saveConfirmed(l *idleTimeout, known *confirmed, p positions) (last confirmed, err error) {
	if known != nil {
		last = *known
	} else if last, err = c.loadConfirmed(l); err != nil {
		return last, err
	}
	id, next := c.confirmedID(), confirmed{last.seq + 1, last.positions.latest(p)}
	event := Event{Seq: next.seq, Name: HandledName, Time: l.progress(), Payload: next.positions.record().append(nil)}
	if err := c.Journal.Append(l, id, actor.Epoch{}, []Event{event}); err != nil || next.seq%staleMax != 0 {
		return next, err
	}
	l.progress()
	return next, c.Journal.DeleteTo(scan.Superseded(l), id, actor.Epoch{}, last.seq)
}

// finishWithoutEvents carries out e, and then stores the position of the command's record, if the record is confirmed or
// refused. In the other order, a deletion could hide a record that was interrupted.
func (a *eventSourced[S, C, E]) finishWithoutEvents(ctx *actor.Context, e Effect[S, E]) {
	step, p := relay.OwnStep(ctx), a.feedPosition(ctx)
	if p == nil || a.cfg.RecoverTo > 0 {
		a.finish(ctx, e)
		return
	}
	stop := e.stop
	end := func() {
		if stop {
			ctx.Stop(ctx.Self())
		}
	}
	e.stop = false // a stop would cancel the write
	if a.finish(ctx, e); step.IsConfirmed() {
		a.positions, a.unsaved = a.positions.merge(p), a.unsaved.merge(p)
	} else if step.IsRefused() {
		a.unsaved = a.unsaved.latest(positions{{p[0].log + refusedSuffix, p[0].at}})
	}
	if len(a.unsaved) == 0 || !stop && step.HasNext() { // the position of the next record covers this record
		end()
		return
	}
	sys, known, all := ctx.System(), a.confirmed, slices.Clone(a.unsaved)
	actor.Await(ctx, func(c context.Context) (confirmed, error) {
		return attempt(c, sys, a.cfg.writeTimeout(), func(l *idleTimeout) (confirmed, error) { return a.cfg.saveConfirmed(l, known, all) })
	}, func(last confirmed, err error) {
		if err == nil {
			a.confirmed, a.unsaved = &last, nil
		} else {
			a.confirmed = nil
			ctx.Log().Warn().Str("id", a.cfg.ID).Err(err).Msg("can't store the position of a record without events; the next such record retries")
		}
		end()
	})
}

// withAllPositions calls then with the positions of the second persistence id, of the actor, and of the command's record.
func (a *eventSourced[S, C, E]) withAllPositions(ctx *actor.Context, then func(positions)) {
	sys := ctx.System()
	actor.Await(ctx, func(c context.Context) (confirmed, error) {
		return attempt(c, sys, a.cfg.writeTimeout(), a.cfg.loadConfirmed)
	}, func(last confirmed, err error) {
		if err != nil {
			a.fail(ctx, "persist", fmt.Errorf("%w: nothing is deleted: %v", ErrUnavailable, err))
			return
		}
		then(last.positions.latest(a.unsaved).latest(a.positions).latest(a.feedPosition(ctx)))
	})
}
