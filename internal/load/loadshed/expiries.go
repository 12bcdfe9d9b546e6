package loadshed

import "time"

// expiries detects an overloaded mailbox from asks that keep expiring although the actor is
// working. It measures the throughput between expired asks, and estimates how long the backlog will
// take. The zero value is ready for use.
//
// It complements the [Shedder]'s test for rising waiting times, which reacts late to a sudden
// flood, and misses a backlog that drains slowly.
type expiries struct {
	// since is the start of the current measurement period, at which an expired ask was dequeued.
	// It is zero if no period is in progress.
	since   time.Time
	handled int  // number of unexpired asks in the current measurement period
	outage  bool // whether an ask in this backlog has waited twice its timeout
}

// minHandled is the number of asks that an actor must handle in a measurement period to count as
// working rather than paused.
const minHandled = 5

// Backlog sizes that indicate an overload. Each is the time needed to work through the mailbox, as
// a multiple of the asks' timeout.
const (
	// floodBacklog is the normal threshold for the backlog, in timeouts. A short pause causes a
	// much smaller backlog, even if the throughput was measured at an untypical moment.
	floodBacklog = 4
	// outageBacklog is the threshold for the backlog, in timeouts, once an ask has waited for twice
	// its timeout in a mailbox that is too short to show a trend. That happens when many actors
	// share a database.
	outageBacklog = 0.5
)

// proveOverload records the dequeued ask h, and reports whether the backlog behind it is large
// enough to indicate an overload.
func (e *expiries) proveOverload(now time.Time, h Head) bool {
	if !h.isDeep() {
		*e = expiries{}
		return false
	}
	if h.Left > 0 {
		e.handled++
		return false
	}
	e.outage = e.outage || h.Left <= -h.Timeout
	length, handled := now.Sub(e.since), e.handled
	if handled > 0 && length < h.Timeout/10 {
		return false
	}
	e.since, e.handled = now, 0
	if e.outage && h.Behind < minLong {
		return handled > 0 && length < h.Timeout && h.backlogAt(handled, length) >= outageBacklog
	}
	return handled >= minHandled && length < h.Timeout/4 && h.backlogAt(handled, length) >= floodBacklog
}
