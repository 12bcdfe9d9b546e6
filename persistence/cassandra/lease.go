package cassandra

import (
	"context"
	"time"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
)

const readLeaseCQL = `SELECT version, owner, fencing_token, nanoseconds FROM @leases WHERE name = ?`

// Leases implements [lease.StoreProvider]. A process can use the leases even if it doesn't own the
// journal.
func (s *Store) Leases() lease.Store {
	return leases{s, newVersionedTable("leases", `owner = ?, fencing_token = ?, nanoseconds = ?`)}
}

type leases struct {
	s     *Store
	table versionedTable
}

// Get implements [lease.Store].
func (l leases) Get(ctx context.Context, name string) (lease.Record, error) {
	if err := lease.ValidName(name); err != nil {
		return lease.Record{}, err
	}
	var owner []byte
	var version, token, ttl int64
	if _, err := l.s.db.Get(ctx, cql.New(readLeaseCQL, name), &version, &owner, &token, &ttl); err != nil {
		return lease.Record{}, annotate("read lease", err)
	}
	return lease.Record{Version: uint64(version), Owner: string(owner), Token: lease.Token(token), TTL: time.Duration(ttl)}, nil
}

// Swap implements [lease.Store].
func (l leases) Swap(ctx context.Context, name string, old, next lease.Record) error {
	if err := lease.ValidName(name); err != nil {
		return err
	}
	swapped, err := l.s.swapRow(ctx, l.table, name, old.Version, next.Version, notNull([]byte(next.Owner)), int64(next.Token), int64(next.TTL))
	if err == nil && !swapped {
		return lease.ErrChanged
	}
	return annotate("swap lease", err)
}
