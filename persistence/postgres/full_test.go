package postgres

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

func TestAPoolerThatIsFullOrHasAFullServerIsRecognized(t *testing.T) {
	t.Parallel()
	for _, url := range []string{
		pgtest.StartPoolerOfSize(t, pgtest.Database(t), 1, "max_client_conn = 0").URL(),
		pgtest.Proxy(t, limitedUser(t, "0")),
	} {
		_, err := pgx.Connect(t.Context(), url)
		require.True(t, isFull(err), "%v", err)
		require.ErrorContains(t, explain(err), "no connection left")
	}
	require.False(t, isFull(&pgconn.PgError{Code: protocolViolation, Message: "unsupported startup parameter: search_path"}))
}

func TestParallelWorkersAreNotConnections(t *testing.T) {
	t.Parallel()
	database := limitedUser(t, "5")
	s, conn, user := openOn(t, database), connectAdmin(t, database), roleOf(t, database)
	_, err := conn.Exec(t.Context(), "SELECT set_config(name, 'on', false) FROM pg_settings WHERE name IN ('force_parallel_mode', 'debug_parallel_query')")
	require.NoError(t, err)
	var query sync.WaitGroup
	defer query.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	query.Go(func() { _, _ = conn.Exec(ctx, "SELECT pg_sleep(120)") })
	require.Eventually(t, func() bool {
		var clients, workers int
		err := user.admin.QueryRow(ctx, `SELECT count(*) FILTER (WHERE leader_pid IS NULL), count(leader_pid)
			FROM pg_stat_activity WHERE usename = $1`, user.name).Scan(&clients, &workers)
		open, _, countErr := s.ServerConnections(ctx)
		return err == nil && countErr == nil && workers == 1 && open == clients
	}, time.Minute, lockRetry)
}
