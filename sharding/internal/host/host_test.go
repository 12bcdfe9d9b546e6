package host

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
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
