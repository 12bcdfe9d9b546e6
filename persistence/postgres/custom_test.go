package postgres

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
)

// statements is a tracer that records the statements that have ended.
type statements struct {
	mu    sync.Mutex
	ended []string
}

type statementKey struct{}

func (*statements) TraceQueryStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	return context.WithValue(ctx, statementKey{}, data.SQL)
}

func (s *statements) TraceQueryEnd(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryEndData) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = append(s.ended, ctx.Value(statementKey{}).(string))
}

func (s *statements) has(part string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.ended, func(sql string) bool { return strings.Contains(sql, part) })
}

func parseConfig(t *testing.T, url string) *pgxpool.Config {
	c, err := pgxpool.ParseConfig(url)
	require.NoError(t, err)
	return c
}

func TestEveryConnectionHonoursTheProgramsConfiguration(t *testing.T) {
	t.Parallel()
	ctx, tracer, at := t.Context(), &statements{}, persistence.Location{}
	c := parseConfig(t, pgtest.Database(t))
	working := c.ConnConfig.Copy()
	working.Tracer, working.DefaultQueryExecMode, working.DescriptionCacheCapacity = tracer, pgx.QueryExecModeSimpleProtocol, 0
	var open, prepared, notices atomic.Int64
	working.OnNotice = func(*pgconn.PgConn, *pgconn.Notice) { notices.Add(1) }
	c.ConnConfig.User = "expired"
	c.BeforeConnect = func(_ context.Context, conn *pgx.ConnConfig) error {
		*conn = *working
		return nil
	}
	c.AfterConnect = func(context.Context, *pgx.Conn) error { open.Add(1); return nil }
	c.BeforeClose = func(*pgx.Conn) { open.Add(-1) }
	c.PrepareConn = func(context.Context, *pgx.Conn) (bool, error) { prepared.Add(1); return true, nil }
	d := Driver{PoolConfig: c, Config: Config{Timeout: time.Minute, Writers: 1, Readers: 1}}

	store, err := d.OpenStore(ctx, at)
	require.NoError(t, err)
	defer store.Close()
	s := store.(*Store)
	defer s.Notify(func() {})()
	require.Eventually(t, s.hints.listening.Load, time.Minute, lockRetry)
	require.NoError(t, s.Finalize(ctx))
	require.NoError(t, s.Append(ctx, "x", epoch, firstEvent))
	require.NoError(t, s.Append(ctx, "x", epoch, []persistence.Event{{Seq: 2, Name: "added"}}))
	for _, err := range s.Replay(ctx, "x", 1, 2) {
		require.NoError(t, err)
	}
	for _, part := range []string{"LISTEN", s.sql(lockHeadsSQL), s.sql(appendSQL), s.sql(pageSQL)} {
		require.True(t, tracer.has(part), part)
	}
	runtime, err := d.OpenRuntimeDB(at)
	require.NoError(t, err)
	defer runtime.Close()
	before := notices.Load()
	_, err = runtime.ExecContext(ctx, "DO 'BEGIN RAISE WARNING ''seen''; END'")
	require.NoError(t, err)
	require.Greater(t, notices.Load(), before)
	require.NoError(t, ping(ctx, d))
	require.Positive(t, prepared.Load())

	require.NoError(t, runtime.Close())
	require.NoError(t, s.Close())
	require.Zero(t, open.Load(), "BeforeClose follows each AfterConnect")
}

func TestTheProgramsPoolServesItsQueriesAndStaysOpen(t *testing.T) {
	t.Parallel()
	ctx, c := t.Context(), parseConfig(t, pgtest.Database(t))
	c.MaxConns = 1
	own, err := pgxpool.NewWithConfig(ctx, c)
	require.NoError(t, err)
	defer own.Close()
	d := Driver{Pool: own}
	at := persistence.Location{URL: d.DefaultURL()}
	require.True(t, d.Accepts(at.URL))
	db, err := d.OpenDB(at)
	require.NoError(t, err)
	held, err := db.Conn(ctx)
	require.NoError(t, err)
	require.EqualValues(t, 1, own.Stat().AcquiredConns())

	s, err := d.OpenStore(ctx, at)
	require.NoError(t, err)
	require.NoError(t, s.Append(ctx, "x", epoch, firstEvent), "while the program's pool is exhausted")
	require.NoError(t, s.Close())
	require.NoError(t, held.Close())
	require.NoError(t, db.Close())
	require.NoError(t, own.Ping(ctx))
}

func TestMistakesInTheProgramsConfigurationAreErrors(t *testing.T) {
	database := pgtest.Database(t)
	changed := func(change func(c *pgxpool.Config)) Driver {
		c := parseConfig(t, database)
		change(c)
		return Driver{PoolConfig: c}
	}
	own, err := pgxpool.New(t.Context(), database)
	require.NoError(t, err)
	defer own.Close()
	for _, c := range []struct {
		driver    Driver
		url, want string
	}{
		{Driver{PoolConfig: &pgxpool.Config{}}, "", "ParseConfig"},
		{changed(func(c *pgxpool.Config) { c.ConnConfig = &pgx.ConnConfig{} }), "", "ParseConfig"},
		{changed(func(c *pgxpool.Config) { c.ConnConfig.Config = pgconn.Config{} }), "", "ParseConfig"},
		{changed(func(c *pgxpool.Config) { c.HealthCheckPeriod = 0 }), "", "HealthCheckPeriod"},
		{Driver{Pool: own, PoolConfig: own.Config()}, "", "set one of them"},
		{Driver{Pool: own}, database + "&application_name=other", "leave the URL empty"},
	} {
		_, err := c.driver.OpenStore(t.Context(), persistence.Location{URL: c.url})
		require.ErrorIs(t, err, persistence.ErrInvalid)
		require.ErrorContains(t, err, c.want)
	}
	_, err = OpenConfig(t.Context(), nil, Config{})
	require.ErrorIs(t, err, persistence.ErrInvalid)
	s, err := OpenConfig(t.Context(), own.Config(), Config{})
	require.NoError(t, err)
	require.NoError(t, s.Close())
}
