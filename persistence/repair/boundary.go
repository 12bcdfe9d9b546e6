package repair

import (
	"context"
	"errors"

	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/persistence"
)

// boundary returns the last sequence number to keep when id is truncated. That is normally after,
// but an append that sends or handles a durable message is never split, and is deleted entirely.
// Otherwise a message would outlive its events, or the leftover bookkeeping events would hide a
// durable state from its recovery.
func boundary(ctx context.Context, s Store, id string, after uint64) (uint64, error) {
	last, ok, err := readable(ctx, s, id, after)
	if !ok {
		return after, err
	}
	start, splits := after, false
	for ; start > after-min(after, persistence.AppendMax); start-- {
		e, ok, err := readable(ctx, s, id, start)
		if err != nil {
			return 0, err
		}
		if !ok || !e.Time.Equal(last.Time) { // all events of an append have the same time
			break
		}
		splits = splits || e.Name == persistence.HandledName && e.Seq+outbox.Following(e.Tags, e.Payload) > after
	}
	if !splits {
		return after, nil
	}
	return start, nil
}

// readable returns the event seq of id. The boolean is false if the event is corrupt or isn't
// stored.
func readable(ctx context.Context, s Store, id string, seq uint64) (persistence.Event, bool, error) {
	for e, err := range s.Replay(ctx, id, seq, seq) {
		if errors.Is(err, persistence.ErrCorrupt) {
			break
		}
		return e, err == nil, err
	}
	return persistence.Event{}, false, nil
}
