package postgres

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
)

// configOf returns the configuration of a store's pools. Nothing connects.
func configOf(t *testing.T, url string) *pgxpool.Config {
	p, err := pool(url, Config{}, 1)
	require.NoError(t, err)
	defer p.Close()
	return p.Config()
}

func TestConnectingMayTakeAsLongAsTimeout(t *testing.T) {
	for url, want := range map[string]time.Duration{
		"host=db1":                    10 * time.Second,
		"host=db1,db2":                5 * time.Second,
		"host=db1 connect_timeout=2":  2 * time.Second,
		"host=db1 connect_timeout=60": 10 * time.Second,
	} {
		require.Equal(t, want, configOf(t, url).ConnConfig.ConnectTimeout, url)
	}
}

func TestAPingMayTakeAsLongAsTimeoutUnlessTheURLSetsALimit(t *testing.T) {
	for url, want := range map[string]time.Duration{
		"postgres://db1/shop":                      10 * time.Second,
		"postgres://db1/shop?pool_ping_timeout=5m": 5 * time.Minute,
		"host=db1 pool_ping_timeout=1s":            time.Second,
	} {
		c := configOf(t, url)
		require.Equal(t, want, c.PingTimeout, url)
		require.NoError(t, c.BeforeConnect(t.Context(), c.ConnConfig))
		require.NotContains(t, c.ConnConfig.RuntimeParams, "pool_ping_timeout", "the server would refuse this parameter")
	}
}

func TestConnectionsThatBecameReadOnlyAreReplaced(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := openOn(t, pgtest.Database(t))
	require.NoError(t, s.Append(ctx, "x", epoch, []persistence.Event{{Seq: 1, Name: "e"}}))
	for _, p := range []*connPool{s.writing, s.readers} {
		_, err := p.Exec(ctx, "SET default_transaction_read_only = on")
		require.NoError(t, err)
	}
	require.NoError(t, s.Append(ctx, "x", epoch, []persistence.Event{{Seq: 2, Name: "e"}}))
	var readOnly string
	require.NoError(t, s.readers.QueryRow(ctx, "SHOW transaction_read_only").Scan(&readOnly))
	require.Equal(t, "off", readOnly)
}

func TestNobodyListensThroughAPooler(t *testing.T) {
	t.Parallel()
	s := openOn(t, pgtest.Proxy(t, pgtest.Database(t)))
	connected, pooled := s.hints.receive() // this would block if the store listened
	require.False(t, connected)
	require.True(t, pooled)
}

// The server's idle timeout doesn't apply once the first part of a round trip has arrived.
func TestANodeThatVanishesWhileItSendsBlocksNobody(t *testing.T) {
	t.Parallel()
	ctx, url := t.Context(), pgtest.Database(t)
	lost := openOn(t, url+"&application_name=lost")
	require.NoError(t, lost.Append(ctx, "x", epoch, []persistence.Event{{Seq: 1, Name: "e"}}))
	tx, release, err := idleWriter(lost).begin(ctx, []*request{appendingOne(t, "x", 2)})
	require.NoError(t, err)
	defer release()
	tx.conn.PgConn().Frontend().Send(&pgproto3.Parse{Query: "COMMIT"})
	require.NoError(t, tx.conn.PgConn().Frontend().Flush())

	next := MustOpen(t, url, Config{Timeout: 2 * time.Second})
	require.Eventually(t, func() bool {
		_, err := next.Claim(ctx, "x", epoch.Next())
		return err == nil
	}, lost.cfg.timeout()*3/4, lockRetry) // after its timeout, lost would close the session itself
}

// A write that waits for a row other than its head delays no other writes.
func TestALockedRowDelaysNoOtherID(t *testing.T) {
	t.Parallel()
	ctx, url := context.Background(), pgtest.Database(t)
	s, err := Open(ctx, url, Config{Writers: 1, Timeout: time.Minute})
	require.NoError(t, err)
	defer s.Close()
	looking := connect(t, url)
	tx, err := connect(t, url).Begin(ctx)
	require.NoError(t, err)
	_, err = tx.Exec(ctx, "INSERT INTO troupe.head VALUES ('stuck', 0, 0, $1)", encodeEpoch(epoch))
	require.NoError(t, err)
	stuck := make(chan error, 1)
	require.True(t, s.Submit(ctx, "stuck", epoch, []persistence.Event{{Seq: 1, Name: "e"}}, func(err error) { stuck <- err }))
	awaitLock(t, looking, 1)
	require.NoError(t, s.Append(ctx, "free", epoch, []persistence.Event{{Seq: 1, Name: "e"}}))
	require.Empty(t, stuck)
	require.NoError(t, tx.Commit(ctx))
	require.NoError(t, <-stuck)
}
