package cql

import (
	"context"
	"sync"
	"time"
)

const (
	// overdueFactor is the multiple of the average latency after which an attempt is abandoned. It
	// must be below 3. Otherwise one slow server out of three could raise the average so far that
	// its own responses never counted as overdue.
	overdueFactor = 2
	// latencySamples is the approximate number of responses that the moving average of the latency
	// covers.
	latencySamples = 16
)

// kind classifies a statement as plain or Paxos. Servers queue the two kinds separately, so each
// has its own average latency.
type kind int

const (
	plain kind = iota
	paxos      // conditional writes and serial reads
	kinds
)

// latency tracks average response times, in order to distinguish an unresponsive server from
// general overload. If one statement is slow, another server may answer it sooner. If all
// statements are slow, they are waiting in a queue, and resending them would only lengthen it. It
// is safe for concurrent use.
type latency struct {
	validFor time.Duration // how long an average stays valid after its last sample

	mu       sync.Mutex
	averages [kinds]movingAverage
}

type movingAverage struct {
	value   time.Duration
	updated time.Time
}

// record adds took, the duration of a successful attempt, to the moving average for statements of
// kind k. An expired average first restarts from zero.
func (l *latency) record(k kind, took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a, now := &l.averages[k], time.Now()
	if now.Sub(a.updated) > l.validFor {
		a.value = 0
	}
	a.value += (max(took, 0) - a.value) / latencySamples
	a.updated = now
}

// overdueAfter returns the duration after which an attempt counts as much slower than recent ones.
// It uses the higher of the averages for plain and Paxos statements, because on a congested link
// each kind also waits behind the other.
func (l *latency) overdueAfter() (limit time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.averages {
		if time.Since(a.updated) <= l.validFor {
			limit = max(limit, overdueFactor*a.value)
		}
	}
	return limit
}

// limit returns the context for one attempt of a statement. The context is cancelled, with the
// cause context.DeadlineExceeded, once the attempt is much slower than average. The parameters
// least and most are the lower and upper bounds of that timeout.
func (l *latency) limit(ctx context.Context, least, most time.Duration) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	began := time.Now()
	// The average is read when the time is up, not now: at the start of a burst it is still low.
	timer := time.AfterFunc(min(least, most), func() {
		for {
			left := min(l.overdueAfter(), most) - time.Since(began)
			if left <= 0 || !sleep(ctx, left) {
				cancel(context.DeadlineExceeded)
				return
			}
		}
	})
	return ctx, func() {
		timer.Stop()
		cancel(nil)
	}
}
