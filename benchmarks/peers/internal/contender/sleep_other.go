//go:build !linux

package contender

import "time"

func sleepPrecisely(d time.Duration) { time.Sleep(d) }
