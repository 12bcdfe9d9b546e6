package clustermetrics

import (
	"errors"
	"os"
	"runtime"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/load/overload"
)

var (
	errNoCPU   = errors.New("processor time: there is no /proc/stat, which Linux has")
	errNoLimit = errors.New("memory: there is no limit to compare with; set GOMEMLIMIT")
)

// machine measures the CPU and memory use of this process, its container and its host.
type machine struct {
	clock  actor.Clock
	memory actor.Memory
	read   func(path string) ([]byte, error)

	at   time.Time
	last [3]usage
}

// newMachine returns a machine with an initial reading of the CPU counters, so that the first
// sample covers only the time from now on.
func newMachine(clock actor.Clock, memory actor.Memory, read func(path string) ([]byte, error)) *machine {
	m := &machine{clock: clock, memory: memory, read: read, at: clock.Now()}
	m.last = m.usages()
	return m
}

func machineOf(sys *actor.System) *machine { return newMachine(sys.Clock(), sys.Memory(), os.ReadFile) }

// sample is the default implementation of Config.Sample. It measures the CPU use since the previous
// call, and the current memory use.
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
		limit = memoryLimit(overload.CgroupText(m.read, "memory.max"), m.text("/proc/meminfo"))
	}
	if limit == 0 {
		return cpu, 0, errors.Join(err, errNoLimit)
	}
	return cpu, float64(m.memory.Live()) / float64(limit), err
}

// usages reads the CPU counters of the machine, the container and the process, in this order. Any
// of the three can be the bottleneck.
func (m *machine) usages() [3]usage {
	return [3]usage{
		machineUsage(m.text("/proc/stat")),
		groupUsage(overload.CgroupText(m.read, "cpu.max"), overload.CgroupText(m.read, "cpu.stat")),
		processUsage(m.text("/proc/self/stat"), runtime.GOMAXPROCS(0)),
	}
}

// text returns the contents of the file at path, or "" if it can't be read.
func (m *machine) text(path string) string {
	b, err := m.read(path)
	if err != nil {
		return ""
	}
	return string(b)
}

// runQueue returns the number of waiting actors per goroutine of the default dispatcher. It ignores
// dedicated dispatchers, because they are often saturated on purpose.
func runQueue(dispatchers []handle.DispatcherStats) float64 {
	for _, d := range dispatchers {
		if d.Name == "default" {
			return float64(d.Waiting) / float64(d.Goroutines)
		}
	}
	return 0
}
