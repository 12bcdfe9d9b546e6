package transport

import (
	"runtime"
	"sync/atomic"
	"time"
)

const (
	pollAdaptive = 100 * time.Microsecond // how long adaptive polling waits for more input
	// maxPollFailures limits the exponential backoff after polls that found no input. At the limit,
	// one read in 1024 polls.
	maxPollFailures = 10
	// pollSuccesses is the number of successful polls after which one read blocks instead of
	// polling, so that the thread also serves other connections.
	pollSuccesses = 32
)

// poller decides how long a connection busy-polls for input before it does a blocking read. The
// next message often arrives sooner than a thread could be put to sleep and woken. A poller is only
// used by the reading goroutine.
type poller struct {
	// fixed is how long to busy-poll for input before each blocking read. With 0, polling adapts to
	// the traffic; a negative value disables it.
	fixed time.Duration

	group     *pollGroup
	number    uint64
	successes int
	failures  int // number of consecutive polls that found no input
	skip      int // number of upcoming reads that skip polling
}

// pollGroup coordinates the pollers of one transport. Polling a connection occupies a processor
// that could read other connections, so a connection only polls if it has received data twice
// without another connection receiving in between.
type pollGroup struct {
	made   atomic.Uint64 // number of pollers created, used to assign their numbers
	latest atomic.Uint64 // number of the poller whose connection received data last
}

// poller returns a new poller in g; fixed is the value of TCP.Poll. In adaptive mode the first read
// doesn't poll, because there is no traffic yet to suggest that a message is imminent.
func (g *pollGroup) poller(fixed time.Duration) poller {
	return poller{fixed: fixed, skip: 1, number: g.made.Add(1), group: g}
}

// poll calls the non-blocking read try repeatedly, as long as it returns 0 and polling is
// worthwhile. It returns the number of bytes that try has read. It returns 0 if polling was skipped
// or timed out, or if try returned a negative number, which means EOF or an error.
func (p *poller) poll(now func() time.Time, try func() int) int {
	switch {
	case p.fixed < 0:
		return 0
	case p.fixed > 0:
		n, _ := pollUntil(now().Add(p.fixed), now, try)
		return n
	case p.group.latest.Load() != p.number:
		p.group.latest.Store(p.number)
		return 0
	case p.skip > 0:
		p.skip--
		return 0
	}
	n, found := pollUntil(now().Add(pollAdaptive), now, try)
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

// pollUntil calls try until its result isn't 0, or the deadline until has passed. n is the number
// of bytes read, and found is false after a timeout.
func pollUntil(until time.Time, now func() time.Time, try func() int) (n int, found bool) {
	for ; ; runtime.Gosched() {
		if n := try(); n != 0 {
			return max(n, 0), true
		}
		if now().After(until) {
			return 0, false
		}
	}
}
