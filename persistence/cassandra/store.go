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

// Store is a [persistence.DurableStore] in a keyspace of Cassandra. It is safe for concurrent use, and many processes may open
// the same keyspace.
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
	permits   *semaphore.Weighted // of appends
	releases  chan release
	announcer *announcer
	register  *register
	pages     *pages
	quiet     atomic.Pointer[quietEnd]

	listeners storekit.Listeners
	appended  chan struct{} // has a value if the listeners must be told

	mu         sync.RWMutex // no write begins after closed is set
	closed     bool
	writes     sync.WaitGroup
	stop       context.CancelFunc
	background sync.WaitGroup
	closing    sync.Once
}

// Open connects to the servers of a URL, and opens the journal in its keyspace:
//
//	cassandra://[user[:password]@]host1[:port],host2[:port]/keyspace?parameter=value&...
//
// One host that answers suffices; the others are learned from the cluster. The default port is 9042. A password may be
// percent-encoded; a % before two hexadecimal digits must be. The keyspace keeps its capitals only in double quotes. The parameters are:
//
//   - replication: creates a missing keyspace, with this many replicas in each data centre, unless
//     the cluster has too few servers for a quorum of them;
//   - manual_schema=true: see [Config].ManualSchema;
//   - password_file: a file with the user's password;
//   - tls=true: encrypts the connections, and verifies the servers. The following parameters imply it;
//   - tls_ca: a PEM file with the authorities of the servers, in place of the system's;
//   - tls_cert, tls_key: PEM files with a client certificate and its key, which may also be in the first file;
//   - tls_server_name: the name that every server's certificate must have. Default: a host name of the URL, or the server's IP address.
//
// The files are read for each new connection. Open creates missing tables, and returns when ctx ends. Its errors don't show the password.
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

// prepare makes sure that the journal exists, and that this process may use it.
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
	s.announcer.observe(newest.Time) // so that a claim voids the tickets of a predecessor with the same epoch
	switch {
	case s.cfg.Repair:
		return s.register.awaitNoWriters(ctx)
	case s.journal.tookOver:
		return s.register.sealAll(ctx)
	}
	return nil
}

// processClock returns a clock that begins at a time, and ignores later changes of the system's time.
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

// Close waits for the writes that are under way, and closes the connections. It spends up to a quarter of [Config].Timeout on telling
// readers that this process has ended, and on removing unused heads. It may be called more than once.
func (s *Store) Close() error {
	s.closing.Do(func() {
		s.mu.Lock()
		s.closed = true
		s.mu.Unlock()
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

// admit begins a write, which the caller must end with s.writes.Done. Close waits for the write.
func (s *Store) admit(ctx context.Context) error {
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

// patience returns the context for a wait behind other writes. Pass the wait's error to waitError.
func (s *Store) patience(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, s.cfg.timeout())
}

// waitError returns the error of a wait that has ended with its context; ctx is the caller's context.
func (s *Store) waitError(ctx context.Context, err error) error {
	if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return fmt.Errorf("%w: the write has waited %v for earlier writes, and wasn't sent", persistence.ErrUnavailable, s.cfg.timeout())
}

// change runs a write to the partition of id. This process makes one such write at a time, because concurrent conditional
// writes to a partition delay each other and leave each other in doubt.
func (s *Store) change(ctx context.Context, id string, write func() error) error {
	if err := persistence.CheckID(id); err != nil {
		return err
	}
	if err := s.admit(ctx); err != nil {
		return err
	}
	defer s.writes.Done()
	waiting, cancel := s.patience(ctx)
	unlock, err := s.locks.lock(waiting, id)
	cancel()
	if err != nil {
		return s.waitError(ctx, err)
	}
	defer unlock()
	return write()
}

// maxSwaps is how often a call repeats a conditional write that a concurrent write has outdated.
const maxSwaps = 32

// swapUntilApplied repeats a conditional write to the partition of id, which must do no harm if it is applied twice.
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

// inDoubt returns the error of a call whose write may have been applied, whatever has failed afterwards.
func inDoubt(cause error) error { return fmt.Errorf("%w: %v", persistence.ErrInDoubt, cause) }

func errContended(what string) error {
	return fmt.Errorf("%w: other processes keep changing %s", persistence.ErrUnavailable, what)
}

// annotate names the call that has failed; nil stays nil.
func annotate(call string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", call, err)
}
