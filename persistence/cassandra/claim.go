package cassandra

import (
	"context"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
	"github.com/troupe-go/troupe/persistence/storekit"
)

const (
	// claimCQL writes a new epoch to the head. It also raises the settled column to the current
	// time, so that this process's earlier appends that are in doubt can no longer succeed.
	claimCQL = `UPDATE @history SET fence = ?, settled = ?, provisional = 0 WHERE id = ? IF fence <= ? AND settled < ?`
	// fenceCQL writes a new epoch to the head, like claimCQL. It is used instead if the head's
	// settled column is already late enough to block this process's earlier appends. Unlike that of
	// claimCQL, its condition still holds if a former owner appends concurrently.
	fenceCQL      = `UPDATE @history SET fence = ?, provisional = 0 WHERE id = ? IF fence <= ? AND settled >= ?`
	removeHeadCQL = `DELETE highest, fence, settled, provisional FROM @history WHERE id = ? IF provisional = ? AND highest = 0`
)

// Claim implements [persistence.Journal].
func (s *Store) Claim(ctx context.Context, id string, epoch actor.Epoch) (highest uint64, err error) {
	err = s.change(ctx, id, func() (err error) {
		highest, err = s.claim(ctx, id, epoch)
		return err
	})
	return highest, annotate("claim", err)
}

func (s *Store) claim(ctx context.Context, id string, epoch actor.Epoch) (uint64, error) {
	if err := s.journal.raiseStamp(ctx, epoch.Cluster); err != nil {
		return 0, err
	}
	h, err := s.readHead(ctx, id)
	now := s.announcer.now()
	for range maxSwaps {
		if err == nil {
			_, err = h.Claim(id, epoch)
		}
		if err != nil {
			return 0, err
		}
		outcome, failure := s.db.Swap(ctx, claimOf(id, epoch, h, now))
		switch {
		case failure != nil:
			return 0, cql.Harmless(ctx, failure)
		case outcome != cql.Applied:
			h, err = s.readHeadSerially(ctx, id)
		case h.Exists:
			// Read the head again: the former owner may have appended before the new epoch was
			// written.
			h, err = s.readHead(ctx, id)
			return h.Highest, err
		default:
			storekit.OnRelease(ctx, func() { s.release(release{id, now}) })
			return 0, nil
		}
	}
	return 0, errContended("the head of " + id)
}

func claimOf(id string, epoch actor.Epoch, h tickets.Head, now tickets.Time) cql.Statement {
	fence, at := encodeEpoch(epoch), int64(now)
	switch {
	case !h.Exists:
		return cql.New(createHeadCQL, fence, at, at, id)
	case h.Settled < now:
		return cql.New(claimCQL, fence, at, id, fence, at)
	}
	return cql.New(fenceCQL, fence, id, fence, at)
}

// confirm implements an append without events. It fails if epoch is fenced, and claims id if epoch
// is newer than the stored one.
func (s *Store) confirm(ctx context.Context, id string, epoch actor.Epoch) error {
	h, err := s.readHeadSerially(ctx, id)
	if err == nil && h.Fence != epoch {
		_, err = s.claim(ctx, id, epoch)
	}
	return err
}

const (
	// maxReleases is the capacity of the queue of unused heads to remove. If the queue is full,
	// further heads are left in place, which only costs space.
	maxReleases = 1 << 14
	releasers   = 4
)

// release is a request to remove a head that a claim has created, because the actor has stopped
// without storing anything.
type release struct {
	id    string
	claim tickets.Time
}

func (s *Store) release(r release) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return
	}
	select {
	case s.releases <- r:
	default:
	}
}

// removeReleased deletes the head rows of persistence ids that were claimed and then released
// without a write. It reads those ids from s.releases until the store is closed. Each deletion is
// conditional, so a head that has been used since the claim is kept.
func (s *Store) removeReleased() {
	ctx := context.Background() // Close interrupts the statements by closing the session
	for r := range s.releases {
		unlock, _ := s.locks.lock(ctx, r.id)
		_, _ = s.db.Swap(ctx, cql.New(removeHeadCQL, r.id, int64(r.claim))) // after a failure the head stays
		unlock()
	}
}
