package savina

import (
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/system"
)

func newSystem(t *testing.T) *actor.System {
	t.Helper()
	sys, err := system.New(actor.Config{}, zerolog.Disabled)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
	return sys
}

func TestEveryWorkloadYieldsItsResultAndStopsItsActors(t *testing.T) {
	for _, w := range Workloads() {
		// A large -scale reduces any size to 1, so the smallest sizes must work too.
		for _, n := range []int{1, 2, 3, 150} {
			t.Run(fmt.Sprint(w.Name, "/", n), func(t *testing.T) {
				sys := newSystem(t)
				_, err := w.Run(sys, n)
				require.NoError(t, err)
				for info := range sys.Tree() {
					require.NotRegexp(t, `^/user/.+/`, info.Path)
				}
			})
		}
	}
}

func TestTheExpectedResultsMatchKnownValues(t *testing.T) {
	require.Equal(t, 121_393, wantFibonacci(121_393))
	require.Equal(t, 144, wantFibonacci(90))
	require.Equal(t, 9592, wantSieve(100_000))
	require.Equal(t, 141, wantCobweb(150))
	require.Equal(t, 40*(1+2+3), wantBuffer(3))
}

func TestAWrongResultIsAnError(t *testing.T) {
	_, err := Workload{start: counting, want: times(2)}.Run(newSystem(t), 10)
	require.EqualError(t, err, "the result is 10, but should be 20")
}

// handler is an actor that calls a function for each message.
type handler func(ctx *actor.Context)

func (h handler) Receive(ctx *actor.Context, _ Message) { h(ctx) }

// runChildren runs a workload in which each of the given actors receives one message and should
// report the result 1.
func runChildren(t *testing.T, children ...handler) (Sample, error) {
	spawnAll := func(ctx *actor.Context, _ int) int {
		for _, child := range children {
			actor.Tell(ctx, spawn(ctx, child), start{})
		}
		return len(children)
	}
	return Workload{start: spawnAll, want: times(len(children))}.Run(newSystem(t), 1)
}

func TestASampleHasTheRetriesOfAllActors(t *testing.T) {
	retrying := func(ctx *actor.Context) { actor.Tell(ctx, parent(ctx), result{value: 1, retries: 3}) }
	got, err := runChildren(t, retrying, retrying)
	require.NoError(t, err)
	require.Equal(t, 6, got.Retries)
}

func TestAFailedActorFailsTheSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := runChildren(t, func(ctx *actor.Context) { ctx.Abort(io.ErrClosedPipe) })
		require.ErrorIs(t, err, io.ErrClosedPipe)
	})
}

func TestAMissingResultFailsTheSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := runChildren(t, func(*actor.Context) {})
		require.EqualError(t, err, "no result after 1m0s")
	})
}

func TestJavaListsTheSameWorkloads(t *testing.T) {
	source, err := os.ReadFile("Savina.java")
	require.NoError(t, err)
	var inGo, inJava []string
	for _, w := range Workloads() {
		inGo = append(inGo, w.Name)
	}
	for _, match := range regexp.MustCompile(`\bworkload\(\s*"([^"]+)"`).FindAllSubmatch(source, -1) {
		inJava = append(inJava, string(match[1]))
	}
	require.Equal(t, inGo, inJava)
	require.Len(t, inGo, 18, "the package comment states this number, and lists the missing workloads")
}
