package admission

import "time"

// expiries counts the asks that expire at the head of a mailbox. Under a flood, the first cohort alone is a timeout of work, so cohorts
// would prove the overload long after asks have begun to expire. The zero value is ready.
type expiries struct {
	since            time.Time // the expiry that has begun the period; zero: there is no period
	expired, handled int       // since the first handled ask, which excludes the asks that a pause has let expire
}

const (
	floodHandledMin    = 5 // asks in a period, which show that the actor doesn't pause
	floodExpiredFactor = 3 // expired asks for each handled ask
)

// proveFlood adds an ask, and reports whether three quarters of the asks have expired during a tenth of the timeout.
func (e *expiries) proveFlood(now time.Time, h Head) bool {
	if age := now.Sub(e.since); !e.since.IsZero() && age >= h.Timeout/10 {
		ended := *e
		*e = expiries{}
		return age < h.Timeout/5 && ended.handled >= floodHandledMin && ended.expired >= floodExpiredFactor*ended.handled
	}
	switch hasExpired := h.Left <= 0; {
	case e.since.IsZero():
		if hasExpired {
			e.since = now
		}
	case !hasExpired:
		e.handled++
	case e.handled > 0:
		e.expired++
	}
	return false
}

// aftermath follows the backlog of an outage that has lasted for two timeouts. Near the capacity, such a backlog would delay asks
// for longer than the outage. The zero value is ready.
type aftermath struct {
	began   time.Time // when the last ask of the outage left the mailbox; zero: there is no such backlog
	handled int       // asks since then
}

// provesOverload adds an ask, and reports whether asks still expire although the actor works again, with half a timeout of work left.
func (a *aftermath) provesOverload(now time.Time, h Head) bool {
	switch {
	case h.Left <= -h.Timeout:
		*a = aftermath{began: now}
	case a.began.IsZero():
	case !h.isDeep() || now.Sub(a.began) > h.Timeout:
		*a = aftermath{}
	case h.Left > 0:
		a.handled++
	case a.handled > 0:
		return now.Sub(a.began).Seconds()/float64(a.handled)*float64(h.Behind) >= h.Timeout.Seconds()/2
	}
	return false
}
