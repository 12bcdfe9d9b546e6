package cluster

import (
	"errors"
	"math"

	"github.com/troupe-go/troupe/cluster/internal/admission"
	"github.com/troupe-go/troupe/cluster/internal/proof"
	"github.com/troupe-go/troupe/cluster/internal/removal"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/clustered/audit"
	"github.com/troupe-go/troupe/internal/failure/crashloop"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/internal/zones/crossing"
)

// heartbeat asks a node to show that it is alive, by replying with a heartbeatAck that repeats Seq.
type heartbeat struct {
	From membership.Node
	Seq  uint64
}

// probeSeq marks the heartbeat with which a joining node probes a member; see package admission.
const probeSeq = math.MaxUint64

// firstConfirmSeq is added to the sender's [uptime] to form the Seq of a [confirmer]'s heartbeat.
// The receiver only copies the number into its answer.
const firstConfirmSeq = 1 << 61

// rollSeq marks the heartbeat with which a node that is about to form a cluster probes a member that
// its database lists; see package roll.
const rollSeq = probeSeq - 1

// firstProofSeq is added to the number of a [proof.Check] to form the Seq of its heartbeat. The
// failure detector's and the confirmer's heartbeats have lower numbers, and the suspector's higher ones.
const firstProofSeq = 1 << 62

type heartbeatAck struct {
	From membership.Node
	Seq  uint64
}

func register(reg *codec.Registry, zones bool) error {
	var inZones error
	if zones {
		inZones = errors.Join(gossip.RegisterZones(reg), crossing.Register(reg))
	}
	return errors.Join(
		inZones,
		gossip.Register(reg),
		admission.Register(reg),
		removal.Register(reg),
		proof.Register(reg),
		audit.Register(reg),
		crashloop.Register(reg),
		registerCommands(reg),
		codec.Register[profile](reg, "troupe.cluster.Profile.v1", codec.PermissionMember, codec.HighPriority),
		codec.Register[heartbeat](reg, "troupe.cluster.Heartbeat.v1", codec.PermissionMember, codec.Control),
		codec.Register[heartbeatAck](reg, "troupe.cluster.HeartbeatAck.v1", codec.PermissionMember, codec.Control),
	)
}

func (m heartbeat) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUvarint(m.From.Append(b), m.Seq), nil
}

func (m *heartbeat) DecodeWire(_ codec.Scope, b []byte) error {
	from, rest, err := membership.DecodeNode(b)
	if err != nil {
		return err
	}
	r := wire.NewReader(rest)
	*m = heartbeat{From: from, Seq: r.Uvarint()}
	return r.Err()
}

func (m heartbeatAck) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUvarint(m.From.Append(b), m.Seq), nil
}

func (m *heartbeatAck) DecodeWire(_ codec.Scope, b []byte) error {
	from, rest, err := membership.DecodeNode(b)
	if err != nil {
		return err
	}
	r := wire.NewReader(rest)
	*m = heartbeatAck{From: from, Seq: r.Uvarint()}
	return r.Err()
}
