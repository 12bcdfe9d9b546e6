//go:build unix

package sqlite

import (
	"os"
	"syscall"
)

// inodeOf returns the file's inode number. ok is false if info doesn't include one.
func inodeOf(info os.FileInfo) (inode uint64, ok bool) {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, false
	}
	return uint64(stat.Ino), true
}
