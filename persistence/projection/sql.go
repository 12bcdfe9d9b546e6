package projection

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/sqltable"
	"github.com/troupe-go/troupe/persistence"
)

// SQL statements for the progress table. [progressTable.sql] substitutes the table's real name. The
// fence column holds an epoch, as text that sorts in epoch order.
const (
	createTable = `CREATE TABLE troupe_projection (
	name   VARCHAR(255) PRIMARY KEY,
	tx     BIGINT       NOT NULL,
	nr     BIGINT       NOT NULL,
	paused BOOLEAN      NOT NULL,
	fence  VARCHAR(48)  NOT NULL,
	source TEXT
)`
	claimRow = `INSERT INTO troupe_projection AS p (name, tx, nr, paused, fence) VALUES ($1, 0, 0, FALSE, $2)
		ON CONFLICT (name) DO UPDATE SET fence = excluded.fence WHERE p.fence <= excluded.fence`
	selectRows = "SELECT name, tx, nr, paused, fence, {source} FROM troupe_projection WHERE "
	ofName     = "name = $1"
	ofFamily   = "substr(name, 1, length(CAST($1 AS TEXT))) = $1"
	updateRow  = `UPDATE troupe_projection SET tx = $1, nr = $2, paused = $3{set source}
		WHERE name = $4 AND fence <= $5 AND tx = $6 AND nr = $7 AND paused = $8`
	updateSource = "UPDATE troupe_projection SET source = $1 WHERE name = $2 AND fence <= $3"
)

// InTransaction returns a target in a PostgreSQL or SQLite database. handle writes in a transaction
// that also stores the projection's progress, so each event takes effect exactly once. handle must
// neither commit nor roll back. See [SQLOffsets] for the table that holds the progress.
func InTransaction(db *sql.DB, handle func(ctx context.Context, tx *sql.Tx, events []Event) error) Target {
	return (&SQLOffsets{DB: db}).InTransaction(handle)
}

// InTransaction is like the function [InTransaction], but uses the database and schema of o.
func (o *SQLOffsets) InTransaction(handle func(ctx context.Context, tx *sql.Tx, events []Event) error) Target {
	return inTransaction{o, handle}
}

type inTransaction struct {
	*SQLOffsets
	handle func(ctx context.Context, tx *sql.Tx, events []Event) error
}

func (t inTransaction) Apply(ctx context.Context, name string, epoch actor.Epoch, events []Event, from, to Progress) error {
	table, err := t.tableOf(ctx, name)
	if err != nil {
		return asStoreError(err)
	}
	interrupted, committing := true, false // a failure before the handler runs is never an event's fault
	err = t.writer.Transact(ctx, t.DB, sqltable.Options{KeepIsolation: true}, func(tx *sql.Tx) error {
		// Save the progress first, because that locks the row. An older instance that is still
		// running has then either committed already, or fails before it calls its handler.
		if err := table.save(ctx, tx, name, epoch, from, to); err != nil {
			return err
		}
		err := t.handle(ctx, tx, events)
		interrupted, committing = err != nil && sqltable.Interrupted(ctx, tx, err), err == nil
		return err
	})
	if interrupted || committing && sqltable.CommitInterrupted(err) {
		return asStoreError(err)
	}
	return err
}

// SQLOffsets stores the progress of projections in a PostgreSQL or SQLite database. If the
// projection's journal is in the same PostgreSQL database, a new projection uses the table
// "projection" in the journal's schema, which the journal's migrations create. Otherwise it uses
// the table "troupe_projection", which is created if it is missing. Existing progress is never
// moved to another table. A SQLOffsets must not be copied.
type SQLOffsets struct {
	// DB is the database. It must stay open as long as projections use it.
	DB *sql.DB
	// Schema is the PostgreSQL schema whose table "projection" holds the progress; see
	// postgres.Config.Schema. Default: that of the projection's journal.
	Schema string

	table  sqltable.Table
	writer sqltable.Writer
	// located maps each claimed projection name to its progressTable. It is a pointer so that
	// SQLOffsets stays comparable.
	located atomic.Pointer[sync.Map]
}

// tables returns the map from claimed projection names to their progressTable, and creates it on
// first use.
func (o *SQLOffsets) tables() *sync.Map {
	if o.located.Load() == nil {
		o.located.CompareAndSwap(nil, new(sync.Map))
	}
	return o.located.Load()
}

// Claim implements [Offsets].
func (o *SQLOffsets) Claim(ctx context.Context, name string, epoch actor.Epoch) (Progress, error) {
	c, fence := callOf(ctx), sortable(epoch)
	table, err := o.locate(ctx, name)
	if err != nil {
		return Progress{}, err
	}
	r, err := table.row(ctx, o.DB, name)
	if err != nil {
		return Progress{}, err
	}
	if r.fence > fence {
		return Progress{}, replacedError{fenced(name, epoch), parseSortable(r.fence)}
	}
	type store struct {
		db    *sql.DB
		table string
	}
	source, err := c.checkRecord(ctx, store{o.DB, table.name}, name, r.record, func() (map[string]record, error) {
		all := map[string]record{}
		return all, table.each(ctx, o.DB, ofFamily, c.whole, func(name string, r row) { all[name] = r.record })
	})
	if err != nil {
		return Progress{}, err
	}
	err = o.writer.Transact(ctx, o.DB, sqltable.Options{}, func(tx *sql.Tx) (err error) {
		if _, err = tx.ExecContext(ctx, table.sql(claimRow), name, fence); err != nil {
			return err
		}
		// Read the row again: another instance may have saved progress or claimed it since the
		// first read.
		if r, err = table.row(ctx, tx, name); err != nil {
			return err
		}
		if r.fence > fence {
			return replacedError{fenced(name, epoch), parseSortable(r.fence)}
		}
		return table.bind(ctx, tx, name, epoch, source)
	})
	if err != nil {
		return Progress{}, err
	}
	c.table = table
	o.tables().Store(name, table)
	return r.progress, nil
}

// Save implements [Offsets].
func (o *SQLOffsets) Save(ctx context.Context, name string, epoch actor.Epoch, from, to Progress) error {
	table, err := o.tableOf(ctx, name)
	if err != nil {
		return err
	}
	query, args := table.update(ctx, name, epoch, from, to)
	// Normally one round trip is enough. If no row matched, the transaction below finds out why.
	if rows, err := o.writer.Exec(ctx, o.DB, query, args...); err != nil || rows == 1 {
		return err
	}
	return o.writer.Transact(ctx, o.DB, sqltable.Options{}, func(tx *sql.Tx) error { return table.save(ctx, tx, name, epoch, from, to) })
}

type querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
}

// row is one projection's row in the progress table. It is zero if the row doesn't exist.
type row struct {
	record
	fence  string
	exists bool
}

func (t progressTable) row(ctx context.Context, db querier, name string) (found row, err error) {
	err = t.each(ctx, db, ofName, name, func(_ string, r row) { found = r })
	return found, err
}

// each calls f for every row that matches the SQL condition, in which $1 is bound to arg.
func (t progressTable) each(ctx context.Context, db querier, condition, arg string, f func(name string, r row)) (err error) {
	rows, err := db.QueryContext(ctx, t.sql(selectRows+condition), arg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var name string
		var commit, index int64
		r := row{exists: true}
		if err := rows.Scan(&name, &commit, &index, &r.progress.Paused, &r.fence, &r.source); err != nil {
			return err
		}
		r.progress.Offset = persistence.Offset{Commit: uint64(commit), Index: uint64(index)}
		f(name, r)
	}
	return rows.Err()
}

// bind stores source, which identifies the journal, filter and number of parts for which the
// progress is valid, in the named projection's row. It does nothing if source is empty, or if the
// table is from an earlier release and lacks that column.
func (t progressTable) bind(ctx context.Context, tx *sql.Tx, name string, epoch actor.Epoch, source string) (err error) {
	if source != "" && t.hasSource {
		_, err = tx.ExecContext(ctx, t.sql(updateSource), source, name, sortable(epoch))
	}
	return err
}

// update returns the SQL statement that replaces the progress from with to, unless epoch is fenced.
// The statement also sets the source column if the [call] in ctx has a new value for it.
func (t progressTable) update(ctx context.Context, name string, epoch actor.Epoch, from, to Progress) (query string, args []any) {
	args = []any{int64(to.Offset.Commit), int64(to.Offset.Index), to.Paused, name, sortable(epoch),
		int64(from.Offset.Commit), int64(from.Offset.Index), from.Paused}
	set := ""
	if source := callOf(ctx).recorded(); source != "" && t.hasSource {
		set, args = ", source = $9", append(args, source)
	}
	return t.sql(strings.Replace(updateRow, "{set source}", set, 1)), args
}

func (t progressTable) save(ctx context.Context, tx *sql.Tx, name string, epoch actor.Epoch, from, to Progress) error {
	query, args := t.update(ctx, name, epoch, from, to)
	done, err := tx.ExecContext(ctx, query, args...)
	if err != nil {
		return err
	}
	if rows, err := done.RowsAffected(); err != nil || rows == 1 {
		return err
	}
	switch r, err := t.row(ctx, tx, name); {
	case err != nil:
		return err
	case r.fence > sortable(epoch):
		return fenced(name, epoch)
	}
	return changed(name, from)
}

func sortable(e actor.Epoch) string {
	return fmt.Sprintf("%016x%016x%016x", e.Cluster, e.Node, e.Count)
}

// parseSortable decodes an epoch from the fixed-width hexadecimal text that the function sortable
// produces. It returns the zero epoch if s is malformed.
func parseSortable(s string) (e actor.Epoch) {
	if _, err := fmt.Sscanf(s, "%16x%16x%16x", &e.Cluster, &e.Node, &e.Count); err != nil {
		return actor.Epoch{}
	}
	return e
}
