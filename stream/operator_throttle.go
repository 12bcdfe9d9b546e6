package stream

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// ThrottleConfig specifies the rate limit of [Throttle].
type ThrottleConfig struct {
	// Elements is the number of elements that may pass in each period Per. It is required.
	Elements int
	// Per is the period to which the limit Elements applies. Default 1 s.
	Per time.Duration
	// Burst is the number of elements that may pass without delay, at the start and after a pause.
	// Default 1, which spaces all elements evenly. Timers are about a millisecond late, so for more
	// than a few hundred elements a second, set Burst to the number of elements in 10 ms.
	Burst int
}

// Validate returns an error for the first field that is out of range.
func (c ThrottleConfig) Validate() error {
	switch {
	case c.Elements <= 0:
		return fmt.Errorf("Elements is %d; it must be positive", c.Elements)
	case c.Per < 0:
		return fmt.Errorf("Per is %v; it must be positive, or 0 for a second", c.Per)
	case c.Burst < 0:
		return fmt.Errorf("Burst is %d; it must be positive, or 0 for the default", c.Burst)
	}
	return nil
}

// Throttle delays the elements of in so that they don't exceed a rate, using a token bucket. Each
// loop over the flow has its own bucket. Throttle reads one element ahead, and discards that
// element if the context is done or the system stops before the element is due.
func Throttle[T any](sys *actor.System, in Flow[T], cfg ThrottleConfig) Flow[T] {
	invalid := cfg.Validate()
	if in == nil {
		invalid = errNilFlow
	}
	return operate("Throttle", sys, invalid, func(s *stage) operator[T] {
		interval := (cmp.Or(cfg.Per, time.Second)-1)/time.Duration(cfg.Elements) + 1 // rounded up
		credit := interval * min(time.Duration(max(cfg.Burst, 1)-1), math.MaxInt64/2/interval)
		return &throttler[T]{stage: s, input: newMerger(s, in), interval: interval, credit: credit, next: sys.Clock().Now().Add(-credit)}
	})
}

type throttler[T any] struct {
	*stage
	input    *merger[T]
	interval time.Duration
	credit   time.Duration // unused time that may be saved up for a burst
	next     time.Time     // the earliest time for the next element
}

func (t *throttler[T]) take(final bool) (none T, ok bool) {
	if len(t.input.ready) == 0 || !final && !t.reached(t.next) {
		return none, false
	}
	now := t.sys.Clock().Now()
	if now.Before(t.next) {
		return none, false
	}
	if oldest := now.Add(-t.credit); t.next.Before(oldest) {
		t.next = oldest
	}
	t.next = t.next.Add(t.interval)
	return t.input.take(final)
}
