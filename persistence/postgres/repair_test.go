package postgres_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/repair"
)

func TestTheStorePassesTheRepairerSuite(t *testing.T) {
	next := schemas(t, pgtest.Database(t), postgres.Config{Repair: true})
	persistencetest.Repairer(t, func(t testing.TB) repair.Store { return next(t) })
}

func TestNobodyElseMayUseAJournalInRepair(t *testing.T) {
	url, head := pgtest.Database(t), persistence.Head{Highest: 1, DeletedTo: 1}
	s := open(t, url, postgres.Config{Owner: "shop"})
	require.ErrorContains(t, s.SetHead(t.Context(), "x", head), "set Config.Repair")
	_, err := postgres.Open(t.Context(), url, postgres.Config{Repair: true})
	require.ErrorIs(t, err, persistence.ErrUnavailable)
	require.ErrorContains(t, err, "other processes use the journal")
	require.NoError(t, s.Close())
	s = open(t, url, postgres.Config{Repair: true})
	require.NoError(t, s.SetHead(t.Context(), "x", head))
	_, err = s.Claim(t.Context(), "x", head.Fence)
	require.NoError(t, err, "it needn't know the owner")
	require.NoError(t, s.Close())
}

func TestRepairSeesANodeWithItsOwnApplicationName(t *testing.T) {
	t.Parallel()
	discardAll := func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		_, err := conn.Exec(ctx, "DISCARD ALL")
		return true, err
	}
	for name, c := range map[string]struct {
		nodePooled, toolPooled bool
		settings               string
		prepare                func(context.Context, *pgx.Conn) (bool, error)
	}{
		"direct":               {},
		"node behind a pooler": {nodePooled: true},
		"tool behind a pooler": {toolPooled: true},
		"sessions are reset":   {prepare: discardAll},
		"no idle connections":  {settings: "&pool_max_conn_idle_time=1ms&pool_health_check_period=10ms"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			direct := pgtest.Database(t)
			url := func(pooled bool) string {
				if pooled {
					return pgtest.Proxy(t, direct)
				}
				return direct
			}
			toolURL := url(c.toolPooled)
			config, err := pgxpool.ParseConfig(url(c.nodePooled) + "&application_name=shop" + c.settings)
			require.NoError(t, err)
			config.PrepareConn = c.prepare
			node, err := postgres.OpenConfig(t.Context(), config, postgres.Config{Timeout: time.Minute})
			require.NoError(t, err)
			defer node.Close()

			_, err = postgres.Open(t.Context(), toolURL, postgres.Config{Repair: true, Timeout: time.Minute})
			require.ErrorContains(t, err, "other processes use the journal")
			require.NoError(t, open(t, toolURL, postgres.Config{Repair: true, Schema: "other"}).Close())
			require.NoError(t, node.Close())
			open(t, toolURL, postgres.Config{Repair: true})
		})
	}
}

func TestAnImportIsAtomic(t *testing.T) {
	s, ctx := open(t, pgtest.Database(t), postgres.Config{}), t.Context()
	events := append(persistencetest.Events("a", owner, 1, 2), persistencetest.Events("b", owner, 2, 2)...)
	require.ErrorIs(t, s.Import(ctx, events), persistence.ErrConflict)
	require.NoError(t, s.Import(ctx, events[:2]), "the refused import has stored nothing")
	require.NoError(t, s.Append(ctx, "a", owner, persistencetest.Events("a", owner, 3, 3)))
}

func TestATruncationMayTakeLongerThanTheTimeout(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	writing := open(t, url, postgres.Config{})
	require.NoError(t, writing.Import(t.Context(), persistencetest.Events("a", owner, 1, 3)))
	require.NoError(t, writing.Close())
	conn, err := pgx.Connect(t.Context(), url)
	require.NoError(t, err)
	_, err = conn.Exec(t.Context(), `CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(2.1); RETURN NULL; END';
		CREATE TRIGGER slow AFTER DELETE ON troupe.event FOR EACH STATEMENT EXECUTE FUNCTION slow()`)
	require.NoError(t, errors.Join(err, conn.Close(t.Context())))
	const timeout = 2 * time.Second
	s := open(t, url, postgres.Config{Repair: true, Timeout: timeout})
	// The Timeout still limits connecting, and the time between the statements.
	require.NoError(t, postgres.RetryTimeouts(timeout, func() error { return s.SetHead(t.Context(), "a", persistence.Head{Highest: 1}) }))
	highest, err := open(t, url, postgres.Config{}).HighestSeq(t.Context(), "a")
	require.NoError(t, err)
	require.EqualValues(t, 1, highest)
}
