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
	"github.com/troupe-go/troupe/internal/local/states"
	"github.com/troupe-go/troupe/persistence"
)

// A checkpoint is a snapshot that a projection saves for itself, so that it needn't replay a long history again. The entity's own
// snapshots don't suffice: there may be none, and they are near the end of a history that the projection may just have begun.
//
// Checkpoints are encrypted with a key that only the running instance of the projection has. So no checkpoint outlives its instance in a
// readable form: an entity's deletion needn't find the checkpoints of a removed projection, and a new release never uses a state that
// an earlier Evolve has computed.

// checkpointAfter is how many events a state must have beyond its last snapshot to be worth a checkpoint.
const checkpointAfter = 100

// checkpoints are those of one instance of a projection. Each entity has at most one.
type checkpoints struct {
	store      persistence.SnapshotStore // nil: the projection keeps none
	projection string
	cipher     cipher.AEAD // nil until the first checkpoint is saved
}

// idOf returns the persistence id of an entity's checkpoint. The digest bounds its length.
func (c *checkpoints) idOf(persistenceID string) string {
	sum := sha256.Sum256([]byte(c.projection + "\x00" + persistenceID))
	return fmt.Sprintf("troupe.checkpoints/%x", sum[:16])
}

// checkpoint is a decrypted checkpoint. Its Seq is 0 if there is none.
type checkpoint struct {
	persistence.Snapshot
	basis states.Fingerprint // stored in front of the payload
}

// load returns the checkpoint before the event seq. A later checkpoint stems from before a rewind, when
// the history may have been different, so load deletes it.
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

// save replaces the checkpoint of an entity.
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
	_, _ = secret.Numbers(0, "").Read(key[:]) // never fails. No run depends on the key, so a simulation needs no seed for it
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

// withCheckpoint is the snapshot store of an entity, as a cursor sees it if the checkpoint is among the snapshots.
type withCheckpoint struct {
	persistence.SnapshotStore // may be nil
	checkpoint                checkpoint
	cursor                    states.Cursor // the cursor that reads this store
}

// LoadSnapshot implements [persistence.SnapshotStore].
func (s *withCheckpoint) LoadSnapshot(ctx context.Context, id string, toSeq uint64) (snap persistence.Snapshot, err error) {
	if s.SnapshotStore != nil {
		snap, err = s.SnapshotStore.LoadSnapshot(ctx, id, toSeq)
	}
	if err == nil && s.checkpoint.Seq <= toSeq && s.checkpoint.Seq > snap.Seq {
		// The cursor comes back here whenever it rebuilds its state, so one check wouldn't be enough.
		if stored, err := s.cursor.IsStored(ctx, s.checkpoint.basis); stored || err != nil {
			return s.checkpoint.Snapshot, err
		}
	}
	return snap, err
}
