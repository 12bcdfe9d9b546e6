package sharding

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Events about the shards that this node hosts, published on its system; see
// [actor.Subscribe].
type (
	// ShardStarted says that this node now hosts a shard.
	ShardStarted struct {
		Sharding string // name of the sharding
		Shard    int
		Epoch    actor.Epoch
	}
	// ShardStopped says that this node no longer hosts a shard. Unless [Config].WholeShards applies, busy entities of
	// the shard may still finish their work here.
	ShardStopped struct {
		Sharding string
		Shard    int
		Epoch    actor.Epoch
		// After is how long the entities took to stop; 0 if the shard stopped without
		// being told to.
		After time.Duration
	}
	// ShardStuck says that a shard should stop, but some of its entities don't return
	// from Receive. Those entities stay here until they return. With [Config].WholeShards, so does their shard,
	// unless another node hosts the shard under a newer epoch.
	ShardStuck struct {
		Sharding string
		Shard    int
		Epoch    actor.Epoch
		Entities []string // sorted ids
	}
)
