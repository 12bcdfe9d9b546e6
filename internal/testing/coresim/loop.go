package coresim

import (
	"math/rand/v2"
	"slices"
	"sort"
	"time"
)

// Loop is a queue of events in virtual time. Events that are due at the same instant run in the
// order in which they were scheduled.
type Loop struct {
	Now    time.Time
	Random *rand.Rand
	// Loss is the probability that [Loop.Send] loses a message.
	Loss float64
	// Stale is the probability that [Loop.Send] delivers an extra copy of a message much later.
	// With half that probability, Send delays the original in the same way.
	Stale float64

	events []event // pending events, earliest first
	// lanes holds the delivery time of the last message that SendInOrder scheduled on each lane
	// (simulated connection).
	lanes map[string]time.Time
}

type event struct {
	at time.Time
	do func()
}

// NewLoop returns an empty loop whose random generator is initialised from seed and stream. Each
// simulator passes its own value of stream, so that simulators with the same seed draw unrelated
// numbers.
func NewLoop(seed, stream uint64) *Loop {
	return &Loop{Now: time.Unix(1000, 0), Random: rand.New(rand.NewPCG(seed, stream)), lanes: map[string]time.Time{}}
}

// After schedules a call of do after d of virtual time.
func (l *Loop) After(d time.Duration, do func()) {
	at := l.Now.Add(d)
	i := sort.Search(len(l.events), func(i int) bool { return l.events[i].at.After(at) })
	l.events = slices.Insert(l.events, i, event{at, do})
}

// Jitter returns a random duration in the range [0, most].
func (l *Loop) Jitter(most time.Duration) time.Duration {
	return time.Duration(l.Random.Int64N(int64(most) + 1))
}

// Run advances virtual time by d, and runs the events that become due.
func (l *Loop) Run(d time.Duration) { l.Until(d, func() bool { return false }) }

// Until runs events until holds returns true or d of virtual time has passed. It reports whether
// holds returned true.
func (l *Loop) Until(d time.Duration, holds func() bool) bool {
	end := l.Now.Add(d)
	for !holds() {
		if len(l.events) == 0 || l.events[0].at.After(end) {
			l.Now = end
			return false
		}
		next := l.events[0]
		l.events, l.Now = l.events[1:], next.at
		next.do()
	}
	return true
}

// Clear drops all scheduled events.
func (l *Loop) Clear() { l.events = nil }
