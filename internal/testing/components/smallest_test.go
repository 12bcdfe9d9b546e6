package components_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// A routee that a job has just woken is busy, and that job still waits in its mailbox. If the router
// counted both, it would prefer a routee that is stuck in a long job.
func TestSmallestMailboxCountsTheJobOfAWokenRouteeOnce(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		n := w.Node("a")
		var release actor.Latch
		done := 0
		worker := actor.Func(func(ctx *actor.Context) {
			if ctx.Message() == "long" {
				_ = ctx.System().Wait(context.Background(), &release)
			} else {
				done++
			}
		})
		var group actor.PID
		n.Do(func() {
			var routees router.Refs
			for range 2 {
				pid, err := n.System().Spawn("", func() actor.Actor { return worker })
				require.NoError(w.T(), err)
				routees = append(routees, pid)
			}
			var err error
			group, err = router.Group(n.System(), "group", routees, router.SmallestMailbox{})
			require.NoError(w.T(), err)
			routees[1].Tell("long")
		})
		w.Run(100 * time.Millisecond)
		n.Do(func() {
			group.Tell("short")
			group.Tell("short")
		})
		w.Run(100 * time.Millisecond)
		require.Equal(w.T(), 2, done)
		n.Do(func() { release.Open() })
	})
}
