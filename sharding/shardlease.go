package sharding

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/clustered/owner"
)

// shardLeases has the leases of the shards that this node hosts or has hosted, see
// [Config].LeasePerShard. A shard starts entities only when it has its lease, and stops when
// that is lost. The region gives the lease back before it says that the shard has stopped, so
// the next host finds it free.
//
// It outlives the region's actor, and is owned by its turn.
type shardLeases struct {
	node       *node
	configured lease.Store // as configured, for the leases
	store      lease.Store // the same, with a time limit
	clients    map[uint32]*owner.Client

	asking bool      // a probe is running
	failed time.Time // since when the probes fail; zero: they don't
}

// Messages about the leases of shards.
type (
	// probeStore tells the region that the store of leases may not answer this node. again is for
	// the region's own repeats.
	probeStore struct{ again bool }
)

func newShardLeases(n *node, store lease.Store) *shardLeases {
	return &shardLeases{node: n, configured: store, store: lease.WithTimeout(n.sys, store, storeMax), clients: map[uint32]*owner.Client{}}
}

func (l *shardLeases) nameOf(shard uint32) string {
	return fmt.Sprintf("%s-%s-shard-%d", l.node.cluster.Scope(), l.node.name, shard)
}

// probe rewrites a record that is never held, because a store may allow reads and refuse writes.
func (l *shardLeases) probe(ctx context.Context) (none struct{}, _ error) {
	name := fmt.Sprintf("%s-%s-probe", l.node.cluster.Scope(), l.node.name)
	old, err := l.store.Get(ctx, name)
	if err == nil {
		err = l.store.Swap(ctx, name, old, lease.Record{Version: old.Version + 1, TTL: time.Second})
	}
	if errors.Is(err, lease.ErrChanged) { // by the probe of another node
		return none, nil
	}
	return none, err
}

// of returns the lease of a shard.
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
