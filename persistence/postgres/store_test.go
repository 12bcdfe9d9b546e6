package postgres_test

import (
	"context"
	"flag"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/leasetest"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/postgres"
)

// open opens a store on url and closes it when the test ends.
func open(t testing.TB, url string, cfg postgres.Config) *postgres.Store {
	t.Helper()
	return postgres.MustOpen(t, url, cfg)
}

// schemas returns a function that opens a store on the same database in a schema of its
// own each time, which is faster than making databases.
func schemas(t testing.TB, url string, cfg postgres.Config) func(t testing.TB) *postgres.Store {
	n := 0
	return func(t testing.TB) *postgres.Store {
		n++
		cfg.Schema = fmt.Sprintf("test%d", n)
		return open(t, url, cfg)
	}
}

func TestJournal(t *testing.T) {
	t.Parallel()
	next := schemas(t, pgtest.Database(t), postgres.Config{})
	persistencetest.Journal(t, func(t testing.TB) persistence.Journal { return next(t) })
}

var variants = flag.Bool("variants", false, "run the conformance kit again with small batches, and with two stores")

func variant(t *testing.T) {
	t.Helper()
	if !*variants {
		t.Skip("it repeats the conformance kit; run it with -variants")
	}
	t.Parallel()
}

func TestAJournalWithSmallBatchesPassesTheConformanceTests(t *testing.T) {
	variant(t)
	next := schemas(t, pgtest.Database(t), postgres.Config{BatchMax: 2, QueueMax: 1, Readers: 1, Writers: 1})
	persistencetest.Journal(t, func(t testing.TB) persistence.Journal { return next(t) })
}

func TestTheStorePassesTheSnapshotsSuite(t *testing.T) {
	t.Parallel()
	// On a busy machine, the kit's snapshot of 64 MiB comes close to the default timeout.
	next := schemas(t, pgtest.Database(t), postgres.Config{Timeout: time.Minute})
	persistencetest.Snapshots(t, func(t testing.TB) persistence.SnapshotStore { return next(t) })
}

func TestAReopenedStoreKeepsItsData(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	persistencetest.Reopened(t, func(t testing.TB) persistencetest.Store { return open(t, url, postgres.Config{}) })
}

// For the server, two stores on one database behave like two processes. The kit's calls alternate
// between them.
func TestTwoStoresOnOneDatabaseBehaveLikeOneJournal(t *testing.T) {
	variant(t)
	url := pgtest.Database(t)
	next := schemas(t, url, postgres.Config{})
	again := schemas(t, url, postgres.Config{})
	persistencetest.Journal(t, func(t testing.TB) persistence.Journal {
		return &alternating{stores: [2]*postgres.Store{next(t), again(t)}}
	})
}

type alternating struct {
	stores [2]*postgres.Store
	calls  atomic.Uint64
}

func (a *alternating) next() *postgres.Store { return a.stores[a.calls.Add(1)%2] }

func (a *alternating) Claim(ctx context.Context, id string, e actor.Epoch) (uint64, error) {
	return a.next().Claim(ctx, id, e)
}

func (a *alternating) Append(ctx context.Context, id string, e actor.Epoch, events []persistence.Event) error {
	return a.next().Append(ctx, id, e, events)
}

func (a *alternating) DeleteTo(ctx context.Context, id string, e actor.Epoch, seq uint64) error {
	return a.next().DeleteTo(ctx, id, e, seq)
}

func (a *alternating) HighestSeq(ctx context.Context, id string) (uint64, error) {
	return a.next().HighestSeq(ctx, id)
}

func (a *alternating) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	return a.next().Replay(ctx, id, from, to)
}

func TestTheStorePassesTheLeaseSuites(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	next := schemas(t, url, postgres.Config{})
	leasetest.Run(t, func(t *testing.T) lease.Store { return next(t).Leases() })
	url += "&default_transaction_isolation=serializable" // a conflict must still be lease.ErrChanged
	leasetest.Shared(t, open(t, url, postgres.Config{}).Leases(), open(t, url, postgres.Config{}).Leases())
}

// A configuration file can choose leases in PostgreSQL, if the program offers them.
func TestAConfigurationFileCanChoosePostgresForLeases(t *testing.T) {
	t.Setenv("DATABASE_URL", pgtest.Database(t))
	load := func(url string) (lease.Store, error) {
		file := filepath.Join(t.TempDir(), "shop.yaml")
		require.NoError(t, os.WriteFile(file, []byte("cluster: {lease: {store: {postgres: {url: '"+url+"', schema: rights}}}}"), 0o600))
		var c config.Config
		err := config.Load(file, &c, config.As("postgres", postgres.Database.Leases))
		return c.Cluster.Lease.Store, err
	}
	store, err := load("${DATABASE_URL}")
	require.NoError(t, err)
	require.NoError(t, store.Swap(t.Context(), "majority", lease.Record{}, lease.Record{Version: 1, Owner: "10.0.0.1:2551"}))
	require.NoError(t, store.(io.Closer).Close())
	_, err = load("postgres://127.0.0.1:1/shop")
	require.ErrorContains(t, err, "cluster.lease.store.postgres: ")
}
