package sharding

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/clustered/owner"
)

// shardLeases manages the leases of the shards that this node hosts or has hosted; see
// [Config].LeasePerShard. A shard starts entities only while it holds its lease, and stops when the
// lease is lost. The region releases the lease before it reports that the shard has stopped, so the
// next host finds the lease free.
//
// A shardLeases survives restarts of the region's actor, and is modified only during the region's
// turn.
type shardLeases struct {
	node       *node
	configured lease.Store // lease store without an added timeout, for the shards' leases
	store      lease.Store // lease store with a timeout on each call, for test writes
	clients    map[uint32]*owner.Client

	asking bool      // a test write to the lease store is in progress
	failed time.Time // when test writes to the store began to fail; zero after a success
}

// Messages about the leases of shards.
type (
	// probeStore asks the region to test whether this node can write to the lease store. again is
	// set when the region itself retries after a failed test.
	probeStore struct{ again bool }
)

func newShardLeases(n *node, store lease.Store) *shardLeases {
	return &shardLeases{node: n, configured: store, store: lease.WithTimeout(n.sys, store, storeMax), clients: map[uint32]*owner.Client{}}
}

func (l *shardLeases) nameOf(shard uint32) string {
	return fmt.Sprintf("%s-%s-shard-%d", l.node.cluster.Scope(), l.node.name, shard)
}

// probe tests the lease store by rewriting a dummy record. A read wouldn't suffice, because a store
// may allow reads and refuse writes.
func (l *shardLeases) probe(ctx context.Context) (none struct{}, _ error) {
	name := fmt.Sprintf("%s-%s-probe", l.node.cluster.Scope(), l.node.name)
	old, err := l.store.Get(ctx, name)
	if err == nil {
		err = l.store.Swap(ctx, name, old, lease.Record{Version: old.Version + 1, TTL: time.Second})
	}
	if errors.Is(err, lease.ErrChanged) { // another node's probe wrote first, so the store works
		return none, nil
	}
	return none, err
}

// of returns the client for the lease of shard, and creates it on first use.
func (l *shardLeases) of(shard uint32) (*owner.Client, error) {
	if at := l.clients[shard]; at != nil {
		return at, nil
	}
	at, err := owner.NewClient(l.node.sys, l.configured, lease.Settings{Name: l.nameOf(shard), Owner: l.node.self.String()})
	if err == nil {
		l.clients[shard] = at
	}
	return at, err
}

// outageMax is how long the store may fail before this node gives up its shards.
func (l *shardLeases) outageMax() time.Duration {
	for _, at := range l.clients { //det:ok all have the same settings
		return 3 * at.Settings().RenewEvery
	}
	return 0
}
