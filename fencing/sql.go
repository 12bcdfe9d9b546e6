package fencing

import (
	"context"
	"database/sql"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/sqltable"
	"github.com/troupe-go/troupe/persistence"
)

// SQL makes transactions in a PostgreSQL or SQLite database conditional on an epoch. It
// keeps a guard row for each name in the table troupe_fence, which is created if it is
// missing. The guarded tables need no change.
//
// A SQL is safe for concurrent use and must not be copied.
type SQL struct {
	// DB is the database. It must stay open as long as the SQL is in use.
	DB *sql.DB
	// System publishes each refusal as an event of type [Refused]. If it is nil, refusals
	// are only counted.
	System *actor.System
	// IdleTimeout is how long a transaction may wait for its next statement before PostgreSQL
	// aborts it. Without this limit, an owner that is frozen in the middle of a transaction would
	// block its successor. Default 10 s. SQLite has no such limit: a frozen process that holds the
	// file's lock blocks all other processes.
	IdleTimeout time.Duration
	// Schema is the schema of the table in PostgreSQL, such as that of the journal. Applications
	// that share a database need different schemas. Default: the search path, or "troupe" for a
	// user who may not create tables there.
	Schema string

	refused atomic.Uint64
	table   sqltable.Table
	writer  sqltable.Writer
}

const (
	fenceTable = `CREATE TABLE troupe_fence (
	name  TEXT PRIMARY KEY,
	fence TEXT NOT NULL
)`
	// claimRow stores an epoch in a resource's guard row. It affects no row if the stored epoch is
	// newer. The row stays locked until the transaction ends.
	claimRow = `INSERT INTO %s (name, fence) VALUES ($1, $2)
		ON CONFLICT (name) DO UPDATE SET fence = excluded.fence WHERE troupe_fence.fence <= excluded.fence`
	// claimAttempts limits how often a transaction begins again because a concurrent one has written
	// the guard row, which is an error under REPEATABLE READ and SERIALIZABLE.
	claimAttempts = 100
)

// InTransaction records epoch for the named resource and calls write, in one transaction that it
// then commits. If a newer epoch is already recorded, it returns a [Refused] instead. If write
// returns an error, the transaction is rolled back, so epoch isn't recorded either. If the commit
// returns an error, the writes may or may not be stored.
//
// write must use only tx, and must neither commit nor roll back. The transaction has the database's
// default isolation level.
func (s *SQL) InTransaction(ctx context.Context, name string, epoch actor.Epoch, write func(tx *sql.Tx) error) error {
	return s.transact(ctx, name, epoch, sqltable.Options{IdleTimeout: s.IdleTimeout, KeepIsolation: true}, write)
}

// Claim records epoch for the named resource, so that transactions with older epochs are refused.
// It waits for their open transactions to finish, so a former owner can't change data that the
// caller reads after Claim.
func (s *SQL) Claim(ctx context.Context, name string, epoch actor.Epoch) error {
	return s.transact(ctx, name, epoch, sqltable.Options{IdleTimeout: s.IdleTimeout}, func(*sql.Tx) error { return nil })
}

func (s *SQL) transact(ctx context.Context, name string, epoch actor.Epoch, opt sqltable.Options, write func(tx *sql.Tx) error) error {
	if s.IdleTimeout < 0 {
		return fmt.Errorf("IdleTimeout is %v; choose a positive one, or 0 for the default", s.IdleTimeout)
	}
	table, err := s.table.Place(ctx, &s.writer, s.DB, s.Schema, "troupe_fence", fenceTable)
	if err != nil {
		return err
	}
	for attempt := 1; ; attempt++ {
		var newest actor.Epoch
		claimed := false
		err := s.writer.Transact(ctx, s.DB, opt, func(tx *sql.Tx) (err error) {
			if newest, err = claim(ctx, tx, table, name, epoch); err != nil {
				return fmt.Errorf("claim %s: %w", name, err)
			}
			if epoch.Older(newest) {
				return persistence.ErrFenced
			}
			claimed = true
			return write(tx)
		})
		if epoch.Older(newest) { // publish only after the rollback, because subscribers may block
			return refuse(&s.refused, s.System, Refused{Name: name, Epoch: epoch, Newest: newest})
		}
		// Retry only if write hasn't run, so that it is never called twice.
		if claimed || !sqltable.SerializationFailure(err) || attempt == claimAttempts {
			return err
		}
	}
}

// Refusals returns how many calls were refused because their epoch was too old.
func (s *SQL) Refusals() uint64 { return s.refused.Load() }

// claim stores epoch in the guard row of name, unless the row holds a newer epoch. It returns the
// epoch that the row holds afterwards.
func claim(ctx context.Context, tx *sql.Tx, table, name string, epoch actor.Epoch) (actor.Epoch, error) {
	done, err := tx.ExecContext(ctx, fmt.Sprintf(claimRow, table), name, Token(epoch))
	if err != nil {
		return actor.Epoch{}, err
	}
	if rows, err := done.RowsAffected(); err != nil || rows > 0 {
		return epoch, err
	}
	var fence string
	if err := tx.QueryRowContext(ctx, "SELECT fence FROM "+table+" WHERE name = $1", name).Scan(&fence); err != nil {
		return actor.Epoch{}, err
	}
	return parseToken(fence)
}
