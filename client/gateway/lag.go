package gateway

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// lagWarnAfter is how long senders wait for a client before the log says so. A burst to a fast client is over by then.
const lagWarnAfter = 3 * time.Second

// lag adds up the time for which senders wait for one actor of a client. The lock of the front guards it.
type lag struct {
	waited  time.Duration // in finished waits, since the client last caught up
	began   time.Time     // of the current wait
	warning actor.Timer   // nil: no wait is being measured
}

func (l *lag) beginWait(s *session, now time.Time) {
	if l.warning == nil && !s.lagLogged.Load() {
		l.began = now
		l.warning = s.gateway.sys.Clock().AfterFunc(max(lagWarnAfter-l.waited, 0), s.logLag)
	}
}

func (l *lag) endWait(s *session) {
	if l.warning != nil {
		l.warning.Stop()
		l.warning = nil
		l.waited += s.gateway.sys.Clock().Now().Sub(l.began)
	}
}

// logLag warns once for each connection.
func (s *session) logLag() {
	if !s.lagLogged.Swap(true) {
		s.gateway.sys.Log().Warn().Str("client", s.addr).Stringer("waited", lagWarnAfter).
			Msg("Tell waits for a slow client, and the sender serves nobody else meanwhile; to drop the client's excess messages instead, " +
				"send with Offer, or set gateway.Config.DropWhenBehind")
	}
}
