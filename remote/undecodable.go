package remote

import (
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

const (
	maxUndecodable = 100 // undecodable messages per second that a connection may carry
	// minThrottle is how long a peer may not reconnect after it has first sent too many undecodable
	// messages.
	minThrottle = time.Second
	maxThrottle = time.Minute // longest reconnect ban after too many undecodable messages
	// throttleResetAfter is how long a peer must stay within the limit on undecodable messages,
	// after a ban on reconnecting has expired, for its next ban to start at minThrottle again.
	throttleResetAfter = time.Minute
)

// undecodableQuota limits the undecodable messages of one incarnation on one lane.
type undecodableQuota struct {
	uid   uint64
	spent bucket
	// until is when the peer may reconnect, after it has sent too many undecodable messages.
	until time.Time
	// violations is how often the peer has exceeded its quota of undecodable messages. Each
	// violation lengthens the wait before the peer may reconnect, up to maxThrottle.
	violations int
}

// take counts an undecodable message from the incarnation uid. If the quota is exceeded, over is
// true, and wait is how long uid may not reconnect. wait grows with each violation, unless
// throttleResetAfter has passed since the previous wait expired.
func (q *undecodableQuota) take(now time.Time, uid uint64) (wait time.Duration, over bool) {
	if q.uid != uid {
		*q = undecodableQuota{uid: uid}
	}
	if q.spent.take(now, maxUndecodable) {
		return 0, false
	}
	if now.Sub(q.until) >= throttleResetAfter {
		q.violations = 0
	}
	wait = actor.Backoff{Min: minThrottle, Max: maxThrottle}.Delay(q.violations, nil)
	q.violations++
	q.until, q.spent = now.Add(wait), bucket{}
	return wait, true
}

// isThrottled reports whether the incarnation uid is still barred from reconnecting.
func (q *undecodableQuota) isThrottled(now time.Time, uid uint64) bool {
	return q.uid == uid && now.Before(q.until)
}

// undecodableQuotas holds a peer's quota of undecodable messages for each lane. It is safe for
// concurrent use.
type undecodableQuotas struct {
	mu     sync.Mutex
	byLane map[proto.LaneID]*undecodableQuota
}

func (q *undecodableQuotas) take(now time.Time, uid uint64, lane proto.LaneID) (wait time.Duration, over bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	one := q.byLane[lane]
	if one == nil {
		if q.byLane == nil {
			q.byLane = map[proto.LaneID]*undecodableQuota{}
		}
		one = &undecodableQuota{}
		q.byLane[lane] = one
	}
	return one.take(now, uid)
}

func (q *undecodableQuotas) isThrottled(now time.Time, uid uint64, lane proto.LaneID) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	one := q.byLane[lane]
	return one != nil && one.isThrottled(now, uid)
}
