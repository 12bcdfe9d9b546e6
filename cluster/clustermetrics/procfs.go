package clustermetrics

import (
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/load/overload"
)

// The functions in this file parse the files in which Linux reports resource usage. They return
// zero for empty or malformed input.

// usage is one reading of a cumulative CPU time counter, together with the number of available
// processors.
type usage struct {
	used       time.Duration // cumulative CPU time since an arbitrary starting point
	processors float64       // number of available processors; 0 if unknown or unlimited
}

// share returns the fraction of the available CPU time that was used between two readings, which
// were taken elapsed apart.
func share(before, after usage, elapsed time.Duration) float64 {
	if elapsed <= 0 || before.processors <= 0 || after.processors <= 0 {
		return 0
	}
	return (after.used - before.used).Seconds() / (elapsed.Seconds() * after.processors)
}

// tick is the unit of processor times in /proc.
const tick = time.Second / 100

// machineUsage parses the contents of /proc/stat, and returns the CPU time of the whole machine.
// Steal time, in which a virtual machine waits for its host, counts as used.
func machineUsage(stat string) (u usage) {
	for line := range strings.Lines(stat) {
		fields := strings.Fields(line)
		switch {
		case len(fields) < 9 || !strings.HasPrefix(fields[0], "cpu"):
		case fields[0] == "cpu":
			// Skip idle (4) and iowait (5), and the guest times, which the user time already
			// includes.
			for _, i := range []int{1, 2, 3, 6, 7, 8} {
				u.used += time.Duration(number(fields[i])) * tick
			}
		default:
			u.processors++
		}
	}
	return u
}

// processUsage parses the contents of /proc/self/stat, and returns the CPU time of this process.
func processUsage(stat string, processors int) usage {
	// Skip the program's name, which is in parentheses and may itself contain spaces and
	// parentheses.
	fields := strings.Fields(stat[strings.LastIndex(stat, ")")+1:])
	if len(fields) < 13 {
		return usage{}
	}
	return usage{time.Duration(number(fields[11])+number(fields[12])) * tick, float64(processors)}
}

// groupUsage returns the CPU usage of a cgroup, given the contents of its cpu.max (limit) and
// cpu.stat. The result is zero if the cgroup has no CPU limit.
func groupUsage(limit, stat string) usage {
	if processors := overload.CgroupProcessors(limit); processors > 0 {
		return usage{time.Duration(numberOf(stat, "usage_usec")) * time.Microsecond, processors}
	}
	return usage{}
}

// memoryLimit returns the smaller of the cgroup's memory limit and the machine's memory, in bytes.
// limit and meminfo are the contents of memory.max and /proc/meminfo.
func memoryLimit(limit, meminfo string) int64 {
	total := numberOf(meminfo, "MemTotal:") << 10
	if group := number(strings.TrimSpace(limit)); group > 0 && (group < total || total == 0) {
		return group
	}
	return total
}

// numberOf finds the line of text whose first word is name, and returns the number that follows, or
// 0 if there is none.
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
