package actor

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/actors/handle"
)

func TestDispatchersReportWaitingActorsAndBusyTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, err := NewSystem("test", Config{})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(context.Background())) }()
		look := func() map[string]handle.DispatcherStats {
			synctest.Wait()
			all := map[string]handle.DispatcherStats{}
			for _, d := range (runtimeOf{sys}).Dispatchers() {
				all[d.Name] = d
			}
			return all
		}
		require.Zero(t, look()["default"].Waiting)
		require.Zero(t, look()["default"].Busy)
		time.Sleep(time.Minute)
		require.Zero(t, look()["default"].Busy, "nothing to do")

		for _, c := range []struct {
			name   string
			opts   []SpawnOption
			queues bool // whether actors have to wait while others block
		}{
			{"default", nil, false},
			{"dedicated/disk", []SpawnOption{Dedicated{Class: "disk", Goroutines: 1}}, true},
		} {
			clerk := till{make(chan struct{}), make(chan struct{})}
			var all []PID
			for range 2 {
				pid, err := sys.Spawn("", func() Actor { return clerk }, c.opts...)
				require.NoError(t, err)
				all = append(all, pid)
			}
			before := look()[c.name]
			require.Zero(t, before.Waiting)
			for _, pid := range all {
				pid.Tell("wait")
			}
			<-clerk.waits
			if c.queues {
				require.Equal(t, 1, look()[c.name].Waiting, "behind the other one")
			}
			time.Sleep(time.Minute)
			clerk.open <- struct{}{}
			<-clerk.waits
			clerk.open <- struct{}{}
			after := look()[c.name]
			require.Zero(t, after.Waiting)
			require.GreaterOrEqual(t, after.Busy-before.Busy, time.Minute, c.name)
			time.Sleep(time.Minute)
			require.Equal(t, after.Busy, look()[c.name].Busy, "idle again")
		}
		require.Equal(t, 1, look()["dedicated/disk"].Goroutines)
		require.Positive(t, look()["default"].Goroutines)
	})
}
