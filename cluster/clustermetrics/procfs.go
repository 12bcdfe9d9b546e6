package clustermetrics

import (
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/ops/cgroup"
)

// The functions in this file read the files in which Linux reports usage. Text that has
// another form, or none, yields 0.

// usage is processor time that was used, and how many processors can be used at most.
type usage struct {
	used       time.Duration // since some time in the past
	processors float64       // 0: unknown, or no limit
}

// share returns the share of the processor time that was used between two readings.
func share(before, after usage, elapsed time.Duration) float64 {
	if elapsed <= 0 || before.processors <= 0 || after.processors <= 0 {
		return 0
	}
	return (after.used - before.used).Seconds() / (elapsed.Seconds() * after.processors)
}

// tick is the unit of processor times in /proc.
const tick = time.Second / 100

// machineUsage reads /proc/stat: what all processes of the machine use. Time in which a
// virtual machine waits for its host counts as used.
func machineUsage(stat string) (u usage) {
	for line := range strings.Lines(stat) {
		fields := strings.Fields(line)
		switch {
		case len(fields) < 9 || !strings.HasPrefix(fields[0], "cpu"):
		case fields[0] == "cpu":
			// Not idle (4) and iowait (5), nor guests, which are a part of user.
			for _, i := range []int{1, 2, 3, 6, 7, 8} {
				u.used += time.Duration(number(fields[i])) * tick
			}
		default:
			u.processors++
		}
	}
	return u
}

// processUsage reads /proc/self/stat: what this process uses.
func processUsage(stat string, processors int) usage {
	// The name of the program, in parentheses, may contain anything.
	fields := strings.Fields(stat[strings.LastIndex(stat, ")")+1:])
	if len(fields) < 13 {
		return usage{}
	}
	return usage{time.Duration(number(fields[11])+number(fields[12])) * tick, float64(processors)}
}

// groupUsage reads cpu.max and cpu.stat of a control group.
func groupUsage(limit, stat string) usage {
	if processors := cgroup.Processors(limit); processors > 0 {
		return usage{time.Duration(numberOf(stat, "usage_usec")) * time.Microsecond, processors}
	}
	return usage{}
}

// memoryLimit reads memory.max of a control group and /proc/meminfo: the limit of the group,
// or else the memory of the machine, in bytes.
func memoryLimit(limit, meminfo string) int64 {
	total := numberOf(meminfo, "MemTotal:") << 10
	if group := number(strings.TrimSpace(limit)); group > 0 && (group < total || total == 0) {
		return group
	}
	return total
}

// numberOf returns the number behind a name at the beginning of a line.
func numberOf(text, name string) int64 {
	for line := range strings.Lines(text) {
		if fields := strings.Fields(line); len(fields) >= 2 && fields[0] == name {
			return number(fields[1])
		}
	}
	return 0
}

func number(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0
	}
	return max(n, 0)
}
