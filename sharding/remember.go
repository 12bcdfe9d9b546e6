package sharding

import (
	"context"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

// EntityStore records which entities are running; see [Config].Remember. Its methods block until
// they finish or ctx is done, and must be safe for concurrent use. Package sharding/remember builds
// one on any journal, and its subpackage remembertest tests other implementations.
//
// A call that takes more than 10 s is cancelled, and repeated with twice the timeout.
//
// A store must also accept two kinds of ShardID that name no current shard. Sharding records the
// shard counts that have been used in shard 0 of the type's name with ".shards" appended. It also
// opens shards above the current count, which may hold entities from a time with more shards. If
// the former count isn't recorded, sharding reads the first 128 shards, and continues until 32
// consecutive shards are empty.
type EntityStore interface {
	// Open returns the remembered entities of a shard, in any order. From then on, writes
	// about the shard with an older epoch fail with [ErrReplaced].
	Open(ctx context.Context, shard ShardID, epoch actor.Epoch) ([]string, error)
	// Update remembers entities that have started and forgets those that have stopped.
	// When it returns nil, all changes must be durable. After an error, the caller
	// repeats them, perhaps together with newer ones.
	Update(ctx context.Context, shard ShardID, epoch actor.Epoch, started, stopped []string) error
}

// ShardID identifies a shard of a type of entities.
type ShardID struct {
	Sharding string
	Shard    int
}

// ErrReplaced is returned by an [EntityStore] to a shard's former host, after a new host has opened
// the shard with a newer epoch.
var ErrReplaced = host.ErrReplaced

// ErrInvalidID is returned by an ask if the entity's id is empty or too long, or if the id of a
// persistent entity or saga can't be stored.
var ErrInvalidID = host.ErrInvalidID

type namedStore struct {
	store EntityStore
	name  string
}

func (s namedStore) Open(ctx context.Context, shard uint32, epoch actor.Epoch) ([]string, error) {
	return s.store.Open(ctx, ShardID{Sharding: s.name, Shard: int(shard)}, epoch)
}

func (s namedStore) Update(ctx context.Context, shard uint32, epoch actor.Epoch, started, stopped []string) error {
	return s.store.Update(ctx, ShardID{Sharding: s.name, Shard: int(shard)}, epoch, started, stopped)
}

// storeOfNode is implemented by remember.InCluster, which stands for another store on each node.
type storeOfNode interface {
	StoreFor(*cluster.Cluster) (EntityStore, error)
}
