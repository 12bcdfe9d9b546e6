package gossip

import (
	"errors"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// Message is a network message of the membership protocol. Cores exchange the types in this file,
// and [Delta], [Recent], [Invite] and [MetOtherCluster]; a [ZoneTable] sends [ZoneQuestion] and
// [ZoneAnswer]. Each message encodes itself. Decoding ignores bytes after the last field, so that a
// later release can append fields.
type Message interface {
	codec.Appender
	message()
}

type (
	// InitJoin asks a seed whether it is in a cluster.
	InitJoin struct {
		From    membership.Node
		Cluster string
		// First is true if the sender is the first seed, which forms a cluster if none exists.
		First    bool
		Settings []membership.Setting // the sender's settings, sorted by key
	}
	// InitJoinAck is the reply to [InitJoin] from a node that is in a cluster.
	InitJoinAck struct {
		From    membership.Node
		Cluster string
		// Clash describes a conflict between the settings of the joining node and the cluster. It
		// is empty if the sender has found none.
		Clash    string
		Settings []membership.Setting // the sender's settings, sorted by key
	}
	// InitJoinNack is the reply to [InitJoin] from a node that isn't in a cluster.
	InitJoinNack struct {
		From membership.Node
		// First is true if the sender considers itself the first seed.
		First bool
	}
	// Join asks a member to admit the sender.
	Join struct {
		From    membership.Node
		Cluster string
		Roles   []string // the joining node's roles, sorted
		// AppVersion is the version of the application, see [membership.CompareVersions].
		AppVersion string
	}
	// Welcome tells a joining node that it has been admitted, and carries the cluster's state.
	Welcome struct {
		From, To membership.Node
		State    State
		// Age is the time since the cluster was formed; 0 if the sender doesn't know it.
		Age time.Duration
	}
	// Gossip carries the sender's whole membership state, whereas a [Delta] carries only changes.
	Gossip struct {
		From, To membership.Node
		State    State
	}
	// Digest lets a member check cheaply whether it has the same state as the sender. Value is the
	// hash of the state, and SeenBy is the hash of the set of members that have seen it. If either
	// differs, the receiver answers with [Delta], [Recent] or [Seen].
	Digest struct {
		From, To membership.Node
		Created  int64
		Value    uint64
		SeenBy   uint64
	}
	// Seen acknowledges that the sender has seen the state whose digest is Value.
	Seen struct {
		From, To membership.Node
		Created  int64
		Value    uint64
		// By is a bitmap of all members that are known to have seen the state, in member order. It
		// may be empty.
		By []byte
	}
	// ExitingConfirmed reports that the sender has finished exiting and can be removed.
	ExitingConfirmed struct {
		From, To membership.Node
		Created  int64
	}
	// Farewell tells the receiver that it has been removed from the cluster.
	Farewell struct {
		From, To membership.Node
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
	size := codec.MaxSize(4 << 20) // large enough for a state with thousands of members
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

func appendSettings(b []byte, settings []membership.Setting) []byte {
	b = wire.AppendUvarint(b, uint64(len(settings)))
	for _, s := range settings {
		b = wire.AppendString(wire.AppendString(b, s.Key), s.Value)
	}
	return b
}

func readSettings(r *wire.Reader) []membership.Setting {
	n := r.Count(2)
	if n > maxSettings {
		r.Fail("%d settings, at most %d are allowed", n, maxSettings)
	}
	var out []membership.Setting
	for range n {
		s := membership.Setting{Key: r.String(), Value: r.String()}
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
func appendHeader(b []byte, from, to membership.Node, created int64) []byte {
	return wire.AppendUint64(to.Append(from.Append(b)), uint64(created))
}

func readHeader(r *wire.Reader) (from, to membership.Node, created int64) {
	return readNode(r), readNode(r), int64(r.Uint64())
}

func readName(r *wire.Reader) string {
	name := r.String()
	if r.Err() == nil && (name == "" || len(name) > nameMax) {
		r.Fail("cluster name of %d bytes", len(name))
	}
	return name
}
