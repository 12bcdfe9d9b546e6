package remote

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/internal/queue"
)

// sendQueues holds the queues of outgoing messages for one peer, and the state of the peer that
// senders read concurrently.
type sendQueues struct {
	node  *node
	addr  string
	lanes []queue.Queue // send queues, indexed by proto.LaneID; nil for LaneProbe
	flow  queue.Flow    // decides when the queues of ordinary messages are written
	large *queue.Large  // send queue for large messages; also an element of lanes

	// moved counts the writes and the peer's confirmations on each connection for user messages,
	// indexed by proto.LaneID. Blocked senders keep waiting as long as the count changes.
	moved [proto.LaneMax]atomic.Uint64

	answers queue.HeaderCache // cached frame header for answers to the peer's asks

	// expected describes the latest long frame for the peer. It is nil if there was none, or if a
	// short message of its type has followed. An encoder can't tell its size in advance, so this
	// selects the recycled buffer for the next message of that type.
	expected atomic.Pointer[encodedSize]

	instruments instruments
	// countedSent is subtracted from the queues' message counts to avoid counting twice. It covers
	// messages that were already added to the node's total, or moved from one queue to another.
	countedSent atomic.Uint64

	// known is an immutable snapshot of the peer's current and former incarnations, which senders
	// read without a lock.
	known atomic.Pointer[incarnations]
	// connectErr explains why the latest attempt to connect has failed or is still pending. It is
	// nil after a successful handshake.
	connectErr atomic.Pointer[NotConnectedError]
}

// incarnations lists the current incarnation at a peer's address, and the incarnations that are
// gone.
type incarnations struct {
	present proto.Identity
	gone    []uint64 // uids of the incarnations that are permanently gone
}

func (i *incarnations) isGone(uid uint64) bool { return uid != 0 && slices.Contains(i.gone, uid) }

func (b *sendQueues) init(n *node, addr string) {
	b.node, b.addr = n, addr
	b.lanes = make([]queue.Queue, proto.LaneFixed+n.limits.Lanes-1)
	for k := range b.lanes {
		switch lane := proto.LaneID(k); lane {
		case proto.LaneControl:
			b.lanes[k] = queue.NewLane(lane, n.cfg.ControlBufferMax, nil, nil)
		case proto.LaneLarge:
			// A large message may wait for an ordinary lane, so progress there counts too.
			b.large = queue.NewLarge(n.cfg.LargeBufferMax, n.cfg.BufferMax, forward.AfterIdle(n.clock, n.cfg.BackpressureTimeout, b.progress))
			b.lanes[k] = b.large
		case proto.LaneProbe:
		default:
			timeout := forward.AfterIdle(n.clock, n.cfg.BackpressureTimeout, b.moved[k].Load)
			b.lanes[k] = queue.NewLane(lane, n.cfg.BufferMax/n.limits.Lanes, &b.flow, timeout)
		}
	}
	b.known.Store(&incarnations{})
}

// noteMoved records that data has been written or confirmed on lane, which shows that the peer is
// still reading.
func (b *sendQueues) noteMoved(lane proto.LaneID) {
	if lane.CarriesMessages() {
		b.moved[lane].Add(1)
		b.node.departed.Add(1)
	}
}

// progress returns a counter that keeps growing while the peer reads user messages.
func (b *sendQueues) progress() (n uint64) {
	for k := range b.lanes {
		if proto.LaneID(k).CarriesMessages() {
			n += b.moved[k].Load()
		}
	}
	return n
}

// closeLane detaches the send queue of lane from its connection, and reports whether the queue
// needs a new connection.
func (b *sendQueues) closeLane(lane proto.LaneID) bool {
	waiting, dropped := b.lanes[lane].Close()
	b.dropFrames(dropped, actor.DropBackpressure, nil)
	return waiting
}

// end closes all send queues permanently, and reports the queued messages as dead letters.
func (b *sendQueues) end() {
	for _, l := range b.lanes {
		if l != nil {
			b.dropFrames(l.End(), actor.DropUnreachable, errClosing)
		}
	}
}

// dropsAtOnce is how many dropped frames are decoded together.
const dropsAtOnce = 256

// dropFrames reports message frames that were never sent as dead letters.
func (b *sendQueues) dropFrames(frames [][]byte, reason actor.DropReason, cause error) {
	// An asker would otherwise treat these reasons as in doubt.
	if reason == actor.DropQuarantined || reason == actor.DropUnreachable {
		cause = asks.MarkUnsent(cause)
	}
	var envelopes []proto.Envelope
	for some := range slices.Chunk(frames, dropsAtOnce) {
		envelopes = envelopes[:0]
		for _, f := range some {
			// Can't fail, because this node encoded the frame.
			if e, err := proto.ReadEnvelope(f[1:]); err == nil {
				b.instruments.drop(reason)
				envelopes = append(envelopes, e)
			}
		}
		b.node.deadLetters(b.node.scope, b.addr, envelopes, b.node.self, reason, cause)
	}
}

// sendInParts handles frames that were queued on lane, but exceed the size limit that the handshake
// with peer has revealed. It moves them to the queue for large messages if possible, and drops them
// otherwise. It reports whether the caller must request a connection for large messages.
func (b *sendQueues) sendInParts(peer proto.Identity, lane proto.LaneID, frames [][]byte) (demand bool) {
	for _, f := range frames {
		reason, cause := actor.DropTooLarge, error(tooLarge{size: len(f), most: peer.FrameMax, node: b.addr})
		if lane.Stream() == proto.StreamOrdinary && proto.Kind(f[0]) == proto.KindMessage && len(f) <= peer.Capabilities.LargeMax {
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

// withLength returns a copy of frame with the length prefix restored. Queues return frames without
// that prefix.
func withLength(frame []byte) []byte {
	return proto.EndFrame(append(make([]byte, proto.HeaderSize, proto.HeaderSize+len(frame)), frame...), 0)
}

func (b *sendQueues) traffic() Traffic {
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

// takeTraffic returns the peer's traffic counters, and resets them.
func (b *sendQueues) takeTraffic() Traffic {
	t := b.instruments.take()
	sent := b.put()
	t.Sent = sent - b.countedSent.Swap(sent)
	return t
}

// put returns the total number of messages ever added to the peer's send queues.
func (b *sendQueues) put() (n uint64) {
	for _, l := range b.lanes {
		if l != nil {
			n += l.Position()
		}
	}
	return n
}

// tooLarge is the error for a message that exceeds the size limit for a peer.
type tooLarge struct {
	size, most int // size of the message and the limit, in bytes
	node       string
	control    bool // set for a control message, which can't be sent in parts
}

func (e tooLarge) Error() string {
	fix := "raise Config.LargeMax on both nodes, or send it in pieces"
	if e.control {
		fix = "raise Config.FrameMax on both nodes, or don't send it as a control message"
	}
	return fmt.Sprintf("%d bytes, and at most %d go to %s: %s", e.size, e.most, e.node, fix)
}

// hasWaitingMessages reports whether any ordinary or large messages are queued for the peer.
func (b *sendQueues) hasWaitingMessages() bool {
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
