package sharding

import "github.com/troupe-go/troupe/actor"

// Sharding is one type of entities, as seen by this node. Make one with [Start]. All
// methods are safe for concurrent use.
type Sharding[M any] struct{ engine *engine }

// Name returns the type of the entities.
func (s *Sharding[M]) Name() string { return s.engine.name }

// Config returns the settings in force, with the defaults filled in. New, ShardOf and Options are
// left out.
func (s *Sharding[M]) Config() Config[any] { return s.engine.config }

// Ref returns the ref to an entity, whether the entity is running or not. Refs to the
// same entity are equal. A ref can travel in messages, and leads to the entity from every
// node that has started sharding of this name. The id must have 1 to 170 bytes; messages
// to any other id become dead letters.
func (s *Sharding[M]) Ref(id string) actor.Ref[M] { return actor.Narrow[M](s.engine.host.Ref(id)) }

// ShardOf returns the shard of an entity: the result of [Config].ShardOf, or the hash of
// the id modulo the number of shards. It is -1 if the id is invalid.
func (s *Sharding[M]) ShardOf(id string) int {
	return s.engine.shardOf(id)
}

func (e *engine) shardOf(id string) int {
	shard, err := e.host.ShardOf(id)
	if err != nil {
		return -1
	}
	return int(shard)
}
