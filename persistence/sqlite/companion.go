package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/troupe-go/troupe/persistence"
)

// companion is a file with tables beside a journal. The journal's user_version has a bit for each companion that
// it has had, so that the loss of a companion is noticed. Backups keep that number, and earlier releases ignore it.
type companion struct {
	suffix  string
	bit     int64
	content string
}

func applicationFile() companion {
	return companion{".tables.db", 1, "the application's tables, and perhaps reminders and the progress of projections"}
}

func runtimeFile() companion {
	return companion{".runtime.db", 2, "reminders, the timers of sagas and the progress of projections"}
}

// OpenDB implements [persistence.Driver]. The file has the name of the journal with ".tables.db" appended. A new
// file gets the journal's permissions. OpenDB fails if the journal has had such a file and the file is missing.
func (d Driver) OpenDB(at persistence.Location) (*sql.DB, error) {
	return d.openCompanion(pathOf(at.URL), applicationFile())
}

// OpenRuntimeDB is [Driver.OpenDB] for the file that ends with ".runtime.db". A node uses that file for reminders
// and the progress of projections, so that the application's transactions can't lock them. If only the file of OpenDB
// exists, as after release 0.3, those tables are there, and OpenRuntimeDB opens that file. So call it before OpenDB.
func (d Driver) OpenRuntimeDB(at persistence.Location) (*sql.DB, error) {
	journal := pathOf(at.URL)
	// In this order, because another process may be creating the files: the runtime file first.
	shared, err := checkPath(journal + applicationFile().suffix)
	if err != nil || !shared {
		if err == nil {
			err = d.checkNotLost(journal, applicationFile()) // before a new runtime file hides the tables of the lost one
		}
		if err != nil {
			return nil, fmt.Errorf("open %s: %w", journal+applicationFile().suffix, err)
		}
		return d.openCompanion(journal, runtimeFile())
	}
	separate, err := checkPath(journal + runtimeFile().suffix)
	if err == nil && !separate && d.checkNotLost(journal, runtimeFile()) == nil {
		return d.openCompanion(journal, applicationFile())
	}
	return d.openCompanion(journal, runtimeFile())
}

func (d Driver) openCompanion(journal string, c companion) (db *sql.DB, err error) {
	path := journal + c.suffix
	existed, err := checkPath(path)
	if err == nil && !existed {
		err = d.checkNotLost(journal, c)
	}
	if err == nil {
		db, err = sql.Open("sqlite", dsn(path, d.waiting(), d.Config.Durability.pragma(), secureDelete)+"&_txlock=immediate")
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	if err = retryWhileBusy(d.Config.busyTimeout(), nil, db.Ping); err == nil && !existed {
		err = os.Chmod(path, modeOf(journal)) // before anything is written: SQLite creates the log files with the same mode
	}
	if err == nil { // without the write-ahead log, queries and the commits of projections block each other
		err = retryWhileBusy(d.Config.busyTimeout(), nil, func() error {
			_, err := db.Exec("PRAGMA journal_mode=WAL")
			return err
		})
	}
	if err == nil {
		err = d.record(journal, c)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", path, err), db.Close())
	}
	return db, nil
}

func (d Driver) waiting() string {
	return fmt.Sprintf("busy_timeout(%d)", d.Config.busyTimeout()/time.Millisecond)
}

// modeOf returns the permissions of a journal, or private ones if there is no journal.
func modeOf(journal string) fs.FileMode {
	if info, err := os.Stat(journal); err == nil {
		return info.Mode().Perm()
	}
	return 0o600
}

// checkNotLost returns an error if a companion is missing that the journal has had.
func (d Driver) checkNotLost(journal string, c companion) error {
	return d.onJournal(journal, func(_ *sql.DB, had int64) error {
		if _, err := os.Stat(journal + c.suffix); had&c.bit == 0 || err == nil { // another process may just have created it
			return nil
		}
		return fmt.Errorf("%w: the file is missing, although the journal has had it. It contains %s. "+
			"Restore it together with the journal, or create an empty file to accept the loss", persistence.ErrCorrupt, c.content)
	})
}

// record notes in the journal that it has a companion.
func (d Driver) record(journal string, c companion) error {
	return d.onJournal(journal, func(db *sql.DB, had int64) error {
		if had&c.bit != 0 {
			return nil
		}
		tx, err := db.BeginTx(context.Background(), nil)
		if err != nil {
			return lockedBy(journal, err)
		}
		defer func() { _ = tx.Rollback() }() // without effect after a commit
		if err := tx.QueryRow(companionsSQL).Scan(&had); err != nil {
			return err
		}
		if _, err := tx.Exec(fmt.Sprint(companionsSQL, " = ", had|c.bit)); err != nil {
			return err
		}
		return tx.Commit()
	})
}

const companionsSQL = "PRAGMA user_version"

// onJournal calls f with the journal and the bits of its companions, unless there is no journal.
func (d Driver) onJournal(journal string, f func(db *sql.DB, had int64) error) error {
	if exists, err := checkPath(journal); err != nil || !exists {
		return err
	}
	db, err := sql.Open("sqlite", dsn(journal, d.waiting(), d.Config.Durability.pragma())+"&_txlock=immediate")
	if err != nil {
		return err
	}
	var had int64
	if err = db.QueryRow(companionsSQL).Scan(&had); err == nil {
		err = f(db, had)
	}
	return errors.Join(err, db.Close())
}
