package postgres

import (
	"context"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
)

var firstEvent = []persistence.Event{{Seq: 1, Name: "added"}}

func TestABudgetIsDividedAmongAllUses(t *testing.T) {
	sharesOf := func(d Driver, budget int) shares {
		cfg, err := d.config(persistence.Location{ConnectionsMax: budget})
		require.NoError(t, err)
		return cfg.shares()
	}
	for budget := minBudget; budget < 30; budget++ {
		s := sharesOf(Driver{ConnectionsMax: 100}, budget)
		require.Equal(t, min(budget, 21), s.writers+s.readers+s.listener+s.runtime+s.application)
		require.Positive(t, min(s.writers, s.readers, s.runtime, s.application))
	}
	require.Equal(t, defaultShares, sharesOf(Driver{}, 0))
	require.Equal(t, shares{writers: 1, readers: 2, listener: 1, runtime: 1, application: 2}, sharesOf(Driver{ConnectionsMax: 7}, 0))
	require.Equal(t, shares{writers: 1, readers: 4, listener: 1, runtime: 4, application: 20},
		sharesOf(Driver{Connections: 50, Config: Config{Writers: 1}}, 30))
	for _, budget := range []int{-1, minBudget - 1} {
		_, err := Driver{ConnectionsMax: budget}.OpenStore(t.Context(), persistence.Location{})
		require.ErrorContains(t, err, "choose at least 4")
	}
}

func TestTheApplicationCannotTakeMoreThanItsShare(t *testing.T) {
	t.Parallel()
	ctx, at := t.Context(), persistence.Location{URL: limitedUser(t, "10"), ConnectionsMax: minBudget}
	d := Driver{Config: Config{Timeout: time.Minute}}
	store, err := d.OpenStore(ctx, at)
	require.NoError(t, err)
	defer store.Close()
	s := store.(*Store)
	defer s.Notify(func() {})()
	runtime, err := d.OpenRuntimeDB(at)
	require.NoError(t, err)
	defer runtime.Close()
	application, err := d.OpenDB(at)
	require.NoError(t, err)
	defer application.Close()

	held, err := application.Conn(ctx)
	require.NoError(t, err)
	var queries, work sync.WaitGroup
	for _, id := range []string{"a", "b", "c", "d", "e", "f"} {
		queries.Go(func() { assert.NoError(t, application.PingContext(ctx)) })
		work.Go(func() {
			assert.NoError(t, s.Append(ctx, id, actor.Epoch{}, firstEvent))
			assert.NoError(t, s.Leases().Swap(ctx, id, lease.Record{}, lease.Record{Version: 1}))
			_, err := s.HighestSeq(ctx, id)
			assert.NoError(t, err)
			assert.NoError(t, runtime.PingContext(ctx))
		})
	}
	work.Wait()
	open, limit, err := s.ServerConnections(ctx)
	assert.NoError(t, err)
	assert.Equal(t, []int{minBudget, 10}, []int{open, limit})
	require.NoError(t, held.Close())
	queries.Wait()
}

// refusals reports the connections that a full server refuses.
type refusals struct {
	statements
	refused chan struct{}
}

func (*refusals) TraceConnectStart(ctx context.Context, _ pgx.TraceConnectStartData) context.Context {
	return ctx
}

func (r *refusals) TraceConnectEnd(_ context.Context, data pgx.TraceConnectEndData) {
	if code(data.Err) == tooManyConnections {
		select {
		case r.refused <- struct{}{}:
		default:
		}
	}
}

func TestAPoolWithoutConnectionsWaitsUntilTheServerHasRoom(t *testing.T) {
	t.Parallel()
	for name, use := range map[string]func(ctx context.Context, d Driver, own *pgxpool.Pool) error{
		"journal": func(ctx context.Context, d Driver, _ *pgxpool.Pool) error {
			s, err := d.OpenStore(ctx, persistence.Location{})
			if err != nil {
				return err
			}
			return s.Close()
		},
		"database": func(ctx context.Context, d Driver, _ *pgxpool.Pool) error { return ping(ctx, d) },
		"borrowed": func(ctx context.Context, d Driver, own *pgxpool.Pool) error {
			return ping(ctx, Driver{Config: d.Config, Pool: own})
		},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, limited, tracer := t.Context(), limitedUser(t, "0"), &refusals{refused: make(chan struct{}, 1)}
			c := parseConfig(t, limited)
			c.ConnConfig.Tracer = tracer
			own, err := pgxpool.NewWithConfig(ctx, c)
			require.NoError(t, err)
			defer own.Close()
			done := make(chan error, 1)
			go func() { done <- use(ctx, Driver{Config: Config{Timeout: time.Minute}, PoolConfig: c}, own) }()
			<-tracer.refused
			u, err := url.Parse(limited)
			require.NoError(t, err)
			_, err = connectAdmin(t, pgtest.Database(t)).Exec(ctx, "ALTER ROLE "+u.User.Username()+" CONNECTION LIMIT -1")
			require.NoError(t, err)
			require.NoError(t, <-done)
		})
	}
}

func ping(ctx context.Context, d Driver) error {
	db, err := d.OpenDB(persistence.Location{})
	if err != nil {
		return err
	}
	defer db.Close()
	return db.PingContext(ctx)
}

func TestClosingADatabaseDisconnectsALeakedTransaction(t *testing.T) {
	t.Parallel()
	ctx, database := t.Context(), pgtest.Database(t)
	c := parseConfig(t, database)
	db, err := Driver{Config: Config{Timeout: time.Second}, PoolConfig: c}.OpenDB(persistence.Location{})
	require.NoError(t, err)
	require.Eventually(t, func() bool { return db.PingContext(ctx) == nil }, time.Minute, lockRetry) // a busy machine connects slowly
	leaked, err := db.BeginTx(ctx, nil)
	require.NoError(t, err)
	_, err = leaked.ExecContext(ctx, "SELECT pg_advisory_xact_lock(1)")
	require.NoError(t, err)

	require.ErrorContains(t, db.Close(), "disconnected 1 connections")
	_, err = connectAdmin(t, database).Exec(ctx, "SELECT pg_advisory_xact_lock(1)")
	require.NoError(t, err)
	require.Error(t, leaked.Commit())
}
