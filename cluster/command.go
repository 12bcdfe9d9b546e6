package cluster

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/gossip/memberdata"
	"github.com/troupe-go/troupe/internal/wire"
)

// Command is an operator's command that any member accepts from any node: [DownMember],
// [LeaveMember], [PrepareShutdown] or [ForgetZone]. An ask is answered with [Accepted], or fails, for
// instance with [ErrNoMember]. See [Cluster.AdminRef].
type Command interface {
	codec.Appender
	check(v membership.View) error
}

type (
	// DownMember declares the member at Addr dead; see [Cluster.Down].
	DownMember struct {
		actor.Returns[Accepted]
		Addr string
	}
	// LeaveMember asks the member at Addr to leave; see [Cluster.RequestLeave].
	LeaveMember struct {
		actor.Returns[Accepted]
		Addr string
	}
	// PrepareShutdown announces that the whole cluster is about to be shut down; see
	// [Cluster.PrepareForShutdown].
	PrepareShutdown struct{ actor.Returns[Accepted] }
	// ForgetZone declares all members of another zone dead; see [Cluster.ForgetZone].
	ForgetZone struct {
		actor.Returns[Accepted]
		Zone string
	}
	// Accepted is the reply to a valid [Command]. The command may not have taken full effect yet.
	Accepted struct{}
)

// AdminRef returns a ref for sending a [Command] to the member at addr. It lets any actor perform
// operations such as [Cluster.Down] on that member.
func (c *Cluster) AdminRef(addr string) actor.Ref[Command] {
	return actor.Narrow[Command](c.refTo(membership.Node{Addr: addr}, daemonPath))
}

func (o DownMember) check(v membership.View) error  { return isMember("down", o.Addr, v) }
func (o LeaveMember) check(v membership.View) error { return isMember("request leave", o.Addr, v) }
func (PrepareShutdown) check(v membership.View) error {
	if v.SelfMember().Status == membership.Removed {
		return fmt.Errorf("prepare for shutdown: %w: node %v is in no cluster; ask a member", ErrNoMember, v.Self)
	}
	return nil
}

func isMember(verb, addr string, v membership.View) error {
	if err := memberdata.ValidAddr(addr); err != nil {
		return fmt.Errorf("%s: %w", verb, err)
	}
	if _, ok := v.At(addr); ok {
		return nil
	}
	var known []string
	for _, m := range v.Members() {
		known = append(known, m.Addr)
		if len(known) == 10 {
			break
		}
	}
	return fmt.Errorf("%s %s: %w: of %d members, node %v knows %v; write the address as the member advertises it",
		verb, addr, ErrNoMember, len(v.Members()), v.Self, known)
}

func (o ForgetZone) check(v membership.View) error {
	var known []string
	for _, z := range v.Zones() {
		switch {
		case z.Name != o.Zone:
			known = append(known, z.Name)
		case !z.Unreachable:
			return fmt.Errorf("forget zone %q: node %v can reach it: shut its nodes down, or wait for ten seconds if they have just crashed", o.Zone, v.Self)
		default:
			return nil
		}
	}
	if o.Zone == v.Zone() {
		return fmt.Errorf("forget zone %q: node %v belongs to it; ask a node of another zone", o.Zone, v.Self)
	}
	return fmt.Errorf("forget zone %.80q: node %v knows no such zone, only %q", o.Zone, v.Self, known)
}

func registerCommands(reg *codec.Registry) error {
	return errors.Join(
		codec.Register[DownMember](reg, "troupe.cluster.DownMember.v1", codec.PermissionMember, codec.HighPriority),
		codec.Register[LeaveMember](reg, "troupe.cluster.LeaveMember.v1", codec.PermissionMember, codec.HighPriority),
		codec.Register[PrepareShutdown](reg, "troupe.cluster.PrepareShutdown.v1", codec.PermissionMember, codec.HighPriority),
		codec.Register[ForgetZone](reg, "troupe.cluster.ForgetZone.v1", codec.PermissionMember, codec.HighPriority),
		codec.Register[Accepted](reg, "troupe.cluster.Accepted.v1", codec.PermissionMember),
	)
}

// AppendWire appends the wire form.
func (o DownMember) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendString(b, o.Addr), nil
}

// DecodeWire reads the wire form.
func (o *DownMember) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	o.Addr = r.String()
	return r.Done()
}

// AppendWire appends the wire form.
func (o LeaveMember) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendString(b, o.Addr), nil
}

// DecodeWire reads the wire form.
func (o *LeaveMember) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	o.Addr = r.String()
	return r.Done()
}

// AppendWire appends the wire form.
func (PrepareShutdown) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return b, nil }

// DecodeWire reads the wire form.
func (*PrepareShutdown) DecodeWire(_ codec.Scope, b []byte) error { return wire.NewReader(b).Done() }

// AppendWire appends the wire form.
func (o ForgetZone) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendString(b, o.Zone), nil
}

// DecodeWire reads the wire form.
func (o *ForgetZone) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	o.Zone = r.String()
	return r.Done()
}

// AppendWire appends the wire form.
func (Accepted) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return b, nil }

// DecodeWire reads the wire form.
func (*Accepted) DecodeWire(_ codec.Scope, b []byte) error { return wire.NewReader(b).Done() }

// byValue dereferences o if it is a pointer, and otherwise returns o. Pointers to commands also
// implement [Command], so a type switch needs this step first.
func byValue(o Command) any { return reflect.Indirect(reflect.ValueOf(o)).Interface() }
