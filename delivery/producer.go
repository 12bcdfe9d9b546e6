package delivery

import (
	"context"
	"fmt"
	"iter"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery/internal/core"
)

// Producer sends messages of type M to the consumers that have joined it. Make it with
// [NewProducer]. All methods are safe for concurrent use, in actors and outside.
//
// Messages can be sent while consumers have demand. Goroutines use [Producer.Send], which
// waits for it. Actors use [Producer.TrySend], which doesn't, and [Producer.Subscribe] to be
// told when to go on.
type Producer[M any] struct{ c *controller }

// Demand tells an actor that it can send messages; see [Producer.Subscribe].
type Demand struct {
	Producer actor.PID
	// Messages is how many can be sent, unless others send meanwhile.
	Messages int
}

// Confirmed tells an actor what became of a message; see [Producer.TrySendConfirmed].
type Confirmed struct {
	Producer actor.PID
	// ID is the number that TrySendConfirmed returned.
	ID uint64
	// Err is nil if a consumer has confirmed the message.
	Err error
}

// NewProducer starts a producer as a child of parent: an actor's Context, whose producer ends
// with it, or the system. Consumers find it by its ref ([Producer.PID]) or by its path.
func NewProducer[M any](parent actor.Spawner, name string, cfg ProducerConfig) (*Producer[M], error) {
	settings := core.Settings{WorkPulling: cfg.WorkPulling}
	c, err := newController[M](parent, name, settings, cfg.Durable, nil)
	if err != nil {
		return nil, fmt.Errorf("start producer %q: %w", name, err)
	}
	return &Producer[M]{c}, nil
}

// PID returns the ref that consumers need. It can be sent to other nodes.
func (p *Producer[M]) PID() actor.PID { return p.c.pid }

// Send sends a message as soon as there is demand. It returns when the message is on its way,
// or stored if the producer is durable; [Producer.SendConfirmed] also waits for the
// confirmation. If ctx ends first, the error is an [ErrNoDemand], and the message was not
// sent. Any other error of ctx means that the message was being stored, and may be sent.
func (p *Producer[M]) Send(ctx context.Context, msg M) error { return p.c.send(ctx, "", msg, nil) }

// SendConfirmed is Send that waits until a consumer has confirmed the message. If ctx ends
// before that, the message stays on its way, unless the error is an [ErrNoDemand].
func (p *Producer[M]) SendConfirmed(ctx context.Context, msg M) error {
	return p.c.sendConfirmed(ctx, "", msg)
}

// SendAll sends the messages of a sequence, each as soon as there is demand. It stops at the
// first error, or when ctx ends. [Producer.Flush] waits for the confirmations.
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

// TrySendContext is TrySend for a message that carries the trace and the metadata of ctx, as those of Send do.
func (p *Producer[M]) TrySendContext(ctx context.Context, msg M) error {
	_, err := p.c.trySend(ctx, "", msg, nil)
	return err
}

// TrySendConfirmed is TrySend after which the actor to receives a [Confirmed] with the
// returned id.
func (p *Producer[M]) TrySendConfirmed(msg M, to actor.Addressable) (id uint64, err error) {
	return p.c.trySendConfirmed("", msg, to)
}

// Subscribe makes an actor receive a [Demand] now, or as soon as there is demand, and again
// each time that demand returns after it had run out. There is one subscriber; another one
// replaces it, and nil removes it.
func (p *Producer[M]) Subscribe(who actor.Addressable) {
	var pid actor.PID
	if who != nil {
		pid = who.PID()
	}
	p.c.subscribe(pid)
}

// Flush waits until every message is confirmed.
func (p *Producer[M]) Flush(ctx context.Context) error { return p.c.flush(ctx) }

// Close takes no more messages, waits until all are confirmed, and ends the producer. If ctx
// ends first, the error says how many messages remain. They become dead letters; those of a
// durable producer stay stored. Close also returns an error if a message was left out because it
// couldn't be encoded. Closing again has no effect.
func (p *Producer[M]) Close(ctx context.Context) error { return p.c.close(ctx) }
