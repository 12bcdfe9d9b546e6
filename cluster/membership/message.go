package membership

import (
	"errors"
	"time"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// Message is what cores send each other. It is one of the types in this file, or [Delta],
// [Recent], [Invite] or [MetOtherCluster]; a [ZoneTable] sends [ZoneQuestion] and
// [ZoneAnswer]. Messages are values and encode themselves. Decoding skips bytes after the last
// field, so that a later release can append fields.
type Message interface {
	codec.Appender
	message()
}

type (
	// InitJoin asks a seed whether it is in a cluster.
	InitJoin struct {
		From    Node
		Cluster string
		// First says that the sender is the first seed and would form the cluster.
		First    bool
		Settings []Setting // sorted by key
	}
	// InitJoinAck answers that the sender is in a cluster.
	InitJoinAck struct {
		From    Node
		Cluster string
		// Clash says why the joining node doesn't fit the cluster. It is empty if the
		// sender finds no reason.
		Clash    string
		Settings []Setting // of the sender, sorted by key
	}
	// InitJoinNack answers that the sender is in no cluster.
	InitJoinNack struct {
		From Node
		// First says that the sender considers itself the first seed.
		First bool
	}
	// Join asks a member to admit the sender.
	Join struct {
		From    Node
		Cluster string
		Roles   []string // sorted
		// AppVersion is the version of the application, see [CompareVersions].
		AppVersion string
	}
	// Welcome admits a node to the cluster.
	Welcome struct {
		From, To Node
		State    State
		// Age is the time since the cluster was formed; 0 if the sender doesn't know it.
		Age time.Duration
	}
	// Gossip carries the sender's whole state; see [Delta].
	Gossip struct {
		From, To Node
		State    State
	}
	// Digest asks whether both sides have the same state. It contains digests of the value
	// and of the seen table. A receiver with a different state answers with [Delta],
	// [Recent] or [Seen].
	Digest struct {
		From, To Node
		Created  int64
		Value    uint64
		SeenBy   uint64
	}
	// Seen says that the sender has seen the value with this digest.
	Seen struct {
		From, To Node
		Created  int64
		Value    uint64
		// By says who else has seen it, with one bit per member. It may be empty.
		By []byte
	}
	// ExitingConfirmed says that the sender has finished exiting and can be removed.
	ExitingConfirmed struct {
		From, To Node
		Created  int64
	}
	// Farewell says that the receiver is no longer a member.
	Farewell struct {
		From, To Node
		Created  int64
	}
)

func (InitJoin) message()         {}
func (InitJoinAck) message()      {}
func (InitJoinNack) message()     {}
func (Join) message()             {}
func (Welcome) message()          {}
func (Gossip) message()           {}
func (Digest) message()           {}
func (Seen) message()             {}
func (ExitingConfirmed) message() {}
func (Farewell) message()         {}

// maxConflict is the maximum length of InitJoinAck.Clash in bytes.
const maxConflict = 4 * maxSettingSize

// Register registers all messages with reg, under their names on the wire.
func Register(reg *codec.Registry) error {
	size := codec.MaxSize(4 << 20) // a state of thousands of members
	return errors.Join(
		codec.Register[InitJoin](reg, "troupe.membership.InitJoin.v1", codec.PermissionMember, codec.Control),
		codec.Register[InitJoinAck](reg, "troupe.membership.InitJoinAck.v1", codec.PermissionMember, codec.Control),
		codec.Register[InitJoinNack](reg, "troupe.membership.InitJoinNack.v1", codec.PermissionMember, codec.Control),
		codec.Register[Join](reg, "troupe.membership.Join.v1", codec.PermissionMember, codec.Control),
		codec.Register[Welcome](reg, "troupe.membership.Welcome.v1", codec.PermissionMember, codec.Control, size),
		codec.Register[Gossip](reg, "troupe.membership.Gossip.v1", codec.PermissionMember, codec.Control, size),
		codec.Register[Delta](reg, "troupe.membership.Delta.v1", codec.PermissionMember, codec.Control, size),
		codec.Register[Recent](reg, "troupe.membership.Recent.v1", codec.PermissionMember, codec.Control),
		codec.Register[Digest](reg, "troupe.membership.Digest.v1", codec.PermissionMember, codec.Control),
		codec.Register[Seen](reg, "troupe.membership.Seen.v1", codec.PermissionMember, codec.Control),
		codec.Register[ExitingConfirmed](reg, "troupe.membership.ExitingConfirmed.v1", codec.PermissionMember, codec.Control),
		codec.Register[Farewell](reg, "troupe.membership.Farewell.v1", codec.PermissionMember, codec.Control),
		codec.Register[Invite](reg, "troupe.membership.Invite.v1", codec.PermissionMember, codec.Control),
		codec.Register[MetOtherCluster](reg, "troupe.membership.MetOtherCluster.v1", codec.PermissionMember, codec.Control),
	)
}

// AppendWire appends the wire form.
func (m InitJoin) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendString(m.From.Append(b), m.Cluster)
	return appendSettings(wire.AppendBool(b, m.First), m.Settings), nil
}

// DecodeWire reads the wire form.
func (m *InitJoin) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = InitJoin{From: readNode(r), Cluster: readName(r), First: r.Bool(), Settings: readSettings(r)}
	return r.Err()
}

func appendSettings(b []byte, settings []Setting) []byte {
	b = wire.AppendUvarint(b, uint64(len(settings)))
	for _, s := range settings {
		b = wire.AppendString(wire.AppendString(b, s.Key), s.Value)
	}
	return b
}

func readSettings(r *wire.Reader) []Setting {
	n := r.Count(2)
	if n > maxSettings {
		r.Fail("%d settings, at most %d are allowed", n, maxSettings)
	}
	var out []Setting
	for range n {
		s := Setting{Key: r.String(), Value: r.String()}
		if r.Err() != nil {
			return nil
		}
		if s.Key == "" || len(s.Key)+len(s.Value) > maxSettingSize ||
			len(out) > 0 && compareSettings(out[len(out)-1], s) >= 0 {
			r.Fail("setting of %d bytes, or out of order", len(s.Key)+len(s.Value))
			return nil
		}
		out = append(out, s)
	}
	return out
}

// AppendWire appends the wire form.
func (m InitJoinAck) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendString(m.From.Append(b), m.Cluster)
	b = wire.AppendString(b, m.Clash[:min(len(m.Clash), maxConflict)])
	return appendSettings(b, m.Settings), nil
}

// DecodeWire reads the wire form.
func (m *InitJoinAck) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = InitJoinAck{From: readNode(r), Cluster: readName(r), Clash: r.String(), Settings: readSettings(r)}
	if len(m.Clash) > maxConflict {
		r.Fail("explanation of %d bytes", len(m.Clash))
	}
	return r.Err()
}

// AppendWire appends the wire form.
func (m InitJoinNack) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendBool(m.From.Append(b), m.First), nil
}

// DecodeWire reads the wire form.
func (m *InitJoinNack) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = InitJoinNack{From: readNode(r), First: r.Bool()}
	return r.Err()
}

// AppendWire appends the wire form.
func (m Join) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = appendStrings(wire.AppendString(m.From.Append(b), m.Cluster), m.Roles)
	return wire.AppendString(b, m.AppVersion), nil
}

// DecodeWire reads the wire form.
func (m *Join) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Join{From: readNode(r), Cluster: readName(r), Roles: readStrings(r, maxRoles, maxRoleSize), AppVersion: readVersion(r)}
	return r.Err()
}

// AppendWire appends the wire form.
func (m Welcome) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendAge(appendState(m.To.Append(m.From.Append(b)), m.State, true), m.Age), nil
}

// DecodeWire reads the wire form.
func (m *Welcome) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Welcome{From: readNode(r), To: readNode(r), State: readState(r), Age: readAge(r)}
	return r.Err()
}

// AppendWire appends the wire form.
func (m Gossip) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendState(m.To.Append(m.From.Append(b)), m.State, true), nil
}

// DecodeWire reads the wire form.
func (m *Gossip) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Gossip{From: readNode(r), To: readNode(r), State: readState(r)}
	return r.Err()
}

// AppendWire appends the wire form.
func (m Digest) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = appendHeader(b, m.From, m.To, m.Created)
	return wire.AppendUint64(wire.AppendUint64(b, m.Value), m.SeenBy), nil
}

// DecodeWire reads the wire form.
func (m *Digest) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Digest{}
	m.From, m.To, m.Created = readHeader(r)
	m.Value, m.SeenBy = r.Uint64(), r.Uint64()
	return r.Err()
}

// AppendWire appends the wire form.
func (m Seen) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUint64(appendHeader(b, m.From, m.To, m.Created), m.Value)
	return wire.AppendBytes(b, m.By), nil
}

// DecodeWire reads the wire form.
func (m *Seen) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	*m = Seen{}
	m.From, m.To, m.Created = readHeader(r)
	m.Value, m.By = r.Uint64(), readBits(r)
	return r.Err()
}

// AppendWire appends the wire form.
func (m ExitingConfirmed) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendHeader(b, m.From, m.To, m.Created), nil
}

// DecodeWire reads the wire form.
func (m *ExitingConfirmed) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.From, m.To, m.Created = readHeader(r)
	return r.Err()
}

// AppendWire appends the wire form.
func (m Farewell) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendHeader(b, m.From, m.To, m.Created), nil
}

// DecodeWire reads the wire form.
func (m *Farewell) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.From, m.To, m.Created = readHeader(r)
	return r.Err()
}

// appendHeader appends the common start of all messages between members.
func appendHeader(b []byte, from, to Node, created int64) []byte {
	return wire.AppendUint64(to.Append(from.Append(b)), uint64(created))
}

func readHeader(r *wire.Reader) (from, to Node, created int64) {
	return readNode(r), readNode(r), int64(r.Uint64())
}

func readName(r *wire.Reader) string {
	name := r.String()
	if r.Err() == nil && (name == "" || len(name) > nameMax) {
		r.Fail("cluster name of %d bytes", len(name))
	}
	return name
}
