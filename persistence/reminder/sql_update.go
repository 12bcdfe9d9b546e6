package reminder

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/internal/storage/sqltable"
	"github.com/troupe-go/troupe/persistence"
)

// SQL statements for [SQL.Update]. They take many changes as one VALUES list, because a separate
// statement for each reminder is many times slower.
const (
	withChanges = "WITH was (entity, name, revision, due_ns, next_ns, at_ns, tries) AS (VALUES {changes})"
	// changedRows joins each change with the row that has the same key, revision and due time.
	changedRows = `FROM was CROSS JOIN troupe_reminder r
	WHERE r.kind = $1 AND r.entity = was.entity AND r.name = was.name AND r.revision = was.revision AND r.due_ns = was.due_ns`
	withFree = withChanges + ", free AS (SELECT was.* " + changedRows + "{lock})\n"
	// skipLocked makes PostgreSQL skip rows that another transaction has locked. SQLite has no row
	// locks.
	skipLocked = " FOR UPDATE OF r SKIP LOCKED"

	removeRows = withFree + "DELETE FROM troupe_reminder WHERE kind = $1 AND (entity, name) IN (SELECT entity, name FROM free)"
	// updateRows applies the changes that keep their reminders. Its last condition is logically
	// redundant, but without it SQLite scans all reminders of the kind when there are many changes.
	updateRows = withFree + `UPDATE troupe_reminder AS t SET due_ns = free.next_ns, at_ns = free.at_ns, tries = free.tries FROM free
WHERE t.kind = $1 AND t.entity = free.entity AND t.name = free.name AND (t.entity, t.name) IN (SELECT entity, name FROM was)`
	// unchangedRows selects the rows whose changes haven't been applied, because the rows were
	// locked. A removal is encoded with tries = -1, so it differs from any row that still exists.
	unchangedRows = withChanges + " SELECT r.entity, r.name " + changedRows +
		" AND (r.due_ns, r.at_ns, r.tries) <> (was.next_ns, was.at_ns, was.tries)"

	maxRows = 100 // maximum number of changes in one statement
)

// lockedError reports that Update has stored all changes except those for keys, whose rows another
// transaction has locked.
type lockedError struct{ keys []Key }

// Error reports the number of locked reminders, and names the first.
func (e lockedError) Error() string {
	return fmt.Sprintf("%d reminders are locked by other transactions, such as %q of %q; try again", len(e.keys), e.keys[0].Name, e.keys[0].Entity)
}

func (lockedError) Unwrap() error { return persistence.ErrUnavailable }

type statement struct {
	text string
	args []any
}

// Update implements [Store]. One transaction stores all changes. In PostgreSQL it doesn't wait for
// rows that another transaction has locked: it stores the other changes, and returns an error that
// wraps persistence.ErrUnavailable.
func (s *SQL) Update(ctx context.Context, kind string, changes []Change) error {
	postgres, err := s.writer.Postgres(ctx, s.DB)
	if err != nil || len(changes) == 0 {
		return err
	}
	lock := ""
	if postgres {
		lock = skipLocked
	}
	var removed, updated []Change
	for _, c := range changes {
		if c.Next == (Occurrence{}) {
			removed = append(removed, c)
		} else {
			updated = append(updated, c)
		}
	}
	removes, err := s.statements(ctx, strings.Replace(removeRows, "{lock}", lock, 1), kind, removed)
	if err != nil {
		return err
	}
	updates, err := s.statements(ctx, strings.Replace(updateRows, "{lock}", lock, 1), kind, updated)
	if err != nil {
		return err
	}
	var rows int64
	if all := append(removes, updates...); len(all) == 1 { // one round trip instead of four
		rows, err = s.writer.Exec(ctx, s.DB, all[0].text, all[0].args...)
	} else {
		rows, err = s.transact(ctx, all)
	}
	if err != nil || !postgres || rows >= int64(len(changes)) {
		return err
	}
	return s.skipped(ctx, kind, changes)
}

// transact executes statements in one transaction, and returns the number of rows that they changed.
func (s *SQL) transact(ctx context.Context, all []statement) (rows int64, err error) {
	err = s.writer.Transact(ctx, s.DB, sqltable.Options{}, func(tx *sql.Tx) error {
		for _, one := range all {
			result, err := tx.ExecContext(ctx, one.text, one.args...)
			if err != nil {
				return err
			}
			n, err := result.RowsAffected()
			if err != nil {
				return err
			}
			rows += n
		}
		return nil
	})
	return rows, err
}

// skipped checks, after an update, whether any of the changes were skipped because their rows were
// locked. If so, it returns a lockedError with their keys.
func (s *SQL) skipped(ctx context.Context, kind string, changes []Change) error {
	queries, err := s.statements(ctx, unchangedRows, kind, changes)
	if err != nil {
		return err
	}
	var locked []Key
	for _, q := range queries {
		rows, err := s.DB.QueryContext(ctx, q.text, q.args...)
		if err != nil {
			return err
		}
		for err == nil && rows.Next() {
			var key Key
			err = rows.Scan(&key.Entity, &key.Name)
			locked = append(locked, key)
		}
		if err := errors.Join(err, rows.Err(), rows.Close()); err != nil {
			return err
		}
	}
	if len(locked) > 0 {
		return lockedError{locked}
	}
	return nil
}

// statements expands the {changes} placeholder in the SQL template text. It returns one statement
// for every maxRows changes.
func (s *SQL) statements(ctx context.Context, text, kind string, changes []Change) (all []statement, err error) {
	if text, err = s.sql(ctx, kind, text); err != nil {
		return nil, err
	}
	const row = "(CAST($%d AS TEXT), CAST($%d AS TEXT), CAST($%d AS TEXT), CAST($%d AS BIGINT), CAST($%d AS BIGINT), CAST($%d AS BIGINT), CAST($%d AS INTEGER))"
	for some := range slices.Chunk(changes, maxRows) {
		list, args := make([]string, len(some)), []any{kind}
		for i, c := range some {
			n := len(args)
			list[i] = fmt.Sprintf(row, n+1, n+2, n+3, n+4, n+5, n+6, n+7)
			args = append(args, c.Entity, c.Name, c.Revision, c.Due.UnixNano())
			if c.Next == (Occurrence{}) {
				args = append(args, 0, 0, -1)
			} else {
				args = append(args, c.Next.Due.UnixNano(), c.Next.At.UnixNano(), c.Next.Tries)
			}
		}
		all = append(all, statement{strings.Replace(text, "{changes}", strings.Join(list, ", "), 1), args})
	}
	return all, nil
}
