package sharding

import (
	"context"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

// EntityStore remembers which entities run; see [Config].Remember. Its methods block
// until they are done or ctx ends, and must be safe for concurrent use. Package
// sharding/remember builds one on any journal, and its subpackage remembertest tests
// other implementations.
//
// A call that takes more than 10 s is cancelled, and repeated with twice the time. Besides the
// shards of a type of entities, the store gets shard 0 of the name with ".shards" appended, which
// lists the numbers of shards in use, and shards above the current number, which may have entities
// from a time with more shards. If the former number of shards isn't recorded, sharding reads the
// first 128 shards, and continues until 32 consecutive shards are empty.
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

// ErrReplaced: the shard has a new host. An [EntityStore] returns it to the former one.
var ErrReplaced = host.ErrReplaced

// ErrInvalidID: the id of an entity is empty or too long, or the id of a persistent entity or saga can't be stored.
// An ask of that entity returns it.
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
