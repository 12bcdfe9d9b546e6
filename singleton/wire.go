package singleton

import (
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/singleton/internal/core"
)

// carried is a user message on its way from a proxy to the instance.
type carried struct{ Msg any }

// Register registers the protocol with a codec registry. [Start] calls it. Call it before
// the node joins a cluster to avoid a warning about messages of an unknown protocol.
// Urgent messages travel on the control connection, where they overtake user messages.
// paused must not do that, because it says that no more messages follow.
func Register(reg *codec.Registry) error {
	for _, err := range []error{
		codec.Register[core.HandOverToMe](reg, "troupe.singleton.HandOverToMe.v1", codec.PermissionMember, codec.Control),
		codec.Register[core.HandOverDone](reg, "troupe.singleton.HandOverDone.v1", codec.PermissionMember, codec.Control),
		codec.Register[core.Where](reg, "troupe.singleton.Where.v1", codec.PermissionMember, codec.Control),
		codec.Register[core.Here](reg, "troupe.singleton.Here.v1", codec.PermissionMember, codec.Control),
		codec.Register[core.Pause](reg, "troupe.singleton.Pause.v1", codec.PermissionMember, codec.Control),
		codec.Register[core.Paused](reg, "troupe.singleton.Paused.v1", codec.PermissionMember, codec.HighPriority),
		codec.Register[carried](reg, "troupe.singleton.Carried.v1", codec.PermissionMember),
	} {
		if err != nil {
			return fmt.Errorf("register the protocol of singletons: %w", err)
		}
	}
	return nil
}

func (m carried) AppendWire(s codec.Scope, b []byte) ([]byte, error) {
	return s.Registry.Append(s, b, m.Msg)
}

func (m *carried) DecodeWire(s codec.Scope, b []byte) (err error) {
	m.Msg, _, err = s.Registry.Read(s, b)
	return err
}

// managerName returns the name of a singleton's manager actor on every node.
func managerName(name string) string { return "singleton-" + name }

// managerAt returns the manager of a singleton on a node.
func managerAt(sys *actor.System, n membership.Node, name string) actor.PID {
	return sys.RefOf(actor.Location{System: sys.Name(), Addr: n.Addr, UID: n.UID, Path: "/system/" + managerName(name)})
}
