package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/internal/wire"
)

// Version is the version of the protocol. A client says it in its Hello. Gateways answer
// versions that they don't know with Refused. In all versions a Hello begins with its kind and
// this number.
const Version = 1

// Sizes in bytes. They are part of the protocol: both ends rely on them.
const (
	MessageMax = 1 << 20               // an encoded message
	FrameMax   = MessageMax + HelloMax // any frame
	HelloMax   = 4 << 10               // the first frame, which anybody may have sent
	// WindowMax is how many bytes of told messages a client sends ahead of the acknowledgements before Tell waits.
	WindowMax = 2 << 20
	ActorMax  = 1 << 10 // the location of an actor of the client
)

// Kind says what a frame is about. A receiver ignores kinds that it doesn't know.
type Kind byte

// The kinds of frames, with the fields that they use. Ping and Refused travel in both
// directions.
const (
	Hello       Kind = iota + 1 // from the client: Number is the version, Within the time between pings, Actor its own location, Text its release of Troupe
	Welcome                     // from the gateway
	Tell                        // from the client: Target, Body, Text is the trace, and Actor the sender if there is one
	Ask                         // from the client: Number, Target, Within, Body, Text is the trace
	Answer                      // from the gateway: the Number of the ask, Body
	Deliver                     // from the gateway: Body is for the client's Actor, which has subscribed to Target or was sent to; Text is the location of the sender
	Subscribe                   // from the client: its Actor gets what is published to Target
	Unsubscribe                 // from the client: Target, Actor
	Gateways                    // from the gateway: Text has the addresses of all gateways, separated by commas
	Goodbye                     // from the gateway: it stops soon, and only finishes what it was asked
	Refused                     // from the gateway: Text says why it didn't accept something for Target; Number is its version if the Hello had another
	Ping                        // a heartbeat; from the client, Number grows while it reads, and is 0 in release 0.3
	Watch                       // from the client: it wants to know when the actor at Target ends; it chooses the Number
	Unwatch                     // from the client: the Number of the Watch
	Ended                       // from the gateway: the Number of the Watch; there is no such actor any more
	Ack                         // from the gateway: it has handled all frames before an AckRequest; Number is how many Tells it has refused since the last Ack, Text why it refused the last
	Metadata                    // from the client: Text is the metadata of the next Tell or Ask
	Cancel                      // from the client: the asker with the Number has given up
	Forwarded                   // from the client: a handler has forwarded the request of the Ask with the Number, which follows
	Failed                      // from the gateway: a handler of the Ask with the Number has failed, and the ask stays open; Text is the cause
)

// AckRequest returns the frame that asks a gateway to acknowledge the frames before it. It is an Ask
// with the number 0 and no target, so a gateway that doesn't know Ack refuses it with an Answer of
// the number 0, which proves the same.
func AckRequest() Frame { return Frame{Kind: Ask} }

// IsAckRequest reports whether f is an [AckRequest].
func (f Frame) IsAckRequest() bool { return f.Kind == Ask && f.Number == 0 && f.Target == Target{} }

// TargetKind says what a Target names.
type TargetKind byte

// The kinds of targets.
const (
	Actor TargetKind = iota + 1
	Singleton
	Entity
	Service
	Publication
	Subscription
	Ref // something that a message to the client referred to: Name is its location in bytes
)

// Target is something in the cluster that clients may reach.
type Target struct {
	Kind TargetKind
	Name string
	ID   string // of an entity; otherwise empty
}

// String describes the target in logs and errors.
func (t Target) String() string {
	if at, ok := t.Location(); ok {
		return fmt.Sprintf("ref %.200q", at.String())
	}
	kind := "target"
	if t.Kind > 0 && t.Kind <= Subscription {
		kind = [...]string{"actor", "singleton", "entity", "service", "topic", "subscription to"}[t.Kind-1]
	}
	if t.ID != "" {
		return fmt.Sprintf("%s %.100q %.100q", kind, t.Name, t.ID)
	}
	return fmt.Sprintf("%s %.100q", kind, t.Name)
}

// Frame is one message of the protocol. All kinds have the same form; a field that a kind
// doesn't use takes one byte.
type Frame struct {
	Kind   Kind
	Number uint64
	Within time.Duration
	Target Target
	Actor  []byte // an actor.Location of the client; gateways never look inside
	Text   string
	Body   []byte // a message as codec.Registry.Append writes it
}

// Append appends the frame to b.
func (f Frame) Append(b []byte) []byte {
	const numbers = 40 // bytes of the numbers and lengths, at most
	b = slices.Grow(b, numbers+len(f.Target.Name)+len(f.Target.ID)+len(f.Actor)+len(f.Text)+len(f.Body))
	b = wire.AppendUvarint(append(b, byte(f.Kind)), f.Number)
	b = wire.AppendDuration(b, f.Within)
	b = wire.AppendString(append(b, byte(f.Target.Kind)), f.Target.Name)
	b = wire.AppendString(b, f.Target.ID)
	b = wire.AppendBytes(b, f.Actor)
	b = wire.AppendString(b, f.Text)
	return append(b, f.Body...)
}

// Decode returns the frame that b holds.
func Decode(b []byte) (Frame, error) {
	r := wire.NewReader(b)
	f := Frame{Kind: Kind(r.Byte()), Number: r.Uvarint(), Within: r.Duration()}
	f.Target = Target{Kind: TargetKind(r.Byte()), Name: r.String(), ID: r.String()}
	f.Actor, f.Text, f.Body = r.Bytes(), r.String(), r.Rest()
	if r.Err() == nil && len(f.Actor) > ActorMax {
		r.Fail("the location of an actor has %d bytes, more than %d", len(f.Actor), ActorMax)
	}
	return f, r.Err()
}
