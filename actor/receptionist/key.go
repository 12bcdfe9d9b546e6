package receptionist

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/directory"
)

// ServiceKey is a name under which actors that take messages of type M can be found. Keys
// with the same name but different types are different keys.
//
//	const printers = receptionist.ServiceKey[PrintJob]("printers")
//
// A key knows the actors of this process, or of the whole cluster after Start of the top-level
// package receptionist. Between nodes, M is identified by its registered name.
type ServiceKey[M any] string

// Listing lists the actors that are currently registered under a key.
type Listing[M any] struct {
	Key ServiceKey[M]
	// Refs are the registered actors that can be reached, those of this node first, in the order in which they
	// registered. In a cluster with zones they are those of this node's zone, or if it has none, those of all
	// others.
	Refs []actor.Ref[M]
	// Unreachable are registered actors on nodes that can't be reached, or that are leaving. Those
	// that can't be reached may come back.
	Unreachable []actor.Ref[M]
	// Zones has the registered actors of all zones that can be reached, beginning with this
	// node's. Zones without any are left out. Without zones it is nil.
	Zones []Zone[actor.Ref[M]]
}

// Zone has the actors that are registered in one zone of a cluster.
type Zone[Ref any] struct {
	// Name is the name of the zone.
	Name string
	// Refs are the actors.
	Refs []Ref
}

func (k ServiceKey[M]) key(s *actor.System) directory.Key {
	return directory.NewKey(s.Registry(), directory.Service, string(k), reflect.TypeFor[M]())
}

// Register registers ref under the key until it is deregistered or stops. Every later
// [ServiceKey.Find] returns it. Registering it again has no effect. The zero Ref is an
// [actor.ErrNoRecipient].
//
// The ref of an entity or a singleton stays registered until it is deregistered, wherever it
// runs, and even while it doesn't.
func (k ServiceKey[M]) Register(s *actor.System, ref actor.Ref[M]) error {
	if ref.IsZero() {
		return fmt.Errorf("register under %q: %w", string(k), actor.ErrNoRecipient)
	}
	d, custom, err := directory.Open(s, Ref)
	if d == nil {
		return tellCustom(custom, err, RegisterService{Key: k.key(s).Text(), Ref: ref.PID()})
	}
	if err := d.Register(k.key(s), ref.PID()); err != nil {
		return fmt.Errorf("register under %.100q: %w", string(k), err)
	}
	return nil
}

// Deregister removes the registration of ref under this key. Its registrations under
// other keys stay.
func (k ServiceKey[M]) Deregister(s *actor.System, ref actor.Ref[M]) error {
	d, custom, err := directory.Open(s, Ref)
	if d == nil {
		return tellCustom(custom, err, DeregisterService{Key: k.key(s).Text(), Ref: ref.PID()})
	}
	return d.Deregister(k.key(s), ref.PID())
}

// Find returns the registered actors. It blocks like [actor.Ask]. A node that hasn't received the
// cluster's registrations yet doesn't return an empty listing: it waits for them until the deadline
// of ctx, or for 10 s without one.
func (k ServiceKey[M]) Find(ctx context.Context, s *actor.System) (Listing[M], error) {
	var found Found
	d, custom, err := directory.Open(s, Ref)
	if d != nil {
		var f directory.Found
		f, err = d.Find(ctx, k.key(s))
		found = foundOf(f)
	} else if err == nil {
		found, err = actor.AskAs[Found](ctx, custom, any(FindService{Key: k.key(s).Text()}))
	}
	if err != nil {
		return Listing[M]{}, fmt.Errorf("find %q: %w", string(k), err)
	}
	return k.listing(found), nil
}

// Subscribe makes who receive a [Listing] of the key now and after every change, until it
// unsubscribes or stops. If the key has more than 64 actors, one listing may cover several changes.
// If who is nil or a zero Ref, the error is an [actor.ErrNoRecipient].
func (k ServiceKey[M]) Subscribe(s *actor.System, who actor.Addressable) error {
	subscriber := pidOf(who)
	if subscriber.IsZero() {
		return fmt.Errorf("subscribe to %q: %w", string(k), actor.ErrNoRecipient)
	}
	d, custom, err := directory.Open(s, Ref)
	if d == nil {
		listing := func(found Found) any { return k.listing(found) }
		return tellCustom(custom, err, SubscribeService{Key: k.key(s).Text(), Subscriber: subscriber, Listing: listing})
	}
	d.Listen(k.key(s), subscriber, func(f directory.Found) any { return k.listing(foundOf(f)) })
	return nil
}

// Unsubscribe ends a subscription.
func (k ServiceKey[M]) Unsubscribe(s *actor.System, who actor.Addressable) error {
	d, custom, err := directory.Open(s, Ref)
	if d == nil {
		return tellCustom(custom, err, UnsubscribeService{Key: k.key(s).Text(), Subscriber: pidOf(who)})
	}
	d.Unlisten(k.key(s), pidOf(who))
	return nil
}

// Send sends msg to a random one of the registered actors: to one on this node, if there is any, and
// otherwise to one on another node, preferably a node that answers at the moment. If there is none
// at all, msg becomes a dead letter. For other ways to choose, use a router.Service.
func (k ServiceKey[M]) Send(s *actor.System, msg M) error {
	d, custom, err := directory.Open(s, Ref)
	if d == nil {
		return tellCustom(custom, err, SendService{Key: k.key(s).Text(), Message: msg})
	}
	d.Send(k.key(s), msg, actor.PID{})
	return nil
}

// SendToAll sends msg to all registered actors that can be reached, on all nodes. If there is none,
// msg becomes a dead letter. It doesn't wait for a full mailbox, but like [actor.Ref.Tell] for a
// full connection.
func (k ServiceKey[M]) SendToAll(s *actor.System, msg M) error {
	d, custom, err := directory.Open(s, Ref)
	if d == nil {
		return tellCustom(custom, err, SendService{Key: k.key(s).Text(), Message: msg, All: true})
	}
	d.Broadcast(k.key(s), msg, actor.PID{})
	return nil
}

// tellCustom sends a request to the receptionist that the program has chosen, unless err says that
// there is none.
func tellCustom(custom actor.PID, err error, request any) error {
	if err != nil {
		return err
	}
	return custom.TryTell(request)
}

// pidOf returns the PID of who, or the zero PID for nil.
func pidOf(who actor.Addressable) actor.PID {
	if who == nil {
		return actor.PID{}
	}
	return who.PID()
}

func (k ServiceKey[M]) listing(found Found) Listing[M] {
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
