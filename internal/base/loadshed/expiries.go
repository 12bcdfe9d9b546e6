package loadshed

import "time"

// expiries measures the backlog of a mailbox whose asks keep expiring although its actor works. Cohorts would prove a flood late,
// because the first cohort alone is a timeout of work, and would never prove a backlog that drains slowly. The zero value is ready.
type expiries struct {
	since   time.Time // the expiry that has begun the period; zero: there is no period
	handled int       // asks in the period
	outage  bool      // an ask of this backlog has waited for two timeouts
}

// minHandled is the number of asks in a period that shows that the actor doesn't pause.
const minHandled = 5

// The backlogs that prove an overload, in timeouts of work.
const (
	floodBacklog  = 4   // the backlog of a short pause is much smaller, even if the period is untypical
	outageBacklog = 0.5 // in a queue that is too short for cohorts, as when many actors share a database
)

// proveOverload adds an ask, and reports whether the backlog is too large.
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
