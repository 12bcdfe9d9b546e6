package repair

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
)

// ownIDs is the prefix of the persistence ids under which Troupe stores its own data. Their
// bookkeeping records stand alone, and describe no other events.
const ownIDs = "troupe."

// boundary returns the last sequence number to keep when the events of id are truncated. Normally
// that is the requested number, the parameter after.
//
// If the cut would split an append that sends or handles a durable message, boundary moves it back
// so that the whole append is deleted. Keeping part of the append could leave a message without the
// events that caused it. It could also leave bookkeeping records as the newest entries, where a
// recovery expects to find the durable state.
//
// boundary also moves back if nothing would remain of an append but its records of a command's id
// or of feed positions. Those records precede the events. If they stayed, the entity would skip the
// command or the feed record as a duplicate, although its events are gone.
func boundary(ctx context.Context, s Store, id string, after uint64) (uint64, error) {
	last, ok, err := readable(ctx, s, id, after)
	if !ok {
		return after, err
	}
	start, splits, onlyRecords, deduplicates := after, false, true, false
	for ; start > after-min(after, journals.AppendMax); start-- {
		e, ok, err := readable(ctx, s, id, start)
		if err != nil {
			return 0, err
		}
		if !ok || !e.Time.Equal(last.Time) { // all events of an append have the same time
			break
		}
		if e.Name != journals.HandledName {
			onlyRecords = false
			continue
		}
		following := outbox.Following(e.Tags, e.Payload)
		splits = splits || e.Seq+following > after
		// An append with a durable message records where it ends, so it needs no further rule.
		onlyRecords = onlyRecords && following == 0 && !slices.Contains(e.Tags, outbox.Tag)
		deduplicates = deduplicates || !changesReminders(e)
	}
	if !splits && onlyRecords && deduplicates && !strings.HasPrefix(id, ownIDs) {
		next, intact, err := readable(ctx, s, id, after+1)
		if err != nil {
			return 0, err
		}
		splits = next.Time.Equal(last.Time)
		if !intact {
			// A damaged event has no time. It probably belongs to the append, because a command
			// that stores nothing leaves no record. But a command may change only reminders, and
			// deleting that complete append would cancel them.
			splits = !changesReminders(last)
		}
	}
	if !splits {
		return after, nil
	}
	return start, nil
}

// changesReminders reports whether the bookkeeping record e sets or cancels reminders. A record
// begins with its key, which is empty only for such changes.
func changesReminders(e persistence.Event) bool { return len(wire.NewReader(e.Payload).Bytes()) == 0 }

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
