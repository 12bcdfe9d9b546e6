package reminder

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/internal/storage/sqltable"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder/internal/core"
)

// SQL is a [Store] in a PostgreSQL or SQLite database. If the journal is in the same PostgreSQL
// database, reminders are stored in the table "reminder" in the journal's schema, which the
// journal's migrations create. Otherwise they are stored in the table "troupe_reminder", which is
// created if it is missing. A SQL must not be copied.
//
// Set Journal if you can. If neither Journal nor Schema is set, only a journal in the schema
// "troupe" is found, and a [Service] refuses a database in which the user may write to several
// journals. A Service also returns an error if its reminders belong to another journal, or are
// split between the two tables; docs/operate/stored-data.md shows how to move them.
//
// With SQLite, use the pool of sqlite.Driver.OpenRuntimeDB. If you open your own pool, use a
// different file from the journal's, and make its connections wait for locks (the parameter
// _pragma=busy_timeout(5000) of the driver modernc.org/sqlite).
type SQL struct {
	// DB is the database. It must stay open as long as reminders are in use.
	DB *sql.DB
	// Journal is the store of the entities' events, such as a *postgres.Store. Its ID selects the
	// table, so that applications with different journals don't mix their reminders. If two
	// journals would share reminders of one kind in the same table, calls for the second journal
	// fail.
	Journal interface{ ID() string }
	// Schema names the journal's schema in PostgreSQL, for a program that can't provide Journal. If
	// both are set, Schema takes precedence.
	Schema string

	tables      atomic.Pointer[map[string]string] // cached table name for each kind of reminder
	own, owners sqltable.Table
	writer      sqltable.Writer
}

// SQL statements for the reminder table. Times are stored as Unix nanoseconds. The index includes
// the slice, so that a worker finds its own reminders without reading other workers' rows.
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
	cancelRow = "DELETE FROM troupe_reminder WHERE kind = $1 AND entity = $2 AND name = $3"

	// selectRows is a format string. Its arguments are the SQL expression for the payload and the
	// rest of the WHERE clause.
	selectRows  = "SELECT entity, name, revision, every_ns, type, %s, coalesce(length(payload), 0), due_ns, at_ns, tries FROM troupe_reminder WHERE kind = $1 AND %s"
	ofEntity    = "entity = $2"
	byName      = "entity = $2 AND name IN ($3, $4)"
	first       = "slice BETWEEN $2 AND $3 ORDER BY at_ns LIMIT $4"
	firstWithin = "slice BETWEEN $2 AND $3 AND at_ns BETWEEN $5 AND $6 ORDER BY at_ns LIMIT $4"
)

// Set implements [Store].
func (s *SQL) Set(ctx context.Context, kind string, r Record) error {
	insert, err := s.sql(ctx, kind, insertRow)
	if err != nil {
		return err
	}
	_, err = s.writer.Exec(ctx, s.DB, insert, kind, r.Entity, r.Name, persistence.SliceOf(r.Entity), r.Revision,
		int64(r.Every), r.Type, r.Payload, r.Due.UnixNano(), r.At.UnixNano(), r.Tries)
	return err
}

// Cancel implements [Store].
func (s *SQL) Cancel(ctx context.Context, kind string, key Key) (bool, error) {
	cancel, err := s.sql(ctx, kind, cancelRow)
	if err != nil {
		return false, err
	}
	rows, err := s.writer.Exec(ctx, s.DB, cancel, kind, key.Entity, key.Name)
	return rows > 0, err
}

// List implements [Store].
func (s *SQL) List(ctx context.Context, kind, entity string) ([]Record, error) {
	found, err := s.records(ctx, ofEntity, kind, entity)
	slices.SortFunc(found, func(a, b Record) int { return cmp.Compare(a.Name, b.Name) }) // databases differ in how they sort text
	return found, err
}

// Next implements [Store].
func (s *SQL) Next(ctx context.Context, kind string, in Slices, most int) ([]Record, error) {
	return s.records(ctx, first, kind, in.From, in.To, most)
}

// get reads up to two records of key.Entity in one query: those named key.Name and other.
func (s *SQL) get(ctx context.Context, kind string, key Key, other string) ([]Record, error) {
	return s.records(ctx, byName, kind, key.Entity, key.Name, other)
}

// partials is like Next, but reads only the first maxPayloadPrefix bytes of each payload. Most
// reminders that a worker reads aren't due yet or are already being delivered, so their values
// aren't needed. It skips the reminders outside the period.
func (s *SQL) partials(ctx context.Context, kind string, in Slices, within core.Period, most int) ([]partialRecord, error) {
	prefix := fmt.Sprintf("substr(payload, 1, %d)", maxPayloadPrefix)
	if within == (core.Period{}) {
		return s.read(ctx, prefix, first, kind, in.From, in.To, most)
	}
	return s.read(ctx, prefix, firstWithin, kind, in.From, in.To, most, within.From.UnixNano(), within.To.UnixNano())
}

func (s *SQL) records(ctx context.Context, condition, kind string, args ...any) (found []Record, err error) {
	partials, err := s.read(ctx, "payload", condition, kind, args...)
	for _, h := range partials {
		found = append(found, h.Record)
	}
	return found, err
}

func (s *SQL) read(ctx context.Context, payload, condition, kind string, args ...any) (found []partialRecord, err error) {
	query, err := s.sql(ctx, kind, fmt.Sprintf(selectRows, payload, condition))
	if err != nil {
		return nil, err
	}
	rows, err := s.DB.QueryContext(ctx, query, append([]any{kind}, args...)...)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var h partialRecord
		var due, at int64
		if err := rows.Scan(&h.Entity, &h.Name, &h.Revision, &h.Every, &h.Type, &h.Payload, &h.size, &due, &at, &h.Tries); err != nil {
			return nil, err
		}
		h.Due, h.At = time.Unix(0, due).UTC(), time.Unix(0, at).UTC()
		found = append(found, h)
	}
	return found, rows.Err()
}
