package postgres

import (
	"context"
	"errors"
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
// those that the pool has, as if the pool were smaller, for at most Config.Timeout.
func whileFull(ctx context.Context, pool *pgxpool.Pool, cfg Config, use func(ctx context.Context) error) error {
	refusal := use(ctx)
	if code(refusal) != tooManyConnections {
		return refusal
	}
	limited, cancel := context.WithTimeout(ctx, cfg.timeout())
	defer cancel()
	for pool.Stat().TotalConns() > 0 {
		go blockSlot(pool)
		sleep(limited, fullPause)
		switch err := use(limited); {
		case code(err) == tooManyConnections:
		case limited.Err() != nil && errors.Is(err, context.DeadlineExceeded):
			return refusal
		default:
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
