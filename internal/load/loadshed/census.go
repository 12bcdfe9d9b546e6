package loadshed

import (
	"math"
	"time"
)

// census keeps statistics about one mailbox: a histogram of the timeouts of recent asks, and
// whether the queue is growing. The zero value is ready for use.
type census struct {
	byTimeout [timeoutBuckets]uint32
	total     int

	longTimeout   Head // a recent ask whose timeout is close to the longest seen
	longTimeoutAt time.Time

	peak int       // highest recorded length of the queue; 0 if unknown
	grew time.Time // when the queue last grew beyond its recorded peak length

	// hasExpired is set if an ask has expired in the mailbox. An ask with an unusually short
	// timeout may be disregarded, provided that the queue didn't grow while it waited.
	hasExpired bool
}

const (
	// timeoutBuckets is the size of the histogram of timeouts, which starts at one millisecond and
	// has four buckets for each doubling.
	timeoutBuckets = 96
	// minCensus is the minimum number of asks that the histogram of timeouts collects before its
	// counts are halved.
	minCensus = 64
	minLong   = 16 // minimum mailbox length for judging whether the queue is growing
)

func bucketOf(timeout time.Duration) int {
	fraction, exponent := math.Frexp(float64(max(timeout.Milliseconds(), 1)))
	return min(4*(exponent-2)+int(8*fraction), timeoutBuckets-1)
}

// isMuchLonger reports whether timeout is more than 1.5 times as long as than.
func isMuchLonger(timeout, than time.Duration) bool { return timeout-than > than/2 }

func (c *census) add(now time.Time, h Head) {
	if c.total >= max(4*h.Behind, minCensus) {
		c.halve()
	}
	c.byTimeout[bucketOf(h.Timeout)]++
	c.total++
	if !isMuchLonger(c.longTimeout.Timeout, h.Timeout) || now.Sub(c.longTimeoutAt) > c.longTimeout.Timeout {
		c.longTimeout, c.longTimeoutAt = h, now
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

// hasGrown reports whether the queue grew while ask h was waiting in it.
func (c *census) hasGrown(now time.Time, h Head) bool { return now.Sub(c.grew) < h.waited() }

// isUnderControl reports whether the mailbox is evidently keeping up: its queue has been long
// enough to show a trend, it isn't growing, and no typical ask has expired.
func (c *census) isUnderControl(now time.Time, h Head) bool {
	grows := c.hasGrown(now, h) && h.Behind >= c.peak-c.peak/8
	return c.peak >= minLong && !grows && !c.hasExpired
}

// represents reports whether an ask with the given timeout is typical of the mailbox's recent asks.
// d holds that ask's request class and read-only flag. The ask is typical if at least half of the
// recent asks have a similar or shorter timeout.
//
// There is one exception. c.longTimeout holds a recent ask with one of the longest timeouts. If
// that ask differs from d in class or flag, and its timeout is much longer than the given one, the
// result is false.
func (c *census) represents(timeout time.Duration, d Declaration) bool {
	if c.longTimeout.Declaration != d && isMuchLonger(c.longTimeout.Timeout, timeout) {
		return false
	}
	alike := 0
	for _, n := range c.byTimeout[:min(bucketOf(timeout)+2, timeoutBuckets)] {
		alike += int(n)
	}
	return 2*alike >= c.total
}
