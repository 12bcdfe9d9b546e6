package persistence

import (
	"context"

	"github.com/troupe-go/troupe/internal/local/retention"
)

// A deletion first stores the event [DeletedName]. From then on, recoveries start from there, so what
// was stored before has no effect any more. Then that is deleted. If something remains, because the
// store or the process failed in between, the next recovery finds it and deletes it.

// erasure returns eraseTo as work for actor.Go or actor.Await.
func (s *storage) erasure(to uint64) func(context.Context) (any, error) {
	return timed(s, func(l *idleTimeout) (any, error) { return nil, s.eraseTo(l, to) })
}

// eraseTo deletes the events and snapshots up to an event.
func (s *storage) eraseTo(l *idleTimeout, to uint64) error {
	cfg := s.cfg
	return cfg.whenRead(l, s.deletion(to, true), func(l *idleTimeout) error {
		if err := cfg.Journal.DeleteTo(l, cfg.ID, cfg.Epoch, to); err != nil || cfg.Snapshots == nil {
			return err
		}
		l.progress()
		return cfg.Snapshots.DeleteSnapshots(l, cfg.ID, 0, to)
	})
}

// erasingTo returns the last event of a postponed erasure, or 0. No later write may hide that erasure from a recovery, which must complete it.
func (e *entity) erasingTo() uint64 {
	gate, err := retention.Of(e.store.sys)
	if err != nil { // the system has stopped, so it is unknown whether the erasure has ended
		return e.erased
	}
	return gate.ErasingTo(e.store.cfg.ID)
}

// reset returns to the initial state at the deletion with a number. What was read before should have been deleted. If a
// state is stored whole, only the last one is read, so there may always be something left.
func (r *recovery) reset(deletion uint64) {
	if r.seq > 0 || r.skipped > 0 { // a snapshot that can't be read is data, too
		r.erase = deletion - 1
	}
	r.state, r.window = r.store.behaviour.initialState(), newDedupWindow(r.store.cfg.RememberCommands)
	r.snapshot, r.deletion, r.reminders, r.whole = 0, deletion, nil, storedState{}
	r.omissions, r.lost, r.original = omissions{}, nil, nil
}

// completeErasure deletes what a recovery has found before a deletion. A ledger knows the deletions that release 0.3 has hidden.
func (r *recovery) completeErasure() error {
	if gate, err := retention.Of(r.store.sys); err == nil {
		r.erase = max(r.erase, gate.Owed(r.store.cfg.ID))
	}
	if r.erase == 0 || r.store.readOnly() {
		return nil
	}
	r.limit.progress()
	return r.store.eraseTo(r.limit, r.erase)
}
