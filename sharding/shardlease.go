package sharding

import (
	"fmt"
	"time"

	"github.com/troupe-go/troupe/cluster/lease"
)

// shardLeases has the leases of the shards that this node hosts or has hosted, see
// [Config].LeasePerShard. A shard starts entities only when it has its lease, and stops when
// that is lost. The region gives the lease back before it says that the shard has stopped, so
// the next host finds it free.
//
// It outlives the region's actor, and is owned by its turn.
type shardLeases struct {
	node   *node
	preset lease.Store // as configured, for the leases
	store  lease.Store // the same, with a time limit
	made   map[uint32]*lease.Lease

	asking bool      // the store was asked whether it answers
	failed time.Time // since when it hasn't answered; zero: it has
	away   bool      // it hasn't for so long that this node gives up its shards
}

// Messages about the leases of shards.
type (
	// askStore tells the region that the store of leases may not answer this node. again is for
	// the region's own repeats.
	askStore struct{ again bool }
)

func newShardLeases(n *node, store lease.Store) *shardLeases {
	return &shardLeases{node: n, preset: store, store: lease.WithTimeout(n.sys, store, storeMax), made: map[uint32]*lease.Lease{}}
}

func (l *shardLeases) nameOf(shard uint32) string {
	return fmt.Sprintf("%s-%s-shard-%d", l.node.cluster.Scope(), l.node.name, shard)
}

// of returns the lease of a shard.
func (l *shardLeases) of(shard uint32) (*lease.Lease, error) {
	if at := l.made[shard]; at != nil {
		return at, nil
	}
	at, err := lease.New(l.node.sys, l.preset, lease.Settings{Name: l.nameOf(shard), Owner: l.node.self.String()})
	if err == nil {
		l.made[shard] = at
	}
	return at, err
}

// patience is how long the store may fail before this node gives up its shards.
func (l *shardLeases) patience() time.Duration {
	for _, at := range l.made { //det:ok all have the same settings
		return 3 * at.RenewEvery
	}
	return 0
}
