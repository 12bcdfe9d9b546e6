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
)

// IncompleteBackupError is returned by [Driver.Backup] if it has backed up the main journal, but
// omitted some of the service's other journals.
type IncompleteBackupError struct {
	dir     string
	omitted []omission
}

// omission is a journal that a backup lacks.
type omission struct {
	path  string
	cause error
}

// Error names each omitted journal, with the cause.
func (e *IncompleteBackupError) Error() string {
	var parts []string
	for _, o := range e.omitted {
		parts = append(parts, fmt.Sprintf("%s (%v)", o.path, o.cause))
	}
	return fmt.Sprintf("the backup in %s has all files except %s", e.dir, strings.Join(parts, " and "))
}

// Omitted returns the paths of the journals that the backup lacks.
func (e *IncompleteBackupError) Omitted() (paths []string) {
	for _, o := range e.omitted {
		paths = append(paths, o.path)
	}
	return paths
}

// backupSet holds the journals that one backup copies, and those that it had to omit.
type backupSet struct {
	main        *source
	secondaries []*source
	omitted     []omission
}

// forSecondaries runs a step for each secondary journal, and omits the journals for which the step
// fails.
func (b *backupSet) forSecondaries(step func(*source) error) {
	b.secondaries = slices.DeleteFunc(b.secondaries, func(s *source) bool {
		err := step(s)
		if err != nil {
			b.omitted = append(b.omitted, omission{s.path, errors.Join(err, s.close())})
		}
		return err != nil
	})
}

// findSecondaries adds the journals registered with IncludeInBackups to the set. Journals in the
// main journal's directory that no service has registered are listed as omitted.
func (b *backupSet) findSecondaries(ctx context.Context) error {
	main := b.main
	recorded, err := peek(withLog(main.path, main.cfg), func(db *sql.DB) ([]secondary, error) { return readSecondaries(ctx, db) })
	if err != nil {
		return explain("", err)
	}
	for _, local := range []bool{true, false} { // relative paths first, because they must keep their names
		for _, r := range recorded {
			if filepath.IsLocal(r.path) == local {
				b.add(r)
			}
		}
	}
	for _, path := range main.unregisteredNeighbours(ctx, recorded) {
		b.omitted = append(b.omitted, omission{path, errUnregistered})
	}
	return nil
}

// add adds the journal r to the set, and chooses its directory in the backup. It does nothing if
// the set already contains the file.
func (b *backupSet) add(r secondary) {
	path, all := r.locate(b.main.path), append([]*source{b.main}, b.secondaries...)
	if slices.ContainsFunc(all, func(s *source) bool { return s.path == path || isSameFile(s.path, path) }) {
		return
	}
	added := &source{journalFile: journalFile{path, b.main.cfg, newLockQueue()}, id: r.id}
	collides := func(s *source) bool {
		first, _, _ := strings.Cut(filepath.Join(s.subdir, filepath.Base(s.path)), string(filepath.Separator))
		return strings.EqualFold(first, filepath.Base(path))
	}
	switch {
	case filepath.IsLocal(r.path):
		added.subdir = filepath.Dir(r.path)
	case slices.ContainsFunc(all, collides):
		added.subdir = filepath.Join("elsewhere", filepath.Dir(path[len(filepath.VolumeName(path)):]))
	}
	b.secondaries = append(b.secondaries, added)
}

func isSameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

// freeze starts a read transaction on every file while it holds the write locks of all journals,
// and then releases the locks. The backup is therefore consistent: no offset, reminder or snapshot
// is ahead of the events, and no reminder of a stored event is missing.
func (b *backupSet) freeze(ctx context.Context) error {
	// Try each secondary journal alone first, so that waiting for one that stays locked doesn't
	// block the writers of the others.
	b.forSecondaries(func(s *source) error { return s.checkAvailable(ctx) })
	if err := b.main.lock(ctx); err != nil {
		return err
	}
	b.forSecondaries(func(s *source) error { return s.lock(ctx) })
	if err := b.main.beginReadTxs(ctx); err != nil {
		return err
	}
	b.forSecondaries(func(s *source) error { return s.beginReadTxs(ctx) })
	b.forSecondaries((*source).unlock)
	// If ctx is done, the locks may have been released too early.
	return errors.Join(b.main.unlock(), ctx.Err())
}

// copyAll copies all files into dir. It makes dir readable by the group and by others if the main
// journal is.
func (b *backupSet) copyAll(ctx context.Context, dir string) (err error) {
	defer func() {
		for _, s := range append(b.secondaries, b.main) {
			err = errors.Join(err, s.close())
		}
	}()
	if err := b.findSecondaries(ctx); err != nil {
		return err
	}
	if err := b.freeze(ctx); err != nil {
		return err
	}
	readers := b.main.readTxs[0].info.Mode().Perm() & 0o044
	mode := 0o700 | readers | readers>>2
	if err := b.main.copyTo(ctx, dir, mode); err != nil {
		return err
	}
	b.forSecondaries(func(s *source) error { return s.copyTo(ctx, dir, mode) })
	return ctx.Err()
}
