package actor_test

import (
	"context"
	"io"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// withSlowTurns runs a test in virtual time, with a system whose slow turns are counted.
func withSlowTurns(t *testing.T, f func(sys *actor.System, slow *atomic.Int32)) {
	synctest.Test(t, func(t *testing.T) {
		quiet := zerolog.Nop()
		sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(context.Background())) }()
		var slow atomic.Int32
		counter, err := sys.Spawn("counter", func() actor.Actor { return actor.Func(func(*actor.Context) { slow.Add(1) }) })
		require.NoError(t, err)
		require.NoError(t, actor.Subscribe[actor.SlowTurn](sys, counter))
		f(sys, &slow)
	})
}

func TestOnlyASlowMessageMakesATurnSlow(t *testing.T) {
	for title, option := range map[string]actor.SpawnOption{"worker": actor.StashMax(1), "dedicated": actor.Dedicated{}, "pinned": actor.Pinned{}} {
		t.Run(title, func(t *testing.T) {
			withSlowTurns(t, func(sys *actor.System, slow *atomic.Int32) {
				pid := spawn(t, sys, "mailer", func(ctx *actor.Context) { time.Sleep(ctx.Message().(time.Duration)) }, option)
				for range 200 {
					pid.Tell(20 * time.Millisecond)
				}
				pid.Tell(3 * time.Second)
				pid.Tell(3 * time.Second)
				time.Sleep(3 * time.Second)
				info, _ := sys.Info(pid)
				require.InDelta(t, 150, info.Processed, 15, "the count moves during the turn")
				require.Zero(t, slow.Load())
				var behind []string
				for a := range sys.Backlogs(10) {
					behind = append(behind, a.Path)
				}
				require.Equal(t, []string{"/user/mailer"}, behind)
				time.Sleep(8 * time.Second)
				require.EqualValues(t, 2, slow.Load(), "each slow message is reported")
				require.Empty(t, slices.Collect(sys.Backlogs(1)))
			})
		})
	}
}

// With the race detector, this also shows that the watchdog may read the type while the actor runs.
func TestASlowTurnNamesTheTypeOfItsMessage(t *testing.T) {
	for title, option := range map[string]actor.SpawnOption{"worker": actor.StashMax(1), "dedicated": actor.Dedicated{}} {
		t.Run(title, func(t *testing.T) {
			withSlowTurns(t, func(sys *actor.System, _ *atomic.Int32) {
				types := make(chan string, 10)
				reports := spawn(t, sys, "reports", func(ctx *actor.Context) { types <- ctx.Message().(actor.SlowTurn).MessageType })
				require.NoError(t, actor.Subscribe[actor.SlowTurn](sys, reports))
				pid := spawn(t, sys, "mailer", func(ctx *actor.Context) {
					if _, isQuick := ctx.Message().(int); !isQuick {
						time.Sleep(3 * time.Second)
					}
				}, option)
				for _, msg := range []any{1, "a letter", 2, []byte("a parcel"), 3} {
					pid.Tell(msg)
				}
				time.Sleep(2 * time.Second)
				require.Equal(t, "string", <-types, "the report doesn't wait for the handler")
				require.Equal(t, "[]uint8", <-types)
			})
		})
	}
}

func TestTheLatestFailuresAreKept(t *testing.T) {
	withSlowTurns(t, func(sys *actor.System, _ *atomic.Int32) {
		for i := range 130 {
			spawn(t, sys, strconv.Itoa(i), func(ctx *actor.Context) { ctx.Fail(io.EOF) }).Tell("")
			synctest.Wait()
		}
		all := sys.RecentFailures()
		require.Len(t, all, 128)
		require.Equal(t, "/user/2", all[0].Path)
		require.Equal(t, actor.FailureRecord{Path: "/user/129", Time: time.Now(), Err: io.EOF}, all[127])
	})
}

func TestTypesWithTheSameShortNameAreToldApart(t *testing.T) {
	withSlowTurns(t, func(sys *actor.System, _ *atomic.Int32) {
		idle := actor.Func(func(*actor.Context) {})
		for _, factory := range []func() actor.Actor{
			func() actor.Actor { type twin struct{ actor.Func }; return &twin{idle} },
			func() actor.Actor { type twin struct{ actor.Func }; return &twin{idle} },
			func() actor.Actor { type twin struct{ actor.Func }; return &twin{idle} },
		} {
			_, err := sys.Spawn("", factory)
			require.NoError(t, err)
		}
		synctest.Wait()
		var names []string
		for _, s := range sys.TypeStats() {
			if strings.Contains(s.Type, "twin") {
				names = append(names, s.Type)
			}
		}
		const long = "*github.com/troupe-go/troupe/actor_test.twin"
		require.Equal(t, []string{"*actor_test.twin", long, long + "#2"}, names)
	})
}

func TestASlowMessageIsReportedOnceEvenIfItsQueueIsTakenOver(t *testing.T) {
	withSlowTurns(t, func(sys *actor.System, slow *atomic.Int32) {
		n := runtime.GOMAXPROCS(0) // blocks every worker, so that even the report needs a queue takeover
		for i := range n {
			spawn(t, sys, strconv.Itoa(i), func(*actor.Context) { time.Sleep(5 * time.Second) }).Tell("")
		}
		time.Sleep(6 * time.Second)
		require.EqualValues(t, n, slow.Load())
	})
}

func TestOnlyALargeSystemReusesItsLastScanOfTheMailboxes(t *testing.T) {
	withSlowTurns(t, func(sys *actor.System, _ *atomic.Int32) {
		release := make(chan struct{})
		defer close(release)
		blocked := spawn(t, sys, "blocked", func(*actor.Context) { <-release }, actor.Dedicated{})
		blocked.Tell("is being handled")
		tellAndCount := func() (waiting int, running uint64) {
			blocked.Tell("waits")
			synctest.Wait()
			for _, s := range sys.TypeStats() {
				waiting, running = waiting+s.Waiting, running+s.Created-s.Stopped
			}
			return waiting, running
		}
		requireWaiting := func(want int, why string) {
			t.Helper()
			waiting, running := tellAndCount()
			require.Equal(t, want, waiting, why)
			require.EqualValues(t, sys.Actors(), running, "the other figures are always current")
		}
		requireWaiting(1, "the first call scans")
		requireWaiting(2, "a small system scans for each call")

		idle := make([]actor.PID, 25_000)
		for i := range idle {
			idle[i] = spawn(t, sys, "", func(*actor.Context) {})
		}
		requireWaiting(3, "the scan of a system that was small isn't reused")
		spawn(t, sys, "later", func(*actor.Context) {})
		time.Sleep(240 * time.Millisecond)
		requireWaiting(3, "a scan of 25,000 actors is reused for a quarter of a second")
		time.Sleep(20 * time.Millisecond)
		requireWaiting(5, "then it is repeated")

		for _, pid := range idle[:6000] {
			pid.Tell(actor.PoisonPill{})
		}
		requireWaiting(6, "the system has become small again")
	})
}
