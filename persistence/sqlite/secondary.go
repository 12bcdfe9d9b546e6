package sqlite

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/troupe-go/troupe/persistence"
)

// secondary is a row of the main journal's table secondary. It identifies another journal of the
// same service, which backups must include; see migration 5.
type secondary struct{ scope, path, id string }

// locate returns the absolute path of the secondary journal r. A relative path is resolved against
// the directory of main, the main journal's file.
func (r secondary) locate(main string) string {
	if filepath.IsAbs(r.path) {
		return r.path
	}
	return filepath.Join(filepath.Dir(main), filepath.FromSlash(r.path))
}

// IncludeInBackups registers other SQLite stores in this store's file, so that [Driver.Backup]
// copies them too. A starting node calls it for the stores that its entities and sagas are
// configured with. Call it yourself for any further stores.
//
// The maps are keyed by the name of the entity type. For a value that isn't a *Store,
// IncludeInBackups makes one read to discover any SQLite stores that it wraps; the wrapper must
// pass the context on. Other databases are ignored.
//
// scope is an arbitrary name shared by the callers that use the same stores. A store stays
// registered until its file has been removed or moved, and a call with the same scope omits it.
func (s *Store) IncludeInBackups(ctx context.Context, scope string, journals map[string]persistence.Journal, snapshots map[string]persistence.SnapshotStore) error {
	var used []secondary
	for _, other := range storesBehind(ctx, journals, snapshots) {
		if other.path == s.path {
			continue
		}
		r := secondary{scope, other.path, other.id}
		if relative, err := filepath.Rel(filepath.Dir(s.path), other.path); err == nil && filepath.IsLocal(relative) {
			r.path = filepath.ToSlash(relative)
		}
		used = append(used, r)
	}
	if err := s.recordSecondaries(ctx, scope, used); err != nil {
		return fmt.Errorf("record the other journals for backups: %w", err)
	}
	return nil
}

// recordSecondaries registers the journals in used for backups, and removes obsolete registrations.
// It writes only if something changes.
func (s *Store) recordSecondaries(ctx context.Context, scope string, used []secondary) error {
	if err := s.begin(ctx); err != nil {
		return err
	}
	recorded, err := readSecondaries(ctx, s.readers.db)
	if err != nil {
		return s.readError(ctx, err)
	}
	added := slices.DeleteFunc(slices.Clone(used), func(r secondary) bool { return slices.Contains(recorded, r) })
	obsolete := slices.DeleteFunc(recorded, func(r secondary) bool { return !s.isObsolete(r, scope, used) })
	if len(added)+len(obsolete) == 0 {
		return nil
	}
	return s.writer.queue.Do(ctx, 0, func(tx *transaction) error {
		uninterrupted := context.Background() // the transaction includes other callers' writes
		for _, r := range obsolete {
			if _, err := tx.conn.ExecContext(uninterrupted, "DELETE FROM secondary WHERE scope = ? AND path = ?", r.scope, r.path); err != nil {
				return err
			}
		}
		for _, r := range added {
			if _, err := tx.conn.ExecContext(uninterrupted, "INSERT OR REPLACE INTO secondary (scope, path, id) VALUES (?, ?, ?)", r.scope, r.path, r.id); err != nil {
				return err
			}
		}
		return nil
	})
}

// isObsolete reports whether r, a journal that is registered for backups, was replaced, moved or
// removed, so that its registration can be deleted. used lists the journals that the caller uses
// under scope. A journal that is merely unused stays registered, because the nodes of another
// release may still write to it.
func (s *Store) isObsolete(r secondary, scope string, used []secondary) bool {
	if i := slices.IndexFunc(used, func(u secondary) bool { return u.path == r.path }); i >= 0 {
		return used[i].id != r.id
	}
	if r.scope != scope { // nodes of another scope may see files that this node can't
		return false
	}
	return isMissing(r.locate(s.path)) || slices.ContainsFunc(used, func(u secondary) bool { return u.id == r.id })
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// readSecondaries returns the other journals that are registered to be backed up together with this
// one. They are listed in the table "secondary". A file that no release since 0.6 has opened lacks
// that table, and the result is then empty.
func readSecondaries(ctx context.Context, q querier) (all []secondary, err error) {
	tables, err := texts(q, "SELECT name FROM sqlite_schema WHERE name = 'secondary'")
	if err != nil {
		return nil, err
	}
	if len(tables) == 0 {
		return nil, nil
	}
	rows, err := q.QueryContext(ctx, "SELECT scope, path, id FROM secondary ORDER BY path")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var r secondary
		if err := rows.Scan(&r.scope, &r.path, &r.id); err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	return all, rows.Err()
}
