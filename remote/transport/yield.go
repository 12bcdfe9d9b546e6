package transport

import "time"

const (
	yieldSlow = time.Millisecond // duration above which a yield costs more than it gains
	// yieldSkips is the number of yields to skip after a slow yield. It doubles with each further
	// consecutive slow yield.
	yieldSkips   = 100
	maxYieldSlow = 8 // maximum number of times that yieldSkips is doubled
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

// took records that a yield has lasted d. If that is slow, the next yields are skipped.
func (s *yieldSkip) took(d time.Duration) {
	if d <= yieldSlow {
		s.slow = 0
		return
	}
	s.left = yieldSkips << s.slow
	s.slow = min(s.slow+1, maxYieldSlow)
}
