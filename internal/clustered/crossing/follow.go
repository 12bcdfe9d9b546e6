package crossing

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/local/transit"
)

// Follow keeps the order of messages when their entrance changes: messages to next wait for [Flushed]. While the messages
// to former wait in that way, Follow returns false, and the caller keeps former: two entrances must not wait for each other.
func Follow(sys *actor.System, former, next Target, sending *atomic.Int64, flush any) (changed bool) {
	l, err := linksOf(sys)
	if err != nil || next.Zone == l.State().Zone() || !l.mayDeliver(former) {
		return true
	}
	if l.channelTo(former).holds.Load() > 0 {
		return false
	}
	held := l.channelTo(next)
	held.holds.Add(1)
	Flushed(sys, former, sending, flush).Notify(func() { held.holds.Add(-1) })
	return true
}

// Flushed returns a latch that opens when an entrance has answered the request flush, or is down or removed, or after
// two minutes. The request is sent once sending is 0, which is the number of calls that still send to the entrance.
// Flushed doesn't block, and sends nothing on the caller's goroutine.
func Flushed(sys *actor.System, entrance Target, sending *atomic.Int64, flush any) *actor.Latch {
	l, err := linksOf(sys)
	over := &actor.Latch{}
	answer := sys.Promise(transit.Max, func(any, error) { over.Open() })
	var send, check func()
	send = func() {
		if over.IsOpen() {
			return
		}
		if sending.Load() > 0 {
			sys.Clock().AfterFunc(checkEvery, send)
		} else if retry, _ := actor.TellOrRetry(Ref(sys, entrance), flush, answer.PID(), true); retry != nil { // a drop fails the promise
			retry.Notify(func() { sys.Clock().AfterFunc(0, send) })
		}
	}
	check = func() {
		if err != nil || l.closed.Load() || !l.mayDeliver(entrance) {
			answer.Fail(actor.ErrStopped)
		} else if !over.IsOpen() {
			sys.Clock().AfterFunc(checkEvery, check)
		}
	}
	sys.Clock().AfterFunc(0, send)
	sys.Clock().AfterFunc(checkEvery, check)
	return over
}

// mayDeliver reports whether the node of a target can still pass on the messages that were sent to it. An unreachable
// member can: it may come back.
func (l *Links) mayDeliver(t Target) bool {
	view, _ := l.State().InZone(t.Zone)
	m, member := view.Member(t.Node)
	return member && m.Status != membership.Down
}
