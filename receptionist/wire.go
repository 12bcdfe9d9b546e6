package receptionist

import (
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// relay is a message that was published on another node, for the subscribers on this node.
// Key is an encoded key, or its text if one of the two nodes is a legacy node.
type relay struct {
	Key string
	Msg any
}

// registration registers or deregisters an actor on its own node. Key is as in [relay].
type registration struct {
	Key      string
	Ref      actor.PID
	Register bool
}

// pin asks a node to treat the node with the UID as a subscriber of the encoded Key, whatever the
// distributed data says. The answer is a bool. Without Hold it ends that, and has no answer.
type pin struct {
	UID  uint64
	Key  string
	Hold bool
}

const maxRelay = 64 << 20

func registerTypes(reg *codec.Registry) error {
	err := errors.Join(
		codec.Register[relay](reg, "troupe.receptionist.Relay.v1", codec.PermissionMember, codec.MaxSize(maxRelay)),
		codec.Register[registration](reg, "troupe.receptionist.Entering.v1", codec.PermissionMember),
		codec.Register[pin](reg, "troupe.receptionist.Pin.v1", codec.PermissionMember),
	)
	if err != nil {
		return fmt.Errorf("register the messages of the receptionist: %w", err)
	}
	return nil
}

func (m relay) AppendWire(s codec.Scope, b []byte) ([]byte, error) {
	return s.Registry.Append(s, wire.AppendString(b, m.Key), m.Msg)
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
