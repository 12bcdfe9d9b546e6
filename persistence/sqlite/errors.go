package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	driver "modernc.org/sqlite"
	lib "modernc.org/sqlite/lib"

	"github.com/troupe-go/troupe/persistence"
)

// code returns SQLite's primary result code of err, or 0 if it has none.
func code(err error) int {
	if e, ok := errors.AsType[*driver.Error](err); ok {
		return e.Code() & 0xff
	}
	return 0
}

func isBusy(err error) bool { return code(err) == lib.SQLITE_BUSY || code(err) == lib.SQLITE_LOCKED }

// refused reports whether the journal rejected a call as conflicting, fenced or invalid, as opposed
// to the store having failed.
func refused(err error) bool {
	return errors.Is(err, persistence.ErrConflict) || errors.Is(err, persistence.ErrFenced) || errors.Is(err, persistence.ErrInvalid)
}

// explain wraps a database error in the matching sentinel error of package persistence, and adds
// path and a remedy if they are known. It returns nil, context errors and the errors of package
// persistence unchanged.
func explain(path string, err error) error {
	switch {
	case err == nil, refused(err),
		errors.Is(err, persistence.ErrCorrupt), errors.Is(err, persistence.ErrClosed), errors.Is(err, persistence.ErrUnavailable),
		errors.Is(err, persistence.ErrInDoubt),
		errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return err
	case errors.Is(err, sql.ErrConnDone), err.Error() == "sql: database is closed":
		return persistence.ErrClosed
	}
	advice := ""
	switch code(err) {
	case lib.SQLITE_BUSY, lib.SQLITE_LOCKED:
		advice = "another process keeps it locked; look for one that is stuck in a transaction"
		if locked, ok := errors.AsType[*lockedError](err); ok {
			advice = locked.by
		}
	case lib.SQLITE_FULL:
		advice = "the disk is full; free some space on its volume, nothing has to be restarted"
	case lib.SQLITE_READONLY, lib.SQLITE_PERM, lib.SQLITE_AUTH:
		advice = "make the file, its directory and its -wal and -shm files writable for this user"
	case lib.SQLITE_IOERR:
		advice = "the disk reported an error; look at the system's log"
	case lib.SQLITE_CANTOPEN:
		advice = "check that the directory exists and that this user may write to it"
	case lib.SQLITE_NOTADB:
		return at(path, fmt.Errorf("%w: it is not an SQLite database (%w); choose another path", persistence.ErrCorrupt, err))
	case lib.SQLITE_CORRUPT:
		return at(path, fmt.Errorf("%w (%w); restore it from a backup, or try the .recover command of the sqlite3 shell",
			persistence.ErrCorrupt, err))
	}
	if advice == "" {
		return at(path, fmt.Errorf("%w: %w", persistence.ErrUnavailable, err))
	}
	return at(path, fmt.Errorf("%w: %w: %s", persistence.ErrUnavailable, err, advice))
}

func at(path string, err error) error {
	if path == "" {
		return err
	}
	return fmt.Errorf("%s: %w", path, err)
}
