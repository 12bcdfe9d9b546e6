package crossing

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

// Follow preserves the order of messages when a sender switches from the entrance former to the
// entrance next. It holds back the messages to next until former has been flushed; sending and
// flush are passed to [Flushed].
//
// An earlier switch may still be holding back the messages to former. Follow then returns false,
// and the caller must keep using former. Without this rule, a switch from A to B and back could
// leave the messages for each entrance waiting for those of the other.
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

// Flushed sends the request flush to entrance, behind all earlier messages. It returns a latch that
// opens when the entrance answers, is downed or is removed, or after two minutes. sending counts
// the caller's sends to the entrance that are in progress; the request waits until it is 0. Flushed
// doesn't block, and sends nothing on the caller's goroutine.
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
		} else if retry, _ := access.Direct.TellOrRetry(Ref(sys, entrance), flush, answer.PID(), true); retry != nil { // a drop fails the promise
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

// mayDeliver reports whether t's node may still forward the messages that were sent to it. That is
// true of any member that isn't Down, because even an unreachable member may recover.
func (l *Links) mayDeliver(t Target) bool {
	view, _ := l.State().InZone(t.Zone)
	m, member := view.Member(t.Node)
	return member && m.Status != membership.Down
}
