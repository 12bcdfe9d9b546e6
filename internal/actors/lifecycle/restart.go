package lifecycle

import (
	"cmp"
	"time"
)

const (
	// minAskDelay and maxAskDelay bound the default delay after a panic in an ask. The maximum is a
	// fraction of the default ask timeout, because other callers may have less time than the caller
	// whose request has failed.
	minAskDelay, maxAskDelay = 10 * time.Millisecond, time.Second
	// askTimeDivisor limits the restart delay after a panic in an ask to an eighth of that ask's
	// remaining time. Otherwise the asks queued behind a series of bad requests would expire, and
	// no answer would ever reset the backoff.
	askTimeDivisor = 8
	// reserveDivisor excludes the last quarter of an ask's timeout from the time available for
	// restart delays, because the queued asks still need time to be handled.
	reserveDivisor = 4
	// urgentTimeDivisor limits the total of the restart delays that a queued urgent ask (see
	// [IsUrgentAsk]) must wait through to a quarter of its remaining time.
	urgentTimeDivisor = 4
)

// BacksOffAfter is the number of consecutive unsuccessful starts after which an actor is considered
// to be backing off.
const BacksOffAfter = 3

// BackoffLookAhead is the number of queued messages that are scanned after a panic, to find asks
// whose deadlines require a shorter restart delay.
const BackoffLookAhead = 1024

// IsUrgentAsk reports whether a queued ask has significantly less time left (remaining) than an ask
// before it in the queue (ahead). An expired ask is never urgent. The margin keeps concurrent asks
// with the same timeout from counting as urgent.
func IsUrgentAsk(remaining, ahead time.Duration) bool {
	return remaining > 0 && remaining < ahead-ahead/askTimeDivisor
}

// Panic describes the circumstances of an actor's panic that affect the restart delay. Failures
// other than panics use the zero value.
type Panic struct {
	// AfterAnswer indicates that the actor answered or refused an ask between its latest start and
	// the panic.
	AfterAnswer bool
	// InAsk indicates that the actor panicked while handling an ask from a sender other than
	// itself.
	InAsk bool
	// InDurableMessage is set if an entity was handling a durable message. Its courier backs off
	// before the next attempt, so a growing delay of the restart would only lock out the entity's
	// other callers.
	InDurableMessage bool
	// Remaining is the time that was left until the deadline of the ask that caused the panic.
	Remaining time.Duration
	// Timeout is the time between the arrival on this node and the deadline of the ask that caused
	// the panic.
	Timeout time.Duration

	// urgentDelay is the longest restart delay that the deadlines of the queued asks allow, or 0 if
	// none of them is urgent.
	urgentDelay time.Duration
}

// NoteWaiting records a queued ask. remaining is the time until its deadline, and behind is the
// number of messages ahead of it. If the ask is urgent (see [IsUrgentAsk]), the restart delay is
// shortened so that the ask can be handled in time even if all those messages cause panics.
func (p *Panic) NoteWaiting(remaining time.Duration, behind int) {
	if !IsUrgentAsk(remaining, p.Remaining) {
		return
	}
	allowed := max(remaining/urgentTimeDivisor/time.Duration(behind+1), minAskDelay)
	p.urgentDelay = min(allowed, cmp.Or(p.urgentDelay, allowed))
}

// Backoff holds the shortest and the longest restart delay. It is convertible to and from
// actor.Backoff.
type Backoff struct{ Min, Max time.Duration }

// WithDefaults returns b with its zero fields taken from defaults. A default never overrides a
// configured field: a low Max lowers the default Min, and a high Min raises Max.
func (b Backoff) WithDefaults(defaults Backoff) Backoff {
	b.Max = max(cmp.Or(b.Max, defaults.Max), b.Min)
	b.Min = cmp.Or(b.Min, min(defaults.Min, b.Max))
	return b
}

// IsChosen reports whether the configured backoff b overrides the short default delays for
// restarting an actor that has panicked while handling an ask. Setting b.Min overrides them.
// Setting only b.Max overrides them if minForAsks is false. minForAsks means that these restarts
// use the minimum delay, which makes Max irrelevant to them.
func (b Backoff) IsChosen(minForAsks bool) bool { return b.Min != 0 || b.Max != 0 && !minForAsks }

// RestartPolicy holds the settings that determine the delay of a restart.
type RestartPolicy struct {
	Backoff Backoff
	// IsDefault is set if Backoff is Troupe's default rather than the program's setting. Restarts
	// after a panic in an ask then have shorter delays.
	IsDefault bool
	// MinForAsks specifies that a panic in an ask always has the shortest restart delay. It is set
	// from actor.Supervise.MinBackoffForAsks.
	MinForAsks bool
}

// Counts reports whether a failure extends a [FailureStreak], and so doubles the next delay.
func (policy RestartPolicy) Counts(p Panic) bool {
	return !p.InDurableMessage && (!policy.MinForAsks || !p.InAsk)
}

// FailureStreak counts consecutive failures. The zero value has none.
type FailureStreak struct {
	// Failures counts the consecutive failures that used [RestartPolicy.Backoff]. It omits panics
	// in asks that used the shorter default delays.
	Failures  int
	askPanics int
}

// Add records an actor's failure p, and returns the inputs for computing its restart delay: the
// backoff that applies, and the number of the attempt, counted from 0. A failure for which
// [RestartPolicy.Counts] is false leaves the streak unchanged, and has the shortest delay.
func (s *FailureStreak) Add(p Panic, policy RestartPolicy) (b Backoff, attempt int) {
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
