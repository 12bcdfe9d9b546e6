package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

var errUnregistered = errors.New("no service has recorded this journal; start its service with this release, and call " +
	"Store.IncludeInBackups if the start doesn't record the journal; move an unused journal to another directory")

// neighbour is a journal in the directory of a service's main journal.
type neighbour struct {
	path, id string
	isMain   bool
	recorded []secondary
}

// unregisteredNeighbours returns the paths of the journals in j's directory that a backup might
// miss. These are all journals there except the services' main journals, the journals registered
// with IncludeInBackups, and copies of either. recorded lists the journals that are registered with
// j. The result is nil unless j is a service's main journal.
func (j journalFile) unregisteredNeighbours(ctx context.Context, recorded []secondary) (paths []string) {
	if !isMainJournal(j.path) {
		return nil
	}
	neighbours := j.neighbours(ctx)
	accountedFor := map[string]bool{}
	for _, n := range neighbours {
		if n.isMain {
			accountedFor[n.id] = true
			for _, r := range n.recorded {
				accountedFor[r.id] = true
			}
		}
	}
	for _, n := range neighbours {
		// A different journal at a registered path is reported by checkAvailable instead.
		atRecordedPath := slices.ContainsFunc(recorded, func(r secondary) bool { return isSameFile(r.locate(j.path), n.path) })
		if !accountedFor[n.id] && !atRecordedPath {
			paths = append(paths, n.path)
		}
	}
	return paths
}

func isMainJournal(path string) bool { return !isMissing(path + applicationFile().suffix) }

// neighbours returns the readable journals in the directory of j, including j.
func (j journalFile) neighbours(ctx context.Context) (all []neighbour) {
	dir := filepath.Dir(j.path)
	entries, _ := os.ReadDir(dir) // a backup needs no permission to list the directory
	for _, entry := range entries {
		if n, ok := readNeighbour(ctx, filepath.Join(dir, entry.Name()), j.cfg); ok {
			all = append(all, n)
		}
	}
	return all
}

// readNeighbour reads the id and the registered secondary journals of the journal at path. It
// returns false if the file isn't a readable journal. It changes no data.
func readNeighbour(ctx context.Context, path string, cfg Config) (neighbour, bool) {
	target, err := filepath.EvalSymlinks(path)
	// Closing a -shm file would drop the locks that this process holds on it.
	if err != nil || strings.HasSuffix(target, "-shm") {
		return neighbour{}, false
	}
	if info, err := os.Stat(target); err != nil || !info.Mode().IsRegular() {
		return neighbour{}, false
	}
	name := withoutLog(target)
	if hasLog(target) {
		name = withLog(target, cfg)
	}
	n := neighbour{path: path, isMain: isMainJournal(path) || isMainJournal(target)}
	n.recorded, _ = peek(name, func(db *sql.DB) ([]secondary, error) { // treat an unreadable list as empty
		const selectID = "SELECT id FROM journal WHERE EXISTS (SELECT name FROM schema_version) AND owner NOT NULL"
		if err := db.QueryRowContext(ctx, selectID).Scan(&n.id); err != nil {
			return nil, err
		}
		return readSecondaries(ctx, db)
	})
	return n, n.id != ""
}
