package sharding

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

// Entity identifies the entity that [Config].New is to create.
type Entity host.Entity

// ID returns the id by which the entity is addressed.
func (e *Entity) ID() string { return (*host.Entity)(e).ID() }

// Shard returns the number of the entity's shard.
//
// Calling it has a side effect. An entity that reads both its shard and its epoch might fence its
// writes per shard, so its shard then moves as with [Config].WholeShards, unless
// [Config].SplitShards is set. Persistent entities always read their epoch. [Sharding.ShardOf]
// returns the same number without this effect.
func (e *Entity) Shard() int {
	(*host.Entity)(e).NoteShardRead()
	return (*host.Entity)(e).Shard()
}

// Epoch returns the epoch of the grant under which this node hosts the shard. It is the
// entity's fencing token: attach it to everything that the entity writes to shared
// storage, and make the storage refuse writes with an older epoch than it has seen.
func (e *Entity) Epoch() actor.Epoch {
	(*host.Entity)(e).NoteEpochRead()
	return (*host.Entity)(e).Epoch()
}

// Passivate asks for the calling entity to be stopped once it has handled the messages in its
// mailbox and finished the work that they have caused. That work has up to [Config].HandOffTimeout.
// Later messages aren't lost: they start the entity again after it has stopped.
//
// A remembered entity is removed from the store only if it handles no message from another actor
// after its last call of Passivate. Otherwise it is started again.
//
// Call Passivate during the entity's turn. In an actor that isn't an entity, it does nothing.
func Passivate(ctx *actor.Context) { host.Passivate(ctx) }
