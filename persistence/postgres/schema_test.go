package postgres_test

import (
	"context"
	"database/sql"
	"errors"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/persistence/reminder/remindertest"
)

func replacePath(t *testing.T, text, path string) string {
	t.Helper()
	u, err := url.Parse(text)
	require.NoError(t, err)
	u.Path = path
	return u.String()
}

func databaseOf(t *testing.T, text string) string {
	t.Helper()
	u, err := url.Parse(text)
	require.NoError(t, err)
	return strings.TrimPrefix(u.Path, "/")
}

func TestManyOpenAnEmptyDatabaseAtOnce(t *testing.T) {
	url := pgtest.Database(t)
	var all sync.WaitGroup
	ids := make([]string, 8)
	for i := range ids {
		all.Go(func() {
			s, err := postgres.Open(context.Background(), url, postgres.Config{Owner: "shop", Timeout: time.Minute})
			if err != nil {
				t.Errorf("open: %v", err)
				return
			}
			ids[i] = s.ID()
			if err := s.Close(); err != nil {
				t.Errorf("close: %v", err)
			}
		})
	}
	all.Wait()
	for _, id := range ids {
		require.Equal(t, ids[0], id)
	}
}

// A user who may not alter tables is given the SQL to run.
func TestWithManualMigrationOpenFailsUntilTheMigrationSQLHasRun(t *testing.T) {
	ctx := context.Background()
	url := pgtest.Database(t)
	cfg := postgres.Config{Schema: "shop_journal", ManualMigration: true}
	_, err := postgres.Open(ctx, url, cfg)
	var schema *postgres.SchemaError
	require.ErrorAs(t, err, &schema)
	require.ErrorContains(t, err, `postgres.Migrations("shop_journal", 0)`)
	sql, err := postgres.Migrations(schema.Schema, schema.Have)
	require.NoError(t, err)
	conn, err := pgx.Connect(ctx, url)
	require.NoError(t, err)
	_, err = conn.PgConn().Exec(ctx, sql).ReadAll()
	require.NoError(t, err)
	require.NoError(t, conn.Close(ctx))
	s := open(t, url, cfg)
	require.NoError(t, s.Append(ctx, "x", owner, persistencetest.Events("x", owner, 1, 1)))

	query(t, url, "INSERT INTO shop_journal.migration (version) VALUES (1000)")
	_, err = postgres.Open(ctx, url, postgres.Config{Schema: "shop_journal"})
	require.ErrorAs(t, err, &schema)
	require.ErrorContains(t, err, "at least as new")
}

// The first cluster owns the journal. Another one is refused until it takes the journal over, and from
// then on the former owner is refused.
func TestAJournalHasOneOwner(t *testing.T) {
	ctx := context.Background()
	url := pgtest.Database(t)
	first := open(t, url, postgres.Config{Owner: "shop@a:2551"})
	require.NoError(t, first.Append(ctx, "x", owner, persistencetest.Events("x", owner, 1, 1)))
	_, err := postgres.Open(ctx, url, postgres.Config{Owner: "shop@b:2551"})
	var refused *persistence.OwnerError
	require.ErrorAs(t, err, &refused)
	require.Equal(t, "shop@a:2551", refused.Owner)

	reader := open(t, url, postgres.Config{})
	highest, err := reader.HighestSeq(ctx, "x")
	require.NoError(t, err)
	require.EqualValues(t, 1, highest)
	require.True(t, persistence.IsOwned(reader.Append(ctx, "x", owner, persistencetest.Events("x", owner, 2, 2))))

	second := open(t, url, postgres.Config{Owner: "shop@b:2551", TakeOverFrom: "shop@a:2551"})
	err = first.Append(ctx, "x", owner, persistencetest.Events("x", owner, 2, 2))
	require.True(t, errors.Is(err, persistence.ErrFenced) && persistence.IsOwned(err), "%v", err)
	require.True(t, persistence.IsOwned(first.Err()), "a node that can't write any more isn't ready")
	require.NoError(t, second.Append(ctx, "x", owner, persistencetest.Events("x", owner, 2, 2)))
}

func TestStampReturnsTheHighestClusterNumberOfAnyClaimedEpoch(t *testing.T) {
	ctx := context.Background()
	s := open(t, pgtest.Database(t), postgres.Config{})
	stamp, err := s.Stamp(ctx)
	require.NoError(t, err)
	require.Zero(t, stamp)
	for i, cluster := range []uint64{5, 1 << 60, 7} {
		e := owner
		e.Cluster = cluster
		_, err := s.Claim(ctx, string(rune('a'+i)), e)
		require.NoError(t, err)
	}
	stamp, err = s.Stamp(ctx)
	require.NoError(t, err)
	require.EqualValues(t, 1<<60, stamp)
}

// Reminders and the progress of projections are stored in the journal's schema if they share its
// database. Tables that were created without a journal stay in use.
func TestOneSchemaHasEverything(t *testing.T) {
	ctx := context.Background()
	url := pgtest.Database(t)
	db, err := sql.Open("pgx", url)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	count := func(table string) (n int) {
		t.Helper()
		require.NoError(t, db.QueryRowContext(ctx, "SELECT count(*) FROM "+table).Scan(&n))
		return n
	}
	use := func(schema string) {
		t.Helper()
		_, err := (&projection.SQLOffsets{DB: db, Schema: schema}).Claim(ctx, "sales", owner)
		require.NoError(t, err)
		require.NoError(t, (&reminder.SQL{DB: db, Schema: schema}).Set(ctx, "invoice", reminder.Record{Key: reminder.Key{Entity: "1", Name: "overdue"}}))
	}
	_, err = (&projection.SQLOffsets{DB: db, Schema: "shop"}).Claim(ctx, "sales", owner)
	require.ErrorContains(t, err, "no table shop.projection")
	open(t, url, postgres.Config{})
	open(t, url, postgres.Config{Schema: "shop"})
	open(t, url, postgres.Config{Schema: "order"}) // a reserved word

	use("")
	use("shop")
	use("order")
	for _, table := range []string{"troupe.projection", "troupe.reminder", "shop.projection", "shop.reminder", `"order".projection`, `"order".reminder`} {
		require.Equal(t, 1, count(table), table)
	}
	for _, table := range []string{"troupe_projection", "troupe_reminder"} {
		var there bool
		require.NoError(t, db.QueryRowContext(ctx, "SELECT to_regclass($1) IS NOT NULL", table).Scan(&there))
		require.False(t, there, table)
	}

	_, err = db.ExecContext(ctx, "CREATE TABLE troupe_projection AS SELECT * FROM troupe.projection WHERE false; ALTER TABLE troupe_projection ADD PRIMARY KEY (name)")
	require.NoError(t, err)
	use("")
	require.Equal(t, 1, count("troupe_projection"), "a table that was there before")

	remindertest.Store(t, &reminder.SQL{DB: db})
	persistencetest.InTransaction(t, db)
}
