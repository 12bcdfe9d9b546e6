package sharding

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Events about the shards that this node hosts, published on its system; see
// [actor.Subscribe].
type (
	// ShardStarted is published when this node starts to host a shard.
	ShardStarted struct {
		Sharding string // the entity type, as in Config.Name
		Shard    int
		Epoch    actor.Epoch
	}
	// ShardStopped is published when this node stops hosting a shard. Unless [Config].WholeShards
	// applies, busy entities of the shard may still be finishing their work here.
	ShardStopped struct {
		Sharding string
		Shard    int
		Epoch    actor.Epoch
		// After is how long the entities took to stop; 0 if the shard stopped without
		// being told to.
		After time.Duration
	}
	// CopyLost is published when a shard with [Config].Backups starts on this node without its states,
	// because its copy was lost together with its host, or may be outdated. Its entities start cold.
	CopyLost struct {
		Sharding string
		Shard    int
		Epoch    actor.Epoch
	}
	// ShardStuck is published when a shard should stop, but some of its entities don't return from
	// Receive. Those entities stay on this node until they return. With [Config].WholeShards, their
	// whole shard stays, unless another node already hosts it under a newer epoch.
	ShardStuck struct {
		Sharding string
		Shard    int
		Epoch    actor.Epoch
		Entities []string // sorted ids of the entities that don't return from Receive
	}
)
