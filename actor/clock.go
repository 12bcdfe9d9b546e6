package actor

import "time"

// Clock is a system's only source of time. The default is the machine's clock; tests and
// the simulator inject their own.
type Clock interface {
	// Now returns the current time. Within one system it never goes back.
	Now() time.Time
	// AfterFunc calls f once after d, unless the timer is stopped first. If d is zero or
	// less, it calls f as soon as possible, but never before AfterFunc has returned. f
	// must be short and must not block.
	AfterFunc(d time.Duration, f func()) Timer
}

// Timer is a pending call of a [Clock].
type Timer interface {
	// Stop prevents the call and reports whether it did. It returns false if the call has
	// begun, or was stopped before.
	Stop() bool
}

// realClock is the machine's clock.
type realClock struct{}

func (realClock) Now() time.Time { return time.Now() }

// MonotonicUntil returns time.Until(t). That is cheaper than calling Now, because it reads only the
// monotonic clock and not the wall clock. Package remote calls it for each ask.
func (realClock) MonotonicUntil(t time.Time) time.Duration { return time.Until(t) }

func (realClock) AfterFunc(d time.Duration, f func()) Timer { return time.AfterFunc(d, f) }
