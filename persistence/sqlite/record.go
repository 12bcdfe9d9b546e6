package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
)

// companion is a file with tables beside a journal.
type companion struct {
	suffix  string
	bit     int64 // in the journal's record
	content string
}

func applicationFile() companion {
	return companion{".tables.db", 1, "the application's tables, and perhaps reminders and the progress of projections"}
}

func runtimeFile() companion {
	return companion{".runtime.db", 2, "reminders, the timers of sagas and the progress of projections"}
}

// layout says which file has the reminders and offsets. The values are stored.
type layout string

const (
	layoutNew     layout = "new"     // not chosen yet, and no earlier release has written to the journal
	layoutOld     layout = "old"     // not chosen yet
	layoutJournal layout = "journal" // the journal's own file
	layoutTables  layout = "tables"  // the application's file, as in release 0.3
	layoutRuntime layout = "runtime" // a third file, as in release 0.4
)

// layoutVersion is the migration that adds the record. A journal with layoutJournal has this number in its version
// table, so that earlier releases, which would look for reminders and offsets in another file, refuse the journal.
const layoutVersion = 4

// record is what a journal knows about its companions.
type record struct {
	id     string // of the journal
	layout layout
	// stored has the bits of the companions that name the journal, and in which something was stored.
	stored int64
	// expected has the bits of the companions in which something may be stored. It is the journal's user_version,
	// in which release 0.4 sets the bit of each companion that it opens, and which that release checks.
	expected int64
}

// needs reports whether the loss of a companion may be a loss of data.
func (r record) needs(c companion) bool { return (r.stored|r.expected)&c.bit != 0 }

// errNoRecord is the error for a file that Open hasn't migrated.
var errNoRecord = errors.New("the journal has no table layout")

// readRecord returns the record. With errNoRecord, it returns what a journal of an earlier release knows.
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

// updateRecord calls change while it has the journal's write lock, and stores the changed record.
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
