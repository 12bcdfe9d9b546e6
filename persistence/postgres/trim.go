package postgres

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Every trimEvery, pools close the spare connections that have been idle for maxSurplusIdle,
// because many nodes share the server's few connections. pgx's own idle limit is unsuitable: it
// either closes the last connection too, or keeps reconnecting, which keeps a serverless database
// awake.
const (
	maxSurplusIdle = 15 * time.Second
	trimEvery      = 5 * time.Second
	// pingAfter is the time without use after which a connection is tested before it is handed out.
	pingAfter = time.Second

	lastUseKey = "troupe.lastUse"
)

// housekeeping is a context key. Acquiring a connection with such a context neither updates its
// time of last use nor runs the user's PrepareConn hook.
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

// shouldPing reports whether a connection has been unused for long enough to need a ping. It can't
// use pgx's idle time, which is reset whenever trim inspects the connection.
func shouldPing(_ context.Context, p pgxpool.ShouldPingParams) bool {
	return time.Since(lastUse(p.Conn)) > pingAfter
}

// trim closes the idle connections of pool whose last use is earlier than before. kept is the
// number of most recently used idle connections that stay open regardless.
func trim(ctx context.Context, pool *connPool, kept int, before time.Time) {
	if int(pool.Stat().IdleConns()) <= kept {
		return
	}
	idle := pool.AcquireAllIdle(forHousekeeping(ctx))
	// Release the most recently used connection last. The pool hands that one out first, so the
	// others stay idle and can be closed later.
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

// startTrimming periodically closes long-idle connections until stop is called. kept is the number
// of idle connections that each pool retains.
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
