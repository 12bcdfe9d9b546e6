package receptionist

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
	"github.com/troupe-go/troupe/internal/wire"
)

// ServiceKey is a name under which actors that accept messages of type M can be found. Keys with
// the same name but different types are different keys.
//
//	const printers = receptionist.ServiceKey[PrintJob]("printers")
//
// By default, a key finds only the actors of this process. It finds actors in the whole cluster
// once the program has called Start in the top-level package receptionist. Between nodes, M is
// identified by its wire name.
type ServiceKey[M any] string

// Listing lists the actors that are currently registered under a key.
type Listing[M any] struct {
	Key ServiceKey[M]
	// Refs lists the reachable registered actors. This node's actors come first, in the order in
	// which they registered. In a cluster with zones, Refs lists only the actors in this node's
	// zone; if there are none, it lists the actors in all other zones.
	Refs []actor.Ref[M]
	// Unreachable lists the registered actors whose nodes are unreachable or leaving. An actor on
	// an unreachable node may become available again.
	Unreachable []actor.Ref[M]
	// Zones lists the reachable registered actors by zone, beginning with this node's zone. Zones
	// without registered actors are omitted. It is nil if the cluster has no zones.
	Zones []Zone[actor.Ref[M]]
}

// Zone lists the actors that are registered under a key in one zone of a cluster.
type Zone[Ref any] struct {
	// Name is the name of the zone.
	Name string
	// Refs are the registered actors in the zone.
	Refs []Ref
}

func (k ServiceKey[M]) key(s *actor.System) directory.Key {
	return directory.NewKey(s.Registry(), directory.Service, string(k), reflect.TypeFor[M]())
}

// Register registers ref under the key until the actor is deregistered or stops. Every later
// [ServiceKey.Find] returns ref. Registering it again has no effect. If ref is the zero Ref, the
// error wraps [actor.ErrNoRecipient].
//
// The ref of an entity or a singleton stays registered until it is explicitly deregistered, even if
// the actor moves to another node or isn't running.
func (k ServiceKey[M]) Register(s *actor.System, ref actor.Ref[M]) error {
	if ref.IsZero() {
		return fmt.Errorf("register under %s: %w", wire.Excerpt(string(k)), actor.ErrNoRecipient)
	}
	d, err := directory.Open(s)
	if err != nil {
		return err
	}
	if err := d.Register(k.key(s), ref.PID()); err != nil {
		return fmt.Errorf("register under %.100q: %w", string(k), err)
	}
	return nil
}

// Deregister removes the registration of ref under this key. Its registrations under
// other keys stay.
func (k ServiceKey[M]) Deregister(s *actor.System, ref actor.Ref[M]) error {
	d, err := directory.Open(s)
	if err != nil {
		return err
	}
	return d.Deregister(k.key(s), ref.PID())
}

// Find returns the actors that are registered under the key. It blocks like [actor.Ask]. If this
// node hasn't received the cluster's registrations yet, Find waits for them instead of returning an
// empty listing. It waits until the deadline of ctx, or for 10 s if ctx has no deadline.
func (k ServiceKey[M]) Find(ctx context.Context, s *actor.System) (Listing[M], error) {
	var found directory.Found
	d, err := directory.Open(s)
	if err == nil {
		found, err = d.Find(ctx, k.key(s))
	}
	if err != nil {
		return Listing[M]{}, fmt.Errorf("find %s: %w", wire.Excerpt(string(k)), err)
	}
	return k.listing(found), nil
}

// Subscribe sends a [Listing] of the key to the actor who, immediately and after every change,
// until that actor unsubscribes or stops. If more than 64 actors are registered under the key, one
// listing may cover several changes. If who is nil or a zero Ref, the error wraps
// [actor.ErrNoRecipient].
func (k ServiceKey[M]) Subscribe(s *actor.System, who actor.Addressable) error {
	subscriber := pidOf(who)
	if subscriber.IsZero() {
		return fmt.Errorf("subscribe to %s: %w", wire.Excerpt(string(k)), actor.ErrNoRecipient)
	}
	d, err := directory.Open(s)
	if err != nil {
		return err
	}
	d.Listen(k.key(s), subscriber, func(f directory.Found) any { return k.listing(f) })
	return nil
}

// Unsubscribe stops sending listings of the key to the actor who.
func (k ServiceKey[M]) Unsubscribe(s *actor.System, who actor.Addressable) error {
	d, err := directory.Open(s)
	if err != nil {
		return err
	}
	d.Unlisten(k.key(s), pidOf(who))
	return nil
}

// Send sends msg to one randomly chosen actor that is registered under the key. It prefers actors
// on this node, and then actors on nodes that are currently responding. If there is no actor, msg
// becomes a dead letter. For other routing strategies, use a router.Service.
func (k ServiceKey[M]) Send(s *actor.System, msg M) error {
	d, err := directory.Open(s)
	if err != nil {
		return err
	}
	d.Send(k.key(s), msg, actor.PID{})
	return nil
}

// SendToAll sends msg to all reachable actors that are registered under the key, on all nodes. If
// there is none, msg becomes a dead letter. SendToAll doesn't block when a mailbox is full, but
// like [actor.Ref.Tell] it blocks while a connection is full.
func (k ServiceKey[M]) SendToAll(s *actor.System, msg M) error {
	d, err := directory.Open(s)
	if err != nil {
		return err
	}
	d.Broadcast(k.key(s), msg, actor.PID{})
	return nil
}

// pidOf returns the PID of who, or the zero PID for nil.
func pidOf(who actor.Addressable) actor.PID {
	if who == nil {
		return actor.PID{}
	}
	return who.PID()
}

func (k ServiceKey[M]) listing(found directory.Found) Listing[M] {
	l := Listing[M]{Key: k, Refs: narrow[M](found.Refs), Unreachable: narrow[M](found.Unreachable)}
	for _, z := range found.Zones {
		l.Zones = append(l.Zones, Zone[actor.Ref[M]]{z.Name, narrow[M](z.Refs)})
	}
	return l
}

func narrow[M any](pids []actor.PID) (refs []actor.Ref[M]) {
	refs = slices.Grow(refs, len(pids))
	for _, p := range pids {
		refs = append(refs, actor.Narrow[M](p))
	}
	return refs
}
