package actor_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// groupOf spawns three runners in one group. start is called at each of their starts.
func groupOf(t *testing.T, s actor.Supervise, start func()) (members []actor.PID) {
	s.AllForOne = true
	runner(t, newSystem(t)).Tell(func(ctx *actor.Context) {
		g := ctx.Group(s)
		for range 3 {
			pid, _ := g.Spawn("", func() actor.Actor {
				start()
				return actor.Func(func(ctx *actor.Context) { ctx.Message().(func(*actor.Context))(ctx) })
			})
			members = append(members, pid)
		}
	})
	synctest.Wait()
	return members
}

func TestAGroupHasOneBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var starts atomic.Int32
		back := time.Now().Add(10 * time.Second)
		groupOf(t, actor.Supervise{Backoff: actor.Backoff{Min: time.Second, Max: time.Minute}}, func() {
			starts.Add(1)
			if time.Now().Before(back) {
				panic("away")
			}
		})
		time.Sleep(time.Hour)
		require.EqualValues(t, 3*5, starts.Load(), "at 0, and after about 1, 3, 7 and 15 s")
	})
}

func TestFailuresThatOneRestartCoversCountOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var starts atomic.Int32
		members := groupOf(t, actor.Supervise{MaxRestarts: 2}, func() { starts.Add(1) })
		for round := range 2 {
			for _, m := range members {
				m.Tell(func(*actor.Context) { time.Sleep(time.Second); panic("all at once") })
			}
			time.Sleep(time.Minute)
			require.EqualValues(t, 3*(round+2), starts.Load())
		}
		members[1].Tell(func(*actor.Context) { panic("beyond the limit of the group") })
		for _, m := range members {
			require.NoError(t, actor.AwaitTermination(t.Context(), m))
		}
	})
}
