package admission

import (
	"errors"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

type (
	// Application asks a member to admit the sender.
	Application struct {
		Join membership.Join
		// Reached has the UIDs of the nodes that have recently answered the sender's probes.
		Reached []uint64
	}
	// Roster answers an application that lacks a member.
	Roster struct {
		From membership.Node
		// Members are the nodes that the applicant must reach. The first of them that has a gate admits.
		Members []membership.Node
		// Applicants may be members by the time of the next application. Probing them in advance
		// saves a round for each of them when many nodes start together.
		Applicants []membership.Node
	}
	// ProbeAck answers a probe, and shows that the sender has a gate.
	ProbeAck struct{ From membership.Node }
	// Inquiry asks a member to probe Subject.
	Inquiry struct{ From, Subject membership.Node }
	// Witness answers an inquiry: Subject has answered the sender's probe.
	Witness struct{ From, Subject membership.Node }
)

// Register registers all messages with reg, under their names on the wire.
func Register(reg *codec.Registry) error {
	size := codec.MaxSize(4 << 20) // thousands of members
	return errors.Join(
		codec.Register[Application](reg, "troupe.cluster.Application.v1", codec.PermissionMember, codec.Control, size),
		codec.Register[Roster](reg, "troupe.cluster.Roster.v1", codec.PermissionMember, codec.Control, size),
		codec.Register[ProbeAck](reg, "troupe.cluster.ProbeAck.v1", codec.PermissionMember, codec.Control),
		codec.Register[Inquiry](reg, "troupe.cluster.Inquiry.v1", codec.PermissionMember, codec.Control),
		codec.Register[Witness](reg, "troupe.cluster.Witness.v1", codec.PermissionMember, codec.Control),
	)
}

// AppendWire appends the wire form.
func (m Application) AppendWire(scope codec.Scope, b []byte) ([]byte, error) {
	join, err := m.Join.AppendWire(scope, nil)
	b = wire.AppendUvarint(wire.AppendBytes(b, join), uint64(len(m.Reached)))
	for _, uid := range m.Reached {
		b = wire.AppendUint64(b, uid)
	}
	return b, err
}

// DecodeWire reads the wire form.
func (m *Application) DecodeWire(scope codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Application{}
	join := r.Bytes()
	for range r.Count(8) {
		m.Reached = append(m.Reached, r.Uint64())
	}
	if err := r.Err(); err != nil {
		return err
	}
	return m.Join.DecodeWire(scope, join)
}

// AppendWire appends the wire form.
func (m Roster) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendNodes(appendNodes(appendNode(b, m.From), m.Members), m.Applicants), nil
}

// DecodeWire reads the wire form.
func (m *Roster) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Roster{From: readNode(r), Members: readNodes(r), Applicants: readNodes(r)}
	return r.Err()
}

// AppendWire appends the wire form.
func (m ProbeAck) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendNode(b, m.From), nil
}

// DecodeWire reads the wire form.
func (m *ProbeAck) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.From = readNode(r)
	return r.Err()
}

// AppendWire appends the wire form.
func (m Inquiry) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendNode(appendNode(b, m.From), m.Subject), nil
}

// DecodeWire reads the wire form.
func (m *Inquiry) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Inquiry{From: readNode(r), Subject: readNode(r)}
	return r.Err()
}

// AppendWire appends the wire form, which is that of an [Inquiry].
func (m Witness) AppendWire(scope codec.Scope, b []byte) ([]byte, error) {
	return Inquiry(m).AppendWire(scope, b)
}

// DecodeWire reads the wire form.
func (m *Witness) DecodeWire(scope codec.Scope, b []byte) error {
	return (*Inquiry)(m).DecodeWire(scope, b)
}

func appendNode(b []byte, n membership.Node) []byte { return wire.AppendBytes(b, n.Append(nil)) }

func readNode(r *wire.Reader) membership.Node {
	n, _, err := membership.DecodeNode(r.Bytes())
	if err != nil && r.Err() == nil {
		r.Fail("node: %v", err)
	}
	return n
}

func appendNodes(b []byte, nodes []membership.Node) []byte {
	b = wire.AppendUvarint(b, uint64(len(nodes)))
	for _, n := range nodes {
		b = appendNode(b, n)
	}
	return b
}

func readNodes(r *wire.Reader) (nodes []membership.Node) {
	const nodeSizeMin = 8 // the UID
	for range r.Count(nodeSizeMin) {
		nodes = append(nodes, readNode(r))
	}
	return nodes
}
