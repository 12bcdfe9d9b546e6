package cgroup

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// mount is where Linux shows control groups.
const mount = "/sys/fs/cgroup"

// Text returns a file of the group, such as "cpu.max", or "" if there is none. If a controller is in
// version 1, Text returns memory.max, cpu.max and the usage in cpu.stat in the format of version 2.
// read is os.ReadFile outside of tests.
func Text(read func(path string) ([]byte, error), file string) string {
	own, _ := read("/proc/self/cgroup")
	g := groups{read, string(own)}
	if text := g.text("", file); text != "" {
		return text
	}
	return g.fromVersion1(file)
}

// groups are the control groups of this process: one in each hierarchy.
type groups struct {
	read func(path string) ([]byte, error)
	own  string // the text of /proc/self/cgroup
}

// text returns a file of the group in the hierarchy of a controller. "" is the hierarchy of version 2.
func (g groups) text(controller, file string) string {
	hierarchy, group := g.find(controller)
	// Some containers have their group at the mount point, though it has another path outside.
	for _, group := range []string{group, ""} {
		for _, folder := range []string{hierarchy, controller} { // such as cpu,cpuacct and its link cpu
			if text, err := g.read(path.Join(mount, folder, group, file)); err == nil && len(text) > 0 {
				return string(text)
			}
		}
	}
	return ""
}

// find returns the controllers that share a hierarchy with controller, and the path of the group in it.
func (g groups) find(controller string) (hierarchy, group string) {
	for line := range strings.Lines(g.own) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) == 3 && slices.Contains(strings.Split(fields[1], ","), controller) {
			return fields[1], path.Clean("/" + fields[2])
		}
	}
	return controller, ""
}

// Processors reads cpu.max. It returns how many processors the group may keep busy, or 0 if
// there is no limit.
func Processors(max string) float64 {
	var quota, period float64 // microseconds, unless quota is "max"
	if _, err := fmt.Sscan(max, &quota, &period); err != nil || quota <= 0 || period <= 0 {
		return 0
	}
	return quota / period
}
