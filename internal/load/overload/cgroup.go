package overload

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// cgroupMount is the mount point of the cgroup file system.
const cgroupMount = "/sys/fs/cgroup"

// CgroupText returns the contents of a file of the process's cgroup, such as "cpu.max", or "" if
// there is no such file. With cgroup version 1, it emulates memory.max, cpu.max and the usage line
// of cpu.stat in the format of version 2. read is os.ReadFile, except in tests.
func CgroupText(read func(path string) ([]byte, error), file string) string {
	own, _ := read("/proc/self/cgroup")
	g := cgroups{read, string(own)}
	if text := g.text("", file); text != "" {
		return text
	}
	return g.fromVersion1(file)
}

// cgroups reads the files of this process's cgroups. The process belongs to one cgroup in each
// hierarchy.
type cgroups struct {
	read func(path string) ([]byte, error)
	own  string // the text of /proc/self/cgroup
}

// text returns the contents of file in the process's cgroup for the given controller, or "" if it
// can't be read. The controller "" selects the unified hierarchy of version 2.
func (g cgroups) text(controller, file string) string {
	hierarchy, group := g.find(controller)
	// Also try the mount point itself. Some containers have their cgroup mounted there, although
	// /proc/self/cgroup shows its path on the host.
	for _, group := range []string{group, ""} {
		for _, folder := range []string{hierarchy, controller} { // such as cpu,cpuacct and its link cpu
			if text, err := g.read(path.Join(cgroupMount, folder, group, file)); err == nil && len(text) > 0 {
				return string(text)
			}
		}
	}
	return ""
}

// find looks controller up in /proc/self/cgroup. It returns the name of the controller's hierarchy,
// such as "cpu,cpuacct", and the path of the process's cgroup in that hierarchy.
func (g cgroups) find(controller string) (hierarchy, group string) {
	for line := range strings.Lines(g.own) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) == 3 && slices.Contains(strings.Split(fields[1], ","), controller) {
			return fields[1], path.Clean("/" + fields[2])
		}
	}
	return controller, ""
}

// CgroupProcessors parses max, the contents of cpu.max. It returns how many processors the cgroup
// may keep busy, or 0 if there is no limit.
func CgroupProcessors(max string) float64 {
	var quota, period float64 // microseconds, unless quota is "max"
	if _, err := fmt.Sscan(max, &quota, &period); err != nil || quota <= 0 || period <= 0 {
		return 0
	}
	return quota / period
}
