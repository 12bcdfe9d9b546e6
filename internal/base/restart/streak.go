package restart

import (
	"cmp"
	"time"
)

const (
	// minAskDelay and maxAskDelay bound the default delay after a panic in an ask. The maximum is a fraction of the default
	// ask timeout, because other callers may have less time than the caller whose request has failed.
	minAskDelay, maxAskDelay = 10 * time.Millisecond, time.Second
	// askTimeDivisor limits that delay to a fraction of the ask's remaining time. The asks behind a series of bad requests
	// would otherwise expire, and no answer would reset the backoff.
	askTimeDivisor = 8
	// reserveDivisor gives the fraction of the ask's timeout that doesn't count as remaining. The waiting asks need time for their work.
	reserveDivisor = 4
	// urgentTimeDivisor limits the sum of the delays ahead of an urgent ask to a fraction of that ask's remaining time.
	urgentTimeDivisor = 4
)

// BacksOffAfter is the number of starts without a success from which an actor counts as backing off.
const BacksOffAfter = 3

// LookAhead is the number of waiting messages in a queue among which a panic looks for urgent asks.
const LookAhead = 1024

// IsUrgent reports whether an ask that hasn't expired has clearly less time left than an ask ahead of it. The margin keeps
// concurrent asks with one timeout from counting as urgent.
func IsUrgent(remaining, ahead time.Duration) bool {
	return remaining > 0 && remaining < ahead-ahead/askTimeDivisor
}

// Panic has the circumstances of a panic. The zero value also stands for any other failure.
type Panic struct {
	// AfterAnswer says that the actor had answered or refused an ask since its latest start.
	AfterAnswer bool
	// InAsk says that the actor was handling the ask of another sender than itself.
	InAsk bool
	// InDurableMessage is set if an entity was handling a durable message. Its courier backs off before
	// the next attempt, so a growing delay of the restart would only lock out the entity's other callers.
	InDurableMessage bool
	// Remaining is the time that was left until the deadline of that ask.
	Remaining time.Duration
	// Timeout is the time from the arrival of that ask on this node until its deadline.
	Timeout time.Duration

	urgentDelay time.Duration // the longest delay that the urgent asks allow; 0: there is no such ask
}

// NoteWaiting records an ask that waits behind so many messages. An urgent ask has to get its turn even if all those messages panic.
func (p *Panic) NoteWaiting(remaining time.Duration, behind int) {
	if !IsUrgent(remaining, p.Remaining) {
		return
	}
	allowed := max(remaining/urgentTimeDivisor/time.Duration(behind+1), minAskDelay)
	p.urgentDelay = min(allowed, cmp.Or(p.urgentDelay, allowed))
}

// Backoff converts to and from actor.Backoff.
type Backoff struct{ Min, Max time.Duration }

// WithDefaults fills in the fields that the program has left at zero. A default never overrides a
// chosen field: a low Max lowers the default Min, and a high Min raises Max.
func (b Backoff) WithDefaults(defaults Backoff) Backoff {
	b.Max = max(cmp.Or(b.Max, defaults.Max), b.Min)
	b.Min = cmp.Or(b.Min, min(defaults.Min, b.Max))
	return b
}

// IsChosen reports whether a program's settings replace the short default delays for panics in asks.
// With minForAsks only a Min does, because no such panic reaches Max.
func (b Backoff) IsChosen(minForAsks bool) bool { return b.Min != 0 || b.Max != 0 && !minForAsks }

// Policy holds the settings that determine the delay of a restart.
type Policy struct {
	Backoff Backoff
	// IsDefault is set if the program hasn't chosen the Backoff. Panics in asks then have shorter delays.
	IsDefault bool
	// MinForAsks is actor.Supervise.MinBackoffForAsks.
	MinForAsks bool
}

// Counts reports whether a failure extends a [Streak], and so doubles the next delay.
func (policy Policy) Counts(p Panic) bool {
	return !p.InDurableMessage && (!policy.MinForAsks || !p.InAsk)
}

// Streak counts consecutive failures. The zero value has none.
type Streak struct {
	// Failures counts the failures to which the configured backoff has applied.
	Failures  int
	askPanics int
}

// Add counts a failure. It returns the backoff that applies, and the number of the attempt, counted from 0.
func (s *Streak) Add(p Panic, policy Policy) (b Backoff, attempt int) {
	if !policy.Counts(p) {
		if policy.IsDefault {
			return Backoff{Min: min(minAskDelay, policy.Backoff.Min), Max: minAskDelay}, 0
		}
		return policy.Backoff, 0
	}
	if p.AfterAnswer {
		s.askPanics = 0
	}
	if !p.InAsk || !policy.IsDefault {
		s.Failures++
		return policy.Backoff, s.Failures - 1
	}
	s.askPanics++
	spare := p.Remaining - p.Timeout/reserveDivisor
	longest := min(spare/askTimeDivisor, cmp.Or(p.urgentDelay, maxAskDelay), maxAskDelay)
	return Backoff{Min: minAskDelay, Max: max(minAskDelay, longest)}, s.askPanics - 1
}
