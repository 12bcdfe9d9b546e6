package sqlite

import (
	"context"
	"database/sql"
	"errors"

	"github.com/troupe-go/troupe/cluster/lease"
)

// Leases returns a store for leases in the same file. It works until the Store is closed.
func (s *Store) Leases() lease.Store { return leases{s} }

type leases struct{ s *Store }

const (
	selectLeaseSQL = "SELECT version, owner, token, ttl FROM lease WHERE name = ?"
	insertLeaseSQL = "INSERT OR IGNORE INTO lease (name, version, owner, token, ttl) VALUES (?, ?, ?, ?, ?)"
	updateLeaseSQL = "UPDATE lease SET version = ?2, owner = ?3, token = ?4, ttl = ?5 WHERE name = ?1 AND version = ?6"
)

// Get implements [lease.Store].
func (l leases) Get(ctx context.Context, name string) (lease.Record, error) {
	if err := errors.Join(lease.ValidName(name), l.s.begin(ctx)); err != nil {
		return lease.Record{}, err
	}
	var r lease.Record
	var version, token int64
	err := l.s.readers.queryRow(ctx, selectLeaseSQL, name).Scan(&version, &r.Owner, &token, &r.TTL)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return lease.Record{}, nil
	case err != nil:
		return lease.Record{}, l.s.readError(ctx, err)
	}
	r.Version, r.Token = uint64(version), lease.Token(token)
	return r, nil
}

// Swap implements [lease.Store]. It is batched into one transaction with the store's other waiting
// writes.
func (l leases) Swap(ctx context.Context, name string, old, next lease.Record) error {
	if err := errors.Join(lease.ValidName(name), l.s.begin(ctx)); err != nil {
		return err
	}
	statement, args := insertLeaseSQL, []any{name, int64(next.Version), next.Owner, int64(next.Token), int64(next.TTL)}
	if old.Version > 0 {
		statement, args = updateLeaseSQL, append(args, int64(old.Version))
	}
	var changed int64 // the writer may set it after an error, but then it isn't read
	err := l.s.writer.queue.Do(ctx, 0, func(tx *transaction) error {
		// Not ctx: the transaction includes other callers' writes.
		result, err := tx.conn.ExecContext(context.Background(), statement, args...)
		if err == nil {
			changed, err = result.RowsAffected()
		}
		return err
	})
	if err == nil && changed == 0 {
		return lease.ErrChanged
	}
	return err
}
