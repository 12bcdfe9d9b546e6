package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence/internal/migration"
)

// lockRetry is the backoff between attempts to acquire a lock that another process holds. It is
// short because SQLite doesn't queue waiters, so the process that polls most often tends to win.
var lockRetry = actor.Backoff{Min: 200 * time.Microsecond, Max: 4 * time.Millisecond}

// checkPath validates path and reports whether the file exists. Its errors are more specific than
// SQLite's "unable to open". It must not open the file, because closing it would release the locks
// that this process's other connections hold on it.
func checkPath(path string) (existed bool, err error) {
	if strings.TrimSpace(path) == "" || strings.Contains(path, ":memory:") {
		return false, errors.New("a path of a file is needed; persistence.NewMemory is the store without a file")
	}
	dir := filepath.Dir(path)
	switch info, err := os.Stat(dir); {
	case errors.Is(err, fs.ErrNotExist):
		return false, fmt.Errorf("directory %s does not exist; create it or choose another path", dir)
	case err != nil:
		return false, fmt.Errorf("directory %s can't be used: %w", dir, err)
	case !info.IsDir():
		return false, fmt.Errorf("%s is not a directory; choose another path", dir)
	}
	switch info, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("file can't be used: %w", err)
	case info.IsDir():
		return false, errors.New("it is a directory; choose the path of a file in it")
	}
	return true, nil
}

// dsn returns the data source name for the file at path, with the given pragmas. It escapes the
// path, so that no part of it is parsed as a parameter.
func dsn(path string, pragmas ...string) string {
	// On macOS, an ordinary sync leaves the data in the drive's cache, so a loss of power could lose
	// commits or corrupt the file. Any connection may run a checkpoint, so all need fullfsync. Other
	// systems ignore it.
	values := url.Values{"_pragma": {"fullfsync(1)"}}
	for _, p := range pragmas {
		values.Add("_pragma", p)
	}
	return "file:" + (&url.URL{Path: path}).EscapedPath() + "?" + values.Encode()
}

// existingDSN is like dsn, but a connection fails if the file is missing. Every pool needs that,
// because it may connect while the file has been moved away. SQLite would then create an empty
// database, and delete the log beside it, which has acknowledged writes.
func existingDSN(path string, pragmas ...string) string { return dsn(path, pragmas...) + "&mode=rw" }

// createDatabase creates an empty database that only its owner can read, unless another process or
// goroutine is faster. SQLite gives the log files the same mode. The file is opened through SQLite,
// for the reason that checkPath explains.
func createDatabase(path string, cfg Config) error {
	db, err := openDB(dsn(path, "busy_timeout(0)"))
	if err != nil {
		return err
	}
	if err = retryWhileBusy(cfg.busyTimeout(), nil, db.Ping); err == nil {
		err = os.Chmod(path, 0o600)
	}
	return errors.Join(explain("", lockedBy(path, err)), db.Close())
}

func (d Durability) pragma() string {
	if d == ProcessCrash {
		return "synchronous(NORMAL)"
	}
	return "synchronous(FULL)"
}

// waiting returns the busy_timeout pragma, which makes SQLite wait up to BusyTimeout for a lock.
func (c Config) waiting() string {
	return fmt.Sprintf("busy_timeout(%d)", c.busyTimeout().Milliseconds())
}

// secureDelete makes SQLite overwrite deleted rows, which would otherwise stay readable in the file
// and its backups. It doesn't reach the copies that a row may have left when it moved between
// pages.
const secureDelete = "secure_delete(ON)"

// Pragmas of all connections that write to a journal.
const (
	autoCheckpoint = "wal_autocheckpoint(8000)"
	logSizeLimit   = "journal_size_limit(67108864)"
)

// openWriter opens the only connection that writes. It waits for locks by polling (see
// writer.lock), not with SQLite's busy handler, which sleeps longer and longer.
func openWriter(path string, cfg Config) (*sql.DB, error) {
	db, err := openDB(existingDSN(path, "busy_timeout(0)", cfg.Durability.pragma(), secureDelete, "cache_size(-8000)",
		autoCheckpoint, logSizeLimit))
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(1)
	return db, nil
}

// retryWhileBusy repeats f while another connection has the file locked, for at most limit. It
// stops sooner if keepOn, which may be nil, returns false.
func retryWhileBusy(limit time.Duration, keepOn func() bool, f func() error) error {
	deadline := time.Now().Add(limit)
	for n := 0; ; n++ {
		err := f()
		if err == nil || !isBusy(err) || !time.Now().Before(deadline) || keepOn != nil && !keepOn() {
			return err
		}
		time.Sleep(lockRetry.Delay(n, nil))
	}
}

// prepare enables the write-ahead log, migrates the schema, and checks or sets the file's owner. It
// skips the contract migrations, which remove parts of the schema that earlier releases need. It
// returns the journal's metadata. Several processes may call it at the same time.
func prepare(ctx context.Context, db *sql.DB, cfg Config, m migrator) (s metadata, err error) {
	var mode string
	err = retryWhileBusy(cfg.busyTimeout(), nil, func() error {
		return db.QueryRowContext(ctx, "PRAGMA journal_mode=WAL").Scan(&mode)
	})
	if err != nil {
		return metadata{}, err
	}
	if mode != "wal" {
		return metadata{}, fmt.Errorf("the write-ahead log can't be turned on (journal mode stays %q); is the file on a network volume?", mode)
	}
	err = m.transact(ctx, db, func(conn *sql.Conn) error {
		if err := m.apply(ctx, conn, migration.Base, migration.Expand); err != nil {
			return err
		}
		s, err = checkOwner(ctx, conn, cfg)
		return err
	})
	if err == nil {
		indexStamp(ctx, db, cfg)
	}
	return s, err
}

// indexStamp creates the index that speeds up [Store.Stamp]. It ignores errors, because building
// the index reads all heads and needs disk space, and Open must succeed even with a damaged head or
// a full disk. The next Open tries again.
func indexStamp(ctx context.Context, db *sql.DB, cfg Config) {
	_ = retryWhileBusy(cfg.busyTimeout(), nil, func() error {
		_, err := db.ExecContext(ctx, stampIndexSQL)
		return err
	})
}
