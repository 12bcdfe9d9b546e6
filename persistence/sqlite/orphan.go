package sqlite

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	modernc "modernc.org/sqlite"

	"github.com/troupe-go/troupe/persistence"
)

// maxLinks is the longest chain of symbolic links that checkOrphanedLog follows. Linux has the same
// limit.
const maxLinks = 40

// checkOrphanedLog returns an error if the database at path has been separated from its log, for
// example because someone has moved only the database file. The write-ahead log (-wal) of a killed
// process holds its newest acknowledged writes, and a rollback journal (-journal) holds the pages
// that undo an interrupted transaction. SQLite deletes either when it finds the database empty, so
// this check must precede every connection to a database, and the creation of its file.
func checkOrphanedLog(path string) error {
	// SQLite keeps the logs next to the target of a symbolic link. filepath.EvalSymlinks can't find
	// a target that is missing.
	for range maxLinks {
		target, err := os.Readlink(path)
		if err != nil {
			break
		}
		if info, err := os.Lstat(path + "-wal"); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
			return fmt.Errorf("%w: %s is a symbolic link, so SQLite would ignore %[2]s-wal, which may contain acknowledged writes; "+
				"move that file next to the link's target if the database hasn't been used without it, and otherwise delete it",
				persistence.ErrUnavailable, path)
		}
		if !filepath.IsAbs(target) {
			dir, _ := filepath.Split(path)
			target = dir + target // filepath.Join would resolve ".." wrongly if dir contains a link
		}
		path = target
	}
	// Look at the logs before the database. Another process may be creating the database right now,
	// and it writes the database's first page before it begins the write-ahead log.
	hasWAL, hasRollback := hasContents(path+"-wal"), hasContents(path+"-journal")
	if !hasWAL && !hasRollback {
		return nil
	}
	info, err := os.Stat(path)
	missing := errors.Is(err, fs.ErrNotExist)
	switch {
	case missing && hasWAL:
		return errOrphanedLog(path, "missing", "-wal")
	case missing:
		return errOrphanedLog(path, "missing", "-journal")
	// SQLite treats a file of one byte as empty. A rollback journal beside an empty file is normal:
	// it belongs to the transaction that writes the first page.
	case err == nil && info.Size() <= 1 && hasWAL:
		return errOrphanedLog(path, "empty", "-wal")
	}
	return nil
}

func hasContents(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Size() > 0
}

func errOrphanedLog(path, state, suffix string) error {
	return fmt.Errorf("%w: the database file is %s, but its log %s is still there, and a new database would destroy that log; "+
		"put the database file back at %s, or delete the log to give up the database's data",
		persistence.ErrUnavailable, state, path+suffix, path)
}

// newConnector returns a connector for name, a data source name from [dsn]. All connections to
// existing data must come from such a connector, because it refuses to connect beside an orphaned
// log. A check at the start alone wouldn't be enough, since a pool may connect at any time.
func newConnector(name string) (driver.Connector, error) {
	escaped, _, _ := strings.Cut(strings.TrimPrefix(name, "file:"), "?")
	path, err := url.PathUnescape(escaped)
	if err != nil {
		return nil, err
	}
	connector, err := modernc.NewConnector(name)
	if err != nil {
		return nil, err
	}
	return logKeepingConnector{connector, path}, nil
}

// openDB is like sql.Open, but uses [newConnector].
func openDB(name string) (*sql.DB, error) {
	connector, err := newConnector(name)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}

// logKeepingConnector calls [checkOrphanedLog] before it opens a connection.
type logKeepingConnector struct {
	driver.Connector
	path string
}

func (c logKeepingConnector) Connect(ctx context.Context) (driver.Conn, error) {
	if err := checkOrphanedLog(c.path); err != nil {
		return nil, err
	}
	return c.Connector.Connect(ctx)
}
