package postgres_test

import (
	"context"
	"net"
	"net/url"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/outage"
	"github.com/troupe-go/troupe/internal/testing/netfault"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/internal/testing/ports"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
)

func TestAConnectionThatIsCutOrRefusedIsAnOutageOfTheDatabase(t *testing.T) {
	t.Parallel()
	server, err := url.Parse(pgtest.Database(t))
	require.NoError(t, err)
	proxy, err := netfault.Start(ports.ForTest(t), server.Host)
	require.NoError(t, err)
	defer proxy.Close()
	server.Host = proxy.Addr()
	db, err := postgres.Driver{}.OpenDB(persistence.Location{URL: server.String()})
	require.NoError(t, err)
	defer func() { require.NoError(t, db.Close()) }()

	_, err = db.Exec("SELECT 1 / 0")
	require.ErrorContains(t, err, "division by zero")
	require.False(t, outage.Database(err))

	cutDuring := func(statement string, args ...any) error {
		conn, err := db.Conn(t.Context())
		require.NoError(t, err)
		defer func() { _ = conn.Close() }()
		require.NoError(t, conn.Raw(func(raw any) error { // the next read finds the end of the stream
			return raw.(*stdlib.Conn).Conn().PgConn().Conn().(*net.TCPConn).CloseRead()
		}))
		_, err = conn.ExecContext(t.Context(), statement, args...)
		return err
	}
	err = cutDuring("SELECT pg_sleep(60)") // without arguments, pgx uses another protocol and reports another error
	require.True(t, outage.Database(err), "%v", err)
	err = cutDuring("SELECT pg_sleep($1)", 60)
	require.True(t, outage.Database(err), "%v", err)

	proxy.Close()
	_, err = db.Exec("SELECT 1")
	require.True(t, outage.Database(err), "%v", err)
}

// When a server loses power, its connections go silent instead of being reset.
func TestAQueryDoesntWaitForAnIdleConnectionThatIsSilent(t *testing.T) {
	t.Parallel()
	server, err := url.Parse(pgtest.Database(t))
	require.NoError(t, err)
	proxy, err := netfault.Start(ports.ForTest(t), server.Host)
	require.NoError(t, err)
	server.Host = proxy.Addr()
	c, err := pgxpool.ParseConfig(server.String())
	require.NoError(t, err)
	c.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return true } // as after a second without use
	db, err := postgres.Driver{PoolConfig: c, Config: postgres.Config{Timeout: time.Second}}.OpenDB(persistence.Location{})
	require.NoError(t, err)
	defer func() { _ = db.Close() }() // on a busy machine, closing may take longer than Timeout
	defer proxy.Close()

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	answers := func() bool { return db.QueryRowContext(ctx, "SELECT 1").Scan(new(int)) == nil }
	until(t, "the first connection is open", answers)
	proxy.HalfOpen()
	until(t, "a query has used another connection", answers)
}

func TestTheErrorOfAQueryBehindAFullPoolerNamesTheSettingThatLetsItWait(t *testing.T) {
	t.Parallel()
	pooler := pgtest.StartPoolerOfSize(t, pgtest.Database(t), 1)
	c, err := pgxpool.ParseConfig(pooler.URL())
	require.NoError(t, err)
	c.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return true } // as after a second without use
	db, err := postgres.Driver{PoolConfig: c, Config: postgres.Config{Timeout: time.Second}}.OpenDB(persistence.Location{})
	require.NoError(t, err)
	defer func() { _ = db.Close() }() // on a busy machine, closing may take longer than Timeout
	until(t, "the first connection is open", func() bool { return db.Ping() == nil })

	other, err := pgconn.Connect(t.Context(), pooler.URL())
	require.NoError(t, err)
	defer other.Close(context.Background())
	require.NoError(t, other.Exec(t.Context(), "BEGIN").Close()) // occupies the pooler's only server connection
	_, err = db.Exec("SELECT 1")
	require.ErrorContains(t, err, "pool_ping_timeout")
	require.True(t, outage.Database(err), "%v", err)
}

func TestATransactionTimeoutIsAnOutageOfTheDatabase(t *testing.T) {
	t.Parallel()
	require.True(t, outage.Database(&pgconn.PgError{Severity: "FATAL", Code: "25P04"}))
	conn := session(t, pgtest.Database(t))
	if selected[bool](t, conn, "SELECT current_setting('transaction_timeout', true) IS NOT NULL") { // since PostgreSQL 17
		_, err := conn.Exec(t.Context(), "SET transaction_timeout = 100; SELECT pg_sleep(60)")
		require.Equal(t, "25P04", outage.SQLState(err))
	}
}
