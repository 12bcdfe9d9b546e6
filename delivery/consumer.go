package delivery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/failure/crashloop"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/storage/deliveries"
	"github.com/troupe-go/troupe/internal/wire"
)

// Consume makes the calling actor receive the messages of producer, each as a [Delivery]. Call it
// in PreStart, so that the actor joins again after a restart and the unconfirmed message is
// redelivered.
//
// Consume returns the ref of a new child actor, the consumer. Stop that child to stop the
// deliveries. The consumer also stops when the producer stops or its node is gone, or if the
// message types don't match ([ErrRefused]). Watch the consumer to be notified; the Cause of its
// [actor.Terminated] gives the reason.
//
// If producer is a ref to a path, created with [actor.System.RefAt], the consumer outlives the
// producer and waits for a new one at that path.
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

// consume spawns a consumer as a child of the calling actor. If that actor is an entity, invite is
// the producer's invitation; otherwise it is zero.
func consume[M any](ctx *actor.Context, name string, producer actor.Addressable, invite core.Invite, cfg ConsumerConfig) (actor.PID, error) {
	if producer == nil || producer.PID().IsZero() {
		return actor.PID{}, actor.ErrNoRecipient
	}
	typ, outlet := typeOf[M](ctx.System()), access.Turn(ctx).Hosted().Outlet()
	return ctx.Spawn(name, func() actor.Actor {
		c := core.NewConsumer(cmp.Or(invite.Type, typ.goName()), cfg.window(), invite.Flow)
		c.InvitedBy(invite)
		if cfg.Window == 0 {
			c.Growing()
		}
		return &consumer{
			core: c, typ: typ, producer: producer.PID(), retryEvery: cfg.retryEvery(), wrap: newDelivery[M], entity: invite.Flow != 0, outlet: outlet,
		}
	}, stopOnFailure)
}

// Messages to the consumer from its own node.
type (
	tick         struct{}
	gateOpen     struct{} // retry the delivery that crash-loop protection held back
	afterConfirm struct{} // Confirm has left work for the consumer actor
)

// consumer is the child actor that runs the delivery protocol on behalf of the user's actor, its
// parent. [Delivery.Confirm] bypasses the consumer's mailbox, and delivers the next message on the
// confirming goroutine. The parent thus doesn't have to wait for a turn of the consumer between two
// messages.
type consumer struct {
	producer   actor.PID
	typ        messageType
	retryEvery time.Duration
	wrap       wrapFunc
	// entity is set if the consumer's parent actor is a sharded entity, which the producer has
	// asked to start consuming because there are messages for it.
	entity   bool
	pid      actor.PID
	parent   actor.PID
	reporter *reporter
	// outlet is set if the parent is an entity with backups. Its confirmations then wait for the copy, as
	// its answers do, or a crash would lose confirmed messages.
	outlet lifecycle.Outlet[actor.PID]
	held   atomic.Pointer[heldConfirmation] // the latest one that has waited for a copy
	// receivers lists the entities with backups to which the current delivery has been forwarded. It
	// is nil if there are none. Writers hold mu; it is atomic so that Confirm can check it without mu.
	receivers atomic.Pointer[receivers]

	mu       sync.Mutex // guards the fields below
	core     *core.Consumer
	awaited  *deliveries.Attempt // attempt of the current delivery; nil once it is confirmed
	stream   core.Stream
	seq      uint64 // current delivery's sequence number in its stream
	attempts attemptSource
	// waiting is a delivery that is held back by the crash-loop gate, by the parent's full mailbox,
	// or because the node is leaving. It is nil if there is none.
	waiting any
	replay  replay
	// gate protects against crash loops. It holds back a message that may have crashed another
	// consumer, until the attempt has been announced to the other members and any delay has passed.
	gate    crashloop.Gate
	reports []any // protocol messages waiting to be sent to the producer
	failure error // error with which the consumer actor must fail, or nil
	ending  bool  // whether the producer has stopped or dismissed this consumer
	stopped bool
	// reportDue is set while the reporter has this consumer on its list.
	reportDue bool
}

func (c *consumer) PreStart(ctx *actor.Context) (err error) {
	c.pid, c.parent = ctx.Self(), ctx.Parent()
	if c.reporter, err = reporterOf(ctx.System()); err != nil {
		return err
	}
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
	case *heldConfirmation:
		c.release(ctx, m)
	case gateOpen:
		c.update(ctx, func() { c.deliver(c.waiting) })
	case tick:
		// The notice that a copy has finished is sent only once. If it was dropped, the parent would
		// otherwise receive no further message.
		if h := c.held.Load(); h != nil && h.settled.IsOpen() && c.Awaits(h.attempt) {
			c.release(ctx, h)
		}
		c.update(ctx, func() {
			c.deliver(c.waiting)
			c.take(c.core.Tick())
		})
	case actor.Terminated:
		c.update(ctx, func() {
			c.ending = true
			c.core.ProducerStopped()
		})
	default:
		ctx.Unhandled()
	}
}

// passCarried moves the trace and the metadata with which batch arrived from the current turn to
// each of the batch's items, so that they accompany the later deliveries.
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

// update calls change under the lock and sends the resulting messages to the producer. It then
// fails or stops the consumer actor if the new state requires that.
func (c *consumer) update(ctx *actor.Context, change func()) {
	failure, done := c.report(ctx, change)
	switch {
	case failure != nil:
		ctx.Fail(failure)
	case done:
		ctx.Stop(ctx.Self())
	}
}

// report calls change under the lock, and sends the pending protocol messages to the producer.
// failure is the error with which the consumer must fail, if any. done is true if the producer has
// finished and no delivery awaits confirmation.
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

// Confirm implements deliveries.Consumer. It runs on the goroutine that called [Delivery.Confirm].
func (c *consumer) Confirm(a *deliveries.Attempt) {
	if c.outlet == nil && c.receivers.Load() == nil || !c.hold(a) {
		c.confirm(a)
	}
}

// confirm notifies the producer directly, because the parent's turn may be long and the producer could run
// out of demand meanwhile.
func (c *consumer) confirm(a *deliveries.Attempt) {
	c.mu.Lock()
	if c.stopped || a != c.awaited {
		c.mu.Unlock()
		return
	}
	c.awaited = nil
	c.forgetReceivers()
	defer c.offerReportsAndUnlock()
	c.gate.Done()
	c.take(c.core.Confirm(c.stream, c.seq))
	switch {
	case c.isLeaving():
		c.take(c.core.Report())
	case c.core.HasUnreported() && !c.reportDue:
		c.reportDue = true
		c.reporter.add(c)
	}
}

// Awaits implements deliveries.Consumer.
func (c *consumer) Awaits(a *deliveries.Attempt) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return a == c.awaited
}

// reportNow sends the producer the confirmations that it doesn't know of. The reporter calls it.
func (c *consumer) reportNow() {
	c.mu.Lock()
	defer c.offerReportsAndUnlock()
	c.reportDue = false
	c.take(c.core.Report())
}

// isLeaving reports whether this node is about to lose its connection to the producer. The consumer
// then begins no further message, because the producer might not learn of its confirmation.
func (c *consumer) isLeaving() bool { return c.reporter.leaving.Load() && !c.producer.IsLocal() }

// offerReportsAndUnlock sends the pending protocol messages if that is possible without waiting. It then
// releases mu, and wakes the consumer actor if work remains.
func (c *consumer) offerReportsAndUnlock() {
	if len(c.reports) > 0 && !c.ending {
		c.reports = slices.DeleteFunc(c.reports, func(msg any) bool { return c.producer.Offer(msg, c.pid) == nil })
	}
	remains := !c.stopped && (len(c.reports) > 0 || c.failure != nil || c.ending && !c.core.Busy())
	c.mu.Unlock()
	if remains {
		c.pid.Tell(afterConfirm{})
	}
}

// take processes out, a result of the protocol core. It delivers the next message to the parent, if
// there is one, and queues the messages for the producer in c.reports. The caller must hold mu.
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
		c.stream, c.seq = next.Stream, next.Seq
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

// refused handles the producer's refusal of a Join, whose text is problem. If the message type has
// another name that may match, it joins again with that name. Otherwise it makes the consumer fail
// with [ErrRefused]. The caller must hold mu.
func (c *consumer) refused(problem string) {
	typ := core.OfferedType(problem)
	if typ == "" {
		typ = c.typ.goName() // the producer may have been replaced by one of an earlier release
	}
	if c.typ.matches(typ) {
		if out, ok := c.core.JoinAs(typ); ok {
			c.take(out)
			return
		}
	}
	c.failure = fmt.Errorf("%w: %s", ErrRefused, problem)
}

// describeWaiting describes the current delivery to crash-loop protection, which delays messages
// that may have crashed a node. Without work pulling, the result also covers the messages queued
// behind that delivery. repeated reports whether a crashed consumer may have received them before.
// The caller must hold mu.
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

// deliver sends delivery to the parent, unless it is nil. If the node is leaving, the crash-loop gate
// is closed or the parent's mailbox is full, the delivery is kept in c.waiting, and retried at the next
// tick at the latest. The caller must hold mu.
func (c *consumer) deliver(delivery any) {
	c.waiting = nil
	if delivery != nil && (c.isLeaving() || !c.gate.Pass() || c.parent.Offer(delivery, c.pid) != nil) {
		c.waiting = delivery
	}
}

// PostStop reports the last confirmation, so that the message isn't delivered again.
func (c *consumer) PostStop(ctx *actor.Context) {
	safe := c.awaitHeld(ctx)
	c.report(ctx, func() {
		c.stopped = true
		c.forgetReceivers()
		c.gate.Reset()
		if safe != nil && safe == c.awaited {
			c.awaited = nil
			c.reports = append(c.reports, c.core.Confirm(c.stream, c.seq).Sends...)
		}
		c.take(c.core.FinalReport())
	})
}
