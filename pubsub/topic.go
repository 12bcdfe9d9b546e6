package pubsub

import (
	"context"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
	"github.com/troupe-go/troupe/internal/wire"
)

// Topic is a name under which messages of type M are published to all current subscribers.
// Topics with the same name but different types are different topics.
//
//	const prices = pubsub.Topic[Price]("prices")
type Topic[M any] string

func (t Topic[M]) key(s *actor.System) directory.Key {
	return directory.NewKey(s.Registry(), directory.Topic, string(t), reflect.TypeFor[M]())
}

// Publish sends msg to all subscribers, and to one member of each subscriber group. If there are no
// subscribers, msg is discarded. Publish never waits for a subscriber: the copy for a full mailbox
// becomes a dead letter. Like [actor.Ref.Tell], it waits for a full connection as long as the other
// node keeps accepting messages, and for remote.Config.BackpressureTimeout after that. It doesn't
// begin to wait for a node that is reported as unreachable.
//
// If a subscriber is in another process, msg must be encodable. Otherwise Publish returns an error,
// and no subscriber receives msg. If msg exceeds the codec.MaxSize of its type, the error wraps
// codec.ErrTooLarge.
//
// A node that was downed, or left its cluster more than 2.5 s ago, serves only its local
// subscribers. If another node has a [Stream] of the topic, Publish then returns [actor.ErrStopped].
func (t Topic[M]) Publish(s *actor.System, msg M) error {
	return publish(context.Background(), s, t.key(s), msg, wire.Carried{})
}

// PublishContext is like [Topic.Publish], but attaches the trace and the metadata of ctx to the
// message; see [actor.Ref.TellContext]. On a node that is starting, a message that can't be encoded
// waits for the subscriptions of other nodes. If ctx is done first, no subscriber receives it.
func (t Topic[M]) PublishContext(ctx context.Context, s *actor.System, msg M) error {
	return publish(ctx, s, t.key(s), msg, carriedBy(ctx, s))
}

// Subscribe makes ref receive the published messages until it unsubscribes or stops. It returns
// [actor.ErrNoRecipient] if ref is the zero Ref.
//
// The ref of an entity or a singleton stays subscribed until it is unsubscribed, wherever it runs.
// A publication starts an entity that isn't running.
func (t Topic[M]) Subscribe(s *actor.System, ref actor.Ref[M]) error {
	if err := subscribe(s, t.key(s), ref.PID()); err != nil {
		return fmt.Errorf("subscribe to topic %.100q: %w", string(t), err)
	}
	return nil
}

// Unsubscribe cancels the subscription of ref. If ref is an entity or a singleton and this node has
// just started, the cancellation takes full effect once the node has received the cluster's
// subscriptions.
func (t Topic[M]) Unsubscribe(s *actor.System, ref actor.Ref[M]) error {
	return unsubscribe(s, t.key(s), ref.PID())
}

// SubscribeGroup adds ref to a named group of subscribers that share the work: each published
// message goes to one random member of the group. A topic can have many groups in addition to its
// ordinary subscribers, and an actor can be in several groups.
func (t Topic[M]) SubscribeGroup(s *actor.System, group string, ref actor.Ref[M]) error {
	if err := subscribe(s, t.key(s).InGroup(group), ref.PID()); err != nil {
		return fmt.Errorf("subscribe to topic %.100q in group %.100q: %w", string(t), group, err)
	}
	return nil
}

// UnsubscribeGroup removes ref from a group that it has joined with [Topic.SubscribeGroup].
func (t Topic[M]) UnsubscribeGroup(s *actor.System, group string, ref actor.Ref[M]) error {
	return unsubscribe(s, t.key(s).InGroup(group), ref.PID())
}

// Count holds the subscriber counts that [Topic.Count] returns.
type Count struct {
	// Subscribers is the number of subscribers on this node, those of groups included. Entities and
	// singletons count on every node.
	Subscribers int
	// Nodes is the number of reachable nodes with subscribers, this one included.
	Nodes int
}

// Count counts the topic's subscribers. It blocks like [actor.Ask]. If it finds none on a node that
// hasn't received the cluster's subscriptions yet, it waits for those until the deadline of ctx, or
// for 10 s if ctx has no deadline.
func (t Topic[M]) Count(ctx context.Context, s *actor.System) (Count, error) {
	counted, err := count(ctx, s, t.key(s))
	if err != nil {
		return Count{}, fmt.Errorf("count the subscribers of topic %s: %w", wire.Excerpt(string(t)), err)
	}
	return Count(counted), nil
}

func publish(ctx context.Context, s *actor.System, key directory.Key, msg any, carried wire.Carried) error {
	d, err := directory.Open(s)
	if err != nil {
		return err
	}
	return d.Publish(ctx, key, carried.On(msg))
}

func subscribe(s *actor.System, key directory.Key, ref actor.PID) error {
	if ref.IsZero() {
		return actor.ErrNoRecipient
	}
	d, err := directory.Open(s)
	if err != nil {
		return err
	}
	return d.Register(key, ref)
}

func unsubscribe(s *actor.System, key directory.Key, ref actor.PID) error {
	d, err := directory.Open(s)
	if err != nil {
		return err
	}
	return d.Deregister(key, ref)
}

func count(ctx context.Context, s *actor.System, key directory.Key) (directory.Counted, error) {
	d, err := directory.Open(s)
	if err != nil {
		return directory.Counted{}, err
	}
	return d.Count(ctx, key)
}

// carriedBy returns the trace and the metadata of ctx. It must not be inlined into the generic
// methods of Topic, because that would expose internal types of the system's handle to users'
// packages.
//
//go:noinline
func carriedBy(ctx context.Context, s *actor.System) wire.Carried {
	return access.System(s).Refs.Carried(ctx)
}
