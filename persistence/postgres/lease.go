package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/persistence"
)

// Leases returns a store for leases in the same database. It works until the Store is
// closed. Leases share the journal's connections, but don't wait for blocked writes or reads: if
// all of those connections stay busy, a read is interrupted, and repeated afterwards.
func (s *Store) Leases() lease.Store { return leases{s} }

type leases struct{ *Store }

// LetsDatabaseSleep reports whether Config.CheckEvery is negative. Package troupe then doesn't poll
// the leases for nodes that are about to form a second cluster.
func (l leases) LetsDatabaseSleep() bool { return l.cfg.letsSleep() }

func (l leases) Get(ctx context.Context, name string) (lease.Record, error) {
	if err := lease.ValidName(name); err != nil {
		return lease.Record{}, err
	}
	var r lease.Record
	var version, token, ttl int64
	err := l.readFrom(ctx, l.writing, func(ctx context.Context) error {
		return l.onConnection(ctx, nil, func(conn *pgxpool.Conn) error {
			return conn.QueryRow(ctx, l.sql("SELECT version, owner, token, ttl FROM @lease WHERE name = $1"), name).Scan(&version, &r.Owner, &token, &ttl)
		})
	})
	if errors.Is(err, pgx.ErrNoRows) {
		return lease.Record{}, nil
	}
	r.Version, r.Token, r.TTL = uint64(version), lease.Token(token), time.Duration(ttl)
	return r, err
}

// replicateSQL makes a lease update wait for synchronous standbys even if synchronous_commit is
// "local". If a failover lost the update, the lease could be acquired a second time with the same
// fencing token.
const replicateSQL = `SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'local'`

// Swap implements [lease.Store]. It takes one round trip. Of several callers that have
// read the same version, the server lets only one succeed.
func (l leases) Swap(ctx context.Context, name string, old, next lease.Record) error {
	if err := errors.Join(lease.ValidName(name), ctx.Err()); err != nil {
		return err
	}
	if l.closed.Load() {
		return persistence.ErrClosed
	}
	sql, args := `UPDATE @lease SET version = $2, owner = $3, token = $4, ttl = $5 WHERE name = $1 AND version = $6`,
		[]any{name, int64(next.Version), next.Owner, int64(next.Token), int64(next.TTL)}
	if old.Version == 0 {
		sql = `INSERT INTO @lease (name, version, owner, token, ttl) VALUES ($1, $2, $3, $4, $5) ON CONFLICT (name) DO NOTHING`
	} else {
		args = append(args, int64(old.Version))
	}
	limited, cancel := context.WithTimeout(ctx, l.cfg.timeout())
	defer cancel()
	var changed int64
	onConnection := func(ctx context.Context, use func(*pgxpool.Conn) error) error {
		return l.onConnection(ctx, l.reads.lent, use)
	}
	err := commitBatchOn(limited, l.writing, onConnection, l.cfg, func(b *pgx.Batch) {
		b.Queue(replicateSQL)
		b.Queue(l.sql(sql), args...).Exec(func(tag commandTag) error {
			changed = tag.RowsAffected()
			return nil
		})
	})
	switch {
	case err != nil:
		return explain(mapDeadline(err))
	case changed == 0:
		return lease.ErrChanged
	}
	return nil
}

const (
	// askReadersAfter is how long a lease operation waits for a connection of the writers before it
	// accepts one of the readers too.
	askReadersAfter = 50 * time.Millisecond
	// interruptAfter is how much longer it waits before it interrupts a read. With a lower value, a
	// server that is merely slow would have to repeat more reads.
	interruptAfter = 500 * time.Millisecond
)

// onConnection calls use with the first connection that the writers or the readers can spare. If
// quota isn't nil, the call holds one of its slots while it asks for, or uses, a reader's connection.
//
// Nodes stop if their leases don't answer, so a lock on the event table must not delay them. A pool
// for leases would be simpler, but the smallest budget has no connection left for it, and in the
// others it would raise the number of connections of every idle node.
func (l leases) onConnection(ctx context.Context, quota chan struct{}, use func(*pgxpool.Conn) error) error {
	if quota == nil {
		quota = make(chan struct{}, 1)
	}
	conn, pool, release, err := l.acquire(ctx, quota)
	defer release()
	if err != nil {
		return err
	}
	err = use(conn)
	conn.Release()
	if pool == l.readers && code(err) == readOnlyTransaction { // the caller resets only the writers' pool
		pool.Reset()
	}
	return err
}

// acquire returns a connection, its pool, and a function that frees the slot of quota that it may
// have taken. It reports only the errors of the writers' pool, which its callers retry. It
// interrupts no write, because the outcome of that write would be in doubt.
func (l leases) acquire(ctx context.Context, quota chan struct{}) (_ *pgxpool.Conn, _ *connPool, release func(), _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type offer struct {
		conn *pgxpool.Conn
		pool *connPool
		err  error
	}
	offers := make(chan offer)
	ask := func(pool *connPool) {
		conn, err := pool.Acquire(ctx)
		if err != nil && pool == l.readers {
			return
		}
		select {
		case offers <- offer{conn, pool, err}:
		case <-ctx.Done():
			if err == nil {
				conn.Release()
			}
		}
	}
	go ask(l.writing)
	left, _ := ending.TimeLeft(ctx, time.Now()) // the callers have set a deadline
	// A lease with a short TTL needs the rest of its time to connect again and to query.
	patience := max(min(interruptAfter, left/3), askReadersAfter)
	timer := time.NewTimer(askReadersAfter)
	defer timer.Stop()
	var slot chan struct{} // quota while this call waits for a slot, and otherwise nil
	var interrupt func()
	for release = func() {}; ; {
		select {
		case o := <-offers:
			return o.conn, o.pool, release, o.err
		case <-ctx.Done():
			return nil, nil, release, ctx.Err()
		case slot <- struct{}{}:
			slot, release = nil, func() { <-quota }
			go ask(l.readers)
		case <-timer.C:
			if interrupt == nil {
				slot = quota
				continue
			}
			interrupt()
		}
		// Choose the read before the wait, so that it is spared if it ends in time, and so that
		// operations that wait together interrupt the same one.
		interrupt = l.reads.newest()
		timer.Reset(patience)
	}
}
