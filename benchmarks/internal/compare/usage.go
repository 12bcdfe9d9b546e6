package compare

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// tick is the unit of the processor times in /proc.
const tick = 10 * time.Millisecond

// Usage is an amount of CPU time. All is the total for all threads, and Compilers is the part used
// by the JVM's JIT compiler threads.
type Usage struct{ All, Compilers time.Duration }

// Since returns the CPU time that was used between the readings earlier and u.
func (u Usage) Since(earlier Usage) Usage {
	return Usage{u.All - earlier.All, u.Compilers - earlier.Compilers}
}

// Compiling returns the percentage of the CPU time that the JVM's JIT compilers used.
func (u Usage) Compiling() float64 { return 100 * float64(u.Compilers) / float64(max(u.All, tick)) }

// UsageOf returns the total CPU time that the given processes have used. It requires Linux.
func UsageOf(pids ...int) (u Usage, err error) {
	for _, pid := range pids {
		dir := fmt.Sprint("/proc/", pid)
		_, ticks, err := readStat(dir + "/stat")
		if err != nil {
			return Usage{}, fmt.Errorf("read the processor time, which needs Linux: %w", err)
		}
		u.All += time.Duration(ticks) * tick
		threads, _ := filepath.Glob(dir + "/task/*/stat") // the pattern is valid
		for _, thread := range threads {
			// Ignore a thread that has just exited. It can't be a compiler thread, because those
			// live as long as the process.
			if name, ticks, err := readStat(thread); err == nil && strings.Contains(name, "CompilerThre") {
				u.Compilers += time.Duration(ticks) * tick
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
	const userTime = 11 // index of utime among the fields after the name; stime follows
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
