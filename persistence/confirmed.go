package persistence

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/systemevent"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/relay"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// A feed's record that led to no events may lead to events if it is decided again in a later state. So its position is stored
// before the feed gets the confirmation. The position is kept under a second persistence id, where it neither lengthens the
// actor's history nor shows as a change of a durable state. Each event of that id has all positions. An incarnation reads the
// id before it decides its first record, so an entity without a feed pays nothing.
//
// The second id has no fence, because earlier releases write it without an epoch. Instead the entity verifies its ownership twice:
//
//   - before the write, so that no decision from an outdated state is stored;
//   - after the write, so that every successor reads the position of a confirmed record.
//
// The second id also has the positions of refused records, and of reliable deliveries without events, whose sender counts as a log.
// Those positions take effect only with a deletion.

// refusedSuffix follows the name of a log in the position of the last refused record. Only a deletion adds such a position to those
// of the actor, which then refuses the record again. Confirming the record instead could lose its dead letter.
const refusedSuffix = "!"

const (
	// deliveryPrefix and the digest of a delivery's key name the log of that delivery.
	deliveryPrefix = "\x00delivery"
	// maxDeliveries limits the logs of deliveries, which must not evict those of feeds.
	maxDeliveries = maxPositions / 4
)

func deliveryPosition(id CommandID) logPosition {
	return logPosition{deliveryPrefix + digest(id.Key), relay.Position{Epoch: int32(id.Number >> 63), Offset: int64(id.Number & math.MaxInt64)}}
}

func (p logPosition) isDelivery() bool { return strings.HasPrefix(p.log, deliveryPrefix) }

// trimDeliveries removes the oldest positions of deliveries that exceed the limit for remembered commands. It reuses p.
func (c *settings) trimDeliveries(p positions) positions {
	surplus := -min(c.RememberCommands, maxDeliveries)
	for _, one := range p {
		if one.isDelivery() {
			surplus++
		}
	}
	kept := p[:0]
	for _, one := range p {
		if surplus > 0 && one.isDelivery() {
			surplus--
			continue
		}
		kept = append(kept, one)
	}
	return kept
}

// confirmed is the last event of the second persistence id. Its zero value is an id without events.
type confirmed struct {
	seq       uint64
	positions positions
}

// loadConfirmed reads the second persistence id. A damaged event has no positions, because it must not prevent a deletion.
func (c *settings) loadConfirmed(l *idleTimeout) (last confirmed, err error) {
	id := systemevent.PositionsID(c.ID)
	last.seq, err = c.Journal.HighestSeq(l, id)
	if err != nil || last.seq == 0 {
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
func (c *settings) saveConfirmed(l *idleTimeout, known *confirmed, p positions) (last confirmed, err error) {
	if known != nil {
		last = *known
	} else if last, err = c.loadConfirmed(l); err != nil {
		return last, err
	}
	id, next := systemevent.PositionsID(c.ID), confirmed{last.seq + 1, c.trimDeliveries(last.positions.latest(p))}
	event := Event{Seq: next.seq, Name: HandledName, Time: l.progress(), Payload: next.positions.record().append(nil)}
	if err := c.Journal.Append(l, id, actor.Epoch{}, []Event{event}); err != nil || next.seq%staleMax != 0 {
		return next, err
	}
	l.progress()
	_ = c.Journal.DeleteTo(scan.Superseded(l), id, actor.Epoch{}, last.seq) // after a failure, the next deletion covers these events too
	return next, nil
}

// needsLoad reports whether only the second persistence id can tell whether a record is a duplicate.
func (f *feedPositions) needsLoad(record *relay.Step) bool {
	return f.confirmed == nil && f.store.storesPositions() && !f.store.readOnly() && !f.isDuplicate(record)
}

// load reads the second persistence id, and then calls then. Messages wait meanwhile.
func (f *feedPositions) load(ctx *actor.Context, then func(error)) {
	actor.Await(ctx, timed(f.store, f.store.cfg.loadConfirmed), func(last confirmed, err error) {
		if err == nil {
			f.confirmed = &last
		}
		then(err)
	})
}

// settle ends the hold of a record without events, stores the position p as the answer to the record requires, and then calls then.
func (f *feedPositions) settle(ctx *actor.Context, record *relay.Step, p positions, then func()) {
	if record.EndHold() {
		f.confirm(ctx, record, p, then)
		return
	}
	if record.IsRefused() {
		f.unsaved = f.unsaved.latest(positions{{p[0].log + refusedSuffix, p[0].at}})
	}
	f.save(ctx, then)
}

// confirm stores the position p, releases the withheld confirmation of its record, and then calls then. If the store fails, the
// feed repeats the record. The write outlives the incarnation, because a side effect may have stopped the actor.
func (f *feedPositions) confirm(ctx *actor.Context, record *relay.Step, p positions, then func()) {
	cfg, known, unsaved := &f.store.cfg, f.confirmed, f.unsaved.latest(p)
	write := timed(f.store, func(l *idleTimeout) (confirmed, error) {
		last, err := cfg.saveConfirmed(l, known, unsaved)
		if err != nil {
			return last, err
		}
		l.progress()
		return last, cfg.Journal.Append(l, cfg.ID, cfg.Epoch, nil)
	})
	var written actor.Latch
	var failure error // valid once written is open
	// The next record must not reach an incarnation that is ending, whose failure would be blamed on that record.
	forget := access.Turn(ctx).Incarnation().OnEnd(func(bool, error) {
		written.Notify(func() { record.ReleaseLast(failure) })
	})
	actor.Await(ctx, func(c context.Context) (confirmed, error) {
		last, err := write(context.WithoutCancel(c))
		if err != nil {
			failure = fmt.Errorf("store the position of a record of %q: %w", cfg.ID, inDoubtIfSilent(err))
		}
		written.Open()
		return last, failure
	}, func(last confirmed, err error) {
		forget()
		record.Release(err)
		if err == nil {
			f.known, f.confirmed, f.unsaved = f.known.merge(p), &last, nil
		} else {
			f.confirmed = nil
		}
		then()
	})
}

// noteDelivery notes a delivery without events. Until a deletion, Decide gets that delivery whenever it comes again.
func (f *feedPositions) noteDelivery(id CommandID) {
	f.unsaved = f.store.cfg.trimDeliveries(f.unsaved.latest(positions{deliveryPosition(id)}))
}

// precedesDeletion reports whether the entity has had a delivery, without events, before it deleted its data.
func (f *feedPositions) precedesDeletion(id CommandID) bool {
	if !slices.ContainsFunc(f.known, logPosition.isDelivery) { // spares most entities the digest
		return false
	}
	p := deliveryPosition(id)
	return f.known.includes(p.log, p.at)
}

// save stores the positions that were noted, and then calls then, also if the store has failed. Messages wait meanwhile.
func (f *feedPositions) save(ctx *actor.Context, then func()) {
	if len(f.unsaved) == 0 {
		then()
		return
	}
	cfg, known, unsaved := &f.store.cfg, f.confirmed, slices.Clone(f.unsaved)
	work := timed(f.store, func(l *idleTimeout) (confirmed, error) { return cfg.saveConfirmed(l, known, unsaved) })
	actor.Await(ctx, work, func(last confirmed, err error) {
		if err == nil {
			f.confirmed, f.unsaved = &last, nil
		} else {
			f.confirmed = nil
			ctx.Log().Warn().Str("id", cfg.ID).Err(err).Msg("can't store the position of a record without events; the next such record retries")
		}
		then()
	})
}

// collect calls then with the positions of the second persistence id, those in memory, and current. Messages wait meanwhile.
func (f *feedPositions) collect(ctx *actor.Context, current positions, then func(positions, error)) {
	actor.Await(ctx, timed(f.store, f.store.cfg.loadConfirmed), func(last confirmed, err error) {
		then(f.store.cfg.trimDeliveries(f.surviving(last.positions, current)), err)
	})
}

// surviving returns the positions that a deletion keeps. current is newer than all others, and may be the pair of a durable message.
func (f *feedPositions) surviving(stored, current positions) positions {
	// The known deliveries precede an earlier deletion, so they come first, where trimming begins.
	oldest := slices.DeleteFunc(slices.Clone(f.known), func(p logPosition) bool { return !p.isDelivery() })
	return oldest.latest(stored).latest(f.unsaved).latest(f.known).merge(current)
}
