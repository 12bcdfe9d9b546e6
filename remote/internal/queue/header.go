package queue

import (
	"reflect"
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// Header is the pre-encoded start of a message frame, up to the body, for one combination of
// message type, sender and receiver. If the sender or receiver is an ask, that field is left out
// and filled in for each message, so that many asks can share one header.
type Header struct {
	Lane *Lane
	Form *proto.Form
	Type *codec.Type

	goType reflect.Type
	// sender is the serial number of the sending actor. It is 0 if the message has no sender, or if
	// the sender is an ask.
	sender uint64
	// flags holds the frame's flag bits that specify how the sender and the type name are encoded.
	// It is only set in headers for answers to asks.
	flags byte
	// head is the encoded frame header. For a request sent by an ask, it is only the part before
	// the sender field. It is empty for answers to asks.
	head []byte
	// tail is the pre-encoded end of the header of a request or an answer. It is appended after the
	// field that identifies the ask, which differs for each message.
	tail []byte
}

// NewHeader returns a header that holds a copy of the encoded bytes b. It is for messages whose
// sender and receiver are both fixed.
func NewHeader(l *Lane, f *proto.Form, t *codec.Type, sender uint64, b []byte) *Header {
	h := headerFor(l, f, t, sender)
	h.head = slices.Clone(b)
	return h
}

// NewAskHeader returns the header shared by the requests of type t that local asks send to the
// actor to.
func NewAskHeader(l *Lane, f *proto.Form, t *codec.Type, to actor.Location) *Header {
	h := headerFor(l, f, t, 0)
	var target, name byte
	h.head, target = f.AppendTarget(append(proto.BeginFrame(nil, proto.KindMessage), 0), to)
	h.tail, name = f.AppendName(nil, t.Name())
	h.head[proto.HeaderSize+1] = target | proto.SenderHere | name
	return h
}

// NewAnswerHeader returns the header shared by the answers of type t that from sends to remote
// asks. self is the identity of this node.
func NewAnswerHeader(l *Lane, f *proto.Form, t *codec.Type, sender uint64, self proto.Identity, from actor.Location) *Header {
	h := headerFor(l, f, t, sender)
	h.tail, h.flags = f.AppendRest(nil, self, from, 0, t.Name())
	return h
}

func headerFor(l *Lane, f *proto.Form, t *codec.Type, sender uint64) *Header {
	return &Header{Lane: l, Form: f, Type: t, goType: t.GoType(), sender: sender}
}

// Append appends the header of a message from an actor, or without a sender.
func (h *Header) Append(b []byte) []byte { return append(b, h.head...) }

// AppendAsk appends the header of a message that an ask sends.
func (h *Header) AppendAsk(b []byte, ask uint64) []byte {
	return append(proto.AppendAsk(append(b, h.head...), ask), h.tail...)
}

// AppendAnswer appends the header of the answer to an ask.
func (h *Header) AppendAnswer(b []byte, ask actor.Location) []byte {
	start := len(b)
	b = proto.AppendTargetKey(proto.BeginFrame(b, proto.KindMessage), ask)
	b[start+proto.HeaderSize+1] |= h.flags
	return append(b, h.tail...)
}

// HeaderCache caches one encoded frame header, so that a series of similar messages doesn't encode
// it repeatedly. The zero value is ready to use, and safe for concurrent use.
type HeaderCache struct {
	last   atomic.Pointer[Header]
	misses atomic.Uint32
}

// cacheMisses is how many misses it takes to replace the cached header.
const cacheMisses = 8

// Find returns the cached header if it matches the type of msg, the sender's serial number, and the
// lane's current encoding options. Otherwise it returns nil.
func (c *HeaderCache) Find(sender uint64, msg any) *Header {
	h := c.last.Load()
	if h == nil || h.sender != sender || h.goType != reflect.TypeOf(msg) || h.Form != h.Lane.form.Load() {
		return nil
	}
	return h
}

// Missed counts a cache miss, and reports whether the caller should store its header. Only an
// occasional miss replaces a cached header, so that alternating headers don't keep evicting each
// other.
func (c *HeaderCache) Missed() bool {
	n := c.misses.Add(1)
	return n > 1 && (n%cacheMisses == 0 || c.last.Load() == nil)
}

// Store replaces the cached header.
func (c *HeaderCache) Store(h *Header) { c.last.Store(h) }
