package sharding

import (
	"context"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// Sharding is this node's handle for one type of entities. Create one with [Start]. All methods are
// safe for concurrent use.
type Sharding[M any] struct{ engine operations }

// operations is the interface through which [Sharding] calls its engine. It hides the engine's
// generic field types, so that they aren't compiled again in each package that uses Sharding.
type operations interface {
	typeName() string
	configInForce() Config[any]
	ref(id string) actor.PID
	refIn(zone, id string) actor.PID
	byID(accepts func(msg any) bool, id func(msg any) string) actor.PID
	shardOf(id string) int
	hostedShards() []ShardState
	entityIDs(shard int) []string
	locate(id string) Place
	waiting() int
	coordinatorNode() (membership.Node, bool)
	clusterState(ctx context.Context) (State, error)
	stats() Stats
	drain(ctx context.Context) error
	resume()
	move(ctx context.Context, shard int, to membership.Node) error
	verifyRemembered(ctx context.Context, rebuild bool) (Remembered, error)
}

// Name returns the type of the entities.
func (s *Sharding[M]) Name() string { return s.engine.typeName() }

// Config returns the effective settings, with the defaults filled in. New, ShardOf and Options are
// omitted.
func (s *Sharding[M]) Config() Config[any] { return s.engine.configInForce() }

// Ref returns the ref to an entity, whether the entity is running or not. Refs to the
// same entity are equal. A ref can travel in messages, and leads to the entity from every
// node that has started sharding of this name. The id must have 1 to 170 bytes; messages
// to any other id become dead letters.
func (s *Sharding[M]) Ref(id string) actor.Ref[M] { return actor.Narrow[M](s.engine.ref(id)) }

// ShardOf returns the shard of an entity: the result of [Config].ShardOf, or the hash of
// the id modulo the number of shards. It is -1 if the id is invalid.
func (s *Sharding[M]) ShardOf(id string) int {
	return s.engine.shardOf(id)
}

// Shards returns the shards that this node hosts, sorted by number. It doesn't block.
func (s *Sharding[M]) Shards() []ShardState {
	return s.engine.hostedShards()
}

// EntityIDs returns the sorted ids of the entities of a shard; none if this node doesn't
// host it. It doesn't block.
func (s *Sharding[M]) EntityIDs(shard int) []string {
	return s.engine.entityIDs(shard)
}

// Locate returns where an entity is. It uses only what this node knows, and doesn't
// block.
func (s *Sharding[M]) Locate(id string) Place {
	return s.engine.locate(id)
}

// Waiting returns how many messages wait on this node for the home of a shard or the
// start of an entity.
func (s *Sharding[M]) Waiting() int { return s.engine.waiting() }

// Coordinator returns the node that runs the coordinator, and whether this node's region is
// registered with it. An unregistered region can't look up the homes of shards that it doesn't know
// yet.
func (s *Sharding[M]) Coordinator() (membership.Node, bool) {
	return s.engine.coordinatorNode()
}

// State asks the coordinator and all regions for their shards and entity counts. It waits for each
// answer until ctx is done or the system's ask timeout expires. It fails if there is no coordinator
// or the coordinator doesn't answer.
func (s *Sharding[M]) State(ctx context.Context) (State, error) {
	return s.engine.clusterState(ctx)
}

// Stats returns this node's current statistics for the entity type. It doesn't block.
func (s *Sharding[M]) Stats() Stats { return s.engine.stats() }

// Drain moves all shards away from this node. The node stays in the cluster and can still send to
// entities. Drain blocks until the node hosts no shards, or returns ctx's error. Either way, the
// node accepts no shards until [Sharding.Resume] is called. If no other host can accept a shard,
// the shard stays and Drain keeps waiting. Drain also fails if Resume is called before it finishes,
// or the node has shut down.
func (s *Sharding[M]) Drain(ctx context.Context) error {
	return s.engine.drain(ctx)
}

// Resume lets this node host shards again after [Sharding.Drain].
func (s *Sharding[M]) Resume() { s.engine.resume() }

// Move moves a shard to the given node, for example to relieve a busy host. It blocks like
// [actor.Ask], and returns when the move has begun.
//
// The shard stays on that node for an hour, after which the placement strategy applies again. The
// strategy applies earlier if the node leaves, drains or crashes, or if the coordinator moves to
// another node.
func (s *Sharding[M]) Move(ctx context.Context, shard int, to membership.Node) error {
	return s.engine.move(ctx, shard, to)
}

// VerifyRemembered reads the store of remembered entities again, and compares it with the entities
// that this node runs. If rebuild is set, it also corrects the store to match them. Use that after
// the store has lost data or was restored from an older backup, because entities that are missing
// from the store wouldn't be restarted after a crash.
//
// VerifyRemembered checks one shard at a time, and blocks until all are checked. While a shard is
// being checked, its new entities wait to start. The call fails if ctx is done, [Config].Remember
// isn't set, or the store fails. The result then covers the shards that were checked before the
// error.
func (s *Sharding[M]) VerifyRemembered(ctx context.Context, rebuild bool) (Remembered, error) {
	return s.engine.verifyRemembered(ctx, rebuild)
}
