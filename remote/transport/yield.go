package transport

import "time"

const (
	// yieldSlow is the duration above which yielding the processor (runtime.Gosched) counts as too
	// slow, so that a connection's reader stops doing it for a while.
	yieldSlow = time.Millisecond
	// yieldSkips is how many times a connection's reader skips yielding the processor after doing
	// so has taken too long. The number doubles with each further consecutive slow yield.
	yieldSkips = 100
	// maxYieldSlow limits the backoff of a reader for which yielding the processor is repeatedly
	// slow: the number of skipped yields is doubled at most this many times.
	maxYieldSlow = 8
)

// yieldSkip makes a connection's reading goroutine stop yielding the processor for a while after a
// slow yield. Yields are slow when other work keeps the processors busy, and outgoing messages that
// wait for the reader are delayed just as long.
type yieldSkip struct {
	// left is the number of further times that the reading goroutine will skip yielding the
	// processor.
	left int
	slow int // slow counts the consecutive times that yielding the processor took too long.
}

func (s *yieldSkip) skip() bool {
	if s.left == 0 {
		return false
	}
	s.left--
	return true
}

// took records that yielding the processor (runtime.Gosched) has taken d. If that is too long, the
// reading goroutine skips its next opportunities to yield.
func (s *yieldSkip) took(d time.Duration) {
	if d <= yieldSlow {
		s.slow = 0
		return
	}
	s.left = yieldSkips << s.slow
	s.slow = min(s.slow+1, maxYieldSlow)
}
