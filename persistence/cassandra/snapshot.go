package cassandra

import (
	"context"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// CQL statements for snapshots. A snapshot is stored in its id's partition, so that one conditional
// write can check the epoch and save it. The payload of a large snapshot is stored separately in
// chunks; the columns offset_commit and offset_index then hold the key of those chunks (see
// [upload]).
const (
	saveSnapshotCQL = `UPDATE @history SET offset_commit = ?, offset_index = ?, epoch = ?, name = ?, time = ?, payload = ?, size = ?, checksum = ?
		WHERE id = ? AND section = 1 AND seq = ?`
	loadSnapshotCQL = `SELECT seq, offset_commit, offset_index, epoch, name, time, payload, size, checksum FROM @history
		WHERE id = ? AND section = 1 AND seq <= ? ORDER BY section DESC, seq DESC LIMIT 1`
	deleteSnapshotsCQL = `DELETE FROM @history WHERE id = ? AND section = 1 AND seq >= ? AND seq <= ?`
	reviseCQL          = `UPDATE @history SET revision = ?, provisional = 0 WHERE id = ? IF fence = ? AND revision = ?`
	reviseNewCQL       = `UPDATE @history SET revision = 1, highest = 0, fence = ?, settled = 0 WHERE id = ? IF fence = null`
)

// SaveSnapshot implements [persistence.SnapshotStore]. If a snapshot of more than 256 KiB is
// deleted while it is being saved, its row may stay without its payload; a load skips that row.
func (s *Store) SaveSnapshot(ctx context.Context, snap persistence.Snapshot) error {
	return annotate("save snapshot", s.saveSnapshot(ctx, snap))
}

func (s *Store) saveSnapshot(ctx context.Context, snap persistence.Snapshot) error {
	if err := snap.Check(); err != nil {
		return err
	}
	row := snapshotRow{Snapshot: snap, size: len(snap.Payload), checksum: int32(snap.Checksum())}
	if len(snap.Payload) > chunkBytes {
		var err error
		if row.upload, err = s.upload(ctx, snap); err != nil {
			return err
		}
		row.Payload = nil
	}
	err := s.change(ctx, snap.PersistenceID, func() error { return s.writeSnapshot(ctx, row) })
	if err != nil && row.upload != (upload{}) {
		s.abandon(ctx, row.upload, err)
	}
	return err
}

// snapshotRow is a snapshot's row in the history table. For a large snapshot, upload identifies the
// separate chunks that hold the payload.
type snapshotRow struct {
	persistence.Snapshot
	upload   upload
	size     int
	checksum int32
}

func (s *Store) writeSnapshot(ctx context.Context, row snapshotRow) error {
	id := row.PersistenceID
	save := cql.New(saveSnapshotCQL, int64(row.upload.time), int64(row.upload.log), encodeEpoch(row.Epoch), row.Name, encodeTime(row.Time),
		notNull(row.Payload), row.size, row.checksum, id, int64(row.Seq))
	return s.changeSnapshots(ctx, id, func(h tickets.Head) error {
		_, err := h.Claim(id, row.Epoch)
		return err
	}, save)
}

// changeSnapshots executes statements that save or delete snapshots of id, unless permit returns an
// error for the id's head. The write checks and increments the head's revision, so a delayed
// attempt can't undo a later call.
func (s *Store) changeSnapshots(ctx context.Context, id string, permit func(tickets.Head) error, statements ...cql.Statement) error {
	read := s.readHead
	return s.swapUntilApplied(id, func() (cql.Outcome, error) {
		h, err := read(ctx, id)
		read = s.readHeadSerially
		if err == nil {
			err = permit(h)
		}
		if err != nil {
			return 0, err
		}
		fence := encodeEpoch(h.Fence)
		guard := cql.New(reviseNewCQL, fence, id)
		if h.Exists {
			guard = cql.New(reviseCQL, int64(h.Revision+1), id, fence, nullIfZero(h.Revision))
		}
		return s.db.Swap(ctx, append([]cql.Statement{guard}, statements...)...)
	})
}

// LoadSnapshot implements [persistence.SnapshotStore].
func (s *Store) LoadSnapshot(ctx context.Context, id string, toSeq uint64) (persistence.Snapshot, error) {
	if err := persistence.CheckID(id); err != nil {
		return persistence.Snapshot{}, annotate("load snapshot", err)
	}
	for skipped := 0; ; skipped++ {
		row, err := s.readSnapshot(ctx, id, min(toSeq, persistence.SeqMax))
		switch {
		case err != nil:
			return persistence.Snapshot{}, annotate("load snapshot", err)
		case row.Seq == 0:
			return persistence.Snapshot{Skipped: skipped}, nil
		case row.Checksum() == uint32(row.checksum):
			row.Skipped = skipped
			return row.Snapshot, nil
		}
		toSeq = row.Seq - 1
	}
}

// readSnapshot returns the newest snapshot of id whose sequence number is at most toSeq. It doesn't
// verify the checksum.
func (s *Store) readSnapshot(ctx context.Context, id string, toSeq uint64) (row snapshotRow, err error) {
	var uploaded, log, nanoseconds int64
	var epoch []byte
	_, err = s.db.Get(ctx, cql.New(loadSnapshotCQL, id, int64(toSeq)), &row.Seq, &uploaded, &log, &epoch, &row.Name, &nanoseconds, &row.Payload, &row.size, &row.checksum)
	row.PersistenceID, row.Time, row.Payload = id, decodeTime(nanoseconds), nilIfEmpty(row.Payload)
	row.Epoch, _ = decodeEpoch(epoch) // the checksum covers the epoch
	if err == nil && uploaded != 0 {
		row.Payload, err = s.download(ctx, upload{tickets.Time(uploaded), tickets.Log(log)}, row.size)
	}
	return row, err
}

// DeleteSnapshots implements [persistence.SnapshotStore].
func (s *Store) DeleteSnapshots(ctx context.Context, id string, fromSeq, toSeq uint64) error {
	toSeq = min(toSeq, persistence.SeqMax)
	return annotate("delete snapshots", s.change(ctx, id, func() error {
		if fromSeq > toSeq {
			return nil
		}
		return s.deleteSnapshots(ctx, id, fromSeq, toSeq)
	}))
}

// deleteSnapshots deletes the snapshots of id in a range of sequence numbers. It deletes their rows
// before their payload chunks, so that a failure can't leave a snapshot without its payload.
func (s *Store) deleteSnapshots(ctx context.Context, id string, fromSeq, toSeq uint64) error {
	anyHead, deletion := func(tickets.Head) error { return nil }, cql.New(deleteSnapshotsCQL, id, int64(fromSeq), int64(toSeq))
	if err := s.changeSnapshots(ctx, id, anyHead, deletion, cql.New(frontRowCQL, id)); err != nil {
		return err
	}
	return s.deleteUploads(ctx, id, fromSeq, toSeq)
}
