package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/purge"
)

// Store is a [persistence.Journal] and a [persistence.SnapshotStore] in one SQLite file. It
// is safe for concurrent use. The zero value is not usable; make one with [Open].
type Store struct {
	path     string
	id       string
	repairs  bool // the store was opened with Config.Repair, which permits SetHead
	files    fileSet
	readers  *readers
	anchor   *sql.Conn // connection kept open so that SQLite doesn't delete the -wal file
	writer   *writer
	purger   *purge.Purger
	releaser *purge.Releaser
	closed   atomic.Bool

	migrator migrator
}

var (
	_ persistence.Journal       = (*Store)(nil)
	_ persistence.SnapshotStore = (*Store)(nil)
	_ persistence.ReadJournal   = (*Store)(nil)
	_ persistence.Notifier      = (*Store)(nil)
	_ persistence.Submitter     = (*Store)(nil)
	_ persistence.Repairer      = (*Store)(nil)
)

// Open opens the file at path and upgrades its tables to the current version. If there is
// no file, it creates one that only this user can read and write. Any number of processes
// on one machine may have it open; the file must be on a local disk. Open blocks while
// other processes keep the file locked, for [Config.BusyTimeout] at most. Errors name the
// path and say what to do. Close the store after use.
//
// Open fails, and changes nothing, if the file is missing or empty while its -wal file has
// contents. That log may hold acknowledged writes, and SQLite would delete it.
func Open(path string, cfg Config) (*Store, error) {
	s, err := open(path, cfg, migrations)
	if err != nil {
		return nil, fmt.Errorf("open journal %s: %w", path, err)
	}
	return s, nil
}

func open(path string, cfg Config, scripts fs.FS) (*Store, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("config: %w", err)
	}
	m, err := newMigrator(cfg, scripts)
	if err != nil {
		return nil, err
	}
	existed, err := checkPath(path)
	if err != nil {
		return nil, err
	}
	if path, err = filepath.Abs(path); err != nil {
		return nil, err
	}
	if err := checkLog(path, cfg); err != nil {
		return nil, err
	}
	if cfg.Repair && existed {
		if err := checkExclusive(path); err != nil {
			return nil, err
		}
	}
	if !existed {
		if err := createDatabase(path, cfg); err != nil {
			return nil, err
		}
	}
	db, err := openWriter(path, cfg)
	if err != nil {
		return nil, err
	}
	ctx := context.Background()
	err = retryWhileBusy(cfg.busyTimeout(), nil, func() error { return db.PingContext(ctx) })
	var known metadata
	if err == nil {
		known, err = prepare(ctx, db, cfg, m)
	}
	if err != nil {
		return nil, errors.Join(explain("", lockedBy(path, err)), db.Close())
	}
	if cfg.Repair && cfg.Owner == "" {
		cfg.Owner = known.owner
	}
	readers, err := openReaders(path, cfg)
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	s := &Store{path: path, id: known.id, repairs: cfg.Repair, readers: readers, migrator: m}
	if s.anchor, err = anchor(ctx, readers.db, known.id); err == nil {
		s.files, err = identifyFiles(path)
	}
	if err != nil {
		return nil, errors.Join(explain("", err), readers.close(), db.Close())
	}
	if !existed {
		s.files.makePrivate()
	}
	s.writer = startWriter(path, cfg, db, known.id, s.files)
	s.releaser = purge.NewReleaser(s, s.removeHead)
	s.purger = purge.Start(purge.Store{Step: s.purgeStep, Unfinished: s.finder(markersSQL)})
	s.purger.SearchUnmarked(s.finder(unfinishedSQL), s)
	return s, nil
}

// anchor opens a connection, and verifies that it reads the journal id. While that connection is
// open, SQLite doesn't delete the write-ahead log. The log therefore remains the same file for the
// life of the store, even if the writer reconnects.
func anchor(ctx context.Context, readers *sql.DB, id string) (*sql.Conn, error) {
	conn, err := readers.Conn(ctx)
	if err != nil {
		return nil, err
	}
	s, err := scanMetadata(conn.QueryRowContext(ctx, selectMetadata))
	if err == nil && s.id != id {
		err = fmt.Errorf("%w: the file was replaced while it was opened", persistence.ErrUnavailable)
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// ID returns the journal's unique identifier, which was generated at random when its file was
// created. Nodes can compare it to verify that they use the same journal.
func (s *Store) ID() string { return s.id }

// These statements index and find the largest cluster stamp, which is the first eight bytes of an
// encoded epoch and sorts bytewise. The index needs no migration: it is optional, and SQLite
// maintains it whichever release writes to the file.
const (
	stampIndexSQL = `CREATE INDEX IF NOT EXISTS head_stamp ON head (substr(fence, 1, 8))`
	stampSQL      = `SELECT (SELECT fence FROM head ORDER BY substr(fence, 1, 8) DESC LIMIT 1)`
)

// Stamp returns the largest [actor.Epoch.Cluster] that the journal has seen; 0 for none.
// The stamp of a new cluster must exceed it.
func (s *Store) Stamp(ctx context.Context) (uint64, error) {
	if err := s.begin(ctx); err != nil {
		return 0, err
	}
	var fence []byte
	if err := s.readers.queryRow(ctx, stampSQL).Scan(&fence); err != nil {
		return 0, s.readError(ctx, err)
	}
	if fence == nil {
		return 0, nil
	}
	newest, err := decodeEpoch(fence)
	return newest.Cluster, err
}

// Close refuses new calls, commits and acknowledges the queued writes, and closes the file.
// Closing a closed store does nothing. Close blocks until the queued writes are done.
func (s *Store) Close() error {
	// The releaser writes through the store, so it must finish before the store refuses calls.
	s.releaser.Close()
	if s.closed.Swap(true) {
		return nil
	}
	s.purger.Close()
	// The writer's connection must be closed last: it empties the log file.
	err := errors.Join(s.anchor.Close(), s.readers.close(), s.writer.close())
	if err != nil {
		return fmt.Errorf("close journal %s: %w", s.path, err)
	}
	return nil
}

// begin returns an error if the store is closed, ctx is done, or the store's files have been moved
// or replaced. It starts no transaction.
func (s *Store) begin(ctx context.Context) error {
	if s.closed.Load() {
		return persistence.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := s.files.check(); err != nil {
		return at(s.path, err)
	}
	return nil
}

// Claim implements [persistence.Journal].
func (s *Store) Claim(ctx context.Context, id string, epoch actor.Epoch) (uint64, error) {
	claim := s.releaser.Begin(id, epoch)
	var unpurged bool
	err := s.write(ctx, id, 0, func(tx *transaction) (err error) {
		if unpurged, err = tx.unpurged(id); err != nil {
			return err
		}
		return tx.onHead(id, claim.Decide, nil)
	})
	if err != nil {
		return 0, fmt.Errorf("claim: %w", err)
	}
	if unpurged { // finish a deletion that the previous owner left incomplete
		s.purger.Resume(id)
	}
	claim.Succeeded(ctx)
	return claim.Highest, nil
}

// Append implements [persistence.Journal].
func (s *Store) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	write, size, err := appending(id, epoch, events)
	if err == nil {
		err = s.write(ctx, id, size, write)
	}
	return appended(err)
}

// Submit implements [persistence.Submitter].
func (s *Store) Submit(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event, done func(error)) bool {
	write, size, err := appending(id, epoch, events)
	return err == nil && s.writer.queue.Submit(ctx, size, write, done)
}

// appending validates and encodes events. It returns a function that appends them in the writer's
// transaction, and their size in bytes.
func appending(id string, epoch actor.Epoch, events []persistence.Event) (write func(tx *transaction) error, size int, err error) {
	if err := persistence.CheckAppend(id, events); err != nil {
		return nil, 0, err
	}
	values, size, err := eventValues(id, epoch, events)
	if err != nil {
		return nil, 0, err
	}
	return func(tx *transaction) error {
		var insert func(key int64) error
		if len(values) > 0 {
			insert = func(key int64) error { return tx.insertEvents(key, values) }
		}
		return tx.onHead(id, func(h persistence.Head) (persistence.Head, error) {
			return h.Append(id, epoch, events)
		}, insert)
	}, size, nil
}

// appended prefixes a non-nil err with "append: ".
func appended(err error) error {
	if err != nil {
		return fmt.Errorf("append: %w", err)
	}
	return nil
}

// SaveSnapshot implements [persistence.SnapshotStore].
func (s *Store) SaveSnapshot(ctx context.Context, snap persistence.Snapshot) error {
	err := snap.Check()
	if err == nil {
		row := snapshotRow(snap)
		err = s.write(ctx, snap.PersistenceID, len(snap.Payload), func(tx *transaction) error {
			return tx.onHead(snap.PersistenceID, func(h persistence.Head) (persistence.Head, error) {
				_, err := h.Claim(snap.PersistenceID, snap.Epoch)
				return h, err
			}, func(key int64) error { return tx.exec(tx.saveSnapshot, append([]any{key}, row...)...) })
		})
	}
	if err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	return nil
}

// write queues f to run in a transaction of the store's writer goroutine, and waits for the result
// of the commit. id is the persistence id that f changes, and size is the size of its data in
// bytes.
func (s *Store) write(ctx context.Context, id string, size int, f func(tx *transaction) error) error {
	if err := persistence.CheckID(id); err != nil {
		return err
	}
	if s.closed.Load() {
		return persistence.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return s.writer.queue.Do(ctx, size, f)
}

// bounded limits a sequence number to the range of SQLite's integers.
func bounded(seq uint64) int64 { return int64(min(seq, persistence.SeqMax)) }
