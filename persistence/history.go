package persistence

import (
	"context"
	"fmt"
	"iter"

	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/internal/storage/journals"
)

// History implements [states.Cursor].
func (c *cursor) History(ctx context.Context) iter.Seq2[states.Event, error] {
	return func(yield func(states.Event, error) bool) {
		if err := c.store.history(ctx, func(e states.Event) bool { return yield(e, nil) }); err != nil {
			yield(states.Event{}, fmt.Errorf("history of %q: %w", c.store.cfg.ID, err))
		}
	}
}

// span is an inclusive range of sequence numbers. It is empty if first exceeds last.
type span struct {
	first, last uint64
	newest      states.Fingerprint // newest event seen so far, which may lie beyond the range
	isFresh     bool               // the newest event has just been read, so the first page needs no check
}

// history passes the entity's decoded events since its last deletion to yield.
func (s *storage) history(ctx context.Context, yield func(states.Event) bool) error {
	events, err := runRead(ctx, s, s.sinceDeletion)
	if err != nil {
		return err
	}
	for e, err := range s.inPages(ctx, events) {
		if err != nil {
			return err
		}
		if more, err := s.yieldDecoded(e, yield); !more {
			return err
		}
	}
	return nil
}

// inPages yields the stored events in the range left. It reads a page at a time, so that the time
// spent in yield doesn't count towards a timeout.
func (s *storage) inPages(ctx context.Context, left span) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		for left.first <= left.last {
			rest := left
			page, err := runRead(ctx, s, func(l *idleTimeout) ([]Event, error) { return s.pageOf(l, rest) })
			// The entity may have deleted its data while the consumer processed the previous page.
			if err == nil && !left.isFresh {
				left.newest, err = runRead(ctx, s, func(l *idleTimeout) (states.Fingerprint, error) { return s.checkSince(l, rest.newest) })
			}
			if err != nil {
				yield(Event{}, err)
				return
			}
			left.first, left.isFresh = left.first+uint64(len(page)), false
			for _, e := range page {
				if !yield(e, nil) {
					return
				}
			}
		}
	}
}

// yieldDecoded passes the values that Evolve would receive for the stored event e to yield. There
// are none for a bookkeeping record, and any number if an adapter converts e. It reports whether
// the caller should continue with the next event.
func (s *storage) yieldDecoded(e Event, yield func(states.Event) bool) (more bool, _ error) {
	if e.Name == journals.HandledName {
		return true, nil
	}
	values, err := s.readEvents(nil, &e)
	if err != nil {
		return false, permanent(err)
	}
	for _, value := range values {
		if !yield(states.Event{Value: value, Seq: e.Seq, Time: e.Time}) {
			return false, nil
		}
	}
	return true, nil
}

// sinceDeletion returns the range of the stored events that follow the entity's last deletion.
// Earlier events may still be in the journal if their erasure was postponed.
func (s *storage) sinceDeletion(l *idleTimeout) (span, error) {
	events := span{first: 1, isFresh: true}
	var newest Event
	for e, err := range s.cfg.Journal.Replay(l, s.cfg.ID, 1, SeqMax) {
		switch {
		case err != nil:
			return span{}, err
		case e.Name == DeletedName:
			events.first = e.Seq + 1
		case e.Seq != events.last+1:
			events.first = e.Seq
		}
		events.last, newest = e.Seq, e
		l.progress()
	}
	events.newest = s.fingerprint(newest)
	return events, nil
}

// checkSince checks that an entity's history still continues from seen, an event that the caller
// read earlier. It returns the fingerprint of the entity's newest event.
//
// It fails with errReplaced if the journal no longer contains seen, or if the entity was deleted
// after seen. A deletion counts even if its events haven't been erased yet.
func (s *storage) checkSince(l *idleTimeout, seen states.Fingerprint) (newest states.Fingerprint, _ error) {
	newest = seen
	for e, err := range s.replayAfter(l, s.cfg.Journal, seen, SeqMax) {
		if err != nil {
			return newest, err
		}
		if e.Name == DeletedName {
			return newest, errReplaced
		}
		newest = s.fingerprint(e)
		l.progress()
	}
	return newest, nil
}

// pageOf reads one page of consecutive events from the start of the range events. It returns at
// least one event, or an error.
func (s *storage) pageOf(l *idleTimeout, events span) (page []Event, err error) {
	bytes := 0
	for e, err := range s.cfg.Journal.Replay(l, s.cfg.ID, events.first, min(events.last, events.first+followEvents-1)) {
		if err != nil && len(page) == 0 {
			return nil, err
		}
		if err != nil || e.Seq != events.first+uint64(len(page)) || bytes >= followBytes {
			break
		}
		page, bytes = append(page, e), bytes+len(e.Payload)
		l.progress()
	}
	if len(page) == 0 {
		return nil, fmt.Errorf("%w: event %d was deleted during the read; read the history again", ErrUnavailable, events.first)
	}
	return page, nil
}
