package host

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/pace"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/sharding/internal/move"
	"github.com/troupe-go/troupe/sharding/passivation"
)

// Settings are the parts of sharding.Config that concern hosting, with the defaults filled in.
// That type documents them.
type Settings struct {
	Name      string
	Shards    int
	ShardOf   func(id string) int // nil: a hash of the id
	BufferMax int

	Options       []actor.SpawnOption
	Backoff       actor.Backoff
	BackoffChosen bool // by the program
	// MinBackoffForAsks is taken from the actor.Supervise among the program's options.
	MinBackoffForAsks bool
	WorkMax           time.Duration
	PassivateAfter    time.Duration // not positive: never
	EntitiesMax       int
	Passivation       passivation.Strategy // nil: any number of entities may run
	HandOffTimeout    time.Duration
	LingerTimeout     time.Duration // 0: no limit
	WholeShards       bool          // also with LeasePerShard
	SplitShards       bool
	Daemon            bool // the entities are the workers of a daemon
	MeasuresBusyTime  bool
	RetryEvery        time.Duration
	Store             Store // nil: entities aren't remembered
	// ShardCounts has, as the entities of its shard 0, the numbers of shards for which Store may have entities.
	// It is nil if Store is that of a daemon, which needs no time limits either.
	ShardCounts Store

	// Self is this node, and Connection has the settings of remoting that are in force.
	Self       membership.Node
	Connection remote.Config
	// Commands says which commands are sent again after the failure of their host.
	Commands failover.Commands
}

// moveLimits returns the limits for shards that move entity by entity.
func (s *Settings) moveLimits() move.Limits {
	limits := move.Limits{HandOff: s.HandOffTimeout, Linger: s.LingerTimeout, Loops: s.Daemon}
	if s.PassivateAfter > 0 {
		limits.Idle = max(s.WorkMax, s.PassivateAfter)
	}
	return limits
}

// stashTimeout returns how long an entity that is passivated, or whose shard moves whole, may wait for its stash to empty, if it has no
// other work. The stash then goes to its next incarnation.
func (s *Settings) stashTimeout() time.Duration { return s.HandOffTimeout / 4 }

// busyTimeout returns how long the idle entities of a shard wait for the busy ones in a hand-off that nothing
// forces. It is longer than stashTimeout.
func (s *Settings) busyTimeout() time.Duration { return s.HandOffTimeout * 3 / 10 }

// Region is what a host needs from the region of its node. No method blocks.
type Region interface {
	// Ref returns the region's actor, which dead letters name if they have no entity.
	Ref() actor.PID
	// WantHome says that messages wait for the home of a shard.
	WantHome(shard uint32)
	// WhyNoHome returns why the homes of shards can't be found at present, or nil.
	WhyNoHome() error
	// ShardStuck says that a shard should stop, but these entities don't return from Receive.
	ShardStuck(shard uint32, epoch actor.Epoch, entities []string)
	// ShardBusy says that a shard should stop, but its entities still have work.
	// blocked are those that haven't returned from Receive since the hand-off began.
	ShardBusy(shard uint32, epoch actor.Epoch, blocked []string)
	// ShardLingers says that the actor of a shard has become a remnant. The region answers with [Host.ShardLingers].
	ShardLingers(shard actor.PID)
	// LingerGroupChanged asks the region to call [Host.LingerGroupChanged].
	LingerGroupChanged(lingerGroup actor.PID)
	// LingerGroupCollected says that a hosted shard no longer waits for a remnant.
	LingerGroupCollected(shard uint32, lingerGroup Former)
	// IsDead reports whether the node of a former host has been declared dead.
	IsDead(Former) bool
	// LeaseStoreFailed says that the store of leases may not answer this node.
	LeaseStoreFailed()
}

// Former is a former host of a shard that has states of the entities for the next grant, or a remnant.
type Former struct {
	Region actor.PID
	Epoch  actor.Epoch
}

// Store is a sharding.EntityStore for one type of entities.
type Store interface {
	Open(ctx context.Context, shard uint32, epoch actor.Epoch) ([]string, error)
	Update(ctx context.Context, shard uint32, epoch actor.Epoch, started, stopped []string) error
}

// ErrReplaced is what a [Store] returns to the former host of a shard.
var ErrReplaced = codec.NewError("troupe.sharding.Replaced", "another node hosts the shard under a newer epoch")

type counters struct {
	hosted        atomic.Int64 // shards, now
	running       atomic.Int64 // entities, as of the latest turns of their shards
	manyAnnounced atomic.Bool  // the shards know that many entities run
	// era advances with each start of an entity and each tick. It orders the uses of entities without a clock.
	era         atomic.Uint32
	recoverable atomic.Bool // an entity that recovers its state has started

	activated, passivated, failed             atomic.Uint64
	shardsStarted, shardsStopped, shardsStuck atomic.Uint64
	homes, handOffs                           atomic.Uint64
	findingHomes, handingOff                  atomic.Int64 // in ns
}

// hasMany reports whether the node runs so many entities of the type that work on all of them needs pacing.
func (c *counters) hasMany() bool { return c.running.Load() > pace.Few }
