package cluster

import (
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/clustered/owner"
)

// SB-1: a decision is due just when the lease of the last one is given back. If the release came
// after the new request, both sides would get the lease.
func TestALeaseThatIsAskedForAgainStaysHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		quiet := zerolog.Nop()
		sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(t.Context())) }()
		l, err := owner.NewClient(sys, lease.NewMemory(), lease.Settings{Name: "downing", Owner: "a"})
		require.NoError(t, err)
		d := &downer{c: &Cluster{sys: sys}, lease: l}
		concurrent.Store(&d.c.last, &membership.Ended{}) // the outcome of an attempt leads to no decision
		pid, err := sys.Spawn("daemon", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				if _, ok := ctx.Message().(tick); ok {
					d.releaseLease(ctx)
					d.acquireLease(ctx, nil)
				}
			})
		})
		require.NoError(t, err)
		for range 100 { // the order of two goroutines is up to the scheduler
			pid.Tell(tick{})
			synctest.Wait()
			require.True(t, l.Held())
		}
	})
}
