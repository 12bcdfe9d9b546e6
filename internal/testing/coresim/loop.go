package coresim

import (
	"math/rand/v2"
	"slices"
	"sort"
	"time"
)

// Loop is a queue of events in virtual time. Events of one instant run in the order of their scheduling.
type Loop struct {
	Now    time.Time
	Random *rand.Rand
	// Loss is the probability that [Loop.Send] loses a message.
	Loss float64
	// Stale is the probability that a message also arrives much later. Half as many arrive only then.
	Stale float64

	events []event // sorted by time
	lanes  map[string]time.Time
}

type event struct {
	at time.Time
	do func()
}

// NewLoop returns an empty loop. Simulators use different streams, so that their seeds are unrelated.
func NewLoop(seed, stream uint64) *Loop {
	return &Loop{Now: time.Unix(1000, 0), Random: rand.New(rand.NewPCG(seed, stream)), lanes: map[string]time.Time{}}
}

// After schedules an event.
func (l *Loop) After(d time.Duration, do func()) {
	at := l.Now.Add(d)
	i := sort.Search(len(l.events), func(i int) bool { return l.events[i].at.After(at) })
	l.events = slices.Insert(l.events, i, event{at, do})
}

// Jitter returns a random duration from 0 to most.
func (l *Loop) Jitter(most time.Duration) time.Duration {
	return time.Duration(l.Random.Int64N(int64(most) + 1))
}

// Run lets time pass.
func (l *Loop) Run(d time.Duration) { l.Until(d, func() bool { return false }) }

// Until lets time pass until a condition holds, but for d at most. It reports whether it holds.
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
