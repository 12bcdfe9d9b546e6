package erasures

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/appends"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// sweepPause is the time between two passes over the records of postponed erasures.
	sweepPause = 30 * time.Second
	// pagePause is the delay before a node first checks the erasure records. It is also the delay
	// between pages of records while a reader is blocking deletions.
	pagePause = 7 * time.Second
)

// Start begins to check periodically for incomplete erasures, until the system stops. ref must
// return the ref of the entity with the given id.
func (l *Ledger) Start(ref func(id string) actor.PID) {
	l.ref = ref
	l.schedule(pagePause)
	l.sys.Stopped().Notify(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.timer.Stop()
	})
}

func (l *Ledger) schedule(after time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.timer = l.sys.Clock().AfterFunc(after, func() {
		if !l.sys.Stopping() {
			l.sys.Executor().Go(l.run)
		}
	})
}

// run reads one page of the records of postponed erasures, starts the entities whose erasure is
// incomplete so that they finish it, and deletes completed records. It then schedules its own next
// call.
func (l *Ledger) run() {
	removed := l.kind.Removed()
	// The node that adds a record completes that erasure, unless it is removed.
	if l.empty && !l.gate.HasReaders() && slices.Equal(removed, l.removed) {
		l.schedule(sweepPause)
		return
	}
	l.empty, l.removed = false, removed
	err := l.sweep()
	if err != nil { // the store's health reports an outage
		l.sys.Log().Debug().Str("id", l.id).Err(err).Msg("postponed erasures not checked")
	}
	switch {
	case l.sys.Stopping():
	case err != nil || l.cursor == 0:
		l.schedule(sweepPause)
	case l.gate.Err() != nil: // the entities would only fill the memory, and postpone their erasures again
		l.schedule(pagePause)
	default:
		l.schedule(0)
	}
}

// sweep checks the next page of erasure records, and starts the entities whose erasure is
// incomplete. It then deletes the completed records at the front of the ledger.
func (l *Ledger) sweep() error {
	page, more, err := l.page()
	if err != nil {
		return err
	}
	l.empty = len(page) == 0 && l.cursor == 0
	owed, done := map[string]uint64{}, l.deletedTo
	var ids []string
	for _, e := range page {
		r, err := decodeRecord(e.Payload)
		pending := err == nil && l.gate.ErasingTo(r.id) >= r.to
		if err == nil && !pending {
			if pending, err = l.isOwed(r); err != nil {
				return err
			}
			if pending {
				owed[r.id], ids = r.to, append(ids, r.id)
			}
		}
		if !pending && e.Seq == done+1 {
			done++
		}
	}
	l.mu.Lock()
	l.owed = owed
	l.mu.Unlock()
	l.wake(l.complete(ids))
	l.cursor = 0
	if more {
		l.cursor = page[len(page)-1].Seq
	}
	if done == l.deletedTo {
		return nil
	}
	return appends.Call(l.sys, func(ctx context.Context) error {
		err := l.kind.Journal.DeleteTo(ctx, l.id, actor.Epoch{}, done)
		if err == nil {
			l.deletedTo = done
		}
		return err
	})
}

// page reads the next records of postponed erasures from the journal, at most maxRecords after the
// sequence number l.cursor. more reports whether further records follow.
func (l *Ledger) page() (page []persistence.Event, more bool, err error) {
	err = appends.Call(l.sys, func(ctx context.Context) error {
		for e, err := range l.kind.Journal.Replay(ctx, l.id, l.cursor+1, persistence.SeqMax) {
			more = len(page) == maxRecords
			if more || err != nil {
				return err
			}
			page = append(page, e)
		}
		return nil
	})
	if len(page) > 0 && (l.cursor == 0 || page[0].Seq > l.cursor+1) { // a replay skips deleted events
		l.deletedTo = page[0].Seq - 1
	}
	return page, more, err
}

// isOwed reports whether the erasure r is incomplete, meaning that events or snapshots up to r.to
// still exist.
func (l *Ledger) isOwed(r record) (left bool, err error) {
	var follows bool
	err = appends.Call(l.sys, func(ctx context.Context) error {
		for e, err := range l.kind.Journal.Replay(ctx, r.id, r.to+1, r.to+1) {
			if err != nil {
				return err
			}
			follows = e.Name == persistence.DeletedName
		}
		if !follows { // a later deletion has covered the data, or a repair has removed the deletion
			return nil
		}
		for _, err := range l.kind.Journal.Replay(ctx, r.id, r.to, r.to) {
			left = true
			return err
		}
		if l.kind.Snapshots == nil {
			return nil
		}
		snapshot, err := l.kind.Snapshots.LoadSnapshot(ctx, r.id, r.to)
		left = snapshot.Seq > 0 || snapshot.Skipped > 0
		return err
	})
	if errors.Is(err, persistence.ErrCorrupt) { // one damaged entity must not delay the others
		return follows, nil
	}
	return left, err
}

// complete resumes the erasures of the given persistence ids without their entities, if the type allows that.
// It returns the ids for which it hasn't succeeded.
func (l *Ledger) complete(ids []string) (left []string) {
	if l.kind.Complete == nil {
		return ids
	}
	for _, id := range ids {
		var timedOut bool
		err := appends.Call(l.sys, func(ctx context.Context) error {
			defer func() { timedOut = ctx.Err() != nil }()
			return l.kind.Complete(ctx, id)
		})
		switch {
		case l.sys.Stopping() || timedOut || errors.Is(err, persistence.ErrUnavailable):
			return nil // the others would fail too, so they wait for the next pass
		case err != nil:
			left = append(left, id)
		}
	}
	return left
}

// wake starts the entities with the given persistence ids, so that they resume their erasures, and
// waits for them to recover. If an entity fails to start, the next pass tries again.
func (l *Ledger) wake(ids []string) {
	answered := make([]actor.Latch, len(ids))
	for i, id := range ids {
		answer := l.sys.Promise(sweepPause, func(any, error) { answered[i].Open() })
		if err := l.ref(strings.TrimPrefix(id, l.kind.Name+"/")).Offer(actor.Identify{}, answer.PID()); err != nil {
			answer.Fail(err)
		}
	}
	_ = appends.Call(l.sys, func(ctx context.Context) (err error) { // a slow entity must not delay the next page for long
		for i := 0; i < len(ids) && err == nil; i++ {
			err = l.sys.Wait(ctx, &answered[i])
		}
		return err
	})
}
