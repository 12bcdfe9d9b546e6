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
