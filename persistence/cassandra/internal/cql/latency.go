package cql

import (
	"context"
	"sync"
	"time"
)

const (
	// overdueFactor is the multiple of the average latency after which an attempt is abandoned. It is
	// below 3, so that one slow server out of three can't raise the average enough to excuse itself.
	overdueFactor = 2
	// latencySamples is about how many answers an average covers.
	latencySamples = 16
)

// kind separates statements whose latencies differ, because servers queue them separately.
type kind int

const (
	plain kind = iota
	paxos      // conditional writes and serial reads
	kinds
)

// latency tells a silent server from general overload. If one statement is slow, another server may
// answer it sooner. If all statements are slow, they are waiting in a queue, and sending them again
// would only lengthen that queue. It is safe for concurrent use.
type latency struct {
	validFor time.Duration // how long an average counts after its last answer

	mu       sync.Mutex
	averages [kinds]movingAverage
}

type movingAverage struct {
	value   time.Duration
	updated time.Time
}

// record adds the duration of a successful attempt.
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

// overdueAfter returns how long an attempt may take before it is much slower than the others. The
// slower kind decides, because on a congested link each kind also waits behind the other.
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

// limit returns the context of an attempt. It ends, with the cause context.DeadlineExceeded, once the
// attempt has taken the time least and is overdue, or has taken the time most.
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
