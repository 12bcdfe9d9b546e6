package remote

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/internal/queue"
)

// draft holds the routing and encoding decisions for one outgoing message, while link.Send prepares
// its frame.
type draft struct {
	typ    *codec.Type
	sender uint64 // serial number of the sending local actor; otherwise 0
	ask    uint64 // number of the local ask that sends the message, or 0
	from   actor.Location
	// answer is set for a message from an actor to an ask. The frame omits the sender, because an
	// ask accepts its answer from any sender.
	answer    bool
	kind      proto.LaneID
	lane      *queue.Lane
	form      *proto.Form
	header    *queue.Header // cached frame header for the message, or nil
	carried   wire.Carried
	timeout   time.Duration // time left until the ask times out; 0 if not an ask
	forwarded bool          // set if an actor has already handled the ask's request
	// order is the actor path whose earlier messages this message must not overtake. It is normally
	// the receiver's path.
	order string
}

// receiver returns the ordering key of msg: the actor path and, for a message to an entity or the
// like, the key of that receiver. Messages with equal ordering keys arrive in order.
func (d *draft) receiver(msg any) queue.Receiver {
	if m, ok := msg.(wire.Addressed); ok {
		return queue.Receiver{Path: d.order, Key: string(m.ReceiverKey())}
	}
	return queue.Receiver{Path: d.order}
}

// nameSender stores the sender's location in d, if the frame needs it. An ask is identified by its
// number instead, and an answer has no sender.
func (d *draft) nameSender(from actor.PID) {
	if d.ask == 0 && !d.answer {
		d.from = from.Location()
	}
}

// destination is the remote actor that a link sends to, together with the cached frame headers of
// recent messages.
type destination struct {
	to actor.Location
	// ask is set if the destination is the reply ref of a remote ask, and only one connection
	// carries ordinary messages. All answers to the peer can then share one cached frame header.
	ask bool

	headers    queue.HeaderCache
	askHeaders queue.HeaderCache  // cached frame header for requests sent by local asks
	answers    *queue.HeaderCache // header cache shared by all answers to the peer's asks
}

// cache returns the header cache to use for a message to this destination. ask is true if the
// message's sender is an ask.
func (r *destination) cache(ask bool) *queue.HeaderCache {
	switch {
	case r.ask:
		return r.answers
	case ask:
		return &r.askHeaders
	}
	return &r.headers
}

// appendHeader appends the part of d's frame that precedes the body, and caches that header if it
// is likely to be reused. self is the identity of this node.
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

// recurs reports whether later messages may have the same frame header as d, so that the header can
// be cached.
func (r *destination) recurs(d *draft) bool {
	switch {
	case d.lane == nil:
		return false
	case d.ask != 0:
		return !r.ask
	}
	return d.sender != 0 || d.from.Path == ""
}

// headerOf creates a cacheable header from the message d and its encoded header bytes b.
func (r *destination) headerOf(self *proto.Identity, d *draft, b []byte) *queue.Header {
	switch {
	case r.ask:
		return queue.NewAnswerHeader(d.lane, d.form, d.typ, d.sender, *self, d.from)
	case d.ask != 0:
		return queue.NewAskHeader(d.lane, d.form, d.typ, r.to)
	}
	return queue.NewHeader(d.lane, d.form, d.typ, d.sender, b)
}
