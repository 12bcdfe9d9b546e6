package postgres

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/groupcommit"
	"github.com/troupe-go/troupe/persistence/internal/notify"
	"github.com/troupe-go/troupe/persistence/internal/prefetch"
	"github.com/troupe-go/troupe/persistence/internal/purge"
)

// Store is a [persistence.Journal] and a [persistence.SnapshotStore] in a PostgreSQL
// database. It also stores leases, see [Store.Leases]. It is safe for concurrent use. The
// zero value is not usable; make one with [Open].
type Store struct {
	cfg          Config
	metadata     metadata
	group        *poolGroup
	readers      *connPool
	reads        *readGate
	writing      *connPool
	writers      []*writer
	scheduler    *scheduler
	health       *health
	hints        *hints
	maintenance  *maintenance
	stopTrimming func()
	purger       *purge.Purger
	releaser     *purge.Releaser
	// removesHeads is true if the database user may delete from the head table. Otherwise unused
	// heads and deletion markers are left in place.
	removesHeads bool
	closed       atomic.Bool

	committed notify.List
	migrator  migrator
}

var (
	_ persistence.Journal       = (*Store)(nil)
	_ persistence.SnapshotStore = (*Store)(nil)
	_ persistence.ReadJournal   = (*Store)(nil)
	_ persistence.Notifier      = (*Store)(nil)
	_ persistence.Submitter     = (*Store)(nil)
	_ persistence.Repairer      = (*Store)(nil)
)

// Open connects to the database at url, creates or upgrades its tables, and returns the
// store. Any number of processes may use the same tables.
//
// The url has the format of libpq, such as
//
//	postgres://shop:secret@db1,db2/shop?sslmode=verify-full
//
// or a list of key=value pairs. Missing parts come from the environment (PGHOST, PGPASSWORD
// …). If it names several hosts, the first that accepts writes is used. Password files and
// certificates are read again for each connection. Errors never
// contain the password. Open blocks until it is done, ctx ends or [Config.Timeout] is over.
// Close the store after use.
func Open(ctx context.Context, url string, cfg Config) (*Store, error) {
	s, err := open(ctx, url, cfg, migrations)
	if err != nil {
		return nil, fmt.Errorf("open journal: %w", withoutPassword(url, err))
	}
	return s, nil
}

// OpenConfig is like [Open], but accepts a pgx configuration, for example with a tracer or with a
// BeforeConnect hook that fetches credentials. connection must have been created by
// [pgxpool.ParseConfig]. To use the settings of an existing pool, pass the result of
// [pgxpool.Pool.Config].
//
// The store opens its own connections from a copy of connection, including its hooks. It overrides
// only the pool sizes and DefaultQueryExecMode, and caps ConnectTimeout at [Config.Timeout]. It
// doesn't reread password files or certificates.
//
// A tracer that doesn't implement pgx.BatchTracer sees each batch as one query, and the statements
// that append and replay events may be traced without their arguments.
func OpenConfig(ctx context.Context, connection *pgxpool.Config, cfg Config) (*Store, error) {
	if err := checkCustom(connection); err != nil {
		return nil, fmt.Errorf("open journal: %w", err)
	}
	cfg.custom = connection.Copy()
	return Open(ctx, connection.ConnString(), cfg)
}

func open(ctx context.Context, url string, cfg Config, scripts fs.FS) (*Store, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("config: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, cfg.timeout())
	defer cancel()
	s := &Store{cfg: cfg, group: newPoolGroup(cfg), reads: newReadGate(cfg.readers())}
	var err error
	if s.migrator, err = newMigrator(cfg, scripts); err != nil {
		return nil, err
	}
	if s.readers, err = s.group.open(url, cfg.readers(), journalPriority); err != nil {
		return nil, err
	}
	pooled := false
	if s.writing, err = s.group.open(url, cfg.writers(), journalPriority); err == nil {
		err = withConnection(ctx, s.writing, cfg, func(conn *pgxpool.Conn) error {
			pooled = sessionOf(conn.Conn()).pooled
			if cfg.Repair {
				if err := checkExclusive(ctx, conn.Conn(), cfg); err != nil {
					return err
				}
			}
			if err := s.checkSchema(ctx, conn.Conn()); err != nil {
				return err
			}
			if err := s.migrator.migrate(ctx, conn.Conn()); err != nil {
				return err
			}
			s.metadata, err = openHistory(ctx, conn.Conn(), cfg)
			if err != nil {
				return err
			}
			return conn.QueryRow(ctx, s.sql(mayRemoveHeadsSQL)).Scan(&s.removesHeads)
		})
	}
	if err != nil {
		s.readers.Close()
		if s.writing != nil {
			s.writing.Close()
		}
		return nil, explainMigration(err)
	}
	if cfg.Repair && cfg.Owner == "" {
		cfg.Owner = s.metadata.owner
		s.cfg = cfg
	}
	s.health = newHealth(cfg.OnChange, s.probe)
	s.maintenance = startMaintenance(ctx, cfg, s.reads, s.readers, s.writing, pooled)
	s.stopTrimming = startTrimming(cfg, 1, s.readers, s.writing)
	s.hints = startHints(cfg, s.readers, &s.group.preempted)
	s.committed.Add(s.hints.committed)
	for range cfg.writers() {
		s.writers = append(s.writers, s.newWriter())
	}
	s.scheduler = startScheduler(cfg, s.newWriter(), s.writers)
	s.checkIdle()
	s.releaser = purge.NewReleaser(s, s.removeHead)
	s.purger = purge.Start(purge.Store{Step: s.purgeStep, Unfinished: s.finder(markersSQL)})
	s.purger.SearchUnmarked(s.finder(unfinishedSQL), s)
	return s, nil
}

// checkSchema returns [persistence.ErrNoSchema] if the journal doesn't exist, and may not be created.
func (s *Store) checkSchema(ctx context.Context, conn *pgx.Conn) error {
	if !s.cfg.schemaMustExist {
		return nil
	}
	var exists bool
	if err := conn.QueryRow(ctx, "SELECT to_regclass($1) IS NOT NULL", s.sql("@head")).Scan(&exists); err != nil || exists {
		return err
	}
	return permanentError{fmt.Errorf("%q: %w", s.cfg.schema(), persistence.ErrNoSchema)}
}

// ID returns the journal's unique identifier, which was generated at random when its tables were
// created. Nodes can compare it to verify that they use the same journal.
func (s *Store) ID() string { return s.metadata.id }

// Stamp returns the largest [actor.Epoch.Cluster] that the journal has seen; 0 for none.
// The stamp of a new cluster must exceed it.
func (s *Store) Stamp(ctx context.Context) (uint64, error) {
	var fence []byte
	err := s.read(ctx, func(ctx context.Context) error {
		return s.readers.QueryRow(ctx, s.sql("SELECT fence FROM @head ORDER BY fence DESC LIMIT 1")).Scan(&fence)
	})
	if errors.Is(err, pgx.ErrNoRows) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("newest epoch: %w", err)
	}
	newest, err := decodeEpoch(fence)
	return newest.Cluster, err
}

// Err returns the error that currently prevents writes, or nil. It doesn't block, and is meant for
// readiness checks. It reflects recent writes and the periodic check of an idle store; see
// Config.CheckEvery. After a failure, the store attempts a test write every second until one
// succeeds.
func (s *Store) Err() error {
	if s.closed.Load() {
		return persistence.ErrClosed
	}
	return s.health.err()
}

func (s *Store) probe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.timeout())
	defer cancel()
	err := commitBatch(ctx, s.writing, s.cfg, func(b *pgx.Batch) { b.Queue(s.sql("UPDATE @journal SET probed = now()")) })
	return explain(mapDeadline(err))
}

// Close refuses new calls, commits and acknowledges the queued writes, and closes the
// connections. Closing a closed store does nothing. Close blocks until the queued writes
// are done.
func (s *Store) Close() error {
	// The releaser writes through the store, so it must finish before the store refuses calls.
	s.releaser.Close()
	if s.closed.Swap(true) {
		return nil
	}
	s.purger.Close()
	for _, w := range s.writers {
		w.queue.Close()
	}
	s.health.close()
	s.hints.close()
	s.maintenance.close()
	s.stopTrimming()
	s.group.close()
	s.writing.Close()
	s.readers.Close()
	return nil
}

// pools returns the store's pool group. groupAt looks for this method, so that it also finds the
// group of a type that embeds a Store.
func (s *Store) pools() *poolGroup { return s.group }

func (s *Store) sql(text string) string { return qualify(text, s.cfg.schema()) }

// write queues w for the writer that serves its persistence id, and waits until it is committed or
// has failed. size is the size of its data in bytes.
func (s *Store) write(ctx context.Context, size int, w *write) error {
	if err := persistence.CheckID(w.id); err != nil {
		return err
	}
	if s.closed.Load() {
		return persistence.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	prefetch.Discard(ctx) // a wrapper's write during a recovery makes prefetched data stale
	return s.writerOf(w).queue.Do(ctx, size, w)
}

func (s *Store) writerOf(w *write) *writer {
	return s.writers[int(w.sliceColumn())%len(s.writers)]
}

// Claim implements [persistence.Journal].
func (s *Store) Claim(ctx context.Context, id string, epoch actor.Epoch) (uint64, error) {
	claim := s.releaser.Begin(id, epoch)
	w := &write{id: id, decide: claim.Decide, claims: true, epoch: epoch}
	request := prefetch.From(ctx)
	if request != nil {
		w.prefetch = &prefetched{store: s, id: id, request: request}
	}
	if err := s.write(ctx, 0, w); err != nil {
		return 0, fmt.Errorf("claim: %w", err)
	}
	if request != nil {
		request.Put(w.prefetch)
	}
	if w.unpurged { // finish a deletion that the previous owner left incomplete
		s.purger.Resume(id)
	}
	if s.removesHeads {
		claim.Succeeded(ctx)
	}
	return claim.Highest, nil
}

// Append implements [persistence.Journal].
func (s *Store) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	w, size, err := appending(id, epoch, events)
	if err == nil {
		err = s.write(ctx, size, w)
	}
	return appended(err)
}

// Submit implements [persistence.Submitter].
func (s *Store) Submit(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event, done func(error)) bool {
	w, size, err := appending(id, epoch, events)
	if err != nil {
		return false
	}
	// Append can't precompute, because its caller may give up and reuse the events' memory.
	w.precompute()
	return s.writerOf(w).queue.Submit(ctx, size, w, done)
}

// appending validates the arguments of an append, and returns the write to queue and its size in
// bytes.
func appending(id string, epoch actor.Epoch, events []persistence.Event) (w *write, size int, err error) {
	return &write{id: id, epoch: epoch, events: events, appends: true}, groupcommit.SizeOf(id, events), persistence.CheckAppend(id, events)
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
		err = s.write(ctx, len(snap.Payload), &write{id: snap.PersistenceID, save: &snap, decide: func(h persistence.Head) (persistence.Head, error) {
			_, err := h.Claim(snap.PersistenceID, snap.Epoch)
			return h, err
		}})
	}
	if err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	return nil
}
