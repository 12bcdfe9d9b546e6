package loadshed

import (
	"math"
	"time"
)

// census describes the recent asks of one mailbox: which timeouts they have, and whether their number grows. The zero value is
// ready.
type census struct {
	byTimeout [timeoutBuckets]uint32
	total     int

	patient   Head // a recent ask with about the longest timeout
	patientAt time.Time

	peak int       // the highest length of the queue; 0: unknown
	grew time.Time // when the queue last exceeded its peak

	hasExpired bool // an ask that stands for the mailbox has expired
}

const (
	timeoutBuckets = 96 // four for each doubling, from a millisecond on
	minCensus      = 64 // asks that the census of a short queue covers
	minLong        = 16 // messages of a queue whose length shows a trend
)

func bucketOf(timeout time.Duration) int {
	fraction, exponent := math.Frexp(float64(max(timeout.Milliseconds(), 1)))
	return min(4*(exponent-2)+int(8*fraction), timeoutBuckets-1)
}

// isMuchLonger reports whether a timeout is considerably longer than another timeout.
func isMuchLonger(timeout, than time.Duration) bool { return timeout-than > than/2 }

func (c *census) add(now time.Time, h Head) {
	if c.total >= max(4*h.Behind, minCensus) {
		c.halve()
	}
	c.byTimeout[bucketOf(h.Timeout)]++
	c.total++
	if !isMuchLonger(c.patient.Timeout, h.Timeout) || now.Sub(c.patientAt) > c.patient.Timeout {
		c.patient, c.patientAt = h, now
	}
	switch {
	case c.peak == 0 || h.Behind == 0:
		c.peak = h.Behind
	case h.Behind > c.peak+c.peak/16:
		c.noteGrowth(now, h.Behind)
	}
}

func (c *census) halve() {
	c.total = 0
	for i := range c.byTimeout {
		c.byTimeout[i] /= 2
		c.total += int(c.byTimeout[i])
	}
}

func (c *census) noteGrowth(now time.Time, length int) { c.peak, c.grew = length, now }

// hasGrown reports whether the queue has grown while an ask waited.
func (c *census) hasGrown(now time.Time, h Head) bool { return now.Sub(c.grew) < h.waited() }

// isUnderControl reports whether a queue is long enough to be judged alone, doesn't grow, and has met its deadlines.
func (c *census) isUnderControl(now time.Time, h Head) bool {
	grows := c.hasGrown(now, h) && h.Behind >= c.peak-c.peak/8
	return c.peak >= minLong && !grows && !c.hasExpired
}

// represents reports whether asks with a timeout and a declaration stand for the whole mailbox: at least half of the asks have
// no more time, and the patient asks have made the same declaration.
func (c *census) represents(timeout time.Duration, d Declaration) bool {
	if c.patient.Declaration != d && isMuchLonger(c.patient.Timeout, timeout) {
		return false
	}
	alike := 0
	for _, n := range c.byTimeout[:min(bucketOf(timeout)+2, timeoutBuckets)] {
		alike += int(n)
	}
	return 2*alike >= c.total
}
