package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"time"

	modernc "modernc.org/sqlite"

	"github.com/troupe-go/troupe/persistence"
)

const (
	// minBackupWait is how long a backup waits for the journal's write lock if BusyTimeout is shorter.
	minBackupWait = 30 * time.Second
	// backupStep is the number of pages that are copied between two looks at the context.
	backupStep = 1024
)

// Backup copies a journal and the files beside it into dir, which must not exist. The copies have the names and
// permissions of the files, and show them all at one moment. Nodes may run meanwhile, also those of earlier releases:
// their writes wait while Backup opens the files, but not while it copies them. The flag -backup of a service calls Backup.
//
// Backup also copies the journals of [Store.IncludeInBackups]. A file in or below the journal's directory keeps its relative path.
// Any other file is copied into dir itself, or, if its name is taken, under its full path into the directory "elsewhere". If such
// a journal can't be copied, dir gets all other files, and the error is an [*IncompleteBackupError]. The same holds for a journal
// in the directory of a service's journal that no service there has recorded.
//
// dir appears only when all copies are on the disk. A process that is killed leaves a directory whose name
// continues with ".partial". Backup fails if a node would refuse the files, and changes no data.
func (d Driver) Backup(ctx context.Context, at persistence.Location, dir string) error {
	if err := d.backup(ctx, at, filepath.Clean(dir)); err != nil {
		return fmt.Errorf("back up %s: %w", pathOf(at.URL), err)
	}
	return nil
}

func (d Driver) backup(ctx context.Context, at persistence.Location, dir string) (err error) {
	j, exists, err := d.journalAt(at)
	if err != nil {
		return err
	}
	if !exists {
		return fmt.Errorf("%w: there is no journal at %s; name the file that the nodes use", fs.ErrNotExist, j.path)
	}
	if _, err := os.Lstat(dir); err == nil {
		return fmt.Errorf("%w: %s; name a new directory, so that no backup is overwritten", fs.ErrExist, dir)
	}
	partial, err := os.MkdirTemp(filepath.Dir(dir), filepath.Base(dir)+".partial")
	if err != nil {
		return fmt.Errorf("%w; the parent of %s must exist and be writable", err, dir)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(partial)) }() // without effect after the renaming
	j.cfg.BusyTimeout = max(j.cfg.busyTimeout(), minBackupWait)
	set := backupSet{main: &source{journalFile: j}}
	if err := set.copyAll(ctx, partial); err != nil {
		return err
	}
	if err := os.Rename(partial, dir); err != nil {
		return err
	}
	if err := syncDir(filepath.Dir(dir)); err != nil || len(set.omitted) == 0 {
		return err
	}
	return &IncompleteBackupError{dir, set.omitted}
}

// source is a journal that a backup copies, with its companions.
type source struct {
	journalFile
	id     string // that the main journal has recorded; empty for the main journal
	subdir string // of the backup

	db    *sql.DB
	tx    *sql.Tx // has the write lock; nil: unlocked
	views []view  // of the journal, and then of its companions
}

// checkAvailable returns an error unless the file is the recorded journal, and can be locked.
func (s *source) checkAvailable(ctx context.Context) error {
	if isMissing(s.path) {
		return errors.New("the file is missing; restore it, or restart the nodes if they no longer use this path")
	}
	if err := checkLog(s.path, s.cfg); err != nil {
		return err
	}
	if err := s.lock(ctx); err != nil {
		return err
	}
	r, err := readRecord(ctx, s.tx)
	if err != nil && !errors.Is(err, errNoRecord) {
		return explain("", err)
	}
	if r.id != s.id {
		return fmt.Errorf("the file is no longer the journal %s; restore that journal, or restart the nodes if they use the new file", s.id)
	}
	return s.unlock()
}

func (s *source) lock(ctx context.Context) (err error) {
	if s.db, err = s.openPool(); err != nil {
		return err
	}
	if s.tx, err = s.db.BeginTx(ctx, nil); err != nil {
		return errors.Join(explain("", lockedBy(s.path, err)), s.db.Close())
	}
	return nil
}

func (s *source) unlock() error {
	if s.tx == nil {
		return nil
	}
	_ = s.tx.Rollback() // nothing was written
	s.tx = nil
	return s.db.Close()
}

// openViews needs the lock.
func (s *source) openViews(ctx context.Context) error {
	paths, err := s.filesInUse(ctx, s.tx)
	if err != nil {
		return err
	}
	for _, path := range paths {
		v, err := openView(ctx, path, s.cfg)
		if err != nil {
			return explain(path, err)
		}
		s.views = append(s.views, v)
	}
	return nil
}

// copyTo copies the views into the backup at root. The directories on the way get the mode.
func (s *source) copyTo(ctx context.Context, root string, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Join(root, s.subdir), 0o700); err != nil {
		return err
	}
	for _, v := range s.views {
		if err := v.copyTo(ctx, filepath.Join(root, s.subdir, filepath.Base(v.path))); err != nil {
			return fmt.Errorf("copy %s: %w", v.path, err)
		}
	}
	for subdir := filepath.Clean(s.subdir); ; subdir = filepath.Dir(subdir) {
		dir := filepath.Join(root, subdir)
		if err := os.Chmod(dir, mode); err != nil {
			return err
		}
		if err := syncDir(dir); err != nil || subdir == "." {
			return err
		}
	}
}

func (s *source) close() error {
	err := s.unlock()
	for _, v := range s.views {
		err = errors.Join(err, v.close())
	}
	return err
}

// filesInUse returns the paths of the journal and of the companions that a node would use.
func (j journalFile) filesInUse(ctx context.Context, tx *sql.Tx) ([]string, error) {
	r, err := readRecord(ctx, tx)
	if err != nil && !errors.Is(err, errNoRecord) {
		return nil, explain("", err)
	}
	if r.id == "" {
		return nil, errors.New("the file is no journal; name the file that the nodes use")
	}
	m, err := newMigrator(j.cfg, migrations)
	if err != nil {
		return nil, err
	}
	if _, err := m.state(ctx, tx); err != nil { // a later release may have other files
		return nil, err
	}
	s, err := j.surveyAll(r)
	if err != nil {
		return nil, err
	}
	paths := []string{j.path}
	if s.tables.exists && !s.tables.foreign(s.id) {
		paths = append(paths, j.path+applicationFile().suffix)
	}
	if s.layout == layoutRuntime && s.runtime.exists && !s.runtime.foreign(s.id) {
		paths = append(paths, j.path+runtimeFile().suffix)
	}
	return paths, nil
}

// view is a read transaction, which sees a file as it was when the transaction began.
type view struct {
	path string
	info fs.FileInfo
	db   *sql.DB
	conn *sql.Conn
}

func openView(ctx context.Context, path string, cfg Config) (v view, err error) {
	v.path = path
	if v.info, err = os.Stat(path); err != nil {
		return v, err
	}
	if v.db, err = sql.Open("sqlite", withLog(path, cfg)); err != nil {
		return v, err
	}
	if v.conn, err = v.db.Conn(ctx); err != nil {
		return v, errors.Join(err, v.db.Close())
	}
	if _, err := v.conn.ExecContext(ctx, "BEGIN; SELECT count(*) FROM sqlite_schema"); err != nil {
		return v, errors.Join(err, v.close())
	}
	return v, nil
}

func (v view) close() error { return errors.Join(v.conn.Close(), v.db.Close()) }

// copyTo writes what the view sees into a new file, and waits for the disk.
func (v view) copyTo(ctx context.Context, path string) (err error) {
	if err := createFile(path, 0o600); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(path))
		}
	}()
	if v.info.Size() > 0 { // an empty file has a meaning of its own, see survey.check
		if err := v.conn.Raw(func(conn any) error { return copyPages(ctx, conn, path) }); err != nil {
			return err
		}
	}
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(file.Chmod(v.info.Mode().Perm()), file.Sync(), file.Close())
}

func copyPages(ctx context.Context, conn any, path string) error {
	original, ok := conn.(interface {
		NewBackup(name string) (*modernc.Backup, error)
	})
	if !ok {
		return fmt.Errorf("the connection %T makes no backups; use the version of modernc.org/sqlite that this module requires", conn)
	}
	backup, err := original.NewBackup(dsn(path, "journal_mode(OFF)", "synchronous(OFF)"))
	if err != nil {
		return err
	}
	for more := true; more && err == nil; {
		if err = ctx.Err(); err == nil {
			more, err = backup.Step(backupStep)
		}
	}
	finished := backup.Finish() // repeats the error of a step
	if err != nil {
		return err
	}
	return finished
}

// syncDir waits until the names in a directory are on the disk. Windows has no such call.
func syncDir(path string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
