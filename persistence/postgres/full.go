package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	// blockFor is how long a pool is smaller by one connection after the server has refused that connection.
	blockFor  = time.Second
	fullPause = 20 * time.Millisecond
)

// blocking marks the context with which blockSlot acquires a connection.
type blocking struct{}

var errBlocked = errors.New("the pool doesn't grow at present")

// whileFull calls use, which takes a connection of a pool. If the server or the user has no connection left, whileFull waits for
// those that the pool has, as if the pool were smaller, or until the server has room; for at most Config.Timeout.
func whileFull(ctx context.Context, pool *pgxpool.Pool, cfg Config, use func(ctx context.Context) error) error {
	return retryRefused(ctx, cfg, use, func(ctx context.Context) {
		go blockSlot(pool)
		sleep(ctx, fullPause)
	})
}

// retryRefused calls use, and again after each pause while the server is full. After Config.Timeout it returns the refusal.
func retryRefused(ctx context.Context, cfg Config, use func(ctx context.Context) error, pause func(ctx context.Context)) error {
	refusal := use(ctx)
	if code(refusal) != tooManyConnections {
		return refusal
	}
	limited, cancel := context.WithTimeout(ctx, cfg.timeout())
	defer cancel()
	for limited.Err() == nil {
		pause(limited)
		err := use(limited)
		expired := limited.Err() != nil && errors.Is(err, context.DeadlineExceeded)
		if code(err) != tooManyConnections && !expired {
			return err
		}
	}
	return refusal
}

// blockSlot occupies the room for one new connection, so that callers queue in order instead of asking the server again.
// It returns when the pool is closed.
func blockSlot(pool *pgxpool.Pool) {
	ctx, cancel := context.WithTimeout(context.WithValue(context.Background(), blocking{}, true), 2*blockFor)
	defer cancel()
	if conn, err := pool.Acquire(ctx); err == nil {
		conn.Release()
	}
}

// holdIfBlocking takes the place of connecting for blockSlot.
func holdIfBlocking(ctx context.Context) error {
	if ctx.Value(blocking{}) == nil {
		return nil
	}
	sleep(ctx, blockFor)
	return errBlocked
}

// acquire takes a connection of a pool; see whileFull.
func acquire(ctx context.Context, pool *pgxpool.Pool, cfg Config) (conn *pgxpool.Conn, err error) {
	err = whileFull(ctx, pool, cfg, func(ctx context.Context) (err error) {
		conn, err = pool.Acquire(ctx)
		return err
	})
	return conn, err
}

// withConnection calls use with a connection of a pool; see whileFull.
func withConnection(ctx context.Context, pool *pgxpool.Pool, cfg Config, use func(conn *pgxpool.Conn) error) error {
	conn, err := acquire(ctx, pool, cfg)
	if err != nil {
		return err
	}
	defer conn.Release()
	return use(conn)
}

// usageSQL compares the open connections with the limits of the server, the database and the user, and returns the pair with
// the least room. Other users' sessions hide most of their columns. Background processes lack a database or a user.
const usageSQL = `WITH clients AS (SELECT datname, usename FROM pg_stat_activity WHERE datid IS NOT NULL AND usesysid IS NOT NULL)
	SELECT open, most FROM (
		SELECT (SELECT count(*) FROM clients), current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
			- coalesce(current_setting('reserved_connections', true)::int, 0)
		UNION ALL SELECT (SELECT count(*) FROM clients WHERE datname = current_database()), datconnlimit
			FROM pg_database WHERE datname = current_database()
		UNION ALL SELECT (SELECT count(*) FROM clients WHERE usename = session_user), rolconnlimit
			FROM pg_roles WHERE rolname = session_user AND NOT rolsuper
	) AS limits(open, most) WHERE most >= 0 ORDER BY most - open LIMIT 1`

// ServerConnections returns how many connections all clients have open, and how many the server permits. Of the limits of the
// server, the database and the user, it reports the one with the least room. With it, the doctor warns before the server is full.
// With a negative [Config.CheckEvery] it doesn't ask the server, and returns zeros.
func (s *Store) ServerConnections(ctx context.Context) (open, limit int, err error) {
	if s.cfg.letsSleep() {
		return 0, 0, nil
	}
	err = s.read(ctx, func(ctx context.Context) error { return s.readers.QueryRow(ctx, usageSQL).Scan(&open, &limit) })
	if err != nil {
		return 0, 0, fmt.Errorf("count connections: %w", err)
	}
	return open, limit, nil
}
