package gateway

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// lagWarnAfter is how long senders may be blocked by a slow client before a warning is logged. It
// is long enough that a burst of messages to a fast client causes no warning.
const lagWarnAfter = 3 * time.Second

// lag measures the total time for which senders have been blocked by one slow actor of a client. It
// is guarded by front.mu.
type lag struct {
	waited  time.Duration // total of completed waits since the client last caught up
	began   time.Time     // when senders began their current wait
	warning actor.Timer   // timer for the slow-client warning; nil if no wait is being timed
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

// logLag logs a warning that a slow client is blocking senders, at most once per connection.
func (s *session) logLag() {
	if !s.lagLogged.Swap(true) {
		s.gateway.sys.Log().Warn().Str("client", s.addr).Stringer("waited", lagWarnAfter).
			Msg("Tell waits for a slow client, and the sender serves nobody else meanwhile; to drop the client's excess messages instead, " +
				"send with Offer, or set gateway.Config.DropWhenBehind")
	}
}
