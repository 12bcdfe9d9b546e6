package contender

import (
	"syscall"
	"time"
)

// sleepPrecisely sleeps for d with nanosleep, because time.Sleep may oversleep by a millisecond in
// an idle process. It may return early.
func sleepPrecisely(d time.Duration) {
	_ = syscall.Nanosleep(new(syscall.NsecToTimespec(int64(d))), nil)
}
