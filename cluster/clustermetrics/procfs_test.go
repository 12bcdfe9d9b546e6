package clustermetrics

import (
	"errors"
	"io/fs"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/testkit"
)

const (
	stat = "cpu  100 10 200 5000 30 1 2 3 50 0\ncpu0 50 5 100 2500 15 0 1 1 25 0\ncpu1 50 5 100 2500 15 1 1 2 25 0\nintr 7 0 0 0 0 0 0 0 0 0 0\nctxt 9\n"
	self = "77 (a (b) c) S 1 77 77 0 -1 4194304 99 0 0 0 250 50 0 0 20 0 1 0 169650 3133440 387\n"
)

func TestCPUUsageIsParsedFromProcAndCgroupFilesOrIsZero(t *testing.T) {
	for title, c := range map[string]struct{ got, want usage }{
		"machine":                   {machineUsage(stat), usage{3160 * time.Millisecond, 2}},
		"machine without a file":    {machineUsage(""), usage{}},
		"machine of an old kernel":  {machineUsage("cpu 1 2 3 4\ncpu0 1 2 3 4\n"), usage{}},
		"machine with strange text": {machineUsage("cpu a b c d e f g h\n"), usage{}},
		"process":                   {processUsage(self, 4), usage{3 * time.Second, 4}},
		"process, cut off":          {processUsage(self[:30], 4), usage{}},
		"process without a file":    {processUsage("", 4), usage{}},
		"group":                     {groupUsage("150000 100000\n", "usage_usec 2500000\nuser_usec 1\n"), usage{2500 * time.Millisecond, 1.5}},
		"group without a limit":     {groupUsage("max 100000\n", "usage_usec 2500000\n"), usage{}},
		"group without a file":      {groupUsage("", ""), usage{}},
		"group with strange text":   {groupUsage("-1 0", "usage_usec 1"), usage{}},
	} {
		require.Equal(t, c.want, c.got, title)
	}
}

func TestCPUShareIsTheUsedFractionOfTheAvailableProcessorTime(t *testing.T) {
	second := func(n float64, processors float64) usage {
		return usage{time.Duration(n * float64(time.Second)), processors}
	}
	for title, c := range map[string]struct {
		before, after usage
		want          float64
	}{
		"half of two processors": {second(10, 2), second(13, 2), 0.5},
		"all of half a one":      {second(10, 0.5), second(11.5, 0.5), 1},
		"no limit":               {second(10, 0), second(11, 0), 0},
		"a limit that is new":    {usage{}, second(11, 2), 0},
	} {
		require.InDelta(t, c.want, share(c.before, c.after, 3*time.Second), 1e-9, title)
	}
	require.Zero(t, share(second(1, 1), second(2, 1), 0))
}

func TestTheMemoryLimitIsTheLowerOfTheCgroupsAndTheMachines(t *testing.T) {
	const meminfo = "MemTotal:       2048 kB\nMemFree:        1024 kB\n"
	for title, c := range map[string]struct {
		limit, meminfo string
		want           int64
	}{
		"a group's":                    {"1048576\n", meminfo, 1 << 20},
		"no limit: the machine's":      {"max\n", meminfo, 2 << 20},
		"more than the machine has":    {"9000000000\n", meminfo, 2 << 20},
		"a group's, without a machine": {"1048576\n", "", 1 << 20},
		"none":                         {"", "", 0},
	} {
		require.Equal(t, c.want, memoryLimit(c.limit, c.meminfo), title)
	}
}

// memory holds the memory figures of a process, in bytes.
type memory struct{ limit, live int64 }

func (m memory) Limit() int64 { return m.limit }
func (m memory) Live() int64  { return m.live }
func (m memory) Collect()     {}

func TestAMachineSampleUsesTheTightestLimitAndReportsMissingFigures(t *testing.T) {
	clock := testkit.NewClock()
	files := map[string]string{}
	read := func(path string) ([]byte, error) {
		if text, ok := files[path]; ok {
			return []byte(text), nil
		}
		return nil, fs.ErrNotExist
	}
	m := newMachine(clock, memory{0, 1 << 20}, read)
	_, _, err := m.sample()
	require.ErrorContains(t, err, "processor time")
	require.ErrorContains(t, err, "set GOMEMLIMIT")

	files["/proc/stat"] = stat
	files["/proc/meminfo"] = "MemTotal: 4096 kB"
	files["/proc/self/cgroup"] = "0::/shop\n"
	files["/sys/fs/cgroup/shop/cpu.max"] = "100000 100000"
	files["/sys/fs/cgroup/shop/cpu.stat"] = "usage_usec 0"
	m = newMachine(clock, memory{0, 1 << 20}, read)
	clock.Advance(10 * time.Second)
	files["/proc/stat"] = "cpu 600 10 200 0 0 1 2 3\n" + stat[len("cpu  100 10 200 5000 30 1 2 3 50 0\n"):]
	share, used, err := m.sample()
	require.NoError(t, err)
	require.InDelta(t, 0.25, share, 0.001, "5 s of two processors in 10 s")
	require.InDelta(t, 0.25, used, 0.001)

	clock.Advance(10 * time.Second)
	files["/sys/fs/cgroup/shop/cpu.stat"] = "usage_usec 9000000"
	files["/sys/fs/cgroup/shop/memory.max"] = "2097152"
	share, used, err = m.sample()
	require.NoError(t, err)
	require.InDelta(t, 0.9, share, 0.001, "the container has less left than the machine")
	require.InDelta(t, 0.5, used, 0.001)

	files = map[string]string{}
	m.memory = memory{4 << 20, 1 << 20}
	clock.Advance(10 * time.Second)
	share, used, err = m.sample()
	require.True(t, errors.Is(err, errNoCPU) && !errors.Is(err, errNoLimit), "%v", err)
	require.Zero(t, share)
	require.InDelta(t, 0.25, used, 0.001, "GOMEMLIMIT needs no files")
}
