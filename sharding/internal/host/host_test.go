package host

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/testkit"
)

func TestTheLeaseIsCheckedAfterBecome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		var lost atomic.Bool
		var handled atomic.Int32
		h := New(sys, Settings{Name: "t", Shards: 1, BufferMax: 8}, func(*Entity) actor.Actor {
			return actor.Func(func(ctx *actor.Context) { ctx.Become(func(*actor.Context) { handled.Add(1) }) })
		}, countingRegion{wanted: new(int)})
		region, err := sys.Spawn("region", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				if g, ok := ctx.Message().(Grant); ok && h.StartShard(ctx, g) == nil {
					h.Open(g.Shard, actor.PID{})
				}
			})
		})
		require.NoError(t, err)
		region.Tell(Grant{Leased: func() bool { return !lost.Load() }})
		for _, msg := range []string{"become", "with the lease", "without"} {
			synctest.Wait()
			lost.Store(msg == "without")
			h.Ref("e").Tell(msg)
		}
		synctest.Wait()
		require.EqualValues(t, 1, handled.Load())
		require.EqualValues(t, 1, sys.Dropped(actor.DropStopped))
	})
}

func TestTheWorkForANewShardDoesNotGrowWithTheHostedShards(t *testing.T) {
	visitsPerShard := func(shards int) (visits float64) {
		synctest.Test(t, func(t *testing.T) {
			sys := testkit.New(t)
			entity := actor.Func(func(*actor.Context) {})
			h := New(sys, Settings{Name: "t", Shards: shards, BufferMax: 8}, func(*Entity) actor.Actor { return entity }, countingRegion{wanted: new(int)})
			var steps atomic.Int64
			region, err := sys.Spawn("region", func() actor.Actor {
				return actor.Func(func(ctx *actor.Context) {
					if g, ok := ctx.Message().(Grant); ok && h.StartShard(ctx, g) == nil {
						h.Open(g.Shard, actor.PID{})
						if h.RunsEntities() { // the real region asks this after each step
							steps.Add(1)
						}
					}
				})
			})
			require.NoError(t, err)
			for shard := range uint32(shards) {
				region.Tell(Grant{Shard: shard})
			}
			synctest.Wait()
			require.EqualValues(t, shards, steps.Load())
			for i := range h.routes {
				visits += float64(h.routes[i].setVisits) / float64(shards)
			}
		})
		return visits
	}
	require.InDelta(t, visitsPerShard(16), visitsPerShard(256), 1)
}

// The shard's actor starts on another goroutine, so the former host may answer before StartShard has
// returned. The test spawns the actor itself, as if the region had been descheduled at that point.
func TestAShardAcceptsWarmStatesAsSoonAsItAsksForThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t)
		h := New(sys, Settings{Name: "t", Shards: 1, BufferMax: 8}, nil, countingRegion{wanted: new(int)})
		former := sink{got: make(chan any, 10)}
		g := Grant{Epoch: actor.Epoch{Count: 2}, Former: Former{Region: sys.NewRef("/test/former", former), Epoch: actor.Epoch{Count: 1}}}
		_, err := sys.Spawn("shard", func() actor.Actor { return h.newShard(g) })
		require.NoError(t, err)
		require.Equal(t, GetStates{Epoch: g.Former.Epoch}, <-former.got)

		part := warm.Part{Parcel: warm.ParcelID{Number: 1}, States: 1, Pieces: []warm.Piece{{ID: "e", Data: []byte("state")}}}
		h.inheritPart(StatesPart{Epoch: g.Former.Epoch, Part: part}, g.Former.Region)
		require.Equal(t, warm.Ack{Parts: 1}, <-former.got)
	})
}
