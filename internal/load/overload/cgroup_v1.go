package overload

import (
	"fmt"
	"strconv"
	"strings"
)

// cgroupUnlimited is the threshold from which a memory limit means "no limit". Cgroup version 1
// reports a missing limit as the largest int64, rounded down to the page size.
const cgroupUnlimited = 1 << 62

// fromVersion1 builds the contents of the named cgroup version 2 file from the files of version 1.
// It returns "" if that isn't possible.
func (g cgroups) fromVersion1(file string) string {
	switch file {
	case "memory.max":
		return g.memoryMax()
	case "cpu.max":
		quota, period := cgroupNumber(g.text("cpu", "cpu.cfs_quota_us")), cgroupNumber(g.text("cpu", "cpu.cfs_period_us"))
		if period > 0 && quota > 0 {
			return fmt.Sprintf("%d %d\n", quota, period)
		} else if period > 0 {
			return fmt.Sprintf("max %d\n", period)
		}
	case "cpu.stat":
		if nanoseconds := g.text("cpuacct", "cpuacct.usage"); nanoseconds != "" {
			return fmt.Sprintf("usage_usec %d\n", cgroupNumber(nanoseconds)/1000)
		}
	}
	return ""
}

// memoryMax returns the lowest memory limit of the cgroup and its ancestors, in the format of
// memory.max, or "" if it is unknown.
func (g cgroups) memoryMax() string {
	limit := cgroupNumber(g.text("memory", "memory.limit_in_bytes"))
	for line := range strings.Lines(g.text("memory", "memory.stat")) {
		if inherited, ok := strings.CutPrefix(line, "hierarchical_memory_limit "); ok && cgroupNumber(inherited) > 0 {
			limit = min(limit, cgroupNumber(inherited))
		}
	}
	switch {
	case limit <= 0:
		return ""
	case limit >= cgroupUnlimited:
		return "max\n"
	}
	return fmt.Sprintln(limit)
}

// cgroupNumber parses text as a decimal integer. It returns the largest int64 on overflow, and 0
// if text isn't a number.
func cgroupNumber(text string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	return n
}
