package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/persistence"
)

// Leases returns a store for leases in the same database. It works until the Store is
// closed.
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
		return l.writing.QueryRow(ctx, l.sql("SELECT version, owner, token, ttl FROM @lease WHERE name = $1"), name).Scan(&version, &r.Owner, &token, &ttl)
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
	err := commitBatch(limited, l.writing, l.cfg, func(b *pgx.Batch) {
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
