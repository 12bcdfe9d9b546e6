package remote

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/askoutcome"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/internal/queue"
)

// outbox has the messages that wait to be sent to a peer, and what senders have to know
// about the peer.
type outbox struct {
	node  *node
	addr  string
	lanes []queue.Queue // by proto.LaneID; nil for the probe
	flow  queue.Flow    // of the ordinary ones
	large *queue.Large  // one of lanes

	// moved counts the signs that the peer takes user messages, by proto.LaneID.
	moved [proto.LaneMax]atomic.Uint64

	answers queue.HeaderCache // of messages to asks

	instruments instruments
	countedSent atomic.Uint64 // messages that are in the total already, or that another lane counts

	// known can be read without a lock.
	known atomic.Pointer[incarnations]
	// connectErr is why the last attempt to connect has failed or isn't done; nil: it succeeded.
	connectErr atomic.Pointer[NotConnectedError]
}

// incarnations are the incarnations of the node at an address.
type incarnations struct {
	present proto.Identity
	gone    []uint64 // never to be talked to again
}

func (i *incarnations) isGone(uid uint64) bool { return uid != 0 && slices.Contains(i.gone, uid) }

func (b *outbox) init(n *node, addr string) {
	b.node, b.addr = n, addr
	b.lanes = make([]queue.Queue, proto.LaneFixed+n.limits.Lanes-1)
	for k := range b.lanes {
		switch lane := proto.LaneID(k); lane {
		case proto.LaneControl:
			b.lanes[k] = queue.NewLane(lane, n.cfg.ControlBufferMax, nil, nil)
		case proto.LaneLarge:
			// A large message may wait for an ordinary lane, so progress there counts too.
			b.large = queue.NewLarge(n.cfg.LargeBufferMax, n.cfg.BufferMax, backpressure.Idle(n.clock, n.cfg.BackpressureTimeout, b.progress))
			b.lanes[k] = b.large
		case proto.LaneProbe:
		default:
			timeout := backpressure.Idle(n.clock, n.cfg.BackpressureTimeout, b.moved[k].Load)
			b.lanes[k] = queue.NewLane(lane, n.cfg.BufferMax/n.limits.Lanes, &b.flow, timeout)
		}
	}
	b.known.Store(&incarnations{})
}

// noteMoved records a sign that the peer reads a lane.
func (b *outbox) noteMoved(lane proto.LaneID) {
	if lane.CarriesMessages() {
		b.moved[lane].Add(1)
		b.node.departed.Add(1)
	}
}

// progress returns a number that changes while the peer takes user messages.
func (b *outbox) progress() (n uint64) {
	for k := range b.lanes {
		if proto.LaneID(k).CarriesMessages() {
			n += b.moved[k].Load()
		}
	}
	return n
}

// closeLane takes the stream away from a lane, and reports whether messages wait.
func (b *outbox) closeLane(lane proto.LaneID) bool {
	waiting, dropped := b.lanes[lane].Close()
	b.dropFrames(dropped, actor.DropBackpressure, nil)
	return waiting
}

// end drops the messages that wait, and all later ones.
func (b *outbox) end() {
	for _, l := range b.lanes {
		if l != nil {
			b.dropFrames(l.End(), actor.DropUnreachable, errClosing)
		}
	}
}

// dropsAtOnce is how many dropped frames are decoded together.
const dropsAtOnce = 256

// dropFrames makes dead letters of frames that were never sent.
func (b *outbox) dropFrames(frames [][]byte, reason actor.DropReason, cause error) {
	if reason == actor.DropQuarantined || reason == actor.DropUnreachable { // those reasons alone leave the outcome open
		cause = askoutcome.Unsent(cause)
	}
	var envelopes []proto.Envelope
	for some := range slices.Chunk(frames, dropsAtOnce) {
		envelopes = envelopes[:0]
		for _, f := range some {
			if e, err := proto.ReadEnvelope(f[1:]); err == nil { // always: this node encoded it
				b.instruments.drop(reason)
				envelopes = append(envelopes, e)
			}
		}
		b.node.deadLetters(b.addr, envelopes, b.node.self, reason, cause)
	}
}

// sendInParts moves messages to the connection for large ones: they waited for an
// ordinary lane, and turned out larger than the frames that the peer takes there. It
// reports whether the association has to be told that the connection is needed.
func (b *outbox) sendInParts(peer proto.Identity, lane proto.LaneID, frames [][]byte) (demand bool) {
	for _, f := range frames {
		reason, cause := actor.DropTooLarge, error(tooLarge{size: len(f), most: peer.FrameMax, node: b.addr})
		if lane.Stream() == proto.StreamOrdinary && proto.Kind(f[0]) == proto.KindMessage && len(f) <= peer.Can.LargeMax {
			result := b.large.Put(withLength(f), 0)
			demand = demand || result.Demand
			if result.Status == queue.Queued {
				b.countedSent.Add(1)
				continue
			}
			reason, cause = actor.DropBackpressure, nil
		}
		b.dropFrames([][]byte{f}, reason, cause)
	}
	return demand
}

// withLength returns a copy of a frame that a queue has handed back, with its length.
func withLength(frame []byte) []byte {
	return proto.EndFrame(append(make([]byte, proto.HeaderSize, proto.HeaderSize+len(frame)), frame...), 0)
}

func (b *outbox) traffic() Traffic {
	t := b.instruments.traffic()
	t.Sent = b.put() - b.countedSent.Load()
	for _, l := range b.lanes {
		if l != nil {
			messages, bytes := l.Load()
			t.Queued += messages
			t.QueuedBytes += bytes
		}
	}
	return t
}

// takeTraffic returns the counts and starts over.
func (b *outbox) takeTraffic() Traffic {
	t := b.instruments.take()
	sent := b.put()
	t.Sent = sent - b.countedSent.Swap(sent)
	return t
}

// put returns how many messages were ever put into a queue.
func (b *outbox) put() (n uint64) {
	for _, l := range b.lanes {
		if l != nil {
			n += l.Position()
		}
	}
	return n
}

// tooLarge is the error of a message that is larger than a node takes.
type tooLarge struct {
	size, most int // bytes
	node       string
	control    bool // so it can't travel in parts
}

func (e tooLarge) Error() string {
	fix := "raise Config.LargeMax on both nodes, or send it in pieces"
	if e.control {
		fix = "raise Config.FrameMax on both nodes, or don't send it as a control message"
	}
	return fmt.Sprintf("%d bytes, and at most %d go to %s: %s", e.size, e.most, e.node, fix)
}

// hasWaitingMessages reports whether messages of programs wait for a connection.
func (b *outbox) hasWaitingMessages() bool {
	for k, l := range b.lanes {
		if l == nil || proto.LaneID(k) == proto.LaneControl {
			continue
		}
		if messages, _ := l.Load(); messages > 0 {
			return true
		}
	}
	return false
}
