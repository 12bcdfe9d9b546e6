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

// The server's idle timeout runs only between round trips. A node that vanishes while it sends the
// statements of one round trip would keep its locks, and hold back all projections, until TCP gives
// up. So the other nodes end its session. A user may end the sessions of the same user.
const endStalledSQL = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity a
	WHERE datname = current_database() AND usename = current_user
	AND (application_name = current_setting('application_name') OR ` + holdsSessionLockSQL + `)
	AND state = 'active' AND wait_event IN ('ClientRead', 'ClientWrite') AND state_change < now() - $1::interval
	AND EXISTS (SELECT FROM pg_locks l WHERE l.pid = a.pid AND relation = '@event'::regclass AND mode = 'RowExclusiveLock')`

// The server can't see the clients of a pooler. So a store behind one shows that it is open with a
// heartbeat: a row in the table writer that no server's start time matches, and that permits no append.
// So does a store that may lose its session locks; see mayLoseSessionLocks.
const (
	heartbeatSQL = `INSERT INTO @writer (id, server) VALUES ($1, '-infinity') ON CONFLICT (id) DO UPDATE SET since = now()`
	farewellSQL  = `DELETE FROM @writer WHERE id = $1`
	// heartbeatsSQL counts the stores whose last heartbeat is younger than $1.
	heartbeatsSQL = `SELECT count(*) FROM @writer WHERE server = '-infinity' AND since > now() - $1::interval`

	heartbeatEvery  = 5 * time.Second
	heartbeatMaxAge = 3 * heartbeatEvery
)

// maintenance does the periodic work of a store. It ignores errors: the next period is the retry.
type maintenance struct {
	cfg              Config
	readers, writing *connPool
	heartbeat        pgtype.UUID // null: the store writes none

	working sync.Mutex // held during a statement, so that own is exact
	own     int64      // how many connections the maintenance has acquired

	stop    context.CancelFunc
	running sync.WaitGroup
}

// startMaintenance starts the periodic work. ctx limits the first heartbeat, for which it waits.
func startMaintenance(ctx context.Context, cfg Config, readers, writing *connPool, pooled bool) *maintenance {
	u := &maintenance{cfg: cfg, readers: readers, writing: writing}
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

// mayLoseSessionLocks reports whether an open store may be without the locks of inspectSQL: its pool closes connections early,
// or the program has hooks that can close a connection or reset it, as with DISCARD ALL.
func mayLoseSessionLocks(cfg Config, pool *pgxpool.Config) bool {
	closesEarly := pool.MaxConnIdleTime < idleTimeDefault || pool.MaxConnLifetime > 0 && pool.MaxConnLifetime < idleTimeDefault
	return closesEarly || cfg.custom != nil && hasReuseHooks(cfg.custom)
}

// ifUsed returns a function that calls f if the store was used since the last call. So an idle store lets a serverless
// database sleep.
func (u *maintenance) ifUsed(f func(ctx context.Context)) func(ctx context.Context) {
	used := u.uses()
	return func(ctx context.Context) {
		if now := u.uses(); now > used {
			used = now
			f(ctx)
		}
	}
}

// uses returns a number that grows whenever the store uses the database for other work than maintenance.
func (u *maintenance) uses() int64 {
	u.working.Lock()
	defer u.working.Unlock()
	return u.readers.Stat().AcquireCount() + u.writing.Stat().AcquireCount() - u.own
}

// run calls a statement, which acquires one connection. A failure may count as a use, and so causes a retry.
func (u *maintenance) run(statement func() error) {
	u.working.Lock()
	defer u.working.Unlock()
	if statement() == nil {
		u.own++
	}
}

// every calls f periodically until ctx ends, each time with the limit Config.Timeout.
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

// write runs a statement on the row of the heartbeat.
func (u *maintenance) write(ctx context.Context, sql string) {
	u.run(func() error {
		return commitBatch(ctx, u.readers, u.cfg, func(b *pgx.Batch) {
			b.Queue(asynchronousSQL)
			b.Queue(qualify(sql, u.cfg.schema()), u.heartbeat)
		})
	})
}

func (u *maintenance) close() {
	u.stop()
	u.running.Wait()
	if u.heartbeat.Valid {
		ctx, cancel := context.WithTimeout(context.Background(), u.cfg.timeout())
		defer cancel()
		u.write(ctx, farewellSQL)
	}
}
