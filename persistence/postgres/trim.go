package postgres

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// A burst fills a pool, and the server has few connections for many nodes. The driver's own limit for idle connections
// either closes the last one too, or reconnects all the time, which keeps a serverless database awake.
const (
	maxSurplusIdle = 15 * time.Second
	trimEvery      = 5 * time.Second
	// pingAfter is the time without use after which a connection is tested before it is handed out.
	pingAfter = time.Second

	lastUseKey = "troupe.lastUse"
)

// housekeeping marks a context with which acquiring a connection doesn't count as a use.
type housekeeping struct{}

func forHousekeeping(ctx context.Context) context.Context {
	return context.WithValue(ctx, housekeeping{}, true)
}

func noteUse(ctx context.Context, conn *pgx.Conn) {
	if ctx.Value(housekeeping{}) == nil {
		conn.PgConn().CustomData()[lastUseKey] = time.Now()
	}
}

func lastUse(conn *pgx.Conn) time.Time {
	at, _ := conn.PgConn().CustomData()[lastUseKey].(time.Time)
	return at
}

// shouldPing ignores the driver's idle time, which begins anew whenever trim returns a connection.
func shouldPing(_ context.Context, p pgxpool.ShouldPingParams) bool {
	return time.Since(lastUse(p.Conn)) > pingAfter
}

// trim closes the idle connections that were last used before a time, except for the kept most recent ones.
func trim(ctx context.Context, pool *connPool, kept int, before time.Time) {
	if int(pool.Stat().IdleConns()) <= kept {
		return
	}
	idle := pool.AcquireAllIdle(forHousekeeping(ctx))
	// The pool hands out the connection that was released last, so the others stay unused.
	slices.SortFunc(idle, func(a, b *pgxpool.Conn) int { return lastUse(a.Conn()).Compare(lastUse(b.Conn())) })
	var surplus []*pgx.Conn
	for i, conn := range idle {
		if i < len(idle)-kept && lastUse(conn.Conn()).Before(before) {
			surplus = append(surplus, conn.Hijack())
		} else {
			conn.Release()
		}
	}
	for _, conn := range surplus {
		closeLike(ctx, pool.Config(), conn)
	}
}

// startTrimming trims pools periodically, until stop is called.
func startTrimming(cfg Config, kept int, pools ...*connPool) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	u := &maintenance{cfg: cfg, stop: cancel}
	u.every(ctx, trimEvery, func(ctx context.Context) {
		for _, pool := range pools {
			trim(ctx, pool, kept, time.Now().Add(-maxSurplusIdle))
		}
	})
	return u.close
}
