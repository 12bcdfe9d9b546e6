package persistence

import (
	"context"

	"github.com/troupe-go/troupe/internal/storage/retention"
)

// A deletion has two steps. First it appends the event [DeletedName], at which recoveries reset the
// state, so the earlier data no longer has any effect. Then it erases the earlier events and
// snapshots. If the store or the process fails in between, the next recovery completes the erasure.

// erasure returns a function, for actor.Await, that erases the entity's events and
// snapshots up to the sequence number to. It calls [storage.eraseTo] under the write timeout.
func (s *storage) erasure(to uint64) func(context.Context) (any, error) {
	return timed(s, func(l *idleTimeout) (any, error) { return nil, s.eraseTo(l, to) })
}

// eraseTo deletes the events and snapshots with sequence numbers up to and including to. The
// deletion is postponed if a reader still needs the events.
func (s *storage) eraseTo(l *idleTimeout, to uint64) error {
	cfg := s.cfg
	return cfg.deleteWhenRead(l, s.deletion(to, true), func(l *idleTimeout) error {
		if err := cfg.Journal.DeleteTo(l, cfg.ID, cfg.Epoch, to); err != nil || cfg.Snapshots == nil {
			return err
		}
		l.progress()
		return cfg.Snapshots.DeleteSnapshots(l, cfg.ID, 0, to)
	})
}

// erasingTo returns the sequence number up to which a postponed erasure will delete events, or 0 if
// none is pending. Callers use it to ensure that a recovery can still discover the erasure, and
// complete it.
func (e *entity) erasingTo() uint64 {
	gate, err := retention.Of(e.store.sys)
	if err != nil { // the system has stopped, so it is unknown whether the erasure has ended
		return e.erased
	}
	return gate.ErasingTo(e.store.cfg.ID)
}

// reset returns the recovery to the initial state when it replays a [DeletedName] event, whose
// sequence number is deletion. If the recovery found earlier data, reset notes that the erasure is
// unfinished. For a durable state it always assumes so, because the recovery doesn't read the
// earlier events.
func (r *recovery) reset(deletion uint64) {
	if r.seq > 0 || r.skipped > 0 { // an unreadable snapshot must be erased too
		r.erase = deletion - 1
	}
	r.state, r.window = r.store.behaviour.initialState(), dedupWindow{windowLimits: r.store.window}
	r.snapshot, r.deletion, r.reminders, r.whole = 0, deletion, nil, storedState{}
	r.omissions, r.lost, r.incomplete, r.original, r.weight = omissions{}, nil, "", nil, 0
}

// completeErasure erases the events and snapshots that an unfinished [Effects.Delete] has left
// behind. A recovery normally notices an unfinished deletion itself, but can miss it if the journal
// has later events without a checkpoint, as Troupe 0.3 wrote them. So completeErasure also looks the
// entity up in the stored list of postponed erasures, the [retention.Ledger].
func (r *recovery) completeErasure() error {
	if gate, err := retention.Of(r.store.sys); err == nil {
		r.erase = max(r.erase, gate.PendingErasure(r.store.cfg.ID))
	}
	if r.erase == 0 || r.store.readOnly() {
		return nil
	}
	r.limit.progress()
	return r.store.eraseTo(r.limit, r.erase)
}
