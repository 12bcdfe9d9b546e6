package actor

import (
	"slices"
	"sync"
	"time"
)

// FailureRecord describes one failure of an actor; see [System.RecentFailures].
type FailureRecord struct {
	// Path is the path of the actor.
	Path string
	// Time is the time of the failure, by the system's clock.
	Time time.Time
	// Err is the error that the supervisor got.
	Err error
}

const failuresKept = 128

type failureLog struct {
	mu      sync.Mutex
	records []FailureRecord
	oldest  int // index of the oldest record, once the log is full
}

func (l *failureLog) add(r FailureRecord) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.records) < failuresKept {
		l.records = append(l.records, r)
		return
	}
	l.records[l.oldest] = r
	l.oldest = (l.oldest + 1) % failuresKept
}

// RecentFailures returns the last 128 of the failures that [System.Failures] counts, oldest first.
// It doesn't block.
func (s *System) RecentFailures() []FailureRecord {
	l := &s.failureLog
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Concat(l.records[l.oldest:], l.records[:l.oldest])
}
