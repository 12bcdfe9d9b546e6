package router

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/workers/workpool"
	"github.com/troupe-go/troupe/testkit"
)

// ofWorkers makes a router take part in the protocol of troupe.Workers.
type ofWorkers struct {
	Option
	workpool.Config
}

// workerPool starts a pool of one worker that reports to routers, and returns the pool's actor.
func workerPool(sys *actor.System, name string) actor.PID {
	wasReady := &actor.Latch{}
	wasReady.Open()
	cfg := config{n: 1, routee: func() actor.Actor { return &labourer{&done{}} }}
	opts := []Option{ofWorkers{RouteeOptions{}, workpool.Config{Name: name, ToFreeWorker: true, WasReady: wasReady}}}
	pool := testkit.Must(spawn(sys, name, cfg, opts))
	synctest.Wait()
	return pool.actor
}

// fixedPools is a source that publishes once.
type fixedPools []actor.PID

func (p fixedPools) Follow(publish func([]actor.PID)) (cancel func(), err error) {
	publish(p)
	return nil, nil
}

func workerGroup(sys *actor.System, pools ...actor.PID) actor.PID {
	group := testkit.Must(Group(sys, "group", fixedPools(pools), nil, ofWorkers{Nested{}, workpool.Config{ToFreeWorker: true}}))
	synctest.Wait()
	return group
}

func TestAnAddedRouteeOfWorkersGetsJobsAndNoQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, d := testkit.New(t), &done{}
		group := workerGroup(sys, workerPool(sys, "pool"))
		group.Tell(AddRoutee{Ref: testkit.Must(sys.Spawn("added", func() actor.Actor { return &labourer{d} }))})
		time.Sleep(time.Minute)
		for range 4 {
			group.Tell("job")
			synctest.Wait()
		}
		require.Equal(t, 2, d.count())
	})
}
