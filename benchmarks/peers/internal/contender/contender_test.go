package contender

import (
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// fake is a runtime without actors. It adds mistake to each of its results.
type fake struct {
	mistake, told int
	running       atomic.Int64
}

func (f *fake) Counter(string) (Counter, error)  { return f, nil }
func (f *fake) Ask(n int) (int, error)           { return f.told + n + f.mistake, nil }
func (f *fake) PingPong(rounds int) (int, error) { return rounds + f.mistake, nil }

func (f *fake) Uploader(string) (Uploader, error) { return f, nil }
func (f *fake) AskBytes(b []byte) (int, error)    { return Checksum(b) + f.mistake, nil }

func (f *fake) Prepare(items []Item) func() (int, error) {
	sum := f.mistake
	for _, item := range items {
		sum += item.Checksum()
	}
	return func() (int, error) { return sum, nil }
}

func (f *fake) Tell(n int) (int, error) {
	f.told += n
	return f.Ask(n)
}

func (f *fake) Entities(string) (AskEntity, error) {
	return func(_ string, n int) (int, error) { return f.Ask(n) }, nil
}

func (f *fake) Spawn(greeted *sync.WaitGroup) (func() error, error) {
	f.running.Add(1)
	greeted.Done()
	return func() error { f.running.Add(-1); return nil }, nil
}

// twoSamples runs a workload twice, because the counters keep their state between samples.
func twoSamples(t *testing.T, r Runtime, group, id string) error {
	all, err := Common(r, group, "host")
	require.NoError(t, err)
	return all.Serve(strings.NewReader(strings.Repeat(id+" 10 0\n", 2)), io.Discard)
}

func TestAWrongResultFailsEachWorkload(t *testing.T) {
	for group, ids := range map[string]string{"L1": "L1", "L4": "L4", "L5": "L5 L5w L5cw", "R1": "R1", "R3": "R3w", PayloadGroup: "B1 B2 B3 B4", EntityGroup: "C2 C2o C2cw"} {
		for id := range strings.FieldsSeq(ids) {
			require.NoError(t, twoSamples(t, &fake{}, group, id), id)
			require.ErrorContains(t, twoSamples(t, &fake{mistake: -1}, group, id), "wrong result", id)
		}
	}
}

func TestSpawnedActorsAreStoppedAfterEachSample(t *testing.T) {
	r := &fake{}
	require.NoError(t, twoSamples(t, r, "L6", "L6"))
	require.Zero(t, r.running.Load())
}

func TestAStallCountsForEveryCallThatItDelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stall := 100 * time.Millisecond // a stall of the generator before the second call
		sleep := func(d time.Duration) {
			time.Sleep(d + stall)
			stall = 0
		}
		got, err := openLoop(1000, 1000, sleep, func(int) error {
			time.Sleep(5 * time.Millisecond) // longer than the interval
			return nil
		})
		require.NoError(t, err)
		require.Equal(t, compare.Figures{"p50": 0.005, "p99": 0.095, "p99.9": 0.104}, got)
	})
}

func TestAFailedCallFailsAnOpenLoop(t *testing.T) {
	_, err := openLoop(1, 1, time.Sleep, func(int) error { return io.ErrClosedPipe })
	require.ErrorIs(t, err, io.ErrClosedPipe)
}
