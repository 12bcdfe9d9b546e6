package postgres_test

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/internal/testing/drivertest"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
)

func TestDriverRunsAService(t *testing.T) {
	t.Parallel()
	drivertest.Service(t, postgres.Driver{Config: postgres.Config{Schema: "shop", Writers: 1, Readers: 2}}, pgtest.Database(t), pgtest.Database(t))
}

func TestAServiceRunsOnTheSmallestBudget(t *testing.T) {
	t.Parallel()
	drivertest.Service(t, postgres.Driver{ConnectionsMax: 4}, pgtest.Database(t), pgtest.Database(t))
}

func TestCheckRefusesTheBudgetsThatTheDriverRefuses(t *testing.T) {
	check := func(url string, budget int) error {
		_, err := troupe.Check("test", troupe.Options{Args: []string{"-data", url, "-data-connections", strconv.Itoa(budget)}})
		return err
	}
	for budget := range 6 {
		db, refusal := postgres.Driver{}.OpenDB(persistence.Location{URL: "host=db", ConnectionsMax: budget}) // doesn't connect
		if refusal == nil {
			require.NoError(t, db.Close())
		}
		for _, url := range []string{"postgres://db/shop", "postgresql://db/shop", "user=shop host=db", ""} {
			require.Equal(t, refusal == nil, check(url, budget) == nil, "%q with %d", url, budget)
		}
		require.NoError(t, check("shop.db", budget))
		require.NoError(t, check(troupe.None, budget))
	}
}

func TestAServiceWithItsOwnPoolNeedsNoURL(t *testing.T) {
	t.Parallel()
	pool, err := pgxpool.New(t.Context(), pgtest.Database(t))
	require.NoError(t, err)
	defer pool.Close()
	run := func(args ...string) error {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		args = append(args, "-data", "", "-listen", "127.0.0.1:0", "-management", "none", "-log", "fatal")
		return troupe.Run(ctx, "test", troupe.Options{Drivers: []persistence.Driver{postgres.Driver{Pool: pool}}, Args: args}, func(n *troupe.Node) error {
			return n.OnUp(func(context.Context) error { stop(); return nil })
		})
	}
	require.ErrorContains(t, run("-data-connections", "3"), "ConnectionsMax is 3")
	require.NoError(t, run("-data-connections", "4"))
	_, err = pool.Exec(t.Context(), "SELECT FROM troupe.head")
	require.NoError(t, err)
}

func TestAnEmptySchemaNeverCreatesAJournal(t *testing.T) {
	t.Parallel()
	url, config := pgtest.Database(t), filepath.Join(t.TempDir(), "test.yaml")
	run := func(store string) error {
		require.NoError(t, os.WriteFile(config, []byte("store: "+store), 0o600))
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		args := []string{"-config", config, "-data", url, "-listen", "127.0.0.1:0", "-management", "none", "-log", "fatal"}
		return troupe.Run(ctx, "test", troupe.Options{Drivers: []persistence.Driver{postgres.Driver{}}, Args: args}, func(n *troupe.Node) error {
			return n.OnUp(func(context.Context) error { stop(); return nil })
		})
	}
	require.NoError(t, run("{schema: shop}"))
	for range 2 { // the refusal creates nothing
		err := run(`{schema: "${UNSET:-}"}`)
		require.ErrorIs(t, err, persistence.ErrNoSchema)
		require.ErrorContains(t, err, "store.schema is empty: name the schema, or leave it out")
	}
	require.NoError(t, run("{}"))
	require.NoError(t, run(`{schema: ""}`), "a node that has run this way keeps its data")
}
