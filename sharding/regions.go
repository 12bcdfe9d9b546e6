package sharding

import (
	"context"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Region is the part of [Sharding] that doesn't depend on the message type. Every *Sharding
// implements it.
//
// Region exists for Troupe's own package management. It keeps working, but no methods will be added
// to it; programs should use [Sharding].
type Region interface {
	// Name returns the type of the entities; see [Sharding.Name].
	Name() string
	// Config returns the effective settings; see [Sharding.Config].
	Config() Config[any]
	// Stats returns this node's statistics; see [Sharding.Stats].
	Stats() Stats
	// Shards returns the shards on this node; see [Sharding.Shards].
	Shards() []ShardState
	// Coordinator returns the coordinator's node; see [Sharding.Coordinator].
	Coordinator() (node membership.Node, registered bool)
	// Locate returns where an entity is; see [Sharding.Locate].
	Locate(id string) Place
	// State returns the shards and entity counts of all nodes; see [Sharding.State].
	State(ctx context.Context) (State, error)
	// Drain moves all shards away from this node; see [Sharding.Drain].
	Drain(ctx context.Context) error
	// Resume lets this node host shards again; see [Sharding.Resume].
	Resume()
	// Move moves a shard to another node; see [Sharding.Move].
	Move(ctx context.Context, shard int, to membership.Node) error
	// VerifyRemembered compares the store of remembered entities with the running entities, and
	// repairs the store if rebuild is set; see [Sharding.VerifyRemembered].
	VerifyRemembered(ctx context.Context, rebuild bool) (Remembered, error)
}
