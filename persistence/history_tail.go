package persistence

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/troupe-go/troupe/internal/readers/states"
)

// Limits of the events in a [states.Tail]. Its newest event may exceed maxTailBytes.
const maxTailEvents, maxTailBytes = 128, 64 << 10

// ReadTail implements [states.Cursor].
func (c *cursor) ReadTail(ctx context.Context, earlier states.Tail) (states.Tail, error) {
	return runRead(ctx, c.store, func(l *idleTimeout) (states.Tail, error) { return c.store.readTail(l, earlier) })
}

// readTail extends earlier to the entity's last event. If that isn't possible, it returns a tail
// without events. Each reader then consults the journal, and finds out what has happened.
func (s *storage) readTail(l *idleTimeout, earlier states.Tail) (states.Tail, error) {
	highest, err := s.cfg.Journal.HighestSeq(l, s.cfg.ID)
	if err != nil || highest == 0 {
		return states.Tail{Fingerprints: []states.Fingerprint{{}}}, err
	}
	end := earlier.End().Seq
	if len(earlier.Fingerprints) > 0 && end <= highest && highest-end <= maxTailEvents {
		tail, err := s.extendTail(l, earlier, highest)
		if !errors.Is(err, errReplaced) && !errors.Is(err, ErrCorrupt) {
			return tail, err
		}
	}
	last, err := s.fingerprintAt(l, highest)
	if err != nil && !errors.Is(err, ErrCorrupt) { // only the readers that need a damaged event fail
		return states.Tail{}, err
	}
	return states.Tail{Fingerprints: []states.Fingerprint{{Seq: highest, Sum: last.Sum}}}, nil
}

// extendTail returns a copy of earlier that has the events up to highest, and has dropped its oldest
// events as needed. It returns errReplaced if events were lost or deleted, or if the new ones don't
// fit. Reading more would take several queries, between which the journal could lose events.
func (s *storage) extendTail(l *idleTimeout, earlier states.Tail, highest uint64) (states.Tail, error) {
	end := earlier.End()
	events := s.replayAfter(l, s.cfg.Journal, end, highest)
	switch {
	case end.Sum == 0 && end.Seq == highest:
		return states.Tail{}, errReplaced // the event may have been repaired, and have a fingerprint now
	case end.Sum == 0:
		events = s.cfg.Journal.Replay(l, s.cfg.ID, end.Seq+1, highest)
	}
	tail, size := states.Tail{Events: slices.Clone(earlier.Events), Fingerprints: slices.Clone(earlier.Fingerprints)}, 0
	for e, err := range events {
		if err != nil {
			return states.Tail{}, err
		}
		if e.Seq != tail.End().Seq+1 || e.Name == DeletedName || size >= maxTailBytes {
			break
		}
		tail.Events = append(tail.Events, states.StoredEvent{Seq: e.Seq, Epoch: e.Epoch, Time: e.Time, Name: e.Name, Payload: e.Payload})
		tail.Fingerprints, size = append(tail.Fingerprints, s.fingerprint(e)), size+len(e.Payload)
		l.progress()
	}
	if tail.End().Seq != highest {
		return states.Tail{}, errReplaced
	}
	dropped := len(earlier.Events)
	for ; dropped > 0 && len(tail.Events)-dropped < maxTailEvents; dropped-- {
		size += len(tail.Events[dropped-1].Payload)
		if size > maxTailBytes {
			break
		}
	}
	return states.Tail{Events: slices.Delete(tail.Events, 0, dropped), Fingerprints: tail.Fingerprints[dropped:]}, nil
}

// EventsAfter implements [states.Cursor].
func (c *cursor) EventsAfter(ctx context.Context, at *states.Fingerprint, tail states.Tail) iter.Seq2[states.Event, error] {
	return func(yield func(states.Event, error) bool) {
		if err := c.store.eventsAfter(ctx, at, tail, func(e states.Event) bool { return yield(e, nil) }); err != nil {
			yield(states.Event{}, err)
		}
	}
}

func (s *storage) eventsAfter(ctx context.Context, at *states.Fingerprint, tail states.Tail, yield func(states.Event) bool) error {
	end := tail.End()
	if at.Sum == 0 && at.Seq == end.Seq {
		*at = end
	}
	if i := slices.Index(tail.Fingerprints, *at); i >= 0 {
		for ; i < len(tail.Events); i++ {
			e := eventOf(tail.Events[i])
			e.Payload = bytes.Clone(e.Payload) // a decoded value may refer to it, and the tail is shared
			if more, err := s.yieldDecoded(e, yield); !more {
				return err
			}
			*at = tail.Fingerprints[i+1]
		}
		return nil
	}
	start := *at // a read that has timed out may still be running, so it must not share *at
	from, err := runRead(ctx, s, func(l *idleTimeout) (states.Fingerprint, error) { return s.checkRange(l, start, end.Seq) })
	if err != nil {
		return err
	}
	*at = from
	// end was read before the check, and inPages verifies it after each page. So the journal has lost
	// nothing in between, and the pages continue the history that the check has seen.
	for e, err := range s.inPages(ctx, span{first: from.Seq + 1, last: end.Seq, newest: end}) {
		if err != nil {
			return err
		}
		if more, err := s.yieldDecoded(e, yield); !more {
			return err
		}
		*at = s.fingerprint(e)
	}
	return nil
}

// checkRange checks that a reader can continue after the event from, up to the event last, without
// skipping anything. It returns from, with its Sum filled in if possible.
//
// It reads the whole range, because the events before a deletion must not be yielded, and may still
// be in the journal if their erasure was postponed.
func (s *storage) checkRange(l *idleTimeout, from states.Fingerprint, last uint64) (states.Fingerprint, error) {
	const advice = "start again from the entity's state"
	highest, err := s.cfg.Journal.HighestSeq(l, s.cfg.ID)
	switch {
	case err != nil:
		return from, err
	case highest < from.Seq:
		return from, permanent(fmt.Errorf("%w: the journal ends at event %d, so it has lost event %d or never had it; %s", ErrOffsetAhead, highest, from.Seq, advice))
	case highest < last:
		return from, errReplaced
	}
	if from.Seq > 0 {
		// The reader doesn't need the event itself, so it continues if that is damaged or deleted.
		stored, err := s.fingerprintAt(l, from.Seq)
		switch {
		case err != nil && !errors.Is(err, ErrCorrupt):
			return from, err
		case stored.Seq > 0 && from.Sum == 0:
			from = stored
		case stored.Seq > 0 && stored != from:
			return from, permanent(fmt.Errorf("%w: the journal has lost event %d, as happens in a failover or a restore; %s", ErrOffsetAhead, from.Seq, advice))
		}
	}
	next := from.Seq + 1
	for e, err := range s.cfg.Journal.Replay(l, s.cfg.ID, next, last) {
		if err != nil {
			return from, err
		}
		if e.Name == DeletedName {
			return from, permanent(fmt.Errorf("%w: the entity deleted its data at event %d; %s", ErrEventsDeleted, e.Seq, advice))
		}
		if e.Seq != next {
			break
		}
		next++
		l.progress()
	}
	if next <= last {
		return from, permanent(fmt.Errorf("%w: event %d is no longer in the journal; %s", ErrEventsDeleted, next, advice))
	}
	return from, nil
}
