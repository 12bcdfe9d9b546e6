package reading

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/internal/local/states"
	"github.com/troupe-go/troupe/persistence"
)

// A checkpoint is a snapshot that a projection saves for itself when it evicts the state of a long history from memory. The entity's
// own snapshots don't suffice: there may be none, and they are near the end of a history that the projection may just have begun.

// checkpointAfter is how many events a state must have beyond its last snapshot to be worth a checkpoint.
const checkpointAfter = 100

// checkpoints are those of one projection. Each entity has at most one.
type checkpoints struct {
	store      persistence.SnapshotStore // nil: the projection keeps none
	projection string
}

// idOf returns the persistence id of an entity's checkpoint, which is part of the stored format. The digest bounds its length.
func (c checkpoints) idOf(persistenceID string) string {
	sum := sha256.Sum256([]byte(c.projection + "\x00" + persistenceID))
	return fmt.Sprintf("troupe.checkpoints/%x", sum[:16])
}

// load returns the checkpoint before the event seq, or a snapshot with Seq 0. A later checkpoint stems from before a rewind, when
// Evolve or the history may have been different, so load deletes it.
func (c checkpoints) load(ctx context.Context, persistenceID string, seq uint64) (persistence.Snapshot, error) {
	if c.store == nil {
		return persistence.Snapshot{}, nil
	}
	snap, err := c.store.LoadSnapshot(ctx, c.idOf(persistenceID), persistence.SeqMax)
	if errors.Is(err, persistence.ErrCorrupt) || err == nil && snap.Seq >= seq {
		return persistence.Snapshot{}, c.erase(ctx, persistenceID)
	}
	return snap, err
}

// save replaces the checkpoint of an entity.
func (c checkpoints) save(ctx context.Context, persistenceID string, snap persistence.Snapshot) error {
	snap.PersistenceID = c.idOf(persistenceID)
	if err := c.store.SaveSnapshot(ctx, snap); err != nil {
		return err
	}
	return c.store.DeleteSnapshots(ctx, snap.PersistenceID, 0, snap.Seq-1)
}

func (c checkpoints) erase(ctx context.Context, persistenceID string) error {
	if c.store == nil {
		return nil
	}
	return c.store.DeleteSnapshots(ctx, c.idOf(persistenceID), 0, persistence.SeqMax)
}

// isWorthSaving reports whether a cursor needs a checkpoint before it is evicted.
func (c checkpoints) isWorthSaving(cursor states.Cursor) bool {
	return c.store != nil && cursor.Replayed() >= checkpointAfter
}

// withCheckpoint is the snapshot store of an entity, as a cursor sees it if the checkpoint is among the snapshots.
type withCheckpoint struct {
	persistence.SnapshotStore // may be nil
	checkpoint                persistence.Snapshot
}

// LoadSnapshot implements [persistence.SnapshotStore].
func (s withCheckpoint) LoadSnapshot(ctx context.Context, id string, toSeq uint64) (snap persistence.Snapshot, err error) {
	if s.SnapshotStore != nil {
		snap, err = s.SnapshotStore.LoadSnapshot(ctx, id, toSeq)
	}
	if err == nil && s.checkpoint.Seq <= toSeq && s.checkpoint.Seq > snap.Seq {
		return s.checkpoint, nil
	}
	return snap, err
}
