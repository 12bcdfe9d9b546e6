package cassandra

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/storekit"
)

// Store is a [persistence.DurableStore] in a keyspace of Cassandra. It is safe for concurrent use,
// and many processes may open the same keyspace.
type Store struct {
	cfg     Config
	db      *cql.Session
	journal *journalRow
	health  health
	offsets projection.Offsets
	ids     *idIndex

	keyspace string
	tls      tlsParameters
	hasUser  bool // whether the URL names a user

	failures *failures
	counters counters
	trims    trimSchedule

	locks     locks
	permits   *semaphore.Weighted // limits concurrent appends to Config.WritesMax
	releases  chan release
	announcer *announcer
	register  *register
	pages     *pages
	quiet     atomic.Pointer[quietEnd]

	listeners storekit.Listeners
	appended  chan struct{} // signals that the listeners must be notified of an append

	mu         sync.RWMutex // guards closed, so that no write starts after Close
	closed     bool
	writes     sync.WaitGroup
	stop       context.CancelFunc
	background sync.WaitGroup
	closing    sync.Once
}

// Open connects to the servers that url names, and opens the journal in its keyspace:
//
//	cassandra://[user[:password]@]host1[:port],host2[:port]/keyspace?parameter=value&...
//
// One reachable host is enough; the others are discovered from the cluster. The default port is
// 9042. Percent-encoding the password is optional, except that a literal % before two hexadecimal
// digits must be written as %25. The keyspace name is converted to lower case unless it is in
// double quotes. The parameters are:
//
//   - replication: creates a missing keyspace, with this many replicas in each data centre, unless
//     the cluster has too few servers for a quorum of them;
//   - manual_schema=true: see [Config].ManualSchema;
//   - password_file: a file with the user's password;
//   - tls=true: encrypts the connections, and verifies the servers. The following parameters imply
//     it;
//   - tls_ca: a PEM file with the certificate authorities to trust instead of the system's;
//   - tls_cert, tls_key: PEM files with a client certificate and its key, which may also be in the
//     first file;
//   - tls_server_name: the name that every server's certificate must have. Default: a host name of
//     the URL, or the server's IP address.
//
// The files are reread for each new connection. Open creates missing tables, and gives up when ctx
// is done. Its errors never contain the password.
func Open(ctx context.Context, url string, cfg Config) (*Store, error) {
	s, err := open(ctx, url, cfg)
	if err != nil {
		return nil, fmt.Errorf("open journal: %w", err)
	}
	return s, nil
}

func open(ctx context.Context, url string, cfg Config) (*Store, error) {
	at, err := parseURL(url)
	if err = errors.Join(err, cfg.Validate()); err != nil {
		return nil, fmt.Errorf("%w: %w", persistence.ErrInvalid, err)
	}
	failures := newFailures(at.tls.enabled() || cfg.TLS != nil)
	db, err := connect(ctx, at, cfg, failures)
	if err != nil {
		return nil, err
	}
	s := &Store{
		cfg: cfg, db: db, health: health{onChange: cfg.OnChange}, pages: &pages{db: db, index: index{db: db}},
		permits: semaphore.NewWeighted(int64(cfg.writesMax())), releases: make(chan release, maxReleases), appended: make(chan struct{}, 1),
	}
	s.keyspace, s.tls, s.ids, s.offsets = at.keyspace, at.tls, newIDIndex(db), newOffsets(s)
	s.hasUser, s.failures = at.login.user != "", failures
	s.trims = trimSchedule{s: s, every: cfg.TrimEvery}
	if err := s.prepare(ctx, at); err != nil {
		defer db.Close()
		return nil, s.blameReplication(ctx, err, persistence.ErrInvalid)
	}
	s.start()
	return s, nil
}

// prepare creates the journal if it is missing, checks that this process may use it, and sets up
// the state for announcing appends to readers. For a repair, it also waits until no writer is
// registered. After a change of owner, it stops the former owner's appends.
func (s *Store) prepare(ctx context.Context, at location) (err error) {
	if err := prepareSchema(ctx, s.db, at, s.cfg); err != nil {
		return err
	}
	if s.journal, err = openJournalRow(ctx, s.db, s.cfg); err != nil {
		return err
	}
	now := processClock(s.cfg.now())
	s.register = newRegister(s.db, now)
	s.announcer = newAnnouncer(s.journal.log, now, s.execute)
	_, newest, err := s.pages.last(ctx, tickets.TimeMax)
	if err != nil && !errors.Is(err, persistence.ErrCorrupt) { // only readers need intact pages
		return err
	}
	// Start after the newest announced append, so that a claim also blocks the unfinished appends
	// of an earlier process with the same epoch.
	s.announcer.observe(newest.Time)
	switch {
	case s.cfg.Repair:
		return s.register.awaitNoWriters(ctx)
	case s.journal.tookOver:
		return s.register.sealAll(ctx)
	}
	return nil
}

// processClock returns a monotonic clock that begins at start and ignores later changes of the
// system time.
func processClock(start time.Time) func() tickets.Time {
	began := time.Now()
	seconds := min(max(start.Unix(), 1), int64(tickets.TimeMax/2/tickets.Second))
	base := tickets.Time(seconds)*tickets.Second + tickets.Time(start.Nanosecond()/1000)
	return func() tickets.Time { return base + tickets.Time(time.Since(began).Microseconds()) }
}

func (s *Store) start() {
	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	s.background.Go(func() { s.announcer.beat(ctx) })
	s.background.Go(func() { s.checkHealth(ctx) })
	s.background.Go(func() { s.tellListeners(ctx) })
	if s.cfg.TrimEvery > 0 && !s.cfg.Repair {
		s.background.Go(func() { s.trims.run(ctx) })
	}
	for range releasers {
		s.background.Go(s.removeReleased)
	}
}

// ID implements [persistence.DurableStore].
func (s *Store) ID() string { return s.journal.id }

// Stamp implements [persistence.DurableStore].
func (s *Store) Stamp(ctx context.Context) (uint64, error) {
	row, err := s.journal.read(ctx)
	if err != nil {
		return 0, fmt.Errorf("stamp: %w", err)
	}
	return row.stamp, nil
}

// Close waits for the writes in progress, and closes the connections. In between, it spends up to a
// quarter of [Config].Timeout on telling readers not to wait for this process, and on removing the
// heads of ids that were claimed but stored nothing. It may be called more than once.
func (s *Store) Close() error {
	s.closing.Do(func() {
		s.mu.Lock()
		s.closed = true
		s.mu.Unlock()
		// Deregister only after the last append has finished. Otherwise readers could stop waiting
		// for those appends and void their tickets.
		s.writes.Wait()
		s.announcer.leave()
		close(s.releases)
		limit := time.AfterFunc(s.cfg.timeout()/4, s.db.Close)
		defer limit.Stop()
		s.stop()
		s.background.Wait()
		s.announcer.wait()
		s.db.Close()
	})
	return nil
}

// beginWrite registers a write that Close must wait for. It fails if the store is closed, ctx is
// done, or this process may not write. After a success, the caller must call s.writes.Done.
func (s *Store) beginWrite(ctx context.Context) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return persistence.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := s.journal.checkOwner(); err != nil {
		return err
	}
	s.writes.Add(1)
	return nil
}

// waitContext returns a context that limits waiting for other writes to Config.Timeout. If the wait
// fails, pass its error to waitError.
func (s *Store) waitContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, s.cfg.timeout())
}

// waitError converts the timeout of a [Store.waitContext] into an error that wraps
// persistence.ErrUnavailable. It returns err unchanged for other errors, or if ctx, the caller's
// own context, is done.
func (s *Store) waitError(ctx context.Context, err error) error {
	if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return fmt.Errorf("%w: the write has waited %v for earlier writes, and wasn't sent", persistence.ErrUnavailable, s.cfg.timeout())
}

// change calls write while holding this process's lock for id. Writes to one id are serialised
// because concurrent conditional writes to a partition delay each other and can fail with an
// unknown outcome.
func (s *Store) change(ctx context.Context, id string, write func() error) error {
	if err := persistence.CheckID(id); err != nil {
		return err
	}
	if err := s.beginWrite(ctx); err != nil {
		return err
	}
	defer s.writes.Done()
	waiting, cancel := s.waitContext(ctx)
	unlock, err := s.locks.lock(waiting, id)
	cancel()
	if err != nil {
		return s.waitError(ctx, err)
	}
	defer unlock()
	return write()
}

// maxSwaps is the maximum number of attempts at a conditional write whose condition fails because
// of concurrent writes.
const maxSwaps = 32

// swapUntilApplied calls swap, a conditional write to the partition of id, until it is applied,
// returns an error, or has been tried maxSwaps times. The write must be idempotent.
func (s *Store) swapUntilApplied(id string, swap func() (cql.Outcome, error)) (err error) {
	doubt := false
	for range maxSwaps {
		var outcome cql.Outcome
		outcome, err = swap()
		doubt = doubt || outcome == cql.RefusedInDoubt
		if err != nil {
			break
		}
		if outcome == cql.Applied {
			return nil
		}
	}
	if err == nil {
		err = errContended("the head of " + id)
	}
	if doubt {
		return inDoubt(err)
	}
	return err
}

// inDoubt returns an error that wraps persistence.ErrInDoubt, for a write that may have been
// applied. It includes only the text of cause, so that the result doesn't also match a definite
// failure.
func inDoubt(cause error) error { return fmt.Errorf("%w: %v", persistence.ErrInDoubt, cause) }

func errContended(what string) error {
	return fmt.Errorf("%w: other processes keep changing %s", persistence.ErrUnavailable, what)
}

// annotate prefixes err with the name of the failed call. It returns nil if err is nil.
func annotate(call string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", call, err)
}
