package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/persistence"
)

// checkExclusive returns an error if any other connection has the file open. It finds out by
// reading in exclusive locking mode, which fails in that case.
func checkExclusive(path string) (err error) {
	db, err := openDB(existingDSN(path, "busy_timeout(0)", "locking_mode(EXCLUSIVE)"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	var tables int
	err = db.QueryRow("SELECT count(*) FROM sqlite_schema").Scan(&tables)
	if isBusy(err) {
		return fmt.Errorf("%w: other processes have the file open; stop them before you repair it", persistence.ErrUnavailable)
	}
	return explain("", err)
}

var errNoRepair = fmt.Errorf("%w: the journal wasn't opened for repairs; stop all nodes and set Config.Repair", persistence.ErrInvalid)

// ReadHead implements [persistence.Repairer].
func (s *Store) ReadHead(ctx context.Context, id string) (h persistence.Head, err error) {
	if err = persistence.CheckID(id); err == nil {
		err = s.begin(ctx)
	}
	var fence []byte
	if err == nil {
		err = s.readers.queryRow(ctx, "SELECT highest, deleted_to, fence FROM head WHERE id = ?", id).Scan(&h.Highest, &h.DeletedTo, &fence)
	}
	if errors.Is(err, sql.ErrNoRows) {
		return persistence.Head{}, nil
	}
	if err == nil {
		h.Fence, err = decodeEpoch(fence)
	}
	if err != nil {
		return persistence.Head{}, fmt.Errorf("read head: %w", s.readError(ctx, err))
	}
	return h, nil
}

// SetHead implements [persistence.Repairer].
func (s *Store) SetHead(ctx context.Context, id string, h persistence.Head) error {
	err := errNoRepair
	if s.repairs {
		err = s.write(ctx, id, 0, func(tx *transaction) error { return tx.setHead(id, h) })
	}
	if err != nil {
		return fmt.Errorf("set head: %w", err)
	}
	return nil
}

// setHead replaces the head of id with h. It deletes the events up to h.DeletedTo, and the events
// and snapshots after h.Highest. A zero h removes the head.
func (tx *transaction) setHead(id string, h persistence.Head) error {
	if err := tx.flush(); err != nil {
		return err
	}
	ctx := context.Background()
	var stored uint64
	err := tx.conn.QueryRowContext(ctx, `SELECT count(*) FROM event WHERE head = (SELECT key FROM head WHERE id = ?) AND seq > ? AND seq <= ?`,
		id, bounded(h.DeletedTo), bounded(h.Highest)).Scan(&stored)
	if err == nil {
		err = h.CheckStored(id, stored)
	}
	if err != nil {
		return err
	}
	delete(tx.heads, id)
	run := func(query string, args ...any) {
		if err == nil {
			_, err = tx.conn.ExecContext(ctx, query, args...)
		}
	}
	run(`DELETE FROM event WHERE head = (SELECT key FROM head WHERE id = ?) AND (seq <= ? OR seq > ?)`, id, bounded(h.DeletedTo), bounded(h.Highest))
	run(`DELETE FROM snapshot WHERE head = (SELECT key FROM head WHERE id = ?) AND seq > ?`, id, bounded(h.Highest))
	if h == (persistence.Head{}) {
		run(`DELETE FROM head WHERE id = ?`, id)
		return err
	}
	run(`INSERT INTO head (id, highest, deleted_to, fence) VALUES (?, ?, ?, ?)
		ON CONFLICT (id) DO UPDATE SET highest = excluded.highest, deleted_to = excluded.deleted_to, fence = excluded.fence`,
		id, bounded(h.Highest), bounded(h.DeletedTo), encodeEpoch(h.Fence))
	return err
}
