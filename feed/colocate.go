package feed

import (
	"context"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/sharding"
)

// colocateEvery is the time between checks that the shards of the assigned partitions are on this node.
const colocateEvery = 5 * time.Second

// colocator moves shards to the node that reads their partition.
type colocator struct {
	*member
	Colocation
	entities sharding.Region
	self     membership.Node
}

func (c colocator) run() {
	for c.sleep(c.life, colocateEvery) {
		ctx, cancel := c.limit(c.life, c.timeout)
		c.moveShards(ctx)
		cancel()
	}
}

// moveShards asks sharding to move the shards that belong to this node's partitions to this node. A
// move may be refused, for example while the node is being drained. That is harmless, because the
// records then only take an extra network hop.
func (c colocator) moveShards(ctx context.Context) {
	hosted, shards := c.entities.Shards(), c.entities.Config().Shards
	for _, a := range c.all() {
		if a.id.Topic != c.Topic || a.id.Number < 0 || int(a.id.Number) >= c.Partitions {
			continue
		}
		for shard := int(a.id.Number); shard < shards && ctx.Err() == nil && c.active(a.id) != nil; shard += c.Partitions {
			if slices.ContainsFunc(hosted, func(s sharding.ShardState) bool { return s.Shard == shard }) {
				continue
			}
			if err := c.entities.Move(ctx, shard, c.self); err != nil {
				c.sys.Log().Debug().Str("feed", c.name).Err(err).Msg("a shard doesn't follow its partition")
			}
		}
	}
}
