package postgres

import (
	"context"
	"crypto/rand"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
)

// endStalledSQL terminates Troupe sessions that hold a write lock on the event table and have been
// waiting for their client for longer than $1. The server's idle timeout applies only between round
// trips. A node that vanishes in the middle of one would otherwise keep its locks, and hold back
// all projections, until TCP times out. A database user needs no privilege to terminate its own
// sessions.
const endStalledSQL = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity a
	WHERE datname = current_database() AND usename = current_user
	AND (application_name = current_setting('application_name') OR ` + holdsSessionLockSQL + `)
	AND state = 'active' AND wait_event IN ('ClientRead', 'ClientWrite') AND state_change < now() - $1::interval
	AND EXISTS (SELECT FROM pg_locks l WHERE l.pid = a.pid AND relation = '@event'::regclass AND mode = 'RowExclusiveLock')`

// Heartbeats let a repair detect open stores that it can't recognise by their connections: stores
// behind a pooler, and those for which mayLoseSessionLocks is true. A heartbeat is a periodically
// updated row in the writer table. Its server column is '-infinity', which matches no server's
// start time, so the row permits no appends.
const (
	heartbeatSQL       = `INSERT INTO @writer (id, server) VALUES ($1, '-infinity') ON CONFLICT (id) DO UPDATE SET since = now()`
	removeHeartbeatSQL = `DELETE FROM @writer WHERE id = $1`
	// heartbeatsSQL counts the stores whose last heartbeat is younger than $1.
	heartbeatsSQL = `SELECT count(*) FROM @writer WHERE server = '-infinity' AND since > now() - $1::interval`

	heartbeatEvery  = 5 * time.Second
	heartbeatMaxAge = 3 * heartbeatEvery
)

// maintenance runs a store's periodic background tasks, such as heartbeats. It ignores errors,
// because each task runs again in the next period.
type maintenance struct {
	cfg              Config
	reads            *readGate
	readers, writing *connPool
	heartbeat        pgtype.UUID // id of the store's heartbeat row; null if it writes no heartbeats

	// working is held during each background maintenance query, and while the store's use of the
	// database is measured. It prevents a running maintenance query from being counted as ordinary
	// use.
	working sync.Mutex
	own     int64 // number of times that maintenance tasks acquired a connection

	stop    context.CancelFunc
	running sync.WaitGroup
}

// startMaintenance starts the store's periodic tasks. pooled specifies whether the store connects
// through a pooler. If heartbeats are needed, it writes the first one before it returns; ctx
// applies only to that write.
func startMaintenance(ctx context.Context, cfg Config, reads *readGate, readers, writing *connPool, pooled bool) *maintenance {
	u := &maintenance{cfg: cfg, reads: reads, readers: readers, writing: writing}
	running, stop := context.WithCancel(context.Background())
	u.stop = stop
	if pooled || mayLoseSessionLocks(cfg, writing.uncapped) {
		_, _ = rand.Read(u.heartbeat.Bytes[:])
		u.heartbeat.Valid = true
		u.write(ctx, heartbeatSQL)
		beat := func(ctx context.Context) { u.write(ctx, heartbeatSQL) }
		if cfg.letsSleep() || !pooled {
			beat = u.ifUsed(beat)
		}
		u.every(running, heartbeatEvery, beat)
	}
	u.every(running, max(cfg.timeout()/2, time.Second), u.ifUsed(func(ctx context.Context) {
		u.run(func() error {
			_, err := readers.Exec(ctx, qualify(endStalledSQL, cfg.schema()), cfg.timeout(), cfg.schema())
			return err
		})
	}))
	return u
}

// idleTimeDefault is the driver's default for MaxConnIdleTime.
const idleTimeDefault = 30 * time.Minute

// mayLoseSessionLocks reports whether a store could lose the advisory locks that show other
// processes that it is open (see inspectSQL). That can happen if its pool closes connections early,
// or if the user's hooks close or reset connections, for example with DISCARD ALL.
func mayLoseSessionLocks(cfg Config, pool *pgxpool.Config) bool {
	closesEarly := pool.MaxConnIdleTime < idleTimeDefault || pool.MaxConnLifetime > 0 && pool.MaxConnLifetime < idleTimeDefault
	return closesEarly || cfg.custom != nil && hasReuseHooks(cfg.custom)
}

// ifUsed returns a function that calls f if the store was used since the last call. So an idle
// store lets a serverless database sleep.
func (u *maintenance) ifUsed(f func(ctx context.Context)) func(ctx context.Context) {
	used := u.uses()
	return func(ctx context.Context) {
		if now := u.uses(); now > used {
			used = now
			f(ctx)
		}
	}
}

// uses returns a number that grows whenever the store uses the database for other work than
// maintenance.
func (u *maintenance) uses() int64 {
	u.working.Lock()
	defer u.working.Unlock()
	return u.readers.Stat().AcquireCount() + u.writing.Stat().AcquireCount() - u.own
}

// run calls statement, a maintenance query, without making the store appear to be in use.
// [maintenance.uses] measures use by counting acquired connections, and run discounts one, so
// statement must acquire exactly one. A statement that fails does count as use, so maintenance may
// run again even if the store is otherwise idle.
func (u *maintenance) run(statement func() error) {
	u.working.Lock()
	defer u.working.Unlock()
	if statement() == nil {
		u.own++
	}
}

// every starts a goroutine that calls f once per period until ctx is done. Each call's context
// expires after Config.Timeout.
func (u *maintenance) every(ctx context.Context, period time.Duration, f func(ctx context.Context)) {
	u.running.Go(func() {
		ticks := time.NewTicker(period)
		defer ticks.Stop()
		for {
			select {
			case <-ticks.C:
			case <-ctx.Done():
				return
			}
			limited, cancel := context.WithTimeout(ctx, u.cfg.timeout())
			f(limited)
			cancel()
		}
	})
}

// write executes sql with the id of the store's heartbeat row as its parameter.
func (u *maintenance) write(ctx context.Context, sql string) {
	u.run(func() error {
		// The statement may wait for a lock on a reader's connection, and is safe to repeat.
		return u.reads.run(ctx, func(ctx context.Context) error {
			return commitBatch(ctx, u.readers, u.cfg, func(b *pgx.Batch) {
				b.Queue(asynchronousSQL)
				b.Queue(qualify(sql, u.cfg.schema()), u.heartbeat)
			})
		})
	})
}

func (u *maintenance) close() {
	u.stop()
	u.running.Wait()
	if u.heartbeat.Valid {
		ctx, cancel := context.WithTimeout(context.Background(), u.cfg.timeout())
		defer cancel()
		u.write(ctx, removeHeartbeatSQL)
	}
}
