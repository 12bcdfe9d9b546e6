package tickets

// Time counts microseconds. The journal's time is near Unix time, unless a clock has been ahead.
type Time int64

// Units and limits of Time.
const (
	Millisecond Time = 1000
	Second           = 1000 * Millisecond
	Minute           = 60 * Second
	// TimeMax is later than every ticket.
	TimeMax Time = 1 << 61
)

// Clock gives a process the journal's time. It runs at the rate of the process's own clock, and leaps ahead of every time that
// it observes. So the clocks of all processes follow the fastest clock. The zero Clock is ready for use.
type Clock struct {
	lead Time // over the process's clock
	last Time
}

// Next returns a time after all that the clock has returned or observed. now is the time of the process's clock.
func (c *Clock) Next(now Time) Time {
	c.last = max(now+c.lead, c.last+1)
	return c.last
}

// Observe notes a time that another process has used.
func (c *Clock) Observe(now, t Time) {
	if t > c.last {
		c.lead, c.last = max(c.lead, t-now), t
	}
}
