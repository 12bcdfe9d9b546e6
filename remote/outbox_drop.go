package remote

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/internal/queue"
)

// dropWaiting drops the messages of a lane. If the peer turns out to take no large messages, the small ones that
// have followed them return to their ordinary lanes.
func (b *outbox) dropWaiting(a *assoc.Association, now time.Time, e assoc.DropWaiting, cause error) {
	if e.Lane == proto.LaneProbe {
		return
	}
	frames := b.lanes[e.Lane].Drop(0)
	if e.Lane == proto.LaneLarge && e.Reason == actor.DropTooLarge {
		frames = slices.DeleteFunc(frames, func(frame []byte) bool { return b.sendOrdinary(a, now, frame) })
	}
	b.dropFrames(frames, e.Reason, cause)
}

// sendOrdinary puts a frame that was encoded for an unknown peer into its ordinary lane, and reports whether it could.
func (b *outbox) sendOrdinary(a *assoc.Association, now time.Time, frame []byte) bool {
	e, err := proto.ReadEnvelopeHead(frame)
	if err != nil || len(frame) > b.frameMaxOf(b.known.Load()) {
		return false
	}
	id := b.ordinaryLane(string(e.Path))
	lane := b.lanes[id].(*queue.Lane)
	result := lane.Put(withLength(frame), lane.Form(), 0)
	if result.Status != queue.Queued {
		return false
	}
	b.countedSent.Add(1)
	if result.Inline != nil {
		result.Inline.FlushInline()
	}
	if result.Demand {
		a.Demand(now, id)
	}
	return true
}
