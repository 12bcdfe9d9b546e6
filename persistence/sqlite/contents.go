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

// Names of the tables that Troupe keeps in a [companion] file. labelTable holds the file's label:
// the id of the journal that the file belongs to.
const (
	labelTable     = "troupe_journal"
	remindersTable = "troupe_reminder"
	ownersTable    = "troupe_reminder_owner"
	offsetsTable   = "troupe_projection"
)

// hasProgress is an SQL condition on the offsets table. It is true for a projection that has
// advanced or is paused, and false for one that has only created its row.
const hasProgress = "tx <> 0 OR nr <> 0 OR paused"

// isBookkeeping reports whether table holds only metadata of Troupe or SQLite, whose rows don't
// count as stored data.
func isBookkeeping(table string) bool {
	return table == labelTable || table == ownersTable || strings.HasPrefix(table, "sqlite_")
}

// contents is the result of inspecting a [companion] file, one of the additional databases next to
// a journal. The zero value describes a missing file.
type contents struct {
	exists bool
	blank  bool // the file exists and has size 0
	// journal is the id of the journal that the file belongs to, or empty if that is unknown.
	journal string
	// labelled is true if the file records its journal's id in the table troupe_journal. Otherwise
	// the id can only be inferred from rows that an earlier release wrote.
	labelled bool
	// opened is true if a node has used the file, and false if an operator has only prepared it.
	opened bool
	// hasSchema is true if the file has a table or a view other than troupe_journal.
	hasSchema bool
	// stored is true if the file contains any data. reminders and offsets are true if that includes
	// reminders or projection offsets, respectively.
	stored, reminders, offsets bool
}

// foreign reports whether the file is known to belong to a journal other than id.
func (f contents) foreign(id string) bool { return f.journal != "" && f.journal != id }

// hasLog reports whether the write-ahead log of a file has any pages.
func hasLog(path string) bool {
	target, err := filepath.EvalSymlinks(path) // SQLite keeps the log next to the link's target
	if err != nil {
		return false
	}
	return hasContents(target + "-wal")
}

// withLog returns a data source name for reading the existing database at path, including its
// write-ahead log. If there is a log, the connection is read-only, so that it can't checkpoint a
// log that may belong to a different database. Otherwise it is read-write, so that it rolls back an
// interrupted transaction and leaves no -wal and -shm files behind.
func withLog(path string, cfg Config) string {
	if hasLog(path) {
		return dsn(path, cfg.waiting()) + "&mode=ro"
	}
	return existingDSN(path, cfg.waiting())
}

// withoutLog returns a data source name for reading the database at path while ignoring its
// write-ahead log. Reads may fail if another process uses the file.
func withoutLog(path string) string { return dsn(path) + "&immutable=1" }

// peek opens the database with the given data source name, calls read, and closes the database.
func peek[T any](name string, read func(*sql.DB) (T, error)) (T, error) {
	db, err := openDB(name)
	if err != nil {
		var none T
		return none, err
	}
	found, err := read(db)
	return found, errors.Join(err, db.Close())
}

// errStaleLog is returned if a database file was restored, but the -wal file of the database that
// it replaced is still there.
var errStaleLog = fmt.Errorf("%w: the -wal file beside it belongs to another journal, and is probably left over from before a restore; "+
	"remove the -wal and -shm files of all restored files", persistence.ErrCorrupt)

// checkLog returns an error if the log at path has no database (see [checkOrphanedLog]), or belongs
// to a different journal than the database file does. Call it before creating the file or opening
// it for writing, or SQLite would delete that log or copy it into the file.
func checkLog(path string, cfg Config) error {
	if err := checkOrphanedLog(path); err != nil || !hasLog(path) {
		return err
	}
	readID := func(db *sql.DB) (id string, err error) {
		err = db.QueryRow("SELECT id FROM journal").Scan(&id)
		return id, err
	}
	// Without an id there is nothing to compare. If the file is damaged, opening it reports that
	// later.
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

// inspect examines c, one of the additional database files next to the journal, without changing
// it. id is the id of the journal that the file should belong to.
func (j journalFile) inspect(c companion, id string) (f contents, err error) {
	path := j.path + c.suffix
	defer func() {
		if err != nil {
			err = fmt.Errorf("open %s: %w", path, err)
		}
	}()
	exists, err := checkPath(path)
	// Most layouts don't use the ".runtime.db" file, and then leave its log alone if it is missing.
	if err == nil && (exists || c != runtimeFile()) {
		err = checkOrphanedLog(path)
	}
	if err != nil || !exists {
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

// hasSchema reports whether a database has a table or a view other than SQLite's own tables and
// troupe_journal, which only holds the journal's id.
func hasSchema(q querier) (found bool, err error) {
	const query = "SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE name <> '" + labelTable + "' AND name NOT GLOB 'sqlite_*')"
	err = q.QueryRowContext(context.Background(), query).Scan(&found)
	return found, err
}

// namedJournals returns the journal ids mentioned in a file's tables of reminder owners and
// projection offsets, to infer where a file without a troupe_journal table belongs. If the file has
// data (stored) and only projections mention a journal, it returns nothing: a projection may read
// any journal, and validates its own offset.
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

// texts runs a query that selects one text column, and returns the values.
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

// labelSQL returns SQL that labels a file as belonging to the journal id. Nodes pass the file's
// suffix. SQL that is shown to an operator has an empty suffix, which marks the file as not yet
// opened by a node.
func labelSQL(id, suffix string) string {
	return fmt.Sprintf("DROP TABLE IF EXISTS %[1]s; CREATE TABLE %[1]s AS SELECT '%s' AS id, '%s' AS file", labelTable, strings.ReplaceAll(id, "'", "''"), suffix)
}

// label marks db, one of the extra database files kept next to a journal, as belonging to the
// journal with the given id. It stores id in the table troupe_journal, and reports whether the file
// has this label afterwards. c specifies which of the files db is.
//
// If foreign is true, the file belonged to another journal and must have no data. label then also
// deletes that journal's bookkeeping rows.
//
// If inUse is true, the file for the application's tables stays unlabelled while it has no tables,
// because some programs and migration tools create their tables only in an empty database.
func label(db *sql.DB, c companion, id string, foreign, inUse bool) (labelled bool, err error) {
	staysEmpty := inUse && c == applicationFile()
	// Check with a read first. Merely taking the write lock can make another node's transaction
	// fail.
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

// labelFits checks, without writing, the table troupe_journal, which records the journal that a
// database file belongs to. fits is true if [label] has nothing to change; labelled then reports
// whether the table exists. If staysEmpty is set, a file that has no other tables is expected to
// have no troupe_journal either.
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
