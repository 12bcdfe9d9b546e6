package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/persistence"
)

// Tables that Troupe keeps in a companion.
const (
	labelTable     = "troupe_journal"
	remindersTable = "troupe_reminder"
	ownersTable    = "troupe_reminder_owner"
	offsetsTable   = "troupe_projection"
)

// hasProgress is the condition for an offset that is more than the claim of a projection.
const hasProgress = "tx <> 0 OR nr <> 0 OR paused"

// isBookkeeping reports whether a node writes to a table without storing anything.
func isBookkeeping(table string) bool {
	return table == labelTable || table == ownersTable || strings.HasPrefix(table, "sqlite_")
}

// contents is what was observed in a companion. It is zero for a missing file.
type contents struct {
	exists bool
	blank  bool // the file has no bytes
	// journal is the journal that the file belongs to; empty if the file doesn't tell.
	journal string
	// labelled says that journal is from the file's label, and not from the rows of an earlier release.
	labelled bool
	// opened says that a node has used the file, as opposed to an operator who has prepared it.
	opened bool
	// hasSchema says that the file has a table or a view besides the label.
	hasSchema bool
	// stored says that the file has data, of which reminders and offsets are two kinds.
	stored, reminders, offsets bool
}

// foreign reports whether the file belongs to another journal than that with this id.
func (f contents) foreign(id string) bool { return f.journal != "" && f.journal != id }

// hasLog reports whether the write-ahead log of a file has any pages.
func hasLog(path string) bool {
	target, err := filepath.EvalSymlinks(path) // SQLite keeps the log there
	if err != nil {
		return false
	}
	info, err := os.Stat(target + "-wal")
	return err == nil && info.Size() > 0
}

// withLog returns the driver's name for reading an existing file. The connection never copies a log into the
// file, because the log may be that of another file. Without a log, a connection that may write is better: it
// rolls an interrupted transaction back, and leaves no -wal and -shm files behind.
func withLog(path string, cfg Config) string {
	if hasLog(path) {
		return dsn(path, cfg.waiting()) + "&mode=ro"
	}
	return dsn(path, cfg.waiting()) + "&mode=rw"
}

// withoutLog returns the driver's name for reading a file as if it had no write-ahead log. Reads may fail
// if another process uses the file.
func withoutLog(path string) string { return dsn(path) + "&immutable=1" }

// peek returns what read finds in the database with the driver's name.
func peek[T any](name string, read func(*sql.DB) (T, error)) (T, error) {
	db, err := sql.Open("sqlite", name)
	if err != nil {
		var none T
		return none, err
	}
	found, err := read(db)
	return found, errors.Join(err, db.Close())
}

// errStaleLog is the error for a file that was restored beside the log of the file that it has replaced.
var errStaleLog = fmt.Errorf("%w: the -wal file beside it belongs to another journal, and is probably left over from before a restore; "+
	"remove the -wal and -shm files of all restored files", persistence.ErrCorrupt)

// checkLog refuses a journal whose log is that of another journal, before SQLite copies the log over the journal.
func checkLog(path string, cfg Config) error {
	if !hasLog(path) {
		return nil
	}
	readID := func(db *sql.DB) (id string, err error) {
		err = db.QueryRow("SELECT id FROM journal").Scan(&id)
		return id, err
	}
	// Without an id there is nothing to compare. If the file is damaged, opening it says so.
	inFile, _ := peek(withoutLog(path), readID)
	if inFile == "" {
		return nil
	}
	inLog, _ := peek(withLog(path, cfg), readID)
	if inLog != "" && inLog != inFile {
		return errStaleLog
	}
	return nil
}

// inspect looks into a companion of the journal with this id, and changes nothing.
func (j journalFile) inspect(c companion, id string) (f contents, err error) {
	path := j.path + c.suffix
	defer func() {
		if err != nil {
			err = fmt.Errorf("open %s: %w", path, err)
		}
	}()
	if exists, err := checkPath(path); err != nil || !exists {
		return contents{}, err
	}
	if info, err := os.Stat(path); err != nil || info.Size() == 0 {
		return contents{exists: true, blank: true}, err
	}
	read := func(db *sql.DB) (contents, error) {
		tx, err := db.Begin() // another node may write or remove the label meanwhile
		if err != nil {
			return contents{}, err
		}
		defer func() { _ = tx.Rollback() }() // nothing was written
		return readContents(tx, c, id)
	}
	err = retryWhileBusy(j.cfg.busyTimeout(), nil, func() (err error) {
		f, err = peek(withLog(path, j.cfg), read)
		return err
	})
	if err != nil || !f.foreign(id) || !hasLog(path) {
		return f, explain("", err)
	}
	if beneath, err := peek(withoutLog(path), read); err == nil && beneath.stored && !beneath.foreign(id) {
		return f, errStaleLog
	}
	return f, nil
}

func readContents(tx *sql.Tx, c companion, id string) (contents, error) {
	f := contents{exists: true}
	tables, err := texts(tx, "SELECT name FROM sqlite_schema WHERE type = 'table' AND rootpage > 0") // a virtual table has no page
	if err != nil {
		return f, err
	}
	if f.hasSchema, err = hasSchema(tx); err != nil {
		return f, err
	}
	for _, table := range slices.DeleteFunc(slices.Clone(tables), isBookkeeping) {
		rows := `SELECT 1 FROM "` + strings.ReplaceAll(table, `"`, `""`) + `"`
		if table == offsetsTable {
			rows += " WHERE " + hasProgress
		}
		var found bool
		if err := tx.QueryRow("SELECT EXISTS (" + rows + ")").Scan(&found); err != nil {
			return f, err
		}
		f.stored = f.stored || found
		f.reminders = f.reminders || found && table == remindersTable
		f.offsets = f.offsets || found && table == offsetsTable
	}
	if slices.Contains(tables, labelTable) {
		err := tx.QueryRow("SELECT id, file = ? FROM "+labelTable, c.suffix).Scan(&f.journal, &f.opened)
		if !errors.Is(err, sql.ErrNoRows) {
			f.labelled = true
			return f, err
		}
	}
	// Every release turns the write-ahead log on, and the sqlite3 shell doesn't.
	if err := tx.QueryRow("SELECT journal_mode = 'wal' FROM pragma_journal_mode").Scan(&f.opened); err != nil {
		return f, err
	}
	named, err := namedJournals(tx, tables, f.stored)
	if len(named) > 0 && !slices.Contains(named, id) {
		f.journal = named[0]
	}
	return f, err
}

// hasSchema reports whether a file has a table or a view besides the label and SQLite's own tables.
func hasSchema(q querier) (found bool, err error) {
	const query = "SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE name <> '" + labelTable + "' AND name NOT GLOB 'sqlite_*')"
	err = q.QueryRowContext(context.Background(), query).Scan(&found)
	return found, err
}

// namedJournals returns the journals that the rows of a file without a label belong to. A projection may
// read any journal, and checks its own progress, so projections alone never disown a file that has data.
func namedJournals(tx *sql.Tx, tables []string, stored bool) (named []string, err error) {
	if slices.Contains(tables, ownersTable) {
		if named, err = texts(tx, "SELECT journal FROM "+ownersTable); err != nil {
			return nil, err
		}
	}
	columns, err := texts(tx, "SELECT name FROM pragma_table_info('"+offsetsTable+"')")
	if err != nil || !slices.Contains(columns, "source") || stored && len(named) == 0 {
		return named, err
	}
	sources, err := texts(tx, "SELECT id FROM (SELECT iif(json_valid(source), source ->> 'journal', NULL) AS id FROM "+offsetsTable+") WHERE id <> ''")
	return append(named, sources...), err
}

// texts returns the only column of a query's rows.
func texts(q querier, query string) (all []string, err error) {
	rows, err := q.QueryContext(context.Background(), query)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var text string
		if err := rows.Scan(&text); err != nil {
			return nil, err
		}
		all = append(all, text)
	}
	return all, rows.Err()
}

// labelSQL returns the statements that make a file name a journal. suffix is empty unless a node runs them.
func labelSQL(id, suffix string) string {
	return fmt.Sprintf("DROP TABLE IF EXISTS %[1]s; CREATE TABLE %[1]s AS SELECT '%s' AS id, '%s' AS file", labelTable, strings.ReplaceAll(id, "'", "''"), suffix)
}

// label makes a companion name the journal with this id, and reports whether the file has a label afterwards. A file of another
// journal, which must have no data, also loses that journal's claims. While the application's file is in use and has no
// schema, it has no label either, because programs and migration tools create their tables only in an empty database.
func label(db *sql.DB, c companion, id string, foreign, inUse bool) (labelled bool, err error) {
	staysEmpty := inUse && c == applicationFile()
	// Even a write lock that changes nothing can fail a transaction of another node.
	if labelled, fits := labelFits(db, c, id, staysEmpty); fits && !foreign {
		return labelled, nil
	}
	tx, err := db.Begin()
	if err != nil {
		return false, err
	}
	defer func() { _ = tx.Rollback() }() // without effect after a commit
	tables, err := texts(tx, "SELECT name FROM sqlite_schema")
	if err != nil {
		return false, err
	}
	used, err := hasSchema(tx)
	if err != nil {
		return false, err
	}
	labelled = used || !staysEmpty
	statements := "DROP TABLE IF EXISTS " + labelTable
	if labelled {
		statements = labelSQL(id, c.suffix)
	}
	if foreign && slices.Contains(tables, ownersTable) {
		statements += "; DELETE FROM " + ownersTable + " WHERE journal NOT IN (SELECT id FROM " + labelTable + ")"
	}
	if foreign && slices.Contains(tables, offsetsTable) {
		statements += "; DELETE FROM " + offsetsTable + " WHERE NOT (" + hasProgress + ") AND coalesce(instr(source, (SELECT id FROM " + labelTable + ")), 0) = 0"
	}
	if _, err := tx.Exec(statements); err != nil {
		return false, err
	}
	if err := tx.Commit(); err != nil {
		return false, err
	}
	return labelled, nil
}

// labelFits reports whether label has nothing to change, and if so, whether the file has a label. It only reads.
func labelFits(db *sql.DB, c companion, id string, staysEmpty bool) (labelled, fits bool) {
	used, err := hasSchema(db)
	if err != nil {
		return false, false
	}
	if staysEmpty && !used {
		err = db.QueryRow("SELECT count(*) = 0 FROM sqlite_schema WHERE name = ?", labelTable).Scan(&fits)
		return false, err == nil && fits
	}
	err = db.QueryRow("SELECT id = ? AND file = ? FROM "+labelTable, id, c.suffix).Scan(&fits)
	return true, err == nil && fits
}
