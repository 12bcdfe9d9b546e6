package troupe

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/pubsub"
)

// TopicRef is one node's handle for a cluster-wide publish-subscribe topic. Create one with
// [Topic]. It is safe for concurrent use. Package pubsub documents the delivery guarantees, and
// offers further operations.
type TopicRef[M any] struct {
	topic pubsub.Topic[M]
	sys   *actor.System
}

// Topic returns a handle for the named topic. The message type M must have been registered with
// [Node.Register], unless it is an interface type.
func Topic[M any](n *Node, name string) (*TopicRef[M], error) {
	if name == "" {
		return nil, errors.New("a topic needs a name")
	}
	if t := reflect.TypeFor[M](); t.Kind() != reflect.Interface {
		if _, err := n.System().Registry().OfType(t); err != nil {
			return nil, fmt.Errorf("topic %s: %w; call Node.Register first", wire.Excerpt(name), err)
		}
	}
	return &TopicRef[M]{pubsub.Topic[M](name), n.System()}, nil
}

// Topic returns the underlying topic, for use with package pubsub.
func (t *TopicRef[M]) Topic() pubsub.Topic[M] { return t.topic }

// Publish sends msg to the current subscribers on all nodes, at most once. It never waits for a
// subscriber, but may block while the connection to another node is full. It refuses a message that
// is too large for a subscriber on another node; see [pubsub.Topic.Publish].
func (t *TopicRef[M]) Publish(msg M) error { return t.topic.Publish(t.sys, msg) }

// PublishContext is like Publish, but attaches the trace and the metadata of ctx to the message.
func (t *TopicRef[M]) PublishContext(ctx context.Context, msg M) error {
	return t.topic.PublishContext(ctx, t.sys, msg)
}

// Stream subscribes to the topic from code outside of actors, such as an HTTP handler. The
// subscription lasts until ctx is done or the stream is closed. To pass a config, use
// [pubsub.Topic.Stream].
func (t *TopicRef[M]) Stream(ctx context.Context) (*pubsub.Stream[M], error) {
	return t.topic.Stream(ctx, t.sys, pubsub.StreamConfig{})
}

// Subscribe sends the topic's messages to an actor, until the actor stops or is unsubscribed.
func (t *TopicRef[M]) Subscribe(who actor.Ref[M]) error { return t.topic.Subscribe(t.sys, who) }

// Unsubscribe cancels the given actor's subscription to the topic.
func (t *TopicRef[M]) Unsubscribe(who actor.Ref[M]) error { return t.topic.Unsubscribe(t.sys, who) }
