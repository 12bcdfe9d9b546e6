package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
)

// companion describes a database file that is kept next to a journal, at the journal's path plus a
// suffix. There are two: ".tables.db" for the application, and ".runtime.db" for reminders and
// projection offsets.
type companion struct {
	suffix string
	// bit represents this database file in record.stored and record.expected, the bit sets in which
	// a journal notes which of the files next to it have data.
	bit     int64
	content string
}

func applicationFile() companion {
	return companion{".tables.db", 1, "the application's tables, and perhaps reminders and the progress of projections"}
}

func runtimeFile() companion {
	return companion{".runtime.db", 2, "reminders, the timers of sagas and the progress of projections"}
}

// layout specifies which file holds the reminders and projection offsets. Its values are stored in
// the journal, so they must not change.
type layout string

const (
	layoutNew     layout = "new"     // no file chosen yet; no earlier release has written to the journal
	layoutOld     layout = "old"     // no file chosen yet; an earlier release has written to the journal
	layoutJournal layout = "journal" // reminders and offsets are in the journal's own file
	layoutTables  layout = "tables"  // reminders and offsets are in ".tables.db", as in release 0.3
	layoutRuntime layout = "runtime" // reminders and offsets are in ".runtime.db", as in release 0.4
)

// layoutVersion is the number of the migration that adds the layout table. A journal that holds its
// own reminders and offsets (layoutJournal) records this as its schema version. Earlier releases,
// which would look for them in another file, then refuse to open it.
const layoutVersion = 4

// record is the information that a journal stores about its [companion] files: which of them hold
// data, and where reminders and offsets are kept.
type record struct {
	id     string // the journal's unique id
	layout layout
	// stored is a bit set of the companion files that have held data and are labelled with the
	// journal's id.
	stored int64
	// expected is a bit set of the companion files that may hold data, and so must exist. It is
	// stored as the journal's user_version, where release 0.4 has already set the bit of each file that
	// it opened.
	expected int64
}

// needs reports whether c, one of the additional database files next to the journal, may hold data,
// so that its absence is an error.
func (r record) needs(c companion) bool { return (r.stored|r.expected)&c.bit != 0 }

// errNoRecord is returned for a journal that has no layout table, because Open hasn't migrated it
// yet.
var errNoRecord = errors.New("the journal has no table layout")

// readRecord reads the information that a journal stores about the additional database files next
// to it. For a journal without the table "layout", it returns errNoRecord together with the fields
// that earlier releases stored.
func readRecord(ctx context.Context, q querier) (record, error) {
	r := record{layout: layoutOld}
	tables, err := texts(q, "SELECT name FROM sqlite_schema WHERE type = 'table'")
	if err == nil && slices.Contains(tables, "journal") {
		err = q.QueryRowContext(ctx, "SELECT id, user_version FROM journal, pragma_user_version").Scan(&r.id, &r.expected)
	}
	if err != nil {
		return record{}, err
	}
	if !slices.Contains(tables, "layout") {
		return r, errNoRecord
	}
	err = q.QueryRowContext(ctx, "SELECT runtime, stored FROM layout").Scan(&r.layout, &r.stored)
	return r, err
}

func (r record) write(ctx context.Context, tx *sql.Tx) error {
	if _, err := tx.ExecContext(ctx, "UPDATE layout SET runtime = ?, stored = ?", r.layout, r.stored); err != nil {
		return err
	}
	if r.layout == layoutJournal {
		_, err := tx.ExecContext(ctx, "INSERT OR IGNORE INTO schema_version (version, name) VALUES (?, 'reminders and offsets in the journal')", layoutVersion)
		if err != nil {
			return err
		}
	}
	_, err := tx.ExecContext(ctx, fmt.Sprintf("PRAGMA user_version = %d", r.expected))
	return err
}

// updateRecord reads the information that the journal stores about the additional database files
// next to it, lets change modify it, and stores the result, all under the journal's write lock.
func (j journalFile) updateRecord(change func(r *record) error) (err error) {
	db, err := j.openPool()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	ctx := context.Background()
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return explain(j.path, lockedBy(j.path, err))
	}
	defer func() { _ = tx.Rollback() }() // without effect after a commit
	before, err := readRecord(ctx, tx)
	if err != nil {
		return explain(j.path, err)
	}
	after := before
	if err := change(&after); err != nil || after == before {
		return err
	}
	if err := after.write(ctx, tx); err != nil {
		return explain(j.path, err)
	}
	return explain(j.path, tx.Commit())
}
