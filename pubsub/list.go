package pubsub

import (
	"context"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
	"github.com/troupe-go/troupe/internal/wire"
)

// CountTopics returns the number of topics that have subscribers on any node. Those whose only
// subscribers are in groups count, too. It blocks like [actor.Ask].
func CountTopics(ctx context.Context, s *actor.System) (int, error) {
	var n int
	d, err := directory.Open(s)
	if err == nil {
		n, err = d.CountTopics(ctx)
	}
	if err != nil {
		return 0, fmt.Errorf("count the topics: %w", err)
	}
	return n, nil
}

// Topics lists the topics that have subscribers, for operators. It returns at most limit topics,
// sorted by key, and only those whose keys are greater than after. A key is the topic's name and
// the Go type of its messages, separated by a space. Each topic's refs are the subscribers on this
// node, the subscribed entities and singletons, and one actor for each other node that has
// subscribers.
//
// Topics blocks like [actor.Ask]. It doesn't start a receptionist.
func Topics(ctx context.Context, s *actor.System, after string, limit int) (page []receptionist.Registration, err error) {
	listed, err := directory.List(ctx, s, directory.Topic, after, limit)
	if err != nil {
		return nil, fmt.Errorf("list the topics: %w", err)
	}
	for _, l := range listed {
		page = append(page, receptionist.Registration(l))
	}
	return page, nil
}

// PublishTo publishes msg to a topic that is given by name only, for operators. It publishes to
// both Topic[T](topic), where T is the dynamic type of msg, and Topic[any](topic). heard reports
// whether either of them has subscribers. If one topic refuses msg, it is published to neither.
func PublishTo(ctx context.Context, s *actor.System, topic string, msg any) (heard bool, err error) {
	if d, err := directory.Of(s); err != nil || !d.IsOpen() {
		return false, err
	}
	fail := func(err error) (bool, error) { return heard, fmt.Errorf("publish to %s: %w", wire.Excerpt(topic), err) }
	var keys []directory.Key
	for _, messages := range []reflect.Type{reflect.TypeOf(msg), reflect.TypeFor[any]()} {
		if messages == nil {
			continue // msg is nil, and has no type of its own
		}
		key := directory.NewKey(s.Registry(), directory.Topic, topic, messages)
		counted, err := count(ctx, s, key)
		if err == nil && counted.Nodes > 0 {
			keys, err = append(keys, key), checkPublication(ctx, s, key, msg)
		}
		if err != nil {
			return fail(err)
		}
	}
	for _, key := range keys {
		heard = true
		if err := publish(ctx, s, key, msg, carriedBy(ctx, s)); err != nil {
			return fail(err)
		}
	}
	return heard, nil
}
