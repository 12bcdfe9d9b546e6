package reading

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/internal/base/secret"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/persistence"
)

// A checkpoint is a snapshot of an entity that a projection saves for its own use, to avoid
// replaying a long history. The entity's own snapshots aren't enough: there may be none, and they
// are near the end of the history, while the projection may still be near its start.
//
// Checkpoints are encrypted with a key that exists only in the memory of the running projection, so
// they become unreadable when it stops. As a result, deleting an entity doesn't require finding the
// checkpoints of removed projections, and a new release never uses a state that an older Evolve
// computed.

// checkpointAfter is the number of events that must have been replayed since the last snapshot
// before a projection saves the state as a checkpoint.
const checkpointAfter = 100

// checkpoints saves and loads the private snapshots of one running projection. There is at most one
// for each entity.
type checkpoints struct {
	store      persistence.SnapshotStore // where checkpoints are saved; nil disables them
	projection string
	cipher     cipher.AEAD // encrypts checkpoints; nil until the first one is saved
}

// idOf returns the persistence id of an entity's checkpoint. The digest bounds its length.
func (c *checkpoints) idOf(persistenceID string) string {
	sum := sha256.Sum256([]byte(c.projection + "\x00" + persistenceID))
	return fmt.Sprintf("troupe.checkpoints/%x", sum[:16])
}

// checkpoint is the decrypted form of an entity's state that a projection has saved for its own
// use, to avoid replaying a long history. Its Seq is 0 if no state was saved.
type checkpoint struct {
	persistence.Snapshot
	// basis is the fingerprint of the last event in the checkpoint's state. It is stored in front
	// of the payload.
	basis states.Fingerprint
}

// load returns the entity's checkpoint, a saved copy of its state, if that state precedes the event
// seq. Otherwise it returns the zero value.
//
// A checkpoint at or after seq is left over from before the projection was rewound. The entity's
// events may have changed since then, so load deletes that checkpoint. It also deletes an
// unreadable one.
func (c *checkpoints) load(ctx context.Context, persistenceID string, seq uint64) (saved checkpoint, err error) {
	if c.cipher == nil {
		return checkpoint{}, nil
	}
	saved.Snapshot, err = c.store.LoadSnapshot(ctx, c.idOf(persistenceID), persistence.SeqMax)
	switch {
	case err != nil && !errors.Is(err, persistence.ErrCorrupt):
		return checkpoint{}, err
	case err == nil && saved.Seq == 0:
		return checkpoint{}, nil
	}
	plain, errOpen := c.cipher.Open(nil, nil, saved.Payload, nil)
	basisBytes, errBasis := binary.Decode(plain, binary.BigEndian, &saved.basis)
	if errOpen != nil || errBasis != nil || saved.Seq >= seq {
		return checkpoint{}, c.erase(ctx, persistenceID)
	}
	saved.Payload = plain[basisBytes:]
	return saved, nil
}

// save encrypts and stores snap as the projection's private snapshot of an entity, replacing any
// earlier one. basis is the fingerprint of the last event that snap includes.
func (c *checkpoints) save(ctx context.Context, persistenceID string, snap persistence.Snapshot, basis states.Fingerprint) error {
	plain, err := binary.Append(nil, binary.BigEndian, basis)
	if err != nil {
		return err
	}
	if c.cipher == nil {
		if c.cipher, err = newCipher(); err != nil {
			return err
		}
	}
	if err := c.erase(ctx, persistenceID); err != nil {
		return err
	}
	snap.PersistenceID, snap.Payload = c.idOf(persistenceID), c.cipher.Seal(nil, nil, append(plain, snap.Payload...), nil)
	return c.store.SaveSnapshot(ctx, snap)
}

func newCipher() (cipher.AEAD, error) {
	var key [32]byte
	// Read never fails. The key doesn't affect control flow, so it needn't be derived from a
	// simulation's seed.
	_, _ = secret.Numbers(0, "").Read(key[:])
	block, err := aes.NewCipher(key[:])
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

func (c *checkpoints) erase(ctx context.Context, persistenceID string) error {
	if c.cipher == nil {
		return nil
	}
	return c.store.DeleteSnapshots(ctx, c.idOf(persistenceID), 0, persistence.SeqMax)
}

// withCheckpoint wraps an entity's snapshot store, so that the projection's checkpoint appears as
// one more snapshot.
type withCheckpoint struct {
	persistence.SnapshotStore // the entity's own snapshots; nil if it has no such store
	checkpoint                checkpoint
	// cursor rebuilds the entity's state from this snapshot store and the journal.
	cursor states.Cursor
}

// LoadSnapshot implements [persistence.SnapshotStore].
func (s *withCheckpoint) LoadSnapshot(ctx context.Context, id string, toSeq uint64) (snap persistence.Snapshot, err error) {
	if s.SnapshotStore != nil {
		snap, err = s.SnapshotStore.LoadSnapshot(ctx, id, toSeq)
	}
	if err == nil && s.checkpoint.Seq <= toSeq && s.checkpoint.Seq > snap.Seq {
		// Check on every load that the journal still has the checkpoint's last event. The cursor
		// loads a snapshot whenever it rebuilds its state, so checking once wouldn't be enough.
		if stored, err := s.cursor.IsStored(ctx, s.checkpoint.basis); stored || err != nil {
			return s.checkpoint.Snapshot, err
		}
	}
	return snap, err
}
