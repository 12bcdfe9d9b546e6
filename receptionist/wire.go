package receptionist

import (
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/messaging/outgoing"
	"github.com/troupe-go/troupe/internal/wire"
)

// relay carries a publication to another node, which passes it to its local subscribers. Key is the
// topic in the form of directory.Key.Encode.
type relay struct {
	Key string
	Msg any
	// encoded is the publisher's encoding of Msg, or nil if Msg has yet to be encoded.
	encoded []byte
}

// registration asks the node of the actor Ref to register or deregister it. Key is in the form of
// directory.Key.Encode; releases 0.6 and 0.7 may also send that of Key.Text.
type registration struct {
	Key      string
	Ref      actor.PID
	Register bool
}

// pin, with Hold set, asks the receiver to treat the node UID as a subscriber of the encoded Key,
// regardless of the distributed data. The reply is a bool that reports whether it does. With Hold
// false, the message cancels that request, and has no reply.
type pin struct {
	UID  uint64
	Key  string
	Hold bool
}

func registerTypes(reg *codec.Registry) error {
	err := errors.Join(
		codec.Register[relay](reg, "troupe.receptionist.Relay.v1", codec.PermissionMember, codec.MaxSize(outgoing.EnvelopeMax)),
		codec.Register[registration](reg, "troupe.receptionist.Entering.v1", codec.PermissionMember),
		codec.Register[pin](reg, "troupe.receptionist.Pin.v1", codec.PermissionMember),
	)
	if err != nil {
		return fmt.Errorf("register the messages of the receptionist: %w", err)
	}
	return nil
}

func (m relay) AppendWire(s codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendString(b, m.Key)
	if m.encoded != nil {
		return append(b, m.encoded...), nil
	}
	return s.Registry.Append(s, b, m.Msg)
}

func (m *relay) DecodeWire(s codec.Scope, b []byte) (err error) {
	r := wire.NewReader(b)
	m.Key = r.String()
	if r.Err() != nil {
		return r.Err()
	}
	var rest []byte
	if m.Msg, rest, err = s.Registry.Read(s, b[len(b)-r.Len():]); err == nil && len(rest) > 0 {
		err = fmt.Errorf("%w: %d bytes after a published message", codec.ErrMalformed, len(rest))
	}
	return err
}

func (m registration) AppendWire(s codec.Scope, b []byte) ([]byte, error) {
	return m.Ref.AppendWire(s, wire.AppendString(wire.AppendBool(b, m.Register), m.Key))
}

func (m *registration) DecodeWire(s codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Register, m.Key = r.Bool(), r.String()
	if r.Err() != nil {
		return r.Err()
	}
	return m.Ref.DecodeWire(s, r.Rest())
}
