package transport

import (
	"runtime"
	"sync/atomic"
	"time"
)

const (
	pollAdaptive    = 100 * time.Microsecond // how long to look for more, if that is worth it
	maxPollFailures = 10                     // failures in a row after which every 1024th read polls
	pollSuccesses   = 32                     // after so many successes the thread waits for all connections once
)

// poller decides how long a connection looks for more input before its thread may sleep.
// Often the next message arrives sooner than a thread can be put to sleep and woken. One
// goroutine uses it.
type poller struct {
	fixed time.Duration // 0: adaptive; negative: don't poll

	group     *pollGroup
	number    uint64
	successes int
	failures  int // in a row
	skip      int // reads that don't poll
}

// pollGroup is shared by the pollers of a transport. A goroutine that polls one
// connection occupies a processor that could read the others. So a connection polls only
// if it has received twice in a row.
type pollGroup struct {
	made   atomic.Uint64 // number of pollers made, from which each gets its number
	latest atomic.Uint64 // the poller that received last
}

// poller returns a new poller. Its first read doesn't poll: no message has arrived yet
// that others could follow.
func (g *pollGroup) poller(fixed time.Duration) poller {
	return poller{fixed: fixed, skip: 1, number: g.made.Add(1), group: g}
}

// poll calls try until it returns something other than 0, or polling is no longer worth
// it. It returns a positive result of try. It returns 0 if nothing was found, or if try
// returned a negative number: there is nothing to be found.
func (p *poller) poll(now func() time.Time, try func() int) int {
	switch {
	case p.fixed < 0:
		return 0
	case p.fixed > 0:
		n, _ := look(now().Add(p.fixed), now, try)
		return n
	case p.group.latest.Load() != p.number:
		p.group.latest.Store(p.number)
		return 0
	case p.skip > 0:
		p.skip--
		return 0
	}
	n, found := look(now().Add(pollAdaptive), now, try)
	if !found {
		p.failures = min(p.failures+1, maxPollFailures)
		p.skip = 1<<p.failures - 1
		return 0
	}
	p.failures = 0
	p.successes++
	if p.successes%pollSuccesses == 0 {
		p.skip = 1
	}
	return n
}

// look reports whether the outcome was known in time.
func look(until time.Time, now func() time.Time, try func() int) (n int, found bool) {
	for ; ; runtime.Gosched() {
		if n := try(); n != 0 {
			return max(n, 0), true
		}
		if now().After(until) {
			return 0, false
		}
	}
}
