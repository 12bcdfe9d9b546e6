package feed

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// saveEvery is how often a history that has changed is saved. After a crash, the stored progress may
	// be that much too old. That can stop a partition needlessly, but never hides a missing record.
	saveEvery = time.Minute
	// lastSaveTimeout limits how long a slow journal delays a rebalance or the feed's stop.
	lastSaveTimeout = 2 * time.Second
	// saveWorkers is how many histories a member saves at the same time.
	saveWorkers = 16
	// saveAttempts limits the attempts of one save if other owners keep writing the same history.
	saveAttempts = 3
)

// historyStore keeps the [history] of each of a feed's partitions in the journal of the feed's entities.
// A backup of that journal therefore holds the histories together with the positions that they describe.
type historyStore struct {
	sys            *actor.System
	notes          states.Notes // nil if the node doesn't know the entities' journal
	typeName, feed string
	isFailing      atomic.Bool // the latest save has failed
}

func newHistoryStore(sys *actor.System, typeName, feed string) *historyStore {
	notes, _ := states.NotesOf(sys, typeName)
	return &historyStore{sys: sys, notes: notes, typeName: typeName, feed: feed}
}

// exists reports whether there is a journal for the histories.
func (s *historyStore) exists() bool { return s.notes != nil }

// id returns the persistence id of the history of p. It must never change. The names of the feed and
// the topic are hashed, because together they may be too long for an id.
func (s *historyStore) id(p Partition) string {
	return fmt.Sprintf("%s%s/%x", journals.FeedsPrefix, s.typeName, logID(s.feed, p, ""))
}

// load returns the stored history of p, and its version. It treats a damaged history as missing, because
// the damage must not keep intact records from intact entities.
func (s *historyStore) load(ctx context.Context, p Partition) (_ history, version uint64, _ error) {
	note, err := s.notes.ReadNote(ctx, s.id(p))
	if err != nil || note.Version == 0 {
		return history{}, 0, err
	}
	h, err := decodeHistory(note.Payload)
	if err != nil {
		s.sys.Log().Warn().Str("feed", s.feed).Stringer("partition", p).Str("id", s.id(p)).
			Msg("the partition's history in the journal is damaged, and is replaced")
	}
	return h, note.Version, nil
}

// save merges h into the stored history of p.
func (s *historyStore) save(ctx context.Context, p Partition, h history) (err error) {
	for range saveAttempts {
		if err = s.trySave(ctx, p, h); !errors.Is(err, persistence.ErrConflict) {
			break
		}
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, actor.ErrStopped) { // the journal isn't at fault
		return err
	}
	switch wasFailing := s.isFailing.Swap(err != nil); {
	case err != nil && !wasFailing:
		s.sys.Log().Warn().Str("feed", s.feed).Stringer("partition", p).Err(err).Msg("the feed's history can't be stored; retrying")
	case err == nil && wasFailing:
		s.sys.Log().Info().Str("feed", s.feed).Msg("the feed's history can be stored again")
	}
	return err
}

func (s *historyStore) trySave(ctx context.Context, p Partition, h history) error {
	stored, version, err := s.load(ctx, p)
	if err != nil {
		return err
	}
	merged := h.merge(stored)
	if merged == stored {
		return nil
	}
	return s.notes.ReplaceNote(ctx, s.id(p), states.Note{Version: version + 1, Payload: merged.encode()})
}
