package replicas

import (
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// MessageName is the wire name of replicated.Message.
const MessageName = "troupe.replicated.Message.v1"

// EntityType describes a type of sharded entities that this node may host. Its functions are safe
// for concurrent use.
type EntityType struct {
	Name string
	// Ref returns the ref to the entity with the given id.
	Ref func(id string) actor.PID
	// IDOf returns the id of the entity whose actor is pid, or false if pid is another actor.
	IDOf func(pid actor.PID) (string, bool)
	// Removed returns the tombstones of the zone's former members.
	Removed func() []gossip.Tombstone
	// Sample returns a replica that the type's factory has created for a placeholder id, and that
	// never runs. It returns nil if the factory creates something else for that id, or panics.
	Sample func() Replica
}

// Replica is the behaviour of a replicated entity.
type Replica interface {
	// ResumeReplication makes the node deliver the events that earlier processes have stored for
	// entities of the type t, and that other replicas may still lack. It doesn't block.
	ResumeReplication(sys *actor.System, t *EntityType)
}

// Declare makes t known to [Locate]. Call it before the type's entities can start.
func Declare(sys *actor.System, t *EntityType) error { return component.Put(sys, t.Name, t) }

// Locate returns the type and id of the entity whose actor is pid. The type is nil if pid isn't a
// sharded entity.
func Locate(sys *actor.System, pid actor.PID) (_ *EntityType, id string) {
	for _, t := range component.All[*EntityType](sys) {
		if id, ok := t.IDOf(pid); ok {
			return t, id
		}
	}
	return nil, ""
}

// CanReplicate reports whether actors that receive the type commands can be replicas: whether reg
// has a type that is assignable to commands, and is or embeds a replicated.Message.
func CanReplicate(reg *codec.Registry, commands reflect.Type) bool {
	message, err := reg.Named(MessageName)
	return err == nil && slices.ContainsFunc(reg.Names(), func(name string) bool {
		t, err := reg.Named(name)
		return err == nil && t.GoType() != nil && t.GoType().AssignableTo(commands) && embeds(t.GoType(), message.GoType())
	})
}

// embeds reports whether outer, or the type to which it points, is or embeds the struct inner.
func embeds(outer, inner reflect.Type) bool {
	if outer.Kind() == reflect.Pointer {
		outer = outer.Elem()
	}
	return outer == inner || outer.Kind() == reflect.Struct && slices.ContainsFunc(reflect.VisibleFields(outer), func(f reflect.StructField) bool {
		return f.Anonymous && (f.Type == inner || f.Type == reflect.PointerTo(inner))
	})
}

// Zone is implemented by the refs to entities in another zone.
type Zone interface {
	// ZoneReachable reports whether messages can be expected to reach the entity's zone. It is also
	// true for an unknown zone in a node's first seconds.
	ZoneReachable() bool
}

// ZoneOf returns the zone to which pid leads, or nil if pid isn't a ref to an entity in another zone.
func ZoneOf(pid actor.PID) Zone {
	own, ok := access.Direct.HandlerOf(pid).(interface{ Contract() ref.Ref })
	if !ok {
		return nil
	}
	zone, _ := own.Contract().(Zone)
	return zone
}
