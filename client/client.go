package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/pubsub"
)

// Client gives a process that isn't a member access to a cluster, through the cluster's gateways.
// Create one with [Start]. All methods are safe for concurrent use.
type Client struct {
	sys       *actor.System
	connector actor.PID
	// cancelStopTask points to the function that unregisters the client's shutdown task. The
	// function is nil if the system was already stopping. The indirection keeps Client comparable.
	cancelStopTask *func() bool
	out            *sendQueue
}

// Start creates a client and connects it to the cluster in the background. It returns immediately;
// messages are buffered until the client is connected. The client runs until [Client.Close] is
// called or sys stops. The shutdown of sys waits up to Config.Timeout for a gateway to acknowledge
// the messages sent with Tell.
func Start(sys *actor.System, cfg Config) (*Client, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("start client: %w", err)
	}
	cfg = cfg.withDefaults()
	out := newSendQueue(sys, cfg.BufferMax)
	pid, err := access.Spawner(sys).Spawn("", func() actor.Actor { return newConnector(sys, cfg, out) })
	if err != nil {
		return nil, fmt.Errorf("start client: %w", err)
	}
	cancel, _ := sys.AddStopTask(actor.PhaseBeforeSystemTerminate, "send the messages of a client", func(ctx context.Context) error {
		out.flush(ctx, cfg.Timeout)
		return nil // the connector reports undelivered messages when it stops
	})
	return &Client{sys: sys, connector: pid, out: out, cancelStopTask: &cancel}, nil
}

// maxClose is how long Close waits if its context has no deadline.
const maxClose = 5 * time.Second

// Close stops accepting messages, waits until a gateway has acknowledged all messages sent with
// Tell, and then stops the client. The wait, which may include waiting for a connection, lasts
// until ctx is done, or at most 5 s if ctx has no deadline. Any remaining messages then become dead
// letters, including those that wait in the gateway for a slow receiver, and unanswered asks fail with
// [ErrClosed]. An acknowledgement means that a gateway that reaches a majority of its cluster has
// passed the message on, not that the message has arrived.
//
// Close returns an error if any tell that the client accepted during its lifetime was later
// dropped, refused by the gateway or left unacknowledged. The error gives the number of such
// messages and the latest cause. A tell for which Offer, TryTell or TellFrom has returned an error
// may not be counted, because the program can send it again. Further calls do nothing.
func (c *Client) Close(ctx context.Context) error {
	limit := maxClose
	if deadline, ok := ctx.Deadline(); ok {
		limit = deadline.Sub(c.sys.Clock().Now())
	}
	c.out.beginClose()
	c.out.flush(ctx, limit)
	if cancel := *c.cancelStopTask; cancel != nil {
		cancel()
	}
	// Wait for the connector even if ctx has expired, because the count of lost messages is
	// complete only after it has stopped. The connector never blocks, so the wait is short.
	err := actor.GracefulStop(context.WithoutCancel(ctx), c.connector)
	if err = errors.Join(c.out.takeLosses(), err); err != nil {
		return fmt.Errorf("close client: %w", err)
	}
	return nil
}

// Actor returns a ref to the actor at path, such as "/user/api", on whichever node the client is
// currently connected to. The ref can be watched. Watchers are also notified of termination when
// the client fails over to another node.
func Actor[M any](c *Client, path string) actor.Ref[M] {
	r := &actorRef{remoteRef{out: c.out, target: core.Target{Kind: core.Actor, Name: path}}, c.connector}
	r.pid = ref.New(c.sys, "/client/"+r.target.String(), r)
	return actor.Narrow[M](r.pid)
}

// Singleton returns a ref to the singleton that the gateway exposes under name.
func Singleton[M any](c *Client, name string) actor.Ref[M] {
	return refTo[M](c, core.Target{Kind: core.Singleton, Name: name})
}

// Entity returns a ref to the entity with the given id. name is the entity type, such as "account".
func Entity[M any](c *Client, name, id string) actor.Ref[M] {
	return refTo[M](c, core.Target{Kind: core.Entity, Name: name, ID: id})
}

// Service returns a ref that distributes messages round-robin among the actors registered under
// key.
func Service[M any](c *Client, key receptionist.ServiceKey[M]) actor.Ref[M] {
	return refTo[M](c, core.Target{Kind: core.Service, Name: string(key)})
}

// Topic returns a ref that publishes each message to topic. An ask sent to this ref fails.
func Topic[M any](c *Client, topic pubsub.Topic[M]) actor.Ref[M] {
	return refTo[M](c, core.Target{Kind: core.Publication, Name: string(topic)})
}

// Subscribe subscribes the local actor who to a topic of the cluster, until the actor unsubscribes
// or stops. The subscription is renewed automatically after a reconnection. Messages published
// while the client is disconnected are missed, and a message may arrive twice while the client
// switches gateways.
func Subscribe[M any](c *Client, topic pubsub.Topic[M], who actor.Ref[M]) error {
	if who.IsZero() || !who.IsLocal() {
		return fmt.Errorf("subscribe %v to topic %s: only an actor of this process can: %w", who, wire.Excerpt(string(topic)), actor.ErrNoRecipient)
	}
	c.out.subscribe(true, subscription{topic: string(topic), who: who.PID()})
	return c.connector.TryTell(subscriber{who.PID()})
}

// Unsubscribe cancels the subscription of the actor who to topic.
func Unsubscribe[M any](c *Client, topic pubsub.Topic[M], who actor.Ref[M]) error {
	c.out.subscribe(false, subscription{topic: string(topic), who: who.PID()})
	return c.connector.TryTell(subscriber{who.PID()})
}

func refTo[M any](c *Client, t core.Target) actor.Ref[M] {
	r := &remoteRef{out: c.out, target: t}
	r.pid = ref.New(c.sys, "/client/"+t.String(), r)
	return actor.Narrow[M](r.pid)
}

// remoteRef implements a client's ref to a target in the cluster, such as an entity or a topic.
type remoteRef struct {
	out    *sendQueue
	target core.Target
	pid    actor.PID
}

// Send encodes the message on the sender's goroutine and queues it for the gateway. If a tell from
// a sender that may block must wait for free capacity, Send instead returns actor.ErrBackpressure
// and a latch that opens when the sender should retry.
func (r *remoteRef) Send(e ref.Envelope) (*actor.Latch, error) {
	if _, asked := actor.AskDeadline(e.From); e.MayBlock && !asked {
		if retry := r.out.capacityLatch(r.target); retry != nil {
			return retry, actor.ErrBackpressure
		}
	}
	msg, carried := wire.Split(e.Msg)
	return nil, r.out.send(r, msg, e.From, carried, e.Checked)
}

func (r *remoteRef) Traits() ref.Traits { return ref.Traits{Isolated: true} }

// Explain returns the reason why the client can't send to the target, if it can't, for inclusion in an
// ask's timeout error.
func (r *remoteRef) Explain(any) ref.Explanation {
	r.out.mu.Lock()
	defer r.out.mu.Unlock()
	if r.out.offline == nil && r.out.isHeld(r.target) {
		return ref.Explanation{Cause: errHeld}
	}
	return ref.Explanation{Cause: r.out.offline}
}
