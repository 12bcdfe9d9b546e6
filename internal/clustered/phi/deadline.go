package phi

import (
	"math"
	"time"
)

// Deadline is a simple failure detector: a peer is available until it has been silent for
// a fixed time. Create one with [NewDeadline]. It is not safe for concurrent use.
type Deadline struct {
	after time.Duration
	last  time.Time
	heard bool
}

// NewDeadline returns a detector without heartbeats. The peer becomes unavailable after a
// silence of interval, the time between heartbeats, plus pause, the extra silence allowed.
// Negative values count as 0.
func NewDeadline(interval, pause time.Duration) *Deadline {
	after := max(interval, 0) + max(pause, 0)
	if after < 0 {
		after = 1<<63 - 1
	}
	return &Deadline{after: after}
}

// Heartbeat records a heartbeat at now. It returns the time since the previous one, or 0
// if there was none or now is before it.
func (d *Deadline) Heartbeat(now time.Time) time.Duration {
	var interval time.Duration
	if d.heard {
		interval = max(now.Sub(d.last), 0)
	}
	d.heard, d.last = true, now
	return interval
}

// Available reports whether the last heartbeat is recent enough. Without heartbeats, it
// returns true.
func (d *Deadline) Available(now time.Time) bool { return !d.heard || now.Sub(d.last) < d.after }

// Phi returns the level of suspicion: 0 while the peer is available, then infinity.
func (d *Deadline) Phi(now time.Time) float64 {
	if d.Available(now) {
		return 0
	}
	return math.Inf(1)
}

// Silence returns the time since the last heartbeat, or 0 before the first.
func (d *Deadline) Silence(now time.Time) time.Duration { return silence(d.heard, d.last, now) }

// Monitoring reports whether there has been a heartbeat.
func (d *Deadline) Monitoring() bool { return d.heard }
