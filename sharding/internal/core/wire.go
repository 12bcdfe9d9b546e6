package core

import (
	"fmt"
	"math"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// RegisterTypes registers the protocol's messages with reg. They use the control connection, except
// for [LastSent], which must not overtake user messages.
func RegisterTypes(reg *codec.Registry) error {
	for _, err := range []error{
		codec.Register[Register](reg, "troupe.sharding.Register.v1", codec.PermissionMember, codec.Control),
		codec.Register[GetHomes](reg, "troupe.sharding.GetHomes.v1", codec.PermissionMember, codec.Control),
		codec.Register[Started](reg, "troupe.sharding.Started.v1", codec.PermissionMember, codec.Control),
		codec.Register[Stopped](reg, "troupe.sharding.Stopped.v1", codec.PermissionMember, codec.Control),
		codec.Register[Held](reg, "troupe.sharding.Held.v1", codec.PermissionMember, codec.Control),
		codec.Register[Kept](reg, "troupe.sharding.Kept.v1", codec.PermissionMember, codec.Control),
		codec.Register[Refused](reg, "troupe.sharding.Refused.v1", codec.PermissionMember, codec.Control),
		codec.Register[Query](reg, "troupe.sharding.Query.v1", codec.PermissionMember, codec.Control),
		codec.Register[Registered](reg, "troupe.sharding.Registered.v1", codec.PermissionMember, codec.Control),
		codec.Register[Homes](reg, "troupe.sharding.Homes.v1", codec.PermissionMember, codec.Control),
		codec.Register[HostShard](reg, "troupe.sharding.Host.v1", codec.PermissionMember, codec.Control),
		codec.Register[BeginHandOff](reg, "troupe.sharding.BeginHandOff.v1", codec.PermissionMember, codec.Control),
		codec.Register[HandOff](reg, "troupe.sharding.HandOff.v1", codec.PermissionMember, codec.Control),
		codec.Register[LingerGroupsOver](reg, "troupe.sharding.RemnantsOver.v1", codec.PermissionMember, codec.Control),
		codec.Register[Released](reg, "troupe.sharding.Released.v1", codec.PermissionMember, codec.Control),
		codec.Register[Retired](reg, "troupe.sharding.Retired.v1", codec.PermissionMember, codec.Control),
		codec.Register[LastSent](reg, "troupe.sharding.LastSent.v1", codec.PermissionMember, codec.HighPriority),
	} {
		if err != nil {
			return fmt.Errorf("register the protocol of sharding: %w", err)
		}
	}
	return nil
}

// Minimum size of a list element in bytes. A count that can't fit into the remaining
// bytes is refused before anything is allocated.
const (
	minGrantBytes  = 1 + 10
	minHostedBytes = minGrantBytes + 1
	minHomeBytes   = 1 + 9 + 10
)

func appendNode(b []byte, n Node) []byte {
	return wire.AppendUint64(wire.AppendString(b, n.Addr), n.UID)
}

func readNode(r *wire.Reader) Node { return Node{Addr: r.String(), UID: r.Uint64()} }

func appendShard(b []byte, shard uint32) []byte { return wire.AppendUvarint(b, uint64(shard)) }

func readShard(r *wire.Reader) uint32 {
	v := r.Uvarint()
	if v > uint64(^uint32(0)) {
		r.Fail("shard %d", v)
	}
	return uint32(v)
}

func readEpoch(r *wire.Reader) (e actor.Epoch) {
	r.Part(e.Decode)
	return e
}

func appendGrant(b []byte, g Grant) []byte { return g.Epoch.Append(appendShard(b, g.Shard)) }

func readGrant(r *wire.Reader) Grant {
	return Grant{Shard: readShard(r), Epoch: readEpoch(r)}
}

func (h Header) append(b []byte) []byte {
	return wire.AppendUvarint(h.Term.Append(appendNode(b, h.From)), h.Seq)
}

func (h *Header) read(r *wire.Reader) {
	*h = Header{From: readNode(r), Term: readEpoch(r), Seq: r.Uvarint()}
}

// A message is encoded as its Header, followed by its fields in order. New fields must be added at
// the end, where older nodes ignore them.

// supportsLingering is a filler byte in every Register and Registered. Nobody uses its value, but
// release 0.11 reads the fields after it by position.
const supportsLingering = 1

// AppendWire appends Header, Shards, Proxy, Leaving, one list with LingerGroups (encoded as stopping
// shards) and Hosted, and then Draining, Session, Weight, supportsLingering and the remaining
// fields.
func (m Register) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendBool(wire.AppendBool(appendShard(m.Header.append(b), m.Shards), m.Proxy), m.Leaving)
	b = wire.AppendUvarint(b, uint64(len(m.LingerGroups)+len(m.Hosted)))
	for _, g := range m.LingerGroups {
		b = wire.AppendBool(appendGrant(b, g), true)
	}
	for _, h := range m.Hosted {
		b = wire.AppendBool(appendGrant(b, h.Grant), h.Stopping)
	}
	b = wire.AppendUvarint(wire.AppendBool(b, m.Draining), m.Session)
	b = append(wire.AppendUvarint(b, uint64(m.Weight)), supportsLingering)
	for _, flag := range []bool{m.NeverReady, m.Warming, m.Recovers} {
		b = wire.AppendBool(b, flag)
	}
	b = wire.AppendUvarint(b, uint64(len(m.LingerGroups)))
	b = appendShards(appendHomes(b, m.Awaits), m.Loads)
	b = wire.AppendUvarint(b, uint64(m.Entities))
	hasMore := m.Failover || len(m.Offers) > 0 // an optional field is omitted only if no other follows
	if m.Journal != "" || len(m.Busy) > 0 || hasMore {
		b = wire.AppendString(b, m.Journal)
	}
	if len(m.Busy) > 0 {
		b = appendShards(append(b, 1), m.Busy)
	} else if hasMore {
		b = append(b, 0)
	}
	if len(m.Offers) == 0 {
		return appendFlag(b, m.Failover), nil
	}
	b = wire.AppendUvarint(append(wire.AppendBool(b, m.Failover), 1), uint64(len(m.Offers)))
	for _, g := range m.Offers {
		b = appendGrant(b, g)
	}
	return b, nil
}

// DecodeWire reads what AppendWire wrote.
func (m *Register) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Header.read(r)
	m.Shards, m.Proxy, m.Leaving = readShard(r), r.Bool(), r.Bool()
	claims := make([]Hosted, r.Count(minHostedBytes))
	for i := range claims {
		claims[i] = Hosted{Grant: readGrant(r), Stopping: r.Bool()}
	}
	m.Draining, m.Session = r.Bool(), r.Uvarint()
	if weight := r.Uvarint(); weight > 1 {
		m.Weight = uint32(min(weight, WeightMax))
	}
	r.Byte() // supportsLingering
	m.NeverReady, m.Warming, m.Recovers = r.Bool(), r.Bool(), r.Bool()
	lingerGroups := r.Uvarint()
	m.Awaits, m.Loads = readHomes(r), readShards(r)
	m.Entities = uint32(min(r.Uvarint(), math.MaxUint32))
	if r.Len() > 0 {
		m.Journal = r.String()
	}
	if readOptional(r) == 1 {
		m.Busy = readShards(r)
	}
	m.Failover = readOptional(r) == 1
	if readOptional(r) == 1 {
		for range r.Count(minGrantBytes) {
			m.Offers = append(m.Offers, readGrant(r))
		}
	}
	if lingerGroups > uint64(len(claims)) {
		r.Fail("%d linger groups among %d shards", lingerGroups, len(claims))
		return r.Err()
	}
	for _, h := range claims[:lingerGroups] {
		m.LingerGroups = append(m.LingerGroups, h.Grant)
	}
	if hosted := claims[lingerGroups:]; len(hosted) > 0 {
		m.Hosted = hosted
	}
	return r.Err()
}

// appendFlag encodes an optional flag at the end of a message: it appends a 1 if set is true, and
// otherwise nothing.
func appendFlag(b []byte, set bool) []byte {
	if !set {
		return b
	}
	return append(b, 1)
}

// readOptional reads a number that may be omitted at the end of a message. It returns 0 if the
// message has no more bytes.
func readOptional(r *wire.Reader) uint64 {
	if r.Len() == 0 {
		return 0
	}
	return r.Uvarint()
}

// AppendWire appends Header and Shards.
func (m GetHomes) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendShards(m.Header.append(b), m.Shards), nil
}

// DecodeWire reads what AppendWire wrote.
func (m *GetHomes) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Header.read(r)
	m.Shards = readShards(r)
	return r.Err()
}

func appendShards(b []byte, shards []uint32) []byte {
	b = wire.AppendUvarint(b, uint64(len(shards)))
	for _, s := range shards {
		b = appendShard(b, s)
	}
	return b
}

func readShards(r *wire.Reader) []uint32 {
	n := r.Count(1)
	if n == 0 {
		return nil
	}
	shards := make([]uint32, n)
	for i := range shards {
		shards[i] = readShard(r)
	}
	return shards
}

func appendHomes(b []byte, homes []Home) []byte {
	b = wire.AppendUvarint(b, uint64(len(homes)))
	for _, h := range homes {
		b = h.Epoch.Append(appendNode(appendShard(b, h.Shard), h.Node))
	}
	return b
}

func readHomes(r *wire.Reader) []Home {
	n := r.Count(minHomeBytes)
	if n == 0 {
		return nil
	}
	homes := make([]Home, n)
	for i := range homes {
		homes[i] = Home{Shard: readShard(r), Node: readNode(r), Epoch: readEpoch(r)}
	}
	return homes
}

// AppendWire appends Header and Homes.
func (m Homes) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendHomes(m.Header.append(b), m.Homes), nil
}

// DecodeWire reads what AppendWire wrote.
func (m *Homes) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Header.read(r)
	m.Homes = readHomes(r)
	return r.Err()
}

// AppendWire appends Header and LingerGroups.
func (m LingerGroupsOver) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendHomes(m.Header.append(b), m.LingerGroups), nil
}

// DecodeWire reads what AppendWire wrote.
func (m *LingerGroupsOver) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Header.read(r)
	m.LingerGroups = readHomes(r)
	return r.Err()
}

// AppendWire appends Header and Grant.
func (m Started) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendGrant(m.Header.append(b), m.Grant), nil
}

// DecodeWire reads what AppendWire wrote.
func (m *Started) DecodeWire(_ codec.Scope, b []byte) error {
	return decodeGrant(b, &m.Header, &m.Grant)
}

// AppendWire appends the encoding of m to b: Header, Grant, and up to two bytes for the flags. The
// first byte is 1 if Warm is set, otherwise 2 if Unused is set, and otherwise 0. The second byte is
// 1 if Lingers is set, and otherwise absent. If no flag is set, both bytes are omitted.
func (m Stopped) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = appendGrant(m.Header.append(b), m.Grant)
	switch {
	case m.Warm:
		b = append(b, 1)
	case m.Unused:
		b = append(b, 2)
	case m.Lingers:
		b = append(b, 0)
	}
	return appendFlag(b, m.Lingers), nil
}

// DecodeWire reads what AppendWire wrote.
func (m *Stopped) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Header.read(r)
	m.Grant = readGrant(r)
	outcome := readOptional(r)
	m.Warm, m.Unused = outcome == 1, outcome == 2
	m.Lingers = readOptional(r) == 1
	return r.Err()
}

// AppendWire appends Header and Grant.
func (m Kept) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendGrant(m.Header.append(b), m.Grant), nil
}

// DecodeWire reads what AppendWire wrote.
func (m *Kept) DecodeWire(_ codec.Scope, b []byte) error { return decodeGrant(b, &m.Header, &m.Grant) }

// AppendWire appends Header, Grant and Session, followed by the optional Former and LingerGroups. An
// optional field is preceded by a 1. If absent, it is encoded as a 0, or omitted at the end of the
// message.
func (m HostShard) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(appendGrant(m.Header.append(b), m.Grant), m.Session)
	if m.Former != (Home{}) {
		b = m.Former.Epoch.Append(appendNode(wire.AppendUvarint(b, 1), m.Former.Node))
	} else if len(m.LingerGroups) > 0 {
		b = append(b, 0)
	}
	if len(m.LingerGroups) > 0 {
		b = appendHomes(append(b, 1), m.LingerGroups)
	}
	return b, nil
}

// DecodeWire reads what AppendWire wrote.
func (m *HostShard) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Header.read(r)
	m.Grant, m.Session = readGrant(r), r.Uvarint()
	if readOptional(r) == 1 {
		m.Former = Home{Shard: m.Grant.Shard, Node: readNode(r), Epoch: readEpoch(r)}
	}
	if readOptional(r) == 1 {
		m.LingerGroups = readHomes(r)
	}
	return r.Err()
}

// AppendWire appends Header, Grant and Must, and a 1 if ByEntity is set.
func (m HandOff) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendFlag(wire.AppendBool(appendGrant(m.Header.append(b), m.Grant), m.Must), m.ByEntity), nil
}

// DecodeWire reads what AppendWire wrote.
func (m *HandOff) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Header.read(r)
	m.Grant, m.Must = readGrant(r), r.Bool()
	m.ByEntity = readOptional(r) == 1
	return r.Err()
}

// AppendWire appends Header and HandOff.
func (m LastSent) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUvarint(m.Header.append(b), m.HandOff), nil
}

// DecodeWire reads what AppendWire wrote.
func (m *LastSent) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Header.read(r)
	m.HandOff = r.Uvarint()
	return r.Err()
}

func decodeGrant(b []byte, h *Header, g *Grant) error {
	r := wire.NewReader(b)
	h.read(r)
	*g = readGrant(r)
	return r.Err()
}

// AppendWire appends Header, HandOff and Region.
func (m Held) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendNode(wire.AppendUvarint(m.Header.append(b), m.HandOff), m.Region), nil
}

// DecodeWire reads what AppendWire wrote.
func (m *Held) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Header.read(r)
	m.HandOff, m.Region = r.Uvarint(), readNode(r)
	return r.Err()
}

// AppendWire appends Header, ID, Owner and Shards.
func (m BeginHandOff) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = appendNode(wire.AppendUvarint(m.Header.append(b), m.ID), m.Owner)
	return appendShards(b, m.Shards), nil
}

// DecodeWire reads what AppendWire wrote.
func (m *BeginHandOff) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Header.read(r)
	m.ID, m.Owner, m.Shards = r.Uvarint(), readNode(r), readShards(r)
	return r.Err()
}

// AppendWire appends Header and Shards.
func (m Refused) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendShard(m.Header.append(b), m.Shards), nil
}

// DecodeWire reads what AppendWire wrote.
func (m *Refused) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Header.read(r)
	m.Shards = readShard(r)
	return r.Err()
}

// AppendWire appends the message header.
func (m Query) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return m.Header.append(b), nil }

// DecodeWire reads what AppendWire wrote.
func (m *Query) DecodeWire(_ codec.Scope, b []byte) error { return decodeHead(b, &m.Header) }

// AppendWire appends Header and supportsLingering.
func (m Registered) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return append(m.Header.append(b), supportsLingering), nil
}

// DecodeWire reads what AppendWire wrote.
func (m *Registered) DecodeWire(_ codec.Scope, b []byte) error { return decodeHead(b, &m.Header) }

// AppendWire appends the message header.
func (m Released) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return m.Header.append(b), nil }

// DecodeWire reads what AppendWire wrote.
func (m *Released) DecodeWire(_ codec.Scope, b []byte) error { return decodeHead(b, &m.Header) }

func decodeHead(b []byte, h *Header) error {
	r := wire.NewReader(b)
	h.read(r)
	return r.Err()
}

// AppendWire appends the node.
func (m Retired) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendNode(b, m.From), nil
}

// DecodeWire reads what AppendWire wrote.
func (m *Retired) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.From = readNode(r)
	return r.Err()
}
