package delivery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/crashloop"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/persistence"
)

// Delivery is a message for the actor that called [Consume]. The next one comes when this one
// is confirmed.
type Delivery[M any] struct {
	Message M
	// ID is the number of the message at its producer. It stays the same if the message is
	// delivered again. The IDs of a durable producer need 64 bits: they grow, with a gap after
	// each start, so that they aren't reused even if its store is lost.
	ID uint64
	// Source is the Durable.ID of the producer. Source and ID together are never used for
	// another message. Source is empty if the producer isn't durable; each such producer
	// begins at 1.
	Source string

	consumer *consumer
	number   uint64 // of the delivery
}

// Confirm says that the message is dealt with. It may be called later, and from any goroutine.
// Confirming twice has no effect.
func (d Delivery[M]) Confirm() {
	if d.consumer != nil && d.consumer.confirm(d.number) {
		d.consumer.pid.Tell(afterConfirm{})
	}
}

// CommandID identifies the message for an event-sourced actor that remembers commands, see
// persistence.Config. It is zero if the producer isn't durable.
func (d Delivery[M]) CommandID() persistence.CommandID {
	switch {
	case d.Source == "":
		return persistence.CommandID{}
	case d.consumer != nil && d.consumer.entity:
		return persistence.CommandID{Key: d.Source, Number: d.ID}
	}
	// With work pulling, an earlier message may come after a later one.
	return persistence.CommandID{Key: fmt.Sprintf("%s/%d", d.Source, d.ID)}
}

// Consume makes the running actor receive the messages of a producer, each as a
// [Delivery]. Call it in PreStart, so that a restart starts over: the message that was not
// confirmed then comes again.
//
// The returned ref is a child of the actor, the consumer. Stop it to end the deliveries. It
// also ends with the producer or its node, or if the types of the two don't match ([ErrRefused]);
// watch it to hear of that, with the reason in the Cause of its [actor.Terminated]. If
// producer is the ref to a path, made with [actor.System.RefAt], the consumer doesn't end
// with the producer, but waits for another one there.
func Consume[M any](ctx *actor.Context, producer actor.Addressable, cfg ConsumerConfig) (actor.PID, error) {
	if err := errors.Join(cfg.Validate(), Register(ctx.System().Registry())); err != nil {
		return actor.PID{}, fmt.Errorf("consume: %w", err)
	}
	pid, err := consume[M](ctx, "", producer, core.Invite{}, cfg)
	if err != nil {
		return actor.PID{}, fmt.Errorf("consume: %w", err)
	}
	return pid, nil
}

// consume spawns a consumer. The invitation is zero unless the actor is an entity.
func consume[M any](ctx *actor.Context, name string, producer actor.Addressable, invite core.Invite, cfg ConsumerConfig) (actor.PID, error) {
	if producer == nil || producer.PID().IsZero() {
		return actor.PID{}, actor.ErrNoRecipient
	}
	typ := typeOf[M](ctx.System())
	return ctx.Spawn(name, func() actor.Actor {
		c := core.NewConsumer(cmp.Or(invite.Type, typ.goName()), cfg.window(), invite.Flow)
		if cfg.Window == 0 {
			c.Growing()
		}
		return &consumer{core: c, typ: typ, producer: producer.PID(), retryEvery: cfg.retryEvery(), wrap: newDelivery[M], entity: invite.Flow != 0}
	}, stopOnFailure)
}

func newDelivery[M any](d *core.Delivery, c *consumer) (any, error) {
	if problem, ok := d.Msg.(core.Problem); ok {
		return nil, fmt.Errorf("message %d of %v can't be decoded: %s", d.ID, c.producer, problem)
	}
	m, ok := d.Msg.(M)
	if !ok {
		return nil, fmt.Errorf("message %d is a %T", d.ID, d.Msg)
	}
	return Delivery[M]{m, d.ID, d.Source, c, c.delivered}, nil
}

// wrapFunc makes the Delivery of a message.
type wrapFunc func(d *core.Delivery, c *consumer) (any, error)

// Messages to the consumer from its own node.
type (
	tick         struct{}
	gateOpen     struct{} // the waiting delivery may pass now
	afterConfirm struct{} // there is something to do after a confirmation
)

// consumer is the actor that exchanges messages with the producer for its parent. A
// confirmation delivers the next message without it, on the goroutine that confirms: usually
// that is the parent's turn, and nobody has to wait for another one.
type consumer struct {
	producer   actor.PID
	typ        messageType
	retryEvery time.Duration
	wrap       wrapFunc
	entity     bool // the parent is an entity, which gets the messages of a producer in order
	pid        actor.PID
	parent     actor.PID

	mu        sync.Mutex // guards the fields below
	core      *core.Consumer
	delivered uint64 // the number of the last delivery
	stream    core.Stream
	seq       uint64 // in the stream
	waiting   any    // a delivery that waits for the gate, or for space in the parent's mailbox
	replay    replay
	gate      crashloop.Gate
	reports   []any // for the producer
	failure   error // why the consumer must end
	ending    bool  // the producer has ended, or has nothing more
	stopped   bool
}

func (c *consumer) PreStart(ctx *actor.Context) error {
	c.pid, c.parent = ctx.Self(), ctx.Parent()
	c.replay = replay{guard: crashloop.Of(ctx.System()), clock: ctx.System().Clock()}
	c.gate = c.replay.guard.NewGate(c.describeWaiting, func() { _ = c.pid.Offer(overload.Notice{Msg: gateOpen{}}, nil) })
	if c.producer.Location().ID != 0 {
		ctx.Watch(c.producer)
	}
	ctx.Every(c.retryEvery, tick{})
	c.update(ctx, func() { c.take(c.core.Tick()) })
	return nil
}

func (c *consumer) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case core.Items:
		passCarried(ctx, m)
		c.update(ctx, func() { c.take(c.core.Step(m)) })
	case core.Joined, core.Refused, core.Dismissed, core.Gone:
		c.update(ctx, func() { c.take(c.core.Step(m)) })
	case afterConfirm:
		c.update(ctx, func() {})
	case gateOpen:
		c.update(ctx, func() { c.deliver(c.waiting) })
	case tick:
		c.update(ctx, func() {
			c.deliver(c.waiting)
			c.take(c.core.Tick())
		})
	case actor.Terminated:
		c.update(ctx, func() { c.ending = true })
	default:
		ctx.Unhandled()
	}
}

// passCarried moves the trace and the metadata of a batch from another node to its messages.
func passCarried(ctx *actor.Context, batch core.Items) {
	carrier := access.Turn(ctx)
	if carrier.Carried().IsZero() {
		return
	}
	carried := new(carrier.Carried())
	for at := range batch.Items {
		batch.Items[at].Carried = carried
	}
	carrier.SetCarried(wire.Carried{})
}

// update changes the state, and carries out what follows.
func (c *consumer) update(ctx *actor.Context, change func()) {
	failure, done := c.report(ctx, change)
	switch {
	case failure != nil:
		ctx.Fail(failure)
	case done:
		ctx.Stop(ctx.Self())
	}
}

// report changes the state and sends the reports. It returns why the consumer must fail, and
// whether it is done.
func (c *consumer) report(ctx *actor.Context, change func()) (failure error, done bool) {
	c.mu.Lock()
	gone := c.ending
	change()
	reports := c.reports
	failure, done, c.reports = c.failure, c.ending && !c.core.Busy(), nil
	c.mu.Unlock()
	for _, msg := range reports {
		if !gone {
			ctx.Tell(c.producer, msg)
		}
	}
	return failure, done
}

// confirm handles the confirmation of a delivery. It tells the producer itself, because the
// parent's turn can be long, and the producer may have run out of demand meanwhile. It returns
// whether the actor has something to do.
func (c *consumer) confirm(number uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stopped || number != c.delivered {
		return false
	}
	c.gate.Done()
	c.take(c.core.Confirm(c.stream, c.seq))
	if !c.ending {
		c.reports = slices.DeleteFunc(c.reports, func(msg any) bool { return c.producer.Offer(msg, c.pid) == nil })
	}
	return len(c.reports) > 0 || c.failure != nil || c.ending && !c.core.Busy()
}

// take delivers the next message, and keeps the rest of the core's output for update. The caller
// must hold mu.
func (c *consumer) take(out core.Result) {
	c.reports = append(c.reports, out.Sends...)
	c.ending = c.ending || out.Dismissed
	switch next := out.Next; {
	case out.Refused != "":
		c.refused(out.Refused)
	case next == nil:
	default:
		if next.Stream != c.stream {
			c.gate.Reset()
			c.replay.streamBegins()
		}
		c.replay.highestID = max(c.replay.highestID, next.ID)
		c.delivered, c.stream, c.seq = c.delivered+1, next.Stream, next.Seq
		d, err := c.wrap(next, c)
		if err != nil {
			c.failure = err
			return
		}
		if next.Carried != nil {
			d = next.Carried.On(d)
		}
		c.deliver(d)
	}
}

// refused joins by another name of the type if that can succeed, and otherwise ends the consumer.
// The caller must hold mu.
func (c *consumer) refused(problem string) {
	typ := core.OfferedType(problem)
	if typ == "" {
		typ = c.typ.goName() // a producer of an earlier release may have replaced the last one
	}
	if c.typ.matches(typ) {
		if out, ok := c.core.JoinAs(typ); ok {
			c.take(out)
			return
		}
	}
	c.failure = fmt.Errorf("%w: %s", ErrRefused, problem)
}

// describeWaiting returns the current delivery and those behind it, for the gate. The caller must hold mu.
func (c *consumer) describeWaiting() (_ crashloop.Batch, repeated bool) {
	current, shared := c.core.Current()
	source, title := producerKey(current.Source, current.Stream.Producer), "producer "+c.producer.Path()
	ids := []uint64{current.ID}
	if shared {
		var first bool
		source = sharedItem(source, current.ID).Source
		repeated, first = c.replay.mayBeReassigned(current.ID)
		if first {
			c.gate.RenewBudget()
		}
	} else {
		ids, repeated = c.core.AppendWaitingIDs(ids), c.replay.isStreamNew()
	}
	if c.entity {
		source, title = source+" for "+c.parent.Name(), title+", for entity "+c.parent.Name()
	}
	return crashloop.Batch{
		Source: source, Title: title, Len: len(ids),
		Position: func(i int) crashloop.Position { return crashloop.Position{Minor: ids[i]} },
		Name:     func(i int) string { return fmt.Sprint("message ", ids[i]) },
	}, repeated
}

// deliver sends the parent a delivery. If its mailbox is full, the next tick tries again. The
// caller must hold mu.
func (c *consumer) deliver(delivery any) {
	c.waiting = nil
	if delivery != nil && (!c.gate.Pass() || c.parent.Offer(delivery, c.pid) != nil) {
		c.waiting = delivery
	}
}

// PostStop reports the last confirmation, so that the message isn't delivered again.
func (c *consumer) PostStop(ctx *actor.Context) {
	c.report(ctx, func() {
		c.stopped = true
		c.gate.Reset()
		c.take(c.core.Report())
	})
}
