package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/local/ref"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/pubsub"
)

// Client is the access to a cluster. Make one with [Start]. All methods are safe for
// concurrent use.
type Client struct {
	sys            *actor.System
	connector      actor.PID
	cancelStopTask *func() bool // to nil if the system was already stopping; a pointer keeps Client comparable
	out            *sendQueue
}

// Start starts a client of a cluster. It returns at once: messages wait until the client
// is connected. The client ends by [Client.Close], or with the system, whose shutdown waits up
// to Config.Timeout for the messages that were told.
func Start(sys *actor.System, cfg Config) (*Client, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("start client: %w", err)
	}
	cfg = cfg.withDefaults()
	out := newSendQueue(sys, cfg.BufferMax)
	pid, err := sys.Internal().Spawn("", func() actor.Actor { return newConnector(sys, cfg, out) })
	if err != nil {
		return nil, fmt.Errorf("start client: %w", err)
	}
	cancel, _ := sys.AddStopTask(actor.PhaseBeforeSystemTerminate, "send the messages of a client", func(ctx context.Context) error {
		out.flush(ctx, cfg.Timeout)
		return nil // the connector reports what remains
	})
	return &Client{sys: sys, connector: pid, out: out, cancelStopTask: &cancel}, nil
}

// maxClose is how long Close waits if its context has no deadline.
const maxClose = 5 * time.Second

// Close takes no more messages, waits until a gateway has acknowledged those that were told, and
// ends the client. If necessary it waits for a connection: until ctx ends, or for 5 s if ctx has no
// deadline. Then the remaining messages become dead letters, and requests without an answer fail
// with [ErrClosed].
//
// Close returns an error with the number and the last cause if the client has ever accepted a told
// message that was then dropped, refused by the gateway, or not acknowledged. Closing again does
// nothing.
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
	// The connector never blocks, and its end completes the count of losses.
	err := actor.GracefulStop(context.WithoutCancel(ctx), c.connector)
	if err = errors.Join(c.out.takeLosses(), err); err != nil {
		return fmt.Errorf("close client: %w", err)
	}
	return nil
}

// Actor returns the ref to the actor with a path, such as "/user/api", on whichever node
// the client is connected to. The ref can be watched. Its actor also counts as ended when the
// client turns to another node.
func Actor[M any](c *Client, path string) actor.Ref[M] {
	r := &actorRef{remoteRef{out: c.out, target: core.Target{Kind: core.Actor, Name: path}}, c.connector}
	r.pid = ref.New(c.sys, "/client/"+r.target.String(), r)
	return actor.Narrow[M](r.pid)
}

// Singleton returns the ref to a singleton.
func Singleton[M any](c *Client, name string) actor.Ref[M] {
	return refTo[M](c, core.Target{Kind: core.Singleton, Name: name})
}

// Entity returns the ref to the entity id of a type, such as "account".
func Entity[M any](c *Client, name, id string) actor.Ref[M] {
	return refTo[M](c, core.Target{Kind: core.Entity, Name: name, ID: id})
}

// Service returns a ref whose messages go to the actors registered under a key, in turns.
func Service[M any](c *Client, key receptionist.ServiceKey[M]) actor.Ref[M] {
	return refTo[M](c, core.Target{Kind: core.Service, Name: string(key)})
}

// Topic returns a ref whose messages are published to a topic. Asking it fails.
func Topic[M any](c *Client, topic pubsub.Topic[M]) actor.Ref[M] {
	return refTo[M](c, core.Target{Kind: core.Publication, Name: string(topic)})
}

// Subscribe makes an actor of this process receive what is published to a topic, until it
// unsubscribes or stops. The subscription outlives connections. Messages that are published
// while the client has none are missed. While it changes gateways, a message may come twice.
func Subscribe[M any](c *Client, topic pubsub.Topic[M], who actor.Ref[M]) error {
	if who.IsZero() || !who.IsLocal() {
		return fmt.Errorf("subscribe %v to topic %q: only an actor of this process can: %w", who, string(topic), actor.ErrNoRecipient)
	}
	c.out.subscribe(true, subscription{topic: string(topic), who: who.PID()})
	return c.connector.TryTell(subscriber{who.PID()})
}

// Unsubscribe ends a subscription.
func Unsubscribe[M any](c *Client, topic pubsub.Topic[M], who actor.Ref[M]) error {
	c.out.subscribe(false, subscription{topic: string(topic), who: who.PID()})
	return c.connector.TryTell(subscriber{who.PID()})
}

func refTo[M any](c *Client, t core.Target) actor.Ref[M] {
	r := &remoteRef{out: c.out, target: t}
	r.pid = ref.New(c.sys, "/client/"+t.String(), r)
	return actor.Narrow[M](r.pid)
}

// remoteRef is the receiver behind a ref to something in the cluster.
type remoteRef struct {
	out    *sendQueue
	target core.Target
	pid    actor.PID
}

// Send encodes a message on the sender's goroutine. A patient sender waits while the gateway is behind.
func (r *remoteRef) Send(e ref.Envelope) (*actor.Latch, error) {
	if _, asked := actor.AskDeadline(e.From); e.MayBlock && !asked {
		if retry := r.out.awaitRoom(); retry != nil {
			return retry, actor.ErrBackpressure
		}
	}
	msg, carried := wire.Split(e.Msg)
	return nil, r.out.send(r, msg, e.From, carried)
}

func (r *remoteRef) Traits() ref.Traits { return ref.Traits{Isolated: true, Canceller: r.out} }

// Explain returns why there is no connection.
func (r *remoteRef) Explain(any) ref.Explanation {
	r.out.mu.Lock()
	defer r.out.mu.Unlock()
	return ref.Explanation{Cause: r.out.offline}
}
