package admission

import "time"

// expiries measures the backlog of a mailbox whose asks keep expiring although its actor works. Cohorts would prove a flood late,
// because the first cohort alone is a timeout of work, and would never prove a backlog that drains slowly. The zero value is ready.
type expiries struct {
	since   time.Time // the expiry that has begun the period; zero: there is no period
	handled int       // asks in the period
	outage  bool      // an ask of this backlog has waited for two timeouts
}

const (
	handledMin   = 5 // asks in a period that show that the actor of a long queue doesn't pause
	floodBacklog = 4 // timeouts of work; the backlog of a short pause is much smaller, even if the period is untypical
)

// proveOverload adds an ask, and reports whether the backlog is floodBacklog timeouts of work, or one timeout after an outage.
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
	if length > h.Timeout/4 || handled < min(max(h.Behind/8, 1), handledMin) {
		return false
	}
	backlog := h.backlogAt(handled, length)
	return backlog >= floodBacklog || e.outage && backlog >= 1
}
