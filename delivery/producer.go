package delivery

import (
	"context"
	"fmt"
	"iter"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/wire"
)

// Producer reliably sends messages of type M to the consumers that have joined it. Create it with
// [NewProducer]. All methods are safe for concurrent use, inside and outside actors.
//
// The producer accepts a message only if there is demand, that is, free capacity in a consumer's
// window. Goroutines use [Producer.Send], which waits for demand. Actors use the non-blocking
// [Producer.TrySend], and [Producer.Subscribe] to be notified of new demand.
type Producer[M any] struct{ c *controller }

// Demand tells an actor that it can send messages; see [Producer.Subscribe].
type Demand struct {
	Producer actor.PID
	// Messages is the number of messages that the producer can accept. Other senders may use up
	// this demand first.
	Messages int
}

// Confirmed tells an actor whether a consumer has confirmed a message; see
// [Producer.TrySendConfirmed].
type Confirmed struct {
	Producer actor.PID
	// ID is the number that TrySendConfirmed returned.
	ID uint64
	// Err is nil if a consumer has confirmed the message.
	Err error
}

// NewProducer starts a producer as a child of parent, which is either the system or an actor's
// Context. The producer stops when its parent stops. Consumers address it by its ref
// ([Producer.PID]) or by its path.
func NewProducer[M any](parent actor.Spawner, name string, cfg ProducerConfig) (*Producer[M], error) {
	settings := core.Settings{WorkPulling: cfg.WorkPulling}
	c, err := newController[M](parent, name, settings, cfg.Durable, nil)
	if err != nil {
		return nil, fmt.Errorf("start producer %s: %w", wire.Excerpt(name), err)
	}
	return &Producer[M]{c}, nil
}

// PID returns the producer's ref, to be passed to [Consume]. It can be sent to other nodes.
func (p *Producer[M]) PID() actor.PID { return p.c.pid }

// Send waits for demand and then sends msg. It returns when the producer has accepted the message
// and, if it is durable, has stored it. Use [Producer.SendConfirmed] to wait for the consumer as
// well.
//
// If ctx is done before there is demand, the error wraps [ErrNoDemand], and the message was not
// sent. If ctx is done while the message is being stored, the error doesn't wrap ErrNoDemand, and
// the message may still be delivered.
//
// If the message may go to another node or must be stored, Send encodes it first. If that fails, Send
// returns the error, and the message was not sent. For a message that exceeds the codec.MaxSize of its
// type, the error wraps codec.ErrTooLarge. The other methods that send do the same.
func (p *Producer[M]) Send(ctx context.Context, msg M) error { return p.c.send(ctx, "", msg, nil) }

// SendConfirmed is like Send, but also waits until a consumer has confirmed the message. If ctx is
// done first, the producer keeps trying to deliver the message, unless the error wraps
// [ErrNoDemand].
func (p *Producer[M]) SendConfirmed(ctx context.Context, msg M) error {
	return p.c.sendConfirmed(ctx, "", msg)
}

// SendAll calls Send for each of the messages. It stops at the first error, or when ctx is done. It
// doesn't wait for confirmations; use [Producer.Flush] for that.
func (p *Producer[M]) SendAll(ctx context.Context, messages iter.Seq[M]) error {
	for msg := range messages {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := p.Send(ctx, msg); err != nil {
			return err
		}
	}
	return nil
}

// TrySend sends a message if there is demand, and otherwise returns [ErrNoDemand]. It doesn't
// wait until a durable producer has stored the message.
func (p *Producer[M]) TrySend(msg M) error { return p.TrySendContext(context.Background(), msg) }

// TrySendContext is like TrySend, but attaches the trace and the metadata of ctx to the message, as
// Send does.
func (p *Producer[M]) TrySendContext(ctx context.Context, msg M) error {
	_, err := p.c.trySend(ctx, "", msg, nil)
	return err
}

// TrySendConfirmed is like TrySend, and later reports the outcome to the given actor, in a
// [Confirmed] that carries the returned id.
func (p *Producer[M]) TrySendConfirmed(msg M, to actor.Addressable) (id uint64, err error) {
	return p.c.trySendConfirmed("", msg, to)
}

// Subscribe sends the given actor a [Demand] as soon as the producer can accept messages, and again
// each time that demand returns after it had run out. A producer has at most one subscriber: a
// later call replaces it, and a nil who removes it.
func (p *Producer[M]) Subscribe(who actor.Addressable) {
	var pid actor.PID
	if who != nil {
		pid = who.PID()
	}
	p.c.subscribe(pid)
}

// Flush waits until every message is confirmed.
//
// It returns an error if a message was dropped, which happens if the message was accepted for a local
// consumer, and can't be encoded for a remote consumer that takes it over. Later calls repeat that
// error until the producer has accepted another message.
func (p *Producer[M]) Flush(ctx context.Context) error { return p.c.flush(ctx) }

// Close refuses new messages, waits until all accepted messages are confirmed, and stops the
// producer. If ctx is done first, the error reports how many messages remain. These become dead
// letters, or stay in the store if the producer is durable. Close also returns an error if any
// message was dropped since the producer started; see [Producer.Flush]. Closing again has no effect.
func (p *Producer[M]) Close(ctx context.Context) error { return p.c.close(ctx) }
