package postgres_test

import (
	"context"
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
