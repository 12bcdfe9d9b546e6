package remote

import (
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

const (
	maxUndecodable     = 100         // undecodable messages a second; more end the connection
	minThrottle        = time.Second // how long the peer is then kept away, the first time
	maxThrottle        = time.Minute // and at most
	throttleResetAfter = time.Minute // without another violation
)

// undecodableQuota limits the undecodable messages of one incarnation on one lane.
type undecodableQuota struct {
	uid        uint64
	spent      bucket
	until      time.Time // the incarnation is not let in before that time
	violations int       // since the last reset
}

// take counts an undecodable message. If there are too many, it returns how long the
// incarnation is kept away: longer each time, unless throttleResetAfter has passed since the
// last time.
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

// isThrottled reports whether the incarnation is kept away.
func (q *undecodableQuota) isThrottled(now time.Time, uid uint64) bool {
	return q.uid == uid && now.Before(q.until)
}

// undecodableQuotas are the quotas of a peer, by lane. It is safe for concurrent use.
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
