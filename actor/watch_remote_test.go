package actor_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

func TestManyWatchesOnANodeEndInSteps(t *testing.T) {
	const watchers = 2000
	synctest.Test(t, func(t *testing.T) {
		_, a, b := twoSystems(t)
		spawn(t, b, "watched", func(*actor.Context) {})
		watched := a.RefAt("b:1", "/user/watched")
		var terminated atomic.Int64
		for range watchers {
			spawn(t, a, "", func(ctx *actor.Context) {
				if _, ok := ctx.Message().(actor.Terminated); ok {
					terminated.Add(1)
					return
				}
				ctx.Watch(watched)
			}).Tell("watch")
		}
		r := newRecorder()
		youngest := watcherOf(t, a, r)
		turn(t, youngest, func(ctx *actor.Context) { ctx.Watch(watched) })
		synctest.Wait()

		access.Port.NodeGone(a, "b:1", 77)
		synctest.Wait()
		require.Less(t, terminated.Load(), int64(watchers/2))
		turn(t, youngest, func(ctx *actor.Context) {
			ctx.Unwatch(watched)
			ctx.Watch(watched)
		})
		time.Sleep(time.Second)
		synctest.Wait()
		require.EqualValues(t, watchers, terminated.Load())
		require.Zero(t, r.count(), "a watch that has begun after the node's end is of its next incarnation")
	})
}
