package cgroup

import (
	"fmt"
	"strconv"
	"strings"
)

// unlimited is the least number of bytes that stands for no limit. Version 1 shows the largest
// int64, rounded down to a page.
const unlimited = 1 << 62

// fromVersion1 returns what a file of version 2 would say, or "".
func (g groups) fromVersion1(file string) string {
	switch file {
	case "memory.max":
		return g.memoryMax()
	case "cpu.max":
		quota, period := number(g.text("cpu", "cpu.cfs_quota_us")), number(g.text("cpu", "cpu.cfs_period_us"))
		if period > 0 && quota > 0 {
			return fmt.Sprintf("%d %d\n", quota, period)
		} else if period > 0 {
			return fmt.Sprintf("max %d\n", period)
		}
	case "cpu.stat":
		if nanoseconds := g.text("cpuacct", "cpuacct.usage"); nanoseconds != "" {
			return fmt.Sprintf("usage_usec %d\n", number(nanoseconds)/1000)
		}
	}
	return ""
}

// memoryMax returns the lowest limit of the group and its ancestors.
func (g groups) memoryMax() string {
	limit := number(g.text("memory", "memory.limit_in_bytes"))
	for line := range strings.Lines(g.text("memory", "memory.stat")) {
		if inherited, ok := strings.CutPrefix(line, "hierarchical_memory_limit "); ok && number(inherited) > 0 {
			limit = min(limit, number(inherited))
		}
	}
	switch {
	case limit <= 0:
		return ""
	case limit >= unlimited:
		return "max\n"
	}
	return fmt.Sprintln(limit)
}

// number returns the number in a text, the largest int64 if it is larger, or 0 if there is none.
func number(text string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	return n
}
