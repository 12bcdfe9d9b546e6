package clustermetrics

import (
	"errors"
	"os"
	"runtime"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/ops/cgroup"
)

var (
	errNoCPU   = errors.New("processor time: there is no /proc/stat, which Linux has")
	errNoLimit = errors.New("memory: there is no limit to compare with; set GOMEMLIMIT")
)

// machine measures the load of this process and of what it runs in.
type machine struct {
	clock  actor.Clock
	memory actor.Memory
	read   func(path string) ([]byte, error)

	at   time.Time
	last [3]usage
}

// newMachine returns a machine that has been read once, so that the first sample covers the
// time from now on.
func newMachine(clock actor.Clock, memory actor.Memory, read func(path string) ([]byte, error)) *machine {
	m := &machine{clock: clock, memory: memory, read: read, at: clock.Now()}
	m.last = m.usages()
	return m
}

func machineOf(sys *actor.System) *machine { return newMachine(sys.Clock(), sys.Memory(), os.ReadFile) }

// sample is the default of Config.Sample.
func (m *machine) sample() (cpu, memory float64, err error) {
	now, usages := m.clock.Now(), m.usages()
	for i, u := range usages {
		cpu = max(cpu, share(m.last[i], u, now.Sub(m.at)))
	}
	m.at, m.last = now, usages
	if usages[0].processors == 0 {
		err = errNoCPU
	}
	limit := m.memory.Limit()
	if limit == 0 {
		limit = memoryLimit(cgroup.Text(m.read, "memory.max"), m.text("/proc/meminfo"))
	}
	if limit == 0 {
		return cpu, 0, errors.Join(err, errNoLimit)
	}
	return cpu, float64(m.memory.Live()) / float64(limit), err
}

// usages returns the three ways in which processor time can run out: for the machine, the
// container and the process.
func (m *machine) usages() [3]usage {
	return [3]usage{
		machineUsage(m.text("/proc/stat")),
		groupUsage(cgroup.Text(m.read, "cpu.max"), cgroup.Text(m.read, "cpu.stat")),
		processUsage(m.text("/proc/self/stat"), runtime.GOMAXPROCS(0)),
	}
}

// text returns the content of a file, or nothing if it can't be read.
func (m *machine) text(path string) string {
	b, err := m.read(path)
	if err != nil {
		return ""
	}
	return string(b)
}

// runQueue returns how many actors wait for each goroutine of the default dispatcher. Dedicated ones
// are often full on purpose.
func runQueue(dispatchers []actor.DispatcherStats) float64 {
	for _, d := range dispatchers {
		if d.Name == "default" {
			return float64(d.Waiting) / float64(d.Goroutines)
		}
	}
	return 0
}
