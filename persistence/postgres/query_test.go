package postgres_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/postgres"
)

func TestTheStorePassesTheReadJournalSuite(t *testing.T) {
	next := schemas(t, pgtest.Database(t), postgres.Config{})
	persistencetest.ReadJournal(t, func(t testing.TB) persistencetest.ReadableJournal { return next(t) })
}

// An open transaction that has written events holds up readers, which would otherwise miss those
// events. A transaction that writes only other data doesn't, however old it is.
func TestOnlyOpenTransactionsWithEventsHoldUpReaders(t *testing.T) {
	ctx := context.Background()
	url := pgtest.Database(t)
	store := open(t, url, postgres.Config{})
	query(t, url, "CREATE TABLE other (x int)")
	count := func(after persistence.Offset) (n int, last persistence.Offset) {
		for e, err := range store.Events(ctx, persistence.Filter{}, after) {
			require.NoError(t, err)
			n, last = n+1, e.Offset
		}
		return n, last
	}
	conn, err := pgx.Connect(ctx, url)
	require.NoError(t, err)
	defer conn.Close(ctx)
	others, err := conn.Begin(ctx)
	require.NoError(t, err)
	_, err = others.Exec(ctx, "INSERT INTO other VALUES (1)")
	require.NoError(t, err)
	require.NoError(t, store.Append(ctx, "a", owner, persistencetest.Events("a", owner, 1, 3)))
	n, last := count(persistence.Offset{})
	require.Equal(t, 3, n, "somebody else's transaction is no reason to wait")

	goOn := postgres.FreezeAppend(t, url, "late")
	require.NoError(t, store.Append(ctx, "a", owner, persistencetest.Events("a", owner, 4, 4)))
	n, _ = count(last)
	require.Zero(t, n, "the event of the older transaction is missing")
	require.NoError(t, goOn())
	n, _ = count(last)
	require.Equal(t, 2, n)
	require.NoError(t, others.Rollback(ctx))
}

// Transaction ids start over when a database is restored on another server. New events must still be
// ordered after the restored ones.
func TestARestoredDatabaseGoesOn(t *testing.T) {
	ctx := context.Background()
	url := pgtest.Database(t)
	store := open(t, url, postgres.Config{})
	require.NoError(t, store.Append(ctx, "a", owner, persistencetest.Events("a", owner, 1, 3)))
	require.NoError(t, store.Close())
	query(t, url, "UPDATE troupe.event SET tx = tx + 1000000")

	store = open(t, url, postgres.Config{})
	require.NoError(t, store.Append(ctx, "b", owner, persistencetest.Events("b", owner, 1, 1)))
	var ids []string
	for e, err := range store.Events(ctx, persistence.Filter{}, persistence.Offset{}) {
		require.NoError(t, err)
		ids = append(ids, e.PersistenceID)
	}
	require.Equal(t, []string{"a", "a", "a", "b"}, ids)
}

// A store is notified of another store's commits, but not of commits in another schema.
func TestCommitsOfOthersAreAnnounced(t *testing.T) {
	url := pgtest.Database(t)
	writer, reader := open(t, url, postgres.Config{}), open(t, url, postgres.Config{})
	elsewhere := open(t, url, postgres.Config{Schema: "elsewhere"})
	var told, toldElsewhere atomic.Int64
	defer reader.Notify(func() { told.Add(1) })()
	defer elsewhere.Notify(func() { toldElsewhere.Add(1) })()
	seq := uint64(0)
	next := func() bool {
		seq++
		require.NoError(t, writer.Append(t.Context(), "x", owner, persistencetest.Events("x", owner, seq, seq)))
		return told.Load() > 0
	}
	until(t, "the reader is told", next) // it may not be listening yet during the first writes
	query(t, url, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND query LIKE 'LISTEN%'")
	told.Store(0)
	until(t, "the reader listens again", next)
	require.Zero(t, toldElsewhere.Load())
}

func TestReadsContinueWhenTheServerForgetsPreparedStatements(t *testing.T) {
	s := open(t, pgtest.Database(t), postgres.Config{Readers: 1})
	require.NoError(t, s.Import(t.Context(), persistencetest.Events("a", owner, 1, 3)))
	read := func() (n int) {
		for _, err := range s.Events(t.Context(), persistence.Filter{}, persistence.Offset{}) {
			require.NoError(t, err)
			n++
		}
		return n
	}
	require.Equal(t, 3, read())
	until(t, "the connection is idle", func() bool { return postgres.ForgetStatements(t, s) > 0 })
	require.Equal(t, 3, read())
	require.Zero(t, postgres.ForgetStatements(t, s), "the connection prepares nothing any more")
}

func TestWritesContinueWhenTheServerForgetsPreparedStatements(t *testing.T) {
	s := open(t, pgtest.Database(t), postgres.Config{Writers: 1})
	require.NoError(t, s.Append(t.Context(), "a", owner, persistencetest.Events("a", owner, 1, 3)))
	until(t, "the connection is idle", func() bool { return postgres.ForgetStatements(t, s) > 0 })
	highest, err := s.Claim(t.Context(), "a", owner)
	require.NoError(t, err)
	require.EqualValues(t, 3, highest)
	require.NoError(t, s.Err())
}
