package transport

import "time"

const (
	yieldSlow    = time.Millisecond // a yield that takes longer costs more than it gains
	yieldSkips   = 100              // yields to skip after a slow one, doubled for each further one in a row
	maxYieldSlow = 8                // doublings
)

// yieldSkip decides when a reader doesn't yield. If other work keeps the processors busy,
// a yield takes long, and everything that was sent meanwhile waits until it returns.
type yieldSkip struct {
	left int // yields yet to be skipped
	slow int // slow yields in a row
}

func (s *yieldSkip) skip() bool {
	if s.left == 0 {
		return false
	}
	s.left--
	return true
}

// took notes how long a yield has taken.
func (s *yieldSkip) took(d time.Duration) {
	if d <= yieldSlow {
		s.slow = 0
		return
	}
	s.left = yieldSkips << s.slow
	s.slow = min(s.slow+1, maxYieldSlow)
}
