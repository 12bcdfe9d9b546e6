package directory

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/wire"
)

// A publication that may leave the process is encoded before any subscriber receives it, so that the
// publisher gets the error if that fails, and either all subscribers receive the message or none. The
// same bytes are then sent to all nodes. A publication that stays in the process isn't encoded.

// Publish is like [Directory.Broadcast] for a topic, but refuses a message that a subscriber in
// another process couldn't receive, because it is too large or can't be encoded. ctx limits
// only the wait of such a message for the subscriptions of other nodes. After [Directory.Seal],
// Publish also fails if another node has streams of the topic, but serves the local subscribers.
func (d *Directory) Publish(ctx context.Context, topic Key, msg any) error {
	err := d.dispatch(ctx, delivery{d: d, key: topic, msg: msg, mayBlock: true, unchecked: true})
	// Not every publisher sees the error: a Tell to a topic's ref has no result. With errSealed, the
	// missing copies have already been counted.
	if err != nil && !errors.Is(err, errSealed) {
		d.countRefused(msg, err)
	}
	return err
}

// countRefused reports a publication that was refused with err as a dead letter.
func (d *Directory) countRefused(msg any, err error) {
	reason := actor.DropEncode
	if errors.Is(err, codec.ErrTooLarge) {
		reason = actor.DropTooLarge
	}
	d.sys.Drop(*d.receptionist.Load(), msg, actor.PID{}, reason)
}

// CheckPublication returns the error with which [Directory.Publish] would refuse msg, or nil.
func (d *Directory) CheckPublication(ctx context.Context, topic Key, msg any) error {
	m := delivery{d: d, key: topic, msg: msg}
	return m.check(ctx, d.mustHold(topic))
}

// MarkProxy declares that the local subscriber proxy forwards the publications of its current topics
// to another process.
func (d *Directory) MarkProxy(proxy actor.PID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if entries := d.byActor[proxy]; entries != nil {
		for _, e := range entries.all() {
			e.markExternal(proxy)
		}
	}
}

func (e *entry) markExternal(subscriber actor.PID) {
	if e.external == nil {
		e.external = map[actor.PID]struct{}{}
	}
	e.external[subscriber] = struct{}{}
}

// check encodes the publication if it may leave the process. held is set if the message has to wait
// for the subscriptions of other nodes.
func (m *delivery) check(ctx context.Context, held bool) error {
	d := m.d
	if !held && !d.mayLeave(m.key) {
		return nil
	}
	err := m.encode()
	if err == nil || !held || d.mayLeave(m.key) {
		return err
	}
	// The outcome depends on subscriptions that this node doesn't know yet. It is rare that a message
	// can't be encoded, so only such a message makes the publisher wait for them.
	if d.starting() && !d.replication.replicator.IsAlone() {
		if unknown := d.awaitSubscriptions(ctx, m.key); unknown != nil {
			return fmt.Errorf("%w; other nodes may have subscribers: %w", err, unknown)
		}
	}
	if d.mayLeave(m.key) {
		return err
	}
	return nil
}

// awaitSubscriptions waits until this starting node can tell whether a publication to topic is for
// local subscribers only, and returns an error if it can't.
//
// A node that hasn't joined a cluster within startupWait of its start counts as cut off. Remote
// subscribers then miss its publications of any size, so local subscribers needn't wait for them.
func (d *Directory) awaitSubscriptions(ctx context.Context, topic Key) error {
	if d.replication.replicator.HasJoined() {
		return d.awaitSynchronizedFor(ctx, startupWait)
	}
	// No lock needed: began is set before the start-up phase begins.
	err := d.WhyStarting()
	if left := d.startup.began.Add(startupWait).Sub(d.sys.Clock().Now()); left > 0 {
		if err = d.awaitSynchronizedFor(ctx, left); err == nil || ctx.Err() != nil {
			return err
		}
	}
	switch {
	case d.replication.replicator.HasJoined():
		return d.awaitSynchronizedFor(ctx, startupWait)
	case d.hasSubscribers(topic):
		return nil
	}
	return err // the publication can only be meant for other nodes
}

func (m *delivery) encode() (err error) {
	plain, _ := wire.Split(m.msg)
	m.unchecked = false
	m.encoded, err = m.d.encoder.Encode(plain, len(m.key.Name))
	if err != nil {
		return fmt.Errorf("publish to topic %s: %w", wire.Excerpt(m.key.Name), err)
	}
	return nil
}

// mayLeave reports whether a publication to topic may be sent to another process. In a subscriber
// group, any member may be chosen.
func (d *Directory) mayLeave(topic Key) bool {
	d.mu.Lock()
	leaves, durables := false, []Durable(nil)
	visit := func(key Key) {
		leaves = leaves || d.knownElsewhere(key)
		for e := range d.matching(key) {
			leaves = leaves || len(e.external) > 0
		}
		if !leaves {
			durables = append(durables, d.durablesOf(key)...)
		}
	}
	visit(topic)
	for group := range d.groupsOf(topic) {
		visit(group)
	}
	members := d.replication.members
	d.mu.Unlock()
	if leaves || len(members.Nodes) < 2 {
		return leaves
	}
	// An entity or a singleton that doesn't run on this node may start on any node with its role.
	return slices.ContainsFunc(durables, func(r Durable) bool {
		proxy, ok := d.localProxy(r.Path)
		return r.Zone != members.zone() || !ok || !ref.RunsLocally(proxy) && !d.replication.replicator.IsOnlyHost(r.declared())
	})
}

// PublishTo publishes msg to a topic that is given by name only, for operators. It publishes to
// both pubsub.Topic[T](topic), where T is the dynamic type of msg, and pubsub.Topic[any](topic).
// heard reports whether either of them has subscribers. If one topic refuses msg, it is published
// to neither.
func PublishTo(ctx context.Context, s *actor.System, topic string, msg any) (heard bool, err error) {
	d, err := Of(s)
	if err != nil || !d.IsOpen() {
		return false, err
	}
	fail := func(err error) (bool, error) { return heard, fmt.Errorf("publish to %s: %w", wire.Excerpt(topic), err) }
	var keys []Key
	for _, messages := range []reflect.Type{reflect.TypeOf(msg), reflect.TypeFor[any]()} {
		if messages == nil {
			continue // msg is nil, and has no type of its own
		}
		key := NewKey(s.Registry(), Topic, topic, messages)
		counted, err := d.Count(ctx, key)
		if err == nil && counted.Nodes > 0 {
			keys, err = append(keys, key), d.CheckPublication(ctx, key, msg)
		}
		if err != nil {
			return fail(err)
		}
	}
	for _, key := range keys {
		heard = true
		if err := d.Publish(ctx, key, access.System(s).Refs.Carried(ctx).On(msg)); err != nil {
			return fail(err)
		}
	}
	return heard, nil
}
