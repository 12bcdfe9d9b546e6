package actor_test

import (
	"context"
	"fmt"
	"runtime"
	"runtime/metrics"
	"runtime/pprof"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// park starts n goroutines that wait until the test ends.
func park(t testing.TB, n int) {
	var started, ended sync.WaitGroup
	end := make(chan struct{})
	started.Add(n)
	for range n {
		ended.Go(func() { started.Done(); <-end })
	}
	started.Wait()
	t.Cleanup(func() { close(end); ended.Wait() })
}

//go:noinline
func linger(release chan struct{}) { <-release }

//go:noinline
func descend(depth int, release chan struct{}) {
	if depth == 0 {
		dawdle(release)
		return
	}
	descend(depth-1, release)
}

// stackOfSlowTurn returns the stack that is reported for a handler that waits for release.
func stackOfSlowTurn(t *testing.T, cfg actor.Config, handle func(release chan struct{}), opts ...actor.SpawnOption) string {
	t.Helper()
	cfg.SlowTurn = 200 * time.Millisecond
	sys, r := slowTurns(t, cfg)
	release := make(chan struct{})
	defer close(release)
	spawn(t, sys, "slow", func(*actor.Context) { handle(release) }, opts...).Tell("")
	return r.next(t, 1)[0].(actor.SlowTurn).Stack
}

func TestSlowTurnHasItsStackAmongManyGoroutines(t *testing.T) {
	park(t, 20_000) // their tracebacks would take several megabytes
	stack := stackOfSlowTurn(t, actor.Config{}, dawdle, actor.Dedicated{})
	require.Contains(t, stack, "dawdle")
	require.Contains(t, stack, "runtime.chanrecv", "the stack says what the handler waits for")
	require.NotContains(t, stack, "candidate")
}

func TestSlowTurnHasItsOwnStack(t *testing.T) {
	for title, c := range map[string]struct {
		cfg    actor.Config
		handle func(release chan struct{})
	}{
		"beside a goroutine that the handler started": {handle: func(release chan struct{}) { go linger(release); dawdle(release) }},
		"with the labels of actor types":              {cfg: actor.Config{ProfileLabels: true}, handle: dawdle},
		"deeper than a profile reaches":               {handle: func(release chan struct{}) { descend(300, release) }},
	} {
		t.Run(title, func(t *testing.T) {
			other, _ := slowTurns(t, actor.Config{SlowTurn: time.Hour})
			release := make(chan struct{})
			defer close(release)
			spawn(t, other, "other", func(*actor.Context) { linger(release) }).Tell("")

			stack := stackOfSlowTurn(t, c.cfg, c.handle)
			require.Contains(t, stack, "dawdle")
			require.NotContains(t, stack, "linger")
		})
	}
}

func TestSlowTurnHasAStackIfTheHandlerReplacesItsLabels(t *testing.T) {
	stack := stackOfSlowTurn(t, actor.Config{}, func(release chan struct{}) {
		pprof.Do(context.Background(), pprof.Labels("route", "/"), func(context.Context) { dawdle(release) })
	})
	require.Contains(t, stack, "dawdle")
	require.Contains(t, stack, "candidate 1 of")
}

// BenchmarkSlowTurnPause reports the longest time for which the report of a slow turn stops
// the process, as the upper bound of a bucket of the runtime's histogram.
func BenchmarkSlowTurnPause(b *testing.B) {
	pauses := func() *metrics.Float64Histogram {
		sample := []metrics.Sample{{Name: "/sched/pauses/total/other:seconds"}}
		metrics.Read(sample)
		return sample[0].Value.Float64Histogram()
	}
	for _, n := range []int{1_000, 10_000, 100_000} {
		b.Run(fmt.Sprint(n, " goroutines"), func(b *testing.B) {
			park(b, n)
			runtime.GC()
			before := pauses()
			for range b.N { // b.Loop would stop the process itself to read memory statistics
				reportSlowTurn(b)
			}
			after, longest := pauses(), 0.0
			for i, count := range after.Counts {
				if count > before.Counts[i] {
					longest = after.Buckets[i+1]
				}
			}
			b.ReportMetric(1000*longest, "ms-paused")
		})
	}
}

// reportSlowTurn makes a system, and waits until it has reported a slow turn.
func reportSlowTurn(b *testing.B) {
	sys, err := actor.NewSystem("bench", actor.Config{SlowTurn: 10 * time.Millisecond, Logger: zerolog.Nop()})
	require.NoError(b, err)
	var reported actor.Latch
	listener, err := sys.Spawn("listener", func() actor.Actor { return actor.Func(func(*actor.Context) { reported.Open() }) })
	require.NoError(b, err)
	require.NoError(b, actor.Subscribe[actor.SlowTurn](sys, listener))
	slow, err := sys.Spawn("slow", func() actor.Actor { return actor.Func(func(*actor.Context) { <-reported.Done() }) })
	require.NoError(b, err)
	slow.Tell("")
	<-reported.Done()
	require.NoError(b, sys.Stop(context.Background()))
}
