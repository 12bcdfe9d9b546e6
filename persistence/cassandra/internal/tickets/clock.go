package tickets

// Time is a journal timestamp or a duration, in microseconds. Timestamps are close to Unix time,
// unless some process's clock has been ahead.
type Time int64

// Units and limits of Time.
const (
	Millisecond Time = 1000
	Second           = 1000 * Millisecond
	Minute           = 60 * Second
	// TimeMax is later than the time of any append.
	TimeMax Time = 1 << 61
)

// Clock generates strictly increasing journal timestamps for one process. It runs at the rate of
// the local clock, and jumps forward when it observes a later timestamp, so all processes follow
// the fastest clock. The zero Clock is ready for use.
type Clock struct {
	lead Time // how far journal time is ahead of the local clock
	last Time
}

// Next returns a timestamp later than any that c has returned or observed. now is the reading of
// the local clock.
func (c *Clock) Next(now Time) Time {
	c.last = max(now+c.lead, c.last+1)
	return c.last
}

// Observe makes all future timestamps of c later than t, a timestamp that another process has used.
// now is the reading of the local clock.
func (c *Clock) Observe(now, t Time) {
	if t > c.last {
		c.lead, c.last = max(c.lead, t-now), t
	}
}
