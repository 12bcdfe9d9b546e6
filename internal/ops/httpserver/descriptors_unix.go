//go:build unix

package httpserver

import (
	"math"
	"syscall"
)

// descriptorLimit returns how many files and sockets the process may open, or 0 if that is unknown.
func descriptorLimit() int64 {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil {
		return 0
	}
	return int64(min(limit.Cur, math.MaxInt64))
}
