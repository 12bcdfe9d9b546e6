package main

import (
	"syscall"
	"time"
)

// sleepPrecisely is time.Sleep, which may take a millisecond longer in an idle process. It may return early.
func sleepPrecisely(d time.Duration) {
	_ = syscall.Nanosleep(new(syscall.NsecToTimespec(int64(d))), nil)
}
