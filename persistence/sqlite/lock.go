package sqlite

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// lockedError is SQLite's error for a locked file, with the process that keeps it locked.
type lockedError struct {
	error
	by string // description of the process that holds the lock, with a remedy
}

func (e *lockedError) Unwrap() error { return e.error }

// lockedBy annotates a "database is locked" error with the process that holds the write lock on
// path, if the operating system reveals it. It returns other errors unchanged.
func lockedBy(path string, err error) error {
	if !isBusy(err) {
		return err
	}
	target, unknown := filepath.EvalSymlinks(path) // SQLite keeps the -shm file next to the link's target
	if unknown != nil {
		return err
	}
	info, unknown := os.Stat(target + "-shm")
	if unknown != nil {
		return err
	}
	inode, ok := inodeOf(info)
	if !ok {
		return err
	}
	locks, unknown := os.ReadFile("/proc/locks") // only Linux has it
	if unknown != nil {
		return err
	}
	pid := lockHolder(string(locks), inode)
	if pid <= 0 {
		return err
	}
	// Empty if the process has just exited.
	stat, _ := os.ReadFile(filepath.Join("/proc", strconv.Itoa(pid), "stat"))
	return &lockedError{err, describe(pid, string(stat))}
}

// writeLockByte is the byte of the -shm file that a connection locks while it writes.
const writeLockByte = 120

// lockHolder returns the process that has the write lock, from the text of /proc/locks; 0 if
// there is none. A line looks like this:
//
//	7: POSIX  ADVISORY  WRITE 4711 08:01:131074 120 120
func lockHolder(locks string, inode uint64) (pid int) {
	for line := range strings.Lines(locks) {
		f := strings.Fields(line)
		if len(f) != 8 || f[3] != "WRITE" || !strings.HasSuffix(f[5], ":"+strconv.FormatUint(inode, 10)) {
			continue
		}
		first, err1 := strconv.Atoi(f[6])
		last, err2 := strconv.Atoi(f[7])
		if pid, err := strconv.Atoi(f[4]); err == nil && err1 == nil && err2 == nil && first <= writeLockByte && writeLockByte <= last {
			return pid
		}
	}
	return 0
}

// describe returns an error text that names the process that holds the lock, and suggests a remedy.
// stat is the content of /proc/PID/stat.
func describe(pid int, stat string) string {
	who := "process " + strconv.Itoa(pid)
	open, end := strings.IndexByte(stat, '('), strings.LastIndexByte(stat, ')')
	if open < 0 || end < open {
		return who + " keeps it locked"
	}
	who += " (" + stat[open+1:end] + ")"
	if state := strings.TrimSpace(stat[end+1:]); strings.HasPrefix(state, "T") || strings.HasPrefix(state, "t") {
		return who + " keeps it locked and is stopped; let it continue (kill -CONT " + strconv.Itoa(pid) + ") or end it"
	}
	return who + " keeps it locked; if it is stuck in a transaction, end it"
}
