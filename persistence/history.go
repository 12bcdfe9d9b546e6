package persistence

import (
	"context"
	"fmt"
	"iter"

	"github.com/troupe-go/troupe/internal/local/states"
)

// History implements [states.Cursor].
func (c *cursor) History(ctx context.Context) iter.Seq2[states.Event, error] {
	return func(yield func(states.Event, error) bool) {
		if err := c.store.history(ctx, func(e states.Event) bool { return yield(e, nil) }); err != nil {
			yield(states.Event{}, fmt.Errorf("history of %q: %w", c.store.cfg.ID, err))
		}
	}
}

// span is the events from first to last. It is empty if first exceeds last.
type span struct {
	first, last uint64
	newest      states.Fingerprint // the newest event that the read has seen; it may be beyond last
}

// history reads page by page, so that no timeout runs while the consumer works.
func (s *storage) history(ctx context.Context, yield func(states.Event) bool) error {
	left, err := readAside(ctx, s, s.sinceDeletion)
	for start := left.first; err == nil && left.first <= left.last; {
		var page []Event
		rest := left
		page, err = readAside(ctx, s, func(l *idleTimeout) ([]Event, error) { return s.pageOf(l, rest) })
		if err == nil && left.first > start { // the consumer may have taken long with the previous page
			left.newest, err = readAside(ctx, s, func(l *idleTimeout) (states.Fingerprint, error) { return s.checkSince(l, rest.newest) })
		}
		if err != nil {
			return err
		}
		left.first += uint64(len(page))
		for i := range page {
			if page[i].Name == HandledName {
				continue
			}
			values, err := s.readEvents(nil, &page[i])
			if err != nil {
				return permanent(err)
			}
			for _, value := range values {
				if !yield(states.Event{Value: value, Seq: page[i].Seq, Time: page[i].Time}) {
					return nil
				}
			}
		}
	}
	return err
}

// sinceDeletion returns the stored events after the last deletion. Earlier events stay in the journal while an erasure is postponed.
func (s *storage) sinceDeletion(l *idleTimeout) (span, error) {
	events := span{first: 1}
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

// checkSince returns the newest event. It fails if the journal has lost the event seen, or if the
// entity has deleted its data since, even if the erasure is postponed.
func (s *storage) checkSince(l *idleTimeout, seen states.Fingerprint) (newest states.Fingerprint, _ error) {
	newest = seen
	for e, err := range s.after(seen, s.cfg.Journal.Replay(l, s.cfg.ID, seen.Seq, SeqMax)) {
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

// pageOf returns the first events of a span, without a gap, and at least one event.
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
