package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// usage is processor time in ticks of the kernel.
type usage struct{ all, compilers int }

// usageOf returns the sum for some processes.
func usageOf(processes []*process) (u usage, err error) {
	for _, p := range processes {
		dir := fmt.Sprint("/proc/", p.cmd.Process.Pid)
		_, ticks, err := readStat(dir + "/stat")
		if err != nil {
			return usage{}, fmt.Errorf("read the processor time, which needs Linux: %w", err)
		}
		u.all += ticks
		threads, _ := filepath.Glob(dir + "/task/*/stat") // the pattern is valid
		for _, thread := range threads {
			// A thread that has just ended is no compiler: those run as long as their process.
			if name, ticks, err := readStat(thread); err == nil && strings.Contains(name, "CompilerThre") {
				u.compilers += ticks
			}
		}
	}
	return u, nil
}

// readStat returns the name and the processor time of a process or thread; see proc_pid_stat(5).
func readStat(path string) (name string, ticks int, err error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return "", 0, err
	}
	const userTime = 11 // among the fields after the name; the system time follows
	stat := string(content)
	open, end := strings.IndexByte(stat, '('), strings.LastIndexByte(stat, ')')
	fields := strings.Fields(stat[end+1:])
	if open < 0 || end < open || len(fields) < userTime+2 {
		return "", 0, fmt.Errorf("%s has an unknown format", path)
	}
	var user, system int
	_, err = fmt.Sscan(fields[userTime]+" "+fields[userTime+1], &user, &system)
	return stat[open+1 : end], user + system, err
}
