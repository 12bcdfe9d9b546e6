package remote

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/internal/queue"
)

// dropWaiting reports the messages queued on e.Lane as dead letters. If the reason is that the peer
// accepts no large messages, the small messages that were queued behind the large ones are moved to
// their ordinary queues instead.
func (b *sendQueues) dropWaiting(a *assoc.Association, now time.Time, e assoc.DropWaiting, cause error) {
	if e.Lane == proto.LaneProbe {
		return
	}
	frames := b.lanes[e.Lane].Drop(0)
	if e.Lane == proto.LaneLarge && e.Reason == actor.DropTooLarge {
		frames = slices.DeleteFunc(frames, func(frame []byte) bool { return b.sendOrdinary(a, now, frame) })
	}
	b.dropFrames(frames, e.Reason, cause)
}

// sendOrdinary moves a frame from the queue for large messages to its receiver's ordinary queue,
// and reports whether it fitted. The frame was encoded before the handshake, so any peer can read
// it.
func (b *sendQueues) sendOrdinary(a *assoc.Association, now time.Time, frame []byte) bool {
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
