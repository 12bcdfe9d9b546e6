package router

import (
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// Broadcast sends Message to every routee, whatever the logic. With Broadcast{actor.PoisonPill{}},
// all routees finish their mailboxes and then stop, which also stops a pool.
type Broadcast struct{ Message any }

// GetRoutees asks a router for its routees.
type GetRoutees struct{ actor.Returns[Routees] }

// Routees is the answer to [GetRoutees].
type Routees struct{ Refs []actor.PID }

// AddRoutee adds an existing actor as a routee. It is removed when it stops. A [Balancing]
// pool leaves the message unhandled.
type AddRoutee struct{ Ref actor.PID }

// RemoveRoutee removes a routee. If a pool has spawned the routee, it also stops it once
// its mailbox is empty. In a group the routee returns if the source publishes it again.
type RemoveRoutee struct{ Ref actor.PID }

// AdjustPoolSize adds Change routees to a pool, or removes some if Change is negative;
// those stop once their mailboxes are empty. At least one remains, and the bounds of a
// [Resizer] apply. A group passes Change to its [Source] if that has a method
// AdjustPoolSize(change int), as the pools of cluster/clusterrouter have. Otherwise it leaves
// the message unhandled.
type AdjustPoolSize struct{ Change int }

// Messages that a router actor sends to itself.
type (
	opened struct {
		by    *routerActor
		round int
	}

	weightsPublished struct {
		by     *routerActor
		weight func(actor.PID) float64
	}
	routeesPublished struct {
		by   *routerActor
		refs []actor.PID
	}
	resizeDue struct{}
	refillDue struct{}
	retireDue struct{ ref actor.PID }
)

// Register registers the messages of this package, so that they can be sent between nodes.
// [Pool] and [Group] call it. A node that has no router but sends these messages to one on
// another node must call it itself.
func Register(reg *codec.Registry) error {
	return errors.Join(
		codec.Register[Broadcast](reg, "troupe.router.Broadcast.v1"),
		codec.Register[Keyed](reg, "troupe.router.Keyed.v1"),
		codec.Register[GetRoutees](reg, "troupe.router.GetRoutees.v1", codec.PermissionMember, codec.HighPriority),
		codec.Register[Routees](reg, "troupe.router.Routees.v1", codec.PermissionMember, codec.HighPriority),
		codec.Register[AddRoutee](reg, "troupe.router.AddRoutee.v1", codec.PermissionMember, codec.HighPriority),
		codec.Register[RemoveRoutee](reg, "troupe.router.RemoveRoutee.v1", codec.PermissionMember, codec.HighPriority),
		codec.Register[AdjustPoolSize](reg, "troupe.router.AdjustPoolSize.v1", codec.PermissionMember, codec.HighPriority),
	)
}

// AppendWire appends the wire name and the encoding of the wrapped message to b.
func (m Broadcast) AppendWire(s codec.Scope, b []byte) ([]byte, error) {
	return s.Registry.Append(s, b, m.Message)
}

// DecodeWire reads what AppendWire wrote.
func (m *Broadcast) DecodeWire(s codec.Scope, b []byte) error {
	inner, rest, err := s.Registry.Read(s, b)
	if err != nil {
		return fmt.Errorf("broadcast: %w", err)
	}
	m.Message = inner
	return wire.NewReader(rest).Done()
}

// AppendWire appends the key to b, followed by the wire name and the encoding of the wrapped
// message.
func (k Keyed) AppendWire(s codec.Scope, b []byte) ([]byte, error) {
	return s.Registry.Append(s, wire.AppendString(b, k.Key), k.Message)
}

// DecodeWire reads what AppendWire wrote.
func (k *Keyed) DecodeWire(s codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	key := r.String()
	inner, rest, err := s.Registry.Read(s, r.Rest())
	if err != nil {
		return fmt.Errorf("keyed: %w", err)
	}
	*k = Keyed{Key: key, Message: inner}
	return wire.NewReader(rest).Done()
}

// AppendWire appends nothing: the message has no fields.
func (GetRoutees) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return b, nil }

// DecodeWire reads nothing.
func (*GetRoutees) DecodeWire(codec.Scope, []byte) error { return nil }

// AppendWire appends the number of refs to b, followed by each ref.
func (m Routees) AppendWire(s codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(b, uint64(len(m.Refs)))
	for _, r := range m.Refs {
		b, _ = r.AppendWire(s, b) // never fails
	}
	return b, nil
}

// DecodeWire reads what AppendWire wrote.
func (m *Routees) DecodeWire(s codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Refs = nil
	for range r.Count(1) {
		var ref actor.PID
		r.Part(func(b []byte) ([]byte, error) { return ref.Decode(s, b) })
		m.Refs = append(m.Refs, ref)
	}
	return r.Done()
}

// AppendWire appends the ref.
func (m AddRoutee) AppendWire(s codec.Scope, b []byte) ([]byte, error) { return m.Ref.AppendWire(s, b) }

// DecodeWire reads what AppendWire wrote.
func (m *AddRoutee) DecodeWire(s codec.Scope, b []byte) error { return m.Ref.DecodeWire(s, b) }

// AppendWire appends the ref.
func (m RemoveRoutee) AppendWire(s codec.Scope, b []byte) ([]byte, error) {
	return m.Ref.AppendWire(s, b)
}

// DecodeWire reads what AppendWire wrote.
func (m *RemoveRoutee) DecodeWire(s codec.Scope, b []byte) error { return m.Ref.DecodeWire(s, b) }

// AppendWire appends m.Change to b.
func (m AdjustPoolSize) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendVarint(b, int64(m.Change)), nil
}

// DecodeWire reads what AppendWire wrote.
func (m *AdjustPoolSize) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Change = int(r.Varint())
	return r.Done()
}
