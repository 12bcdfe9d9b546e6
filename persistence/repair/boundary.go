package repair

import (
	"context"
	"errors"

	"github.com/troupe-go/troupe/internal/messaging/outbox"
	"github.com/troupe-go/troupe/persistence"
)

// boundary returns the last sequence number to keep when the events of id are truncated. Normally
// that is the requested number, the parameter after.
//
// If the cut would split an append that sends or handles a durable message, boundary moves it back
// so that the whole append is deleted. Keeping part of the append could leave a message without the
// events that caused it. It could also leave bookkeeping records as the newest entries, where a
// recovery expects to find the durable state.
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
