package sqlite

import (
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	modernc "modernc.org/sqlite"

	"github.com/troupe-go/troupe/persistence"
)

// OpenDB implements [persistence.Driver]. The file has the name of the journal with ".tables.db" appended, and
// names the journal in its table troupe_journal. That table follows the application's first table, so a new database is empty.
// A new file gets the journal's permissions. OpenDB fails if the file has data of another journal, or if something was stored
// in the file and the file is missing.
func (d Driver) OpenDB(at persistence.Location) (*sql.DB, error) {
	j, exists, err := d.journalAt(at)
	if err != nil {
		return nil, err
	}
	if !exists {
		return j.openUnbound(applicationFile())
	}
	var s survey
	err = j.settle(func(r *record) (err error) {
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

// OpenRuntimeDB returns the pool that a node uses for reminders and the progress of projections. In a new installation,
// their tables are in the journal's file, where the application's transactions can't lock them; releases before 0.5 then
// refuse the journal. An existing installation keeps the tables in the file of [Driver.OpenDB] (release 0.3), or in the
// file that ends with ".runtime.db" (release 0.4), with the checks of OpenDB.
//
// Call OpenRuntimeDB before OpenDB. Only a caller that sets Location.Journal begins an installation in the journal's file. Such a
// caller must keep transactions short, because events wait for them. Other callers get the layout of release 0.4.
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
	err = j.settle(func(r *record) (err error) {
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

// journalAt returns the journal of a location, and reports whether it exists.
func (d Driver) journalAt(at persistence.Location) (j journalFile, exists bool, err error) {
	path := pathOf(at.URL)
	j = journalFile{cfg: d.Config, turn: newTurn()}
	if exists, err = checkPath(path); err == nil {
		j.path, err = filepath.Abs(path)
	}
	if err != nil {
		return j, false, fmt.Errorf("open %s: %w", path, err)
	}
	if store, ok := at.Journal.(*Store); ok && store.path == j.path {
		j.turn = store.writer.turn
		return j, exists, nil
	}
	if exists {
		err = checkLog(j.path, j.cfg)
	}
	if err != nil {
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

// settle is updateRecord for a journal that this release may not have opened yet.
func (j journalFile) settle(change func(r *record) error) error {
	err := j.updateRecord(change)
	if !errors.Is(err, errNoRecord) {
		return err
	}
	if err := j.migrate(); err != nil {
		return err
	}
	return j.updateRecord(change)
}

// arrange makes the files and the record fit the chosen layout. The caller has the journal's write lock.
func (j journalFile) arrange(s *survey) error {
	if s.layout == layoutRuntime {
		s.observe(runtimeFile(), s.runtime)
		return j.create(runtimeFile())
	}
	if s.runtime.exists { // it has no data, and release 0.4 would use it after a rollback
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

// create makes an empty companion with the journal's permissions, unless the file exists. SQLite gives the
// log files the same permissions.
func (j journalFile) create(c companion) error {
	mode := fs.FileMode(0o600)
	if info, err := os.Stat(j.path); err == nil {
		mode = info.Mode().Perm()
	}
	if err := createFile(j.path+c.suffix, mode); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// createFile makes a new, empty file with a mode that the umask doesn't change.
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

// openUnbound opens a companion that has no journal, as in the tests of an application.
func (j journalFile) openUnbound(c companion) (*sql.DB, error) {
	if err := j.create(c); err != nil {
		return nil, err
	}
	connector, err := j.connector(c)
	if err != nil {
		return nil, err
	}
	return j.connect(c, connector)
}

// openCompanion opens a companion that has passed the check, and makes it name the journal.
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
	if isBusy(err) && !f.foreign(r.id) { // a long transaction of a running node doesn't fail a rolling update; the label follows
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
	return modernc.NewConnector(dsn(j.path+c.suffix, j.cfg.waiting(), j.cfg.Durability.pragma(), secureDelete) + "&_txlock=immediate")
}

// connect returns a pool, and turns the write-ahead log on. Without the log, queries and the commits of
// projections block each other.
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
