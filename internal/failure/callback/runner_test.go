package callback

import (
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func goroutineID() string {
	stack := make([]byte, 64)
	return strings.Fields(string(stack[:runtime.Stack(stack, false)]))[1]
}

func TestEachStartsAGoroutineOnlyAfterAFailure(t *testing.T) {
	goroutines, failures, calls := map[string]bool{}, map[int]any{}, 0
	Each(100, func(i int) {
		goroutines[goroutineID()] = true
		calls++
		switch i {
		case 10:
			panic("boom")
		case 20, 99:
			runtime.Goexit()
		}
	}, func(i int, panicked any) { failures[i] = panicked })
	require.Equal(t, 100, calls)
	require.Equal(t, map[int]any{10: "boom", 20: nil, 99: nil}, failures)
	require.Len(t, goroutines, 3)
}

func TestARunnerKeepsItsGoroutineUntilAFailureOrAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r Runner
		defer r.Release()
		goroutines := map[string]bool{}
		for round, interrupt := range []func(){
			func() {
				panicked, returned := r.Do(func() { panic("boom") })
				require.True(t, panicked == "boom" && !returned)
			},
			func() { panicked, returned := r.Do(runtime.Goexit); require.True(t, panicked == nil && !returned) },
			func() { time.Sleep(2 * idleTimeout) },
			r.Release,
			func() {},
		} {
			for range 100 {
				_, returned := r.Do(func() { goroutines[goroutineID()] = true })
				require.True(t, returned)
			}
			require.Len(t, goroutines, round+1)
			interrupt()
		}
	})
}
