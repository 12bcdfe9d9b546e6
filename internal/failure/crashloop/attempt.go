package crashloop

import (
	"container/list"
	"errors"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/errclass"
)

// Attempt is work in progress that is announced to the other members, so that they can delay its
// retry if this node crashes.
type Attempt struct {
	guard     *Guard
	begun     change
	at        time.Time
	announced *actor.Latch
	place     *list.Element // this attempt's element in the list Guard.byAge

	// unansweredAt is the time at which the attempt's ask was reported as unanswered, or zero. It
	// is guarded by Guard.mu.
	unansweredAt time.Time
}

// Announced returns a latch that opens when the work may begin: other members have acknowledged the
// announcement of the attempt, or the wait for them has timed out.
func (a *Attempt) Announced() *actor.Latch { return a.announced }

// WasBlamed reports whether the work that a attempts was in progress on a node that crashed
// earlier.
func (a *Attempt) WasBlamed() bool { return a.begun.Strikes > 0 }

// End reports that the node has survived the attempt, whatever its result. a may be nil, and
// further calls do nothing.
func (a *Attempt) End() {
	if a == nil {
		return
	}
	a.guard.mu.Lock()
	defer a.guard.mu.Unlock()
	a.guard.end(a)
}

// Unanswered records that the attempt has sent a request to another member and received no reply.
// The item is blamed for a crash, which delays its retry, if any member has failed since the
// attempt began, or fails within unansweredFor and before the next attempt. a may be nil.
func (a *Attempt) Unanswered() {
	if a == nil {
		return
	}
	a.guard.mu.Lock()
	defer a.guard.mu.Unlock()
	if a.guard.open[a.begun.Item.Source] == a {
		a.unansweredAt = a.guard.sys.Clock().Now()
		a.guard.judgeUnanswered(a.unansweredAt, a)
	}
}

// EndWith finishes an attempt at work that may have sent asks to other members; err is the work's
// result. It normally calls [Attempt.End]. If err shows that an ask was sent and never answered,
// the request may have crashed its receiver, so EndWith calls [Attempt.Unanswered] instead. a may
// be nil.
func (a *Attempt) EndWith(err error) {
	if a != nil && errors.Is(err, actor.ErrTimeout) && errclass.Of(err) != errclass.NotDone {
		a.Unanswered()
	} else {
		a.End()
	}
}
