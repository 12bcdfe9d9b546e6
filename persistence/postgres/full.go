package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// borrowedPause is the pause between attempts to connect a user-supplied pool to a server that is
// at its connection limit. It is longer than fullPause because every attempt reaches the server:
// that pool lacks the hooks that blockSlot relies on.
const borrowedPause = 100 * time.Millisecond

// whileFull calls use, which must acquire a connection from pool, and retries while it fails
// because of a connection limit. A retry succeeds once one of the pool's connections is free or the
// server accepts a new one. After Config.Timeout, whileFull returns the first error.
func whileFull(ctx context.Context, pool *connPool, cfg Config, use func(ctx context.Context) error) error {
	refusal := use(ctx)
	if !isFull(refusal) {
		return refusal
	}
	limited, cancel := context.WithTimeout(ctx, cfg.timeout())
	defer cancel()
	for err := refusal; limited.Err() == nil; {
		reportRefusal(pool, err)
		backOff(limited, pool)
		err = use(limited)
		expired := limited.Err() != nil && errors.Is(err, context.DeadlineExceeded)
		if !isFull(err) && !expired {
			return err
		}
	}
	return refusal
}

// reportRefusal notifies the pool's group if err means that the server is at its connection limit,
// so that the group can free a connection.
func reportRefusal(pool *connPool, err error) {
	if isFull(err) && !errors.Is(err, errCapped) {
		pool.group.refused(pool)
	}
}

func backOff(ctx context.Context, pool *connPool) {
	if pool.borrowed {
		sleep(ctx, borrowedPause)
		return
	}
	go pool.blockSlot()
	sleep(ctx, fullPause)
}

// acquire returns a connection from pool. It retries while the server is at its connection limit;
// see whileFull.
func acquire(ctx context.Context, pool *connPool, cfg Config) (conn *pgxpool.Conn, err error) {
	err = whileFull(ctx, pool, cfg, func(ctx context.Context) (err error) {
		conn, err = pool.Acquire(ctx)
		return err
	})
	return conn, err
}

// withConnection acquires a connection from pool with [acquire], calls use, and releases the
// connection.
func withConnection(ctx context.Context, pool *connPool, cfg Config, use func(conn *pgxpool.Conn) error) error {
	conn, err := acquire(ctx, pool, cfg)
	if err != nil {
		return err
	}
	defer conn.Release()
	return use(conn)
}

// usageSQL returns the number of open connections and the limit for the server, the database or the
// user, whichever has the fewest connections left. Parallel workers count towards none of these
// limits. Without pg_read_all_stats, backend_type is null for other users' processes; the query
// then counts every process that has both a database and a user.
const usageSQL = `WITH clients AS (SELECT datname, usename FROM pg_stat_activity
		WHERE coalesce(backend_type = 'client backend', datid IS NOT NULL AND usesysid IS NOT NULL))
	SELECT open, most FROM (
		SELECT (SELECT count(*) FROM clients), current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
			- coalesce(current_setting('reserved_connections', true)::int, 0)
		UNION ALL SELECT (SELECT count(*) FROM clients WHERE datname = current_database()), datconnlimit
			FROM pg_database WHERE datname = current_database()
		UNION ALL SELECT (SELECT count(*) FROM clients WHERE usename = session_user), rolconnlimit
			FROM pg_roles WHERE rolname = session_user AND NOT rolsuper
	) AS limits(open, most) WHERE most >= 0 ORDER BY most - open LIMIT 1`

// ServerConnections returns the number of open connections of all clients, and their limit, so that
// the doctor can warn before the limit is reached. The figures are for the server, the database or
// the user, whichever has the fewest connections left. If [Config.CheckEvery] is negative, it
// returns zeros without querying the server.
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
