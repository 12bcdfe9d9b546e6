package persistence

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/internal/storage/journals"
)

// extent is a number of events, and the total size of their payloads.
type extent struct{ events, bytes int }

// A [states.Tail] normally stays within the quiet limits, so that a journal reads it with one query. A
// single shared append can exceed those, so higher limits apply during a burst. In both cases, the newest
// event may exceed the limit on bytes.
const (
	quietTailEvents, quietTailBytes = 128, 64 << 10
	burstTailEvents, burstTailBytes = journals.AppendMax, 4 * maxGatheredBytes
)

// burstKeptFor is how long a tail keeps the events of a burst, so that readers that are still busy with
// an earlier tail needn't query the journal.
const burstKeptFor = time.Second

// errTooMany reports that an entity has more new events than a read was to add to a tail.
var errTooMany = errors.New("the new events don't fit")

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
	if len(earlier.Fingerprints) > 0 && earlier.End().Seq <= highest {
		tail, err := s.extendTail(l, s.cfg.Journal, earlier, highest, extent{quietTailEvents, quietTailBytes})
		if errors.Is(err, errTooMany) {
			tail, err = s.extendTailByBurst(l, earlier, highest)
		}
		if !errors.Is(err, errTooMany) && !errors.Is(err, errReplaced) && !errors.Is(err, ErrCorrupt) {
			return tail, err
		}
	}
	last, err := s.fingerprintAt(l, highest)
	if err != nil && !errors.Is(err, ErrCorrupt) { // only the readers that need a damaged event fail
		return states.Tail{}, err
	}
	return states.Tail{Fingerprints: []states.Fingerprint{{Seq: highest, Sum: last.Sum}}}, nil
}

// extendTailByBurst is like extendTail, for more events than one query reads. The journal could lose
// events between two queries, and the tail would then join the lost history to the new one. So the last
// event is read first, and the replay must end with it.
func (s *storage) extendTailByBurst(l *idleTimeout, earlier states.Tail, highest uint64) (states.Tail, error) {
	last, err := s.fingerprintAt(l, highest)
	if err != nil || last.Seq == 0 {
		return states.Tail{}, cmp.Or(err, errReplaced)
	}
	return s.extendTail(l, s.expecting(last), earlier, highest, extent{burstTailEvents, burstTailBytes})
}

// extendTail returns a copy of earlier that has the events of journal up to highest, and has dropped its
// oldest events as needed. It returns errReplaced if events were lost or deleted, and errTooMany if the
// new ones exceed most.
func (s *storage) extendTail(l *idleTimeout, journal Journal, earlier states.Tail, highest uint64, most extent) (states.Tail, error) {
	end := earlier.End()
	events := s.replayAfter(l, journal, end, highest)
	switch {
	case highest-end.Seq > uint64(most.events):
		return states.Tail{}, errTooMany
	case end.Sum == 0 && end.Seq == highest:
		return states.Tail{}, errReplaced // the event may have been repaired, and have a fingerprint now
	case end.Sum == 0:
		events = journal.Replay(l, s.cfg.ID, end.Seq+1, highest)
	}
	var added states.Tail
	size := 0
	for e, err := range events {
		switch {
		case err != nil:
			return states.Tail{}, err
		case e.Seq != end.Seq+1 || e.Name == DeletedName:
			return states.Tail{}, errReplaced
		case size >= most.bytes:
			return states.Tail{}, errTooMany
		}
		end, size = s.fingerprint(e), size+len(e.Payload)
		added.Events = append(added.Events, states.StoredEvent{Seq: e.Seq, Epoch: e.Epoch, Time: e.Time, Name: e.Name, Payload: e.Payload})
		added.Fingerprints = append(added.Fingerprints, end)
		l.progress()
	}
	if end.Seq != highest {
		return states.Tail{}, errReplaced
	}
	first := firstKept(earlier.Events, extent{len(added.Events), size}, l.progress())
	return states.Tail{
		Events: slices.Concat(earlier.Events[first:], added.Events), Fingerprints: slices.Concat(earlier.Fingerprints[first:], added.Fingerprints),
	}, nil
}

// firstKept returns the index of the oldest event in earlier that a tail keeps at the time now. held
// measures the new events that follow earlier.
func firstKept(earlier []states.StoredEvent, held extent, now time.Time) int {
	for i, e := range slices.Backward(earlier) {
		most := extent{quietTailEvents, quietTailBytes}
		if now.Sub(e.Time).Abs() < burstKeptFor { // the writer's clock may be ahead
			most = extent{burstTailEvents, burstTailBytes}
		}
		held = extent{held.events + 1, held.bytes + len(e.Payload)}
		if held.events > most.events || held.bytes > most.bytes {
			return i + 1
		}
	}
	return 0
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
	if i := tail.Index(*at); i >= 0 {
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
