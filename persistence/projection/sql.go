package projection

import (
	"context"
	"database/sql"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/sqltable"
	"github.com/troupe-go/troupe/persistence"
)

// Epochs are stored as text that sorts in their order.
const (
	createTable = `CREATE TABLE troupe_projection (
	name   VARCHAR(255) PRIMARY KEY,
	tx     BIGINT       NOT NULL,
	nr     BIGINT       NOT NULL,
	paused BOOLEAN      NOT NULL,
	fence  VARCHAR(48)  NOT NULL
)`
	claimRow = `INSERT INTO troupe_projection (name, tx, nr, paused, fence) VALUES ($1, 0, 0, FALSE, $2)
		ON CONFLICT (name) DO UPDATE SET fence = excluded.fence WHERE troupe_projection.fence <= excluded.fence`
	selectRow = "SELECT tx, nr, paused, fence FROM troupe_projection WHERE name = $1"
	updateRow = `UPDATE troupe_projection SET tx = $1, nr = $2, paused = $3
		WHERE name = $4 AND fence <= $5 AND tx = $6 AND nr = $7 AND paused = $8`
	selectFence = "SELECT fence FROM troupe_projection WHERE name = $1"
)

// InTransaction returns a target in a PostgreSQL or SQLite database. handle writes in a
// transaction that also stores the projection's progress, so each event takes effect
// exactly once. [SQLOffsets] says where the progress is. handle must neither commit nor roll
// back.
func InTransaction(db *sql.DB, handle func(ctx context.Context, tx *sql.Tx, events []Event) error) Target {
	return (&SQLOffsets{DB: db}).InTransaction(handle)
}

// InTransaction is the function [InTransaction] for a journal in another schema.
func (o *SQLOffsets) InTransaction(handle func(ctx context.Context, tx *sql.Tx, events []Event) error) Target {
	return inTransaction{o, handle}
}

type inTransaction struct {
	*SQLOffsets
	handle func(ctx context.Context, tx *sql.Tx, events []Event) error
}

// Apply implements [Target].
func (t inTransaction) Apply(ctx context.Context, name string, epoch actor.Epoch, events []Event, from, to Progress) error {
	table, err := t.find(ctx)
	if err != nil {
		return err
	}
	return t.writer.Transact(ctx, t.DB, sqltable.Options{KeepIsolation: true}, func(tx *sql.Tx) error {
		// The progress is saved first, because this locks the row: an older instance that is
		// still running has either committed, or finds itself shut out.
		if err := table.save(ctx, tx, name, epoch, from, to); err != nil {
			return err
		}
		return t.handle(ctx, tx, events)
	})
}

// SQLOffsets stores the progress of projections in a PostgreSQL or SQLite database. If a
// PostgreSQL database also has the journal, it is in the journal's schema, in the table
// projection, which the journal's migrations make. Elsewhere it is in the table
// troupe_projection, which is created if it is missing. A SQLOffsets must not be copied.
type SQLOffsets struct {
	// DB is the database. It must stay open as long as projections use it.
	DB *sql.DB
	// Schema is the schema of the journal in PostgreSQL, see postgres.Config.Schema. Default:
	// "troupe", if there is one.
	Schema string

	table  sqltable.Table
	writer sqltable.Writer
}

// progressTable is the name of the table.
type progressTable string

func (t progressTable) sql(statement string) string {
	return strings.ReplaceAll(statement, "troupe_projection", string(t))
}

func (o *SQLOffsets) find(ctx context.Context) (progressTable, error) {
	name, err := o.table.Find(ctx, o.DB, o.Schema, "projection", createTable)
	return progressTable(name), err
}

// Claim implements [Offsets].
func (o *SQLOffsets) Claim(ctx context.Context, name string, epoch actor.Epoch) (p Progress, err error) {
	table, err := o.find(ctx)
	if err != nil {
		return p, err
	}
	fence := sortable(epoch)
	if _, err = o.writer.Exec(ctx, o.DB, table.sql(claimRow), name, fence); err != nil {
		return p, err
	}
	var commit, index int64
	var now string
	err = o.DB.QueryRowContext(ctx, table.sql(selectRow), name).Scan(&commit, &index, &p.Paused, &now)
	if err == nil && now > fence {
		return p, fenced(name, epoch)
	}
	p.Offset = persistence.Offset{Commit: uint64(commit), Index: uint64(index)}
	return p, err
}

// Save implements [Offsets].
func (o *SQLOffsets) Save(ctx context.Context, name string, epoch actor.Epoch, from, to Progress) error {
	table, err := o.find(ctx)
	if err != nil {
		return err
	}
	return o.writer.Transact(ctx, o.DB, sqltable.Options{}, func(tx *sql.Tx) error { return table.save(ctx, tx, name, epoch, from, to) })
}

func (t progressTable) save(ctx context.Context, db *sql.Tx, name string, epoch actor.Epoch, from, to Progress) error {
	done, err := db.ExecContext(ctx, t.sql(updateRow),
		int64(to.Offset.Commit), int64(to.Offset.Index), to.Paused, name, sortable(epoch),
		int64(from.Offset.Commit), int64(from.Offset.Index), from.Paused)
	if err != nil {
		return err
	}
	if rows, err := done.RowsAffected(); err != nil || rows == 1 {
		return err
	}
	var fence string
	if err := db.QueryRowContext(ctx, t.sql(selectFence), name).Scan(&fence); err != nil {
		return err
	}
	if fence > sortable(epoch) {
		return fenced(name, epoch)
	}
	return changed(name, from)
}

func sortable(e actor.Epoch) string {
	return fmt.Sprintf("%016x%016x%016x", e.Cluster, e.Node, e.Count)
}
