package persistence

import (
	"errors"
	"maps"

	"github.com/troupe-go/troupe/internal/storage/journals"
)

// The last events of a durable state hold only the reply to its latest command; see tail.go. That is
// enough without Config.CommandsPerAppend, because only that command can be in doubt. With it, all
// commands of the last append can. The entity therefore keeps that whole append in the journal, and a
// recovery collects its replies.

// restoreReplies adds the replies of a durable state's last append to the remembered commands.
//
// The journal doesn't record where an append begins, so restoreReplies reads backwards until it has seen
// as much as one can hold. It usually reaches the oldest stored event long before. Its pages begin small,
// because each state in them may be large.
func (r *recovery) restoreReplies() error {
	if r.window.isEmpty() || r.store.cfg.CommandsPerAppend <= 1 {
		return nil
	}
	replies, bytes := map[entryKey]outcome{}, 0
	for to, count := r.highest, uint64(staleMax); r.highest-to < journals.AppendMax && bytes <= maxGatheredBytes+maxOutcome; count *= 2 {
		page, err := r.readReplies(to-min(to, count)+1, to)
		if errors.Is(err, ErrCorrupt) { // the state doesn't depend on these events
			break
		}
		if err != nil {
			return err
		}
		maps.Copy(page.replies, replies) // if a key was used again, the later command counts
		replies, bytes = page.replies, bytes+page.bytes
		if page.isOldest {
			break
		}
		to -= count
	}
	r.window.restoreReplies(replies)
	return nil
}

// replyPage is the result of [recovery.readReplies].
type replyPage struct {
	replies  map[entryKey]outcome // records of the commands, by their hashed keys
	bytes    int                  // size of the events
	isOldest bool                 // whether the journal has no earlier event of the entity's current data
}

// readReplies returns the records of the commands in the range [from, to]. It omits those before a
// deletion, whose replies may contain the deleted data, and may merely await their erasure.
func (r *recovery) readReplies(from, to uint64) (replyPage, error) {
	page, next := replyPage{replies: map[entryKey]outcome{}, isOldest: from == 1}, from
	for e, err := range r.store.cfg.Journal.Replay(r.limit, r.store.cfg.ID, from, to) {
		if err != nil {
			return replyPage{}, err
		}
		switch e.Name {
		case DeletedName:
			clear(page.replies)
			page.isOldest = true
		case journals.HandledName:
			if o, err := journals.DecodeRecord(e.Payload); err == nil && o.Key != erasedKey {
				page.replies[keyOf(o).hashed()] = o
			}
		}
		page.bytes += len(e.Payload)
		next++
		r.limit.progress()
	}
	page.isOldest = page.isOldest || next <= to
	return page, nil
}
