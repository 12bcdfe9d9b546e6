package remote

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/internal/queue"
)

// draft is a message that is about to be queued.
type draft struct {
	typ       *codec.Type
	sender    uint64 // serial number; 0: none, or not an actor of this node
	ask       uint64 // number of the ask that sends it; 0: none
	from      actor.Location
	answer    bool // from an actor to an ask, which takes it from anybody: it names no sender
	kind      proto.LaneID
	lane      *queue.Lane
	form      *proto.Form
	header    *queue.Header // nil: not cached
	carried   wire.Carried
	timeout   time.Duration // how much longer the sender waits for an answer; 0: it is no ask
	forwarded bool          // an actor has handled the request of the ask
	order     string        // the path whose earlier messages it follows
}

// receiver returns the unit within which msg keeps its order.
func (d *draft) receiver(msg any) queue.Receiver {
	if m, ok := msg.(wire.Addressed); ok {
		return queue.Receiver{Path: d.order, Key: string(m.ReceiverKey())}
	}
	return queue.Receiver{Path: d.order}
}

// nameSender looks up the location of the sender. Asks are known by their number.
func (d *draft) nameSender(from actor.PID) {
	if d.ask == 0 && !d.answer {
		d.from = from.Location()
	}
}

// destination is where the messages of a link go, with the headers of the last messages.
type destination struct {
	to  actor.Location
	ask bool // the destination is an ask, and there is one lane, so all answers share their headers

	headers    queue.HeaderCache
	askHeaders queue.HeaderCache  // of messages that asks send
	answers    *queue.HeaderCache // to asks of the peer
}

// cache returns the cache for the headers of messages from asks, or from other senders.
func (r *destination) cache(ask bool) *queue.HeaderCache {
	switch {
	case r.ask:
		return r.answers
	case ask:
		return &r.askHeaders
	}
	return &r.headers
}

// appendHeader appends a frame up to its body, and caches the header if that is worth it.
// The sender lives on self.
func (r *destination) appendHeader(b []byte, self *proto.Identity, d *draft) []byte {
	switch h := d.header; {
	case h == nil:
	case r.ask:
		return h.AppendAnswer(b, r.to)
	case d.ask != 0:
		return h.AppendAsk(b, d.ask)
	default:
		return h.Append(b)
	}
	start := len(b)
	b = proto.AppendMessage(b, *self, d.form, r.to, d.from, d.ask, d.typ.Name())
	if cache := r.cache(d.ask != 0); r.recurs(d) && cache.Missed() {
		cache.Store(r.headerOf(self, d, b[start:]))
	}
	return b
}

// recurs reports whether other messages may have the same header.
func (r *destination) recurs(d *draft) bool {
	switch {
	case d.lane == nil:
		return false
	case d.ask != 0:
		return !r.ask
	}
	return d.sender != 0 || d.from.Path == ""
}

// headerOf returns the header of messages like d, whose frame starts with b.
func (r *destination) headerOf(self *proto.Identity, d *draft, b []byte) *queue.Header {
	switch {
	case r.ask:
		return queue.NewAnswerHeader(d.lane, d.form, d.typ, d.sender, *self, d.from)
	case d.ask != 0:
		return queue.NewAskHeader(d.lane, d.form, d.typ, r.to)
	}
	return queue.NewHeader(d.lane, d.form, d.typ, d.sender, b)
}
