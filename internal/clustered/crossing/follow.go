package crossing

import (
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/local/backpressure"
)

// Follow keeps the order of messages when their entrance changes. Messages to next wait until former has answered the
// request flush, or is removed or unreachable, for at most two minutes. The request is sent once sending is 0, which is
// the number of calls that still send to former. Follow doesn't block, and sends nothing on the caller's goroutine.
func Follow(sys *actor.System, former, next Target, sending *atomic.Int64, flush any) {
	l, err := linksOf(sys)
	if err != nil || next.Zone == l.State().Zone() || !l.isReachable(former) {
		return
	}
	held := l.channelTo(next)
	held.holds.Add(1)
	var over actor.Latch
	answer := sys.Promise(backpressure.TransitMax, func(any, error) {
		held.holds.Add(-1)
		over.Open()
	})
	var check func(sent bool)
	check = func(sent bool) {
		if over.IsOpen() {
			return
		}
		if l.closed.Load() || !l.isReachable(former) {
			answer.Fail(actor.ErrStopped)
			return
		}
		if !sent && sending.Load() == 0 {
			retry, _ := actor.TellOrRetry(Ref(sys, former), flush, answer.PID(), true) // a drop fails the promise
			sent = retry == nil
		}
		sys.Clock().AfterFunc(checkEvery, func() { check(sent) })
	}
	sys.Clock().AfterFunc(0, func() { check(false) })
}

// isReachable reports whether the node of a target is a member that its own zone can reach.
func (l *Links) isReachable(t Target) bool {
	view, _ := l.State().InZone(t.Zone)
	_, member := view.Member(t.Node)
	return member && !slices.ContainsFunc(view.Unreachable(), func(m membership.Member) bool { return m.Node == t.Node })
}
