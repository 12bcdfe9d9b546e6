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
	// backupStep is the number of pages that a backup copies between two checks for cancellation.
	backupStep = 1024
)

// Backup copies a journal, and the database files that the driver keeps next to it, into dir, which
// must not exist. The copies keep the files' names and permissions, and are consistent with each
// other. Nodes may keep running, even those of earlier releases: their writes wait while Backup
// opens the files, but not while it copies them. A service's -backup flag calls Backup.
//
// Backup also copies the journals registered with [Store.IncludeInBackups]. A file in or below the
// main journal's directory keeps its relative path. Any other file is copied directly into dir or,
// if that name is taken, under its full path into the subdirectory "elsewhere". If a registered
// journal can't be copied, Backup copies all other files and returns an [*IncompleteBackupError].
// It also returns that error if the directory of a service's journal contains a journal that no
// service there has registered.
//
// dir appears only after all copies have been synced to disk. If the process is killed, it leaves a
// directory whose name is dir followed by ".partial" and a random suffix. Backup fails if a node
// would refuse to open the files. It changes no data.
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

// source is a journal that is being backed up, together with the databases next to it that hold the
// application's tables, reminders and projection offsets; see [companion].
type source struct {
	journalFile
	id     string // expected id of a secondary journal; empty for the main journal
	subdir string // directory for the copies, relative to the backup's root

	db *sql.DB
	tx *sql.Tx // transaction that holds the journal's write lock, or nil
	// readTxs holds a read transaction on each file to copy: first the journal, then the
	// ".tables.db" and ".runtime.db" databases next to it, if they are in use.
	readTxs []readTx
}

// checkAvailable verifies that a secondary journal exists, can be locked, and has the id that the
// main journal recorded for it.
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

// beginReadTxs starts a read transaction on the journal, and on the ".tables.db" and ".runtime.db"
// databases next to it if they are in use. The caller must hold the journal's write lock.
func (s *source) beginReadTxs(ctx context.Context) error {
	paths, err := s.filesInUse(ctx, s.tx)
	if err != nil {
		return err
	}
	for _, path := range paths {
		v, err := beginReadTx(ctx, path, s.cfg)
		if err != nil {
			return explain(path, err)
		}
		s.readTxs = append(s.readTxs, v)
	}
	return nil
}

// copyTo copies the journal and its ".tables.db" and ".runtime.db" databases into s.subdir below
// the backup directory root. For each directory from there up to root, it sets the permissions to
// mode and syncs the directory.
func (s *source) copyTo(ctx context.Context, root string, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Join(root, s.subdir), 0o700); err != nil {
		return err
	}
	for _, v := range s.readTxs {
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
	for _, v := range s.readTxs {
		err = errors.Join(err, v.close())
	}
	return err
}

// filesInUse returns the paths of the database files that a node would use with this journal. The
// journal comes first. It is followed by the ".tables.db" file (the application's tables) and the
// ".runtime.db" file (reminders and projection offsets), if they exist and are in use.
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

// readTx is a read transaction, which sees a file as it was when the transaction began.
type readTx struct {
	path string
	info fs.FileInfo
	db   *sql.DB
	conn *sql.Conn
}

func beginReadTx(ctx context.Context, path string, cfg Config) (v readTx, err error) {
	v.path = path
	if v.info, err = os.Stat(path); err != nil {
		return v, err
	}
	if v.db, err = openDB(withLog(path, cfg)); err != nil {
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

func (v readTx) close() error { return errors.Join(v.conn.Close(), v.db.Close()) }

// copyTo copies the database, as the read transaction sees it, into a new file at path, and syncs
// that file.
func (v readTx) copyTo(ctx context.Context, path string) (err error) {
	if err := createFile(path, 0o600); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(path))
		}
	}()
	if v.info.Size() > 0 { // keep an empty file empty: it marks an accepted loss of data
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

// syncDir flushes a directory's entries to disk. It does nothing on Windows, which has no such
// call.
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
