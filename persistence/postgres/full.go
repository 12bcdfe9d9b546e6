package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// borrowedPause is longer than fullPause, because each attempt asks the server: blockSlot needs the store's hooks.
const borrowedPause = 100 * time.Millisecond

// whileFull calls use, which takes a connection of a pool. If the server or the user has no connection left, whileFull waits for
// those that the pool has, as if the pool were smaller, or until the server has room; for at most Config.Timeout.
// Then it returns the refusal.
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

// reportRefusal tells the group of a pool if err comes from a full server.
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

// acquire takes a connection of a pool; see whileFull.
func acquire(ctx context.Context, pool *connPool, cfg Config) (conn *pgxpool.Conn, err error) {
	err = whileFull(ctx, pool, cfg, func(ctx context.Context) (err error) {
		conn, err = pool.Acquire(ctx)
		return err
	})
	return conn, err
}

// withConnection calls use with a connection of a pool; see whileFull.
func withConnection(ctx context.Context, pool *connPool, cfg Config, use func(conn *pgxpool.Conn) error) error {
	conn, err := acquire(ctx, pool, cfg)
	if err != nil {
		return err
	}
	defer conn.Release()
	return use(conn)
}

// usageSQL compares the open connections with the limits of the server, the database and the user, and returns the pair with
// the least room. Parallel workers count towards none of these limits. Without pg_read_all_stats, the backend_type of other users'
// processes is null; of those, only background processes can be recognized, because they lack a database or a user.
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
