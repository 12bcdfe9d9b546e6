package testkit

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Clock is an [actor.Clock] that stands still until the test advances it. The zero value
// is ready and shows the zero time. It is safe for concurrent use.
type Clock struct {
	mu    sync.Mutex
	now   time.Time
	count uint64
	calls []*call // pending timers, sorted by due time and then by creation
}

// call is a timer created by [Clock.AfterFunc]: a function and the time at which it is due.
type call struct {
	clock *Clock
	at    time.Time
	order uint64
	f     func()
}

// NewClock returns a clock that shows the beginning of the year 2000, UTC.
func NewClock() *Clock { return &Clock{now: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)} }

// Now returns the time that the clock shows.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// AfterFunc calls f when the clock has advanced by d.
func (c *Clock) AfterFunc(d time.Duration, f func()) actor.Timer {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.count++
	k := &call{clock: c, at: c.now.Add(max(d, 0)), order: c.count, f: f}
	i, _ := slices.BinarySearchFunc(c.calls, k, func(a, b *call) int {
		return cmp.Or(a.at.Compare(b.at), cmp.Compare(a.order, b.order))
	})
	c.calls = slices.Insert(c.calls, i, k)
	return k
}

func (k *call) Stop() bool {
	c := k.clock
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.Index(c.calls, k)
	if i < 0 {
		return false
	}
	c.calls = slices.Delete(c.calls, i, i+1)
	return true
}

// Advance moves the clock forward by d, and runs the functions of the timers that become due, in
// order, on the caller's goroutine. While such a function runs, the clock shows the due time of its
// timer.
func (c *Clock) Advance(d time.Duration) {
	c.mu.Lock()
	end := c.now.Add(d)
	for len(c.calls) > 0 && !c.calls[0].at.After(end) {
		k := c.calls[0]
		c.calls = c.calls[1:]
		c.now = k.at
		// Release the lock, because the function may read the clock or start another timer.
		c.mu.Unlock()
		k.f()
		c.mu.Lock()
	}
	c.now = end
	c.mu.Unlock()
}

// Pending returns the number of timers that have neither fired nor been stopped.
func (c *Clock) Pending() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.calls)
}

func (c *Clock) next() (time.Time, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.calls) == 0 {
		return time.Time{}, false
	}
	return c.calls[0].at, true
}

// advanceToNext advances the clock to the earliest pending timer, which fires. It returns false if
// no timer is pending.
func (c *Clock) advanceToNext() bool {
	at, ok := c.next()
	if ok {
		c.Advance(at.Sub(c.Now()))
	}
	return ok
}
