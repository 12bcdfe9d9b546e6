//go:build !race

package host

import (
	"strconv"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// The test isn't parallel, because it counts the allocations of the whole process.
func TestANewEntityStaysWithinItsAllocationBudget(t *testing.T) {
	sys, err := actor.NewSystem("test", actor.Config{Logger: new(zerolog.Nop())}) // the checks of package testkit allocate
	require.NoError(t, err)
	defer func() { require.NoError(t, sys.Stop(t.Context())) }()
	handled := make(chan struct{}, 1)
	entity := actor.Func(func(*actor.Context) { handled <- struct{}{} })
	h := New(sys, Settings{Name: "t", Shards: 1, BufferMax: 8}, func(*Entity) actor.Actor { return entity }, countingRegion{wanted: new(int)})
	opened := make(chan error, 1)
	region, err := sys.Spawn("region", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if g, ok := ctx.Message().(Grant); ok {
				err := h.StartShard(ctx, g)
				h.Open(g.Shard, actor.PID{})
				opened <- err
			}
		})
	})
	require.NoError(t, err)
	region.Tell(Grant{})
	require.NoError(t, <-opened)

	started := 0
	allocations := testing.AllocsPerRun(1000, func() {
		started++
		h.Ref(strconv.Itoa(started)).Tell("hello")
		<-handled
	})
	require.LessOrEqual(t, allocations, 9.0, "with its id and its ref")
}
