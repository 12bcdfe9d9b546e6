package sqlite

import (
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/troupe-go/troupe/persistence"
)

// OpenDB implements [persistence.Driver]. It opens the application's database, whose path is that
// of the journal with ".tables.db" appended. A new file is created with the journal's permissions.
//
// The driver stores the journal's id in the file's table troupe_journal. It adds that table only
// after the application has created one, so a new database looks empty. OpenDB fails if the file
// contains data of another journal, or is missing although data was stored in it.
func (d Driver) OpenDB(at persistence.Location) (*sql.DB, error) {
	j, exists, err := d.journalAt(at)
	if err != nil {
		return nil, err
	}
	if !exists {
		return j.openUnbound(applicationFile())
	}
	var s survey
	err = j.migrateAndUpdateRecord(func(r *record) (err error) {
		if s, err = j.surveyTables(*r); err != nil {
			return err
		}
		r.observe(applicationFile(), s.tables)
		s.record = *r
		return j.create(applicationFile())
	})
	if err != nil {
		return nil, err
	}
	return j.openCompanion(applicationFile(), s.tables, s.record)
}

// OpenRuntimeDB returns the pool that a node uses for reminders and the progress of projections. In
// a new installation, their tables are in the journal's file, where the application's transactions
// can't lock them. An existing installation keeps the tables where they are: in the file of
// [Driver.OpenDB] (release 0.3), or in the file with the suffix ".runtime.db" (release 0.4). Either
// file is checked as in OpenDB.
//
// Call OpenRuntimeDB before OpenDB. A new installation uses the journal's file only if at.Journal
// is set, and the ".runtime.db" file otherwise. Keep transactions on the journal's file short,
// because they block appends.
func (d Driver) OpenRuntimeDB(at persistence.Location) (*sql.DB, error) {
	j, exists, err := d.journalAt(at)
	if err != nil {
		return nil, err
	}
	if !exists {
		for _, c := range []companion{runtimeFile(), applicationFile()} {
			if _, err := os.Stat(j.path + c.suffix); err == nil {
				return j.openUnbound(c)
			}
		}
		if err := j.migrate(); err != nil {
			return nil, err
		}
	}
	var s survey
	err = j.migrateAndUpdateRecord(func(r *record) (err error) {
		if s, err = j.surveyAll(*r); err != nil {
			return err
		}
		if at.Journal == nil && s.layout == layoutJournal && r.layout != layoutJournal {
			s.layout = layoutRuntime // the caller may have tables of its own in the pool, or append events during a transaction
		}
		err = j.arrange(&s)
		*r = s.record
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case s.layout == layoutJournal:
		return j.openPool()
	case s.layout == layoutRuntime:
		return j.openCompanion(runtimeFile(), s.runtime, s.record)
	}
	return j.openCompanion(applicationFile(), s.tables, s.record)
}

// journalAt resolves a location to its journal file, and reports whether that file exists.
func (d Driver) journalAt(at persistence.Location) (j journalFile, exists bool, err error) {
	path := pathOf(at.URL)
	j = journalFile{cfg: d.Config, lockQueue: newLockQueue()}
	if exists, err = checkPath(path); err == nil {
		j.path, err = filepath.Abs(path)
	}
	if err != nil {
		return j, false, fmt.Errorf("open %s: %w", path, err)
	}
	if store, ok := at.Journal.(*Store); ok && store.path == j.path {
		j.lockQueue = store.writer.lockQueue
		return j, exists, nil
	}
	if err := checkLog(j.path, j.cfg); err != nil {
		return j, false, fmt.Errorf("open %s: %w", path, err)
	}
	return j, exists, nil
}

// migrate creates the journal, or brings it to the current version.
func (j journalFile) migrate() error {
	store, err := Open(j.path, Config{Durability: j.cfg.Durability, BusyTimeout: j.cfg.BusyTimeout})
	if err != nil {
		return err
	}
	return store.Close()
}

// migrateAndUpdateRecord applies change to the journal's record of the additional database files
// next to it. If the journal has no table for that record yet, it migrates the journal first.
func (j journalFile) migrateAndUpdateRecord(change func(r *record) error) error {
	err := j.updateRecord(change)
	if !errors.Is(err, errNoRecord) {
		return err
	}
	if err := j.migrate(); err != nil {
		return err
	}
	return j.updateRecord(change)
}

// arrange creates the database file for reminders and projection offsets, unless s.layout keeps
// them in the journal's own file. It also removes an unneeded ".runtime.db" file, and updates
// s.record. The caller must hold the journal's write lock.
func (j journalFile) arrange(s *survey) error {
	if s.layout == layoutRuntime {
		s.observe(runtimeFile(), s.runtime)
		return j.create(runtimeFile())
	}
	if s.runtime.exists { // an unused file without data, such as release 0.4 has left behind
		for _, log := range []string{"-wal", "-shm", "-journal", ""} {
			if err := os.Remove(j.path + runtimeFile().suffix + log); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return fmt.Errorf("%w; the journal doesn't use this file, so move it away", err)
			}
		}
	}
	if s.layout == layoutJournal {
		return nil
	}
	s.observe(applicationFile(), s.tables)
	return j.create(applicationFile())
}

// create creates c, an additional database file next to the journal, unless it exists. The file is
// empty and has the journal's permissions. SQLite uses the same permissions for its log files.
func (j journalFile) create(c companion) error {
	// Leave no empty file in the place of one that was moved away. It would later count as the
	// operator's acceptance of the loss.
	if err := checkOrphanedLog(j.path + c.suffix); err != nil {
		return fmt.Errorf("open %s: %w", j.path+c.suffix, err)
	}
	mode := fs.FileMode(0o600)
	if info, err := os.Stat(j.path); err == nil {
		mode = info.Mode().Perm()
	}
	if err := createFile(j.path+c.suffix, mode); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// createFile creates an empty file with exactly the given mode, regardless of the umask. It fails
// if the file exists.
func createFile(path string, mode fs.FileMode) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	if err := file.Close(); err != nil {
		return err
	}
	return os.Chmod(path, mode)
}

// openUnbound opens c, one of the additional database files that accompany a journal, without
// storing a journal's id in it. It is used if the journal doesn't exist, as in an application's
// tests.
func (j journalFile) openUnbound(c companion) (*sql.DB, error) {
	if err := j.create(c); err != nil {
		return nil, err
	}
	if _, err := os.Stat(j.path + c.suffix); errors.Is(err, fs.ErrNotExist) { // a link without a target
		if err := createDatabase(j.path+c.suffix, j.cfg); err != nil {
			return nil, err
		}
	}
	connector, err := j.connector(c)
	if err != nil {
		return nil, err
	}
	return j.connect(c, connector)
}

// openCompanion opens a connection pool for c, an additional database file next to the journal, and
// arranges for the journal's id to be stored in that file. f describes the file, which must have
// passed survey.check, and r is the journal's record of its additional files.
func (j journalFile) openCompanion(c companion, f contents, r record) (*sql.DB, error) {
	connector, err := j.connector(c)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(j.path + c.suffix)
	if err != nil {
		return nil, err
	}
	db, err := j.connect(c, connector)
	if err != nil {
		return nil, err
	}
	labelled := true
	if !f.labelled || !f.opened || !f.hasSchema || f.foreign(r.id) {
		labelled, err = label(db, c, r.id, f.foreign(r.id), true)
	}
	// If the file is locked, label it later, so that a running node's long transaction can't fail a
	// rolling update.
	if isBusy(err) && !f.foreign(r.id) {
		err = nil
	}
	if err = errors.Join(explain("", err), db.Close()); err != nil {
		return nil, fmt.Errorf("open %s: %w", j.path+c.suffix, err)
	}
	watcher := &firstWrite{Connector: connector, journal: j, file: c, id: r.id, info: info, closing: make(chan struct{})}
	watcher.gate = idleGate{write: watcher.labelWhileIdle, done: &watcher.labelled}
	watcher.labelled.Store(labelled)
	watcher.noted.Store(labelled && r.stored&c.bit != 0)
	watcher.hasData.Store(f.stored || r.stored&c.bit != 0)
	if f.stored && !watcher.noted.Load() {
		_ = watcher.note(j) // the next commit tries again, and so does Close
	}
	return j.connect(c, watcher)
}

func (j journalFile) connector(c companion) (driver.Connector, error) {
	return newConnector(existingDSN(j.path+c.suffix, j.cfg.waiting(), j.cfg.Durability.pragma(), secureDelete) + "&_txlock=immediate")
}

// connect returns a connection pool for the database file c, and turns on its write-ahead log.
// Without the log, queries and the commits of projections block each other.
func (j journalFile) connect(c companion, connector driver.Connector) (*sql.DB, error) {
	db := sql.OpenDB(connector)
	err := retryWhileBusy(j.cfg.busyTimeout(), nil, func() error {
		_, err := db.Exec("PRAGMA journal_mode=WAL")
		return err
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", j.path+c.suffix, err), db.Close())
	}
	return db, nil
}
