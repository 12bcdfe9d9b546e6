package reminder

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/sqltable"
	"github.com/troupe-go/troupe/persistence"
)

// SQL keeps reminders in a PostgreSQL or SQLite database. If a PostgreSQL database also has the
// journal, they are in the journal's schema, in the table reminder, which the journal's migrations
// make. Elsewhere they are in the table troupe_reminder, which is created if it is missing. A SQL
// must not be copied.
//
// With SQLite, use another file than that of the journal, and let connections wait for locks
// (the parameter _pragma=busy_timeout(5000) of the driver modernc.org/sqlite).
type SQL struct {
	// DB is the database. It must stay open as long as reminders are in use.
	DB *sql.DB
	// Schema is the schema of the journal in PostgreSQL, see postgres.Config.Schema. Default:
	// "troupe", if there is one.
	Schema string

	table  sqltable.Table
	writer sqltable.Writer
}

// Times are Unix nanoseconds. The index has the slice, so that a worker finds its own
// reminders without looking at the rows of the others.
const (
	createTable = `CREATE TABLE troupe_reminder (
	kind     TEXT    NOT NULL,
	entity   TEXT    NOT NULL,
	name     TEXT    NOT NULL,
	slice    INTEGER NOT NULL,
	revision TEXT    NOT NULL,
	every_ns BIGINT  NOT NULL,
	type     TEXT    NOT NULL,
	payload  BYTEA,
	due_ns   BIGINT  NOT NULL,
	at_ns    BIGINT  NOT NULL,
	tries    INTEGER NOT NULL,
	PRIMARY KEY (kind, entity, name)
)`
	createIndex = "CREATE INDEX troupe_reminder_next ON troupe_reminder (kind, at_ns, slice)"

	insertRow = `INSERT INTO troupe_reminder (kind, entity, name, slice, revision, every_ns, type, payload, due_ns, at_ns, tries)
VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)
ON CONFLICT (kind, entity, name) DO UPDATE SET revision = excluded.revision, every_ns = excluded.every_ns, type = excluded.type,
	payload = excluded.payload, due_ns = excluded.due_ns, at_ns = excluded.at_ns, tries = excluded.tries`
	cancelRow  = "DELETE FROM troupe_reminder WHERE kind = $1 AND entity = $2 AND name = $3"
	selectRows = "SELECT entity, name, revision, every_ns, type, payload, due_ns, at_ns, tries FROM troupe_reminder WHERE kind = $1 AND "
	ofEntity   = selectRows + "entity = $2"
	first      = selectRows + "slice BETWEEN $2 AND $3 ORDER BY at_ns LIMIT $4"

	// What was delivered is in a list of values, because a statement for each reminder takes
	// many times as long.
	removeRows = `WITH was (entity, name, revision, due_ns) AS (VALUES %s)
DELETE FROM troupe_reminder WHERE kind = $1 AND (entity, name, revision, due_ns) IN (SELECT entity, name, revision, due_ns FROM was)`
	updateRows = `WITH was (entity, name, revision, due_ns, next_ns, at_ns, tries) AS (VALUES %s)
UPDATE troupe_reminder SET due_ns = was.next_ns, at_ns = was.at_ns, tries = was.tries FROM was
WHERE kind = $1 AND troupe_reminder.entity = was.entity AND troupe_reminder.name = was.name
	AND troupe_reminder.revision = was.revision AND troupe_reminder.due_ns = was.due_ns`
	rowsMax = 100 // in one statement
)

// Set implements [Store].
func (s *SQL) Set(ctx context.Context, kind string, r Record) error {
	insert, err := s.sql(ctx, insertRow)
	if err != nil {
		return err
	}
	_, err = s.writer.Exec(ctx, s.DB, insert, kind, r.Entity, r.Name, persistence.SliceOf(r.Entity), r.Revision,
		int64(r.Every), r.Type, r.Payload, r.Due.UnixNano(), r.At.UnixNano(), r.Tries)
	return err
}

// Cancel implements [Store].
func (s *SQL) Cancel(ctx context.Context, kind string, key Key) (bool, error) {
	cancel, err := s.sql(ctx, cancelRow)
	if err != nil {
		return false, err
	}
	rows, err := s.writer.Exec(ctx, s.DB, cancel, kind, key.Entity, key.Name)
	return rows > 0, err
}

// List implements [Store].
func (s *SQL) List(ctx context.Context, kind, entity string) ([]Record, error) {
	found, err := s.read(ctx, ofEntity, kind, entity)
	slices.SortFunc(found, func(a, b Record) int { return cmp.Compare(a.Name, b.Name) }) // databases differ in how they sort text
	return found, err
}

// Next implements [Store].
func (s *SQL) Next(ctx context.Context, kind string, in Slices, most int) ([]Record, error) {
	return s.read(ctx, first, kind, in.From, in.To, most)
}

func (s *SQL) read(ctx context.Context, query string, args ...any) (found []Record, err error) {
	query, err = s.sql(ctx, query)
	if err != nil {
		return nil, err
	}
	rows, err := s.DB.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var r Record
		var due, at int64
		if err := rows.Scan(&r.Entity, &r.Name, &r.Revision, &r.Every, &r.Type, &r.Payload, &due, &at, &r.Tries); err != nil {
			return nil, err
		}
		r.Due, r.At = time.Unix(0, due).UTC(), time.Unix(0, at).UTC()
		found = append(found, r)
	}
	return found, rows.Err()
}

// Update implements [Store]. One transaction stores all changes.
func (s *SQL) Update(ctx context.Context, kind string, changes []Change) error {
	remove, err := s.sql(ctx, removeRows)
	if err != nil {
		return err
	}
	update, err := s.sql(ctx, updateRows)
	if err != nil {
		return err
	}
	changes = slices.SortedFunc(slices.Values(changes), func(a, b Change) int { // so that two transactions don't wait for each other
		return cmp.Or(cmp.Compare(a.Entity, b.Entity), cmp.Compare(a.Name, b.Name))
	})
	var removed, updated [][]any
	for _, c := range changes {
		row := []any{c.Entity, c.Name, c.Revision, c.Due.UnixNano()}
		if c.Next == (Occurrence{}) {
			removed = append(removed, row)
		} else {
			updated = append(updated, append(row, c.Next.Due.UnixNano(), c.Next.At.UnixNano(), c.Next.Tries))
		}
	}
	return s.writer.Transact(ctx, s.DB, sqltable.Options{}, func(tx *sql.Tx) error {
		return errors.Join(execAll(ctx, tx, remove, kind, removed), execAll(ctx, tx, update, kind, updated))
	})
}

// execAll executes a statement with a list of values, in several parts if it is long.
func execAll(ctx context.Context, tx *sql.Tx, statement, kind string, rows [][]any) error {
	types := []string{"TEXT", "TEXT", "TEXT", "BIGINT", "BIGINT", "BIGINT", "INTEGER"}
	for some := range slices.Chunk(rows, rowsMax) {
		var list strings.Builder
		args := []any{kind}
		for i, row := range some {
			for j, value := range row {
				args = append(args, value)
				before := ", "
				switch {
				case j == 0 && i == 0:
					before = "("
				case j == 0:
					before = "), ("
				}
				fmt.Fprintf(&list, "%sCAST($%d AS %s)", before, len(args), types[j])
			}
		}
		if _, err := tx.ExecContext(ctx, fmt.Sprintf(statement, list.String()+")"), args...); err != nil {
			return err
		}
	}
	return nil
}

// sql returns a statement with the table's name. It makes the table if it is missing.
func (s *SQL) sql(ctx context.Context, statement string) (string, error) {
	name, err := s.table.Find(ctx, s.DB, s.Schema, "reminder", createTable, createIndex)
	return strings.ReplaceAll(statement, "troupe_reminder", name), err
}
