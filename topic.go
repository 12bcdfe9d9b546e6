package troupe

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/pubsub"
)

// TopicRef is a topic of the whole cluster, as one node reaches it. Make one with [Topic]. It is safe
// for concurrent use. Package pubsub states the guarantees, and has further operations.
type TopicRef[M any] struct {
	topic pubsub.Topic[M]
	sys   *actor.System
}

// Topic returns the topic with a name. Unless M is an interface, it must be registered.
func Topic[M any](n *Node, name string) (*TopicRef[M], error) {
	if name == "" {
		return nil, errors.New("a topic needs a name")
	}
	if t := reflect.TypeFor[M](); t.Kind() != reflect.Interface {
		if _, err := n.System().Registry().OfType(t); err != nil {
			return nil, fmt.Errorf("topic %q: %w; call Node.Register first", name, err)
		}
	}
	return &TopicRef[M]{pubsub.Topic[M](name), n.System()}, nil
}

// Topic returns the topic for the functions of package pubsub.
func (t *TopicRef[M]) Topic() pubsub.Topic[M] { return t.topic }

// Publish sends a message to the current subscribers on all nodes, at most once. It doesn't block.
func (t *TopicRef[M]) Publish(msg M) error { return t.topic.Publish(t.sys, msg) }

// PublishContext is Publish for a message that carries the trace and the metadata of ctx.
func (t *TopicRef[M]) PublishContext(ctx context.Context, msg M) error {
	return t.topic.PublishContext(ctx, t.sys, msg)
}

// Stream subscribes code outside of actors, such as an HTTP handler, until ctx ends or the stream is
// closed; see [pubsub.Topic.Stream], which also takes a config.
func (t *TopicRef[M]) Stream(ctx context.Context) (*pubsub.Stream[M], error) {
	return t.topic.Stream(ctx, t.sys, pubsub.StreamConfig{})
}

// Subscribe sends the topic's messages to an actor, until the actor stops or is unsubscribed.
func (t *TopicRef[M]) Subscribe(who actor.Ref[M]) error { return t.topic.Subscribe(t.sys, who) }

// Unsubscribe ends the subscription of an actor.
func (t *TopicRef[M]) Unsubscribe(who actor.Ref[M]) error { return t.topic.Unsubscribe(t.sys, who) }
