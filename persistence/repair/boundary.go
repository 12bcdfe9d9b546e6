package repair

import (
	"context"
	"errors"

	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/persistence"
)

// boundary returns the last event that a truncation after an event keeps. An append that sends or decides a durable message goes as a
// whole. Otherwise a message would outlive its events, or the remaining records would hide a durable state from its recovery.
func boundary(ctx context.Context, s Store, id string, head persistence.Head, after uint64) (uint64, error) {
	last, ok, err := readable(ctx, s, id, after)
	if !ok {
		return after, err
	}
	if splits, err := splitsAppend(ctx, s, id, head, last); !splits {
		return after, err
	}
	start, hasMessage := after, false
	for ; start > 0; start-- {
		e, ok, err := readable(ctx, s, id, start)
		if err != nil {
			return 0, err
		}
		if !ok || !e.Time.Equal(last.Time) { // the events of an append have one time
			break
		}
		hasMessage = hasMessage || e.Name == persistence.HandledName && outbox.IsRecord(e.Tags, e.Payload)
	}
	if !hasMessage {
		return after, nil
	}
	return start, nil
}

// splitsAppend reports whether the append of an event may continue after that event. Records precede the events of their append.
func splitsAppend(ctx context.Context, s Store, id string, head persistence.Head, last persistence.Event) (bool, error) {
	for seq := last.Seq + 1; seq <= min(head.Highest, last.Seq+persistence.AppendMax); seq++ {
		next, ok, err := readable(ctx, s, id, seq)
		switch {
		case err != nil:
			return false, err
		case ok && (next.Time.Equal(last.Time) || seq == last.Seq+1):
			return next.Time.Equal(last.Time), nil
		case ok:
			return last.Name == persistence.HandledName, nil
		}
	}
	return last.Name == persistence.HandledName, nil
}

// readable returns an event, unless it is damaged or deleted.
func readable(ctx context.Context, s Store, id string, seq uint64) (persistence.Event, bool, error) {
	for e, err := range s.Replay(ctx, id, seq, seq) {
		if errors.Is(err, persistence.ErrCorrupt) {
			break
		}
		return e, err == nil, err
	}
	return persistence.Event{}, false, nil
}
