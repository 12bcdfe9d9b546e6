package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/actors/mistake"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/messaging/outgoing"
)

// Register registers the messages of this package. [NewProducer], [NewEntityProducer],
// [Consume] and [Accept] call it. If you call it before the node joins a cluster, the node
// won't log warnings about unknown messages.
func Register(reg *codec.Registry) error { return core.RegisterTypes(reg) }

// stopOnFailure is the supervision of consumers. A failed consumer stops, because it can't continue
// the protocol.
var stopOnFailure = actor.Supervise{Decide: func(error) actor.Directive { return actor.Stop }}

type random struct {
	mu     sync.Mutex
	number func() uint64
}

func newID(sys *actor.System) (uint64, error) {
	r, err := actor.Extension(sys, func(sys *actor.System) (*random, error) {
		return &random{number: sys.Rand("delivery").Uint64}, nil
	})
	if err != nil {
		return 0, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	// With a fixed seed, a restarted process draws the same numbers. Without its UID, entities would take
	// the messages of its producers for duplicates.
	return (r.number() ^ sys.UID()) | 1, nil // a producer's ID must not be 0
}

// controller is the untyped implementation of [Producer] and [EntityProducer]. Its methods run on
// the goroutines of senders, and only change its state. Messages to consumers are sent only by its
// actor, so that they stay in order.
type controller struct {
	sys       *actor.System
	refs      handle.Refs[actor.PID]
	pid       actor.PID
	typ       messageType
	producers *producers
	// encoderExited is set if the actor's current failure was caused by a message's encoder calling
	// runtime.Goexit. The actor then resumes instead of stopping.
	encoderExited atomic.Bool
	entities      *entities // nil unless this is an EntityProducer
	encoder       *outgoing.Encoder
	// hasRemoteConsumer is set while a new message may be assigned to a consumer on another node. It
	// is never set in an EntityProducer. It changes under mu, but senders read it without the lock.
	hasRemoteConsumer atomic.Bool
	// sendable checks, in tests, that a message for a local entity could also be sent to another
	// node. It is nil outside tests, and for producers without entities.
	sendable mistake.SendCheck
	stall    stall
	resends  resends

	mu          sync.Mutex // guards the fields below
	core        *core.Producer[actor.PID]
	bytes       unconfirmed
	queue       *queue                 // durable queue; nil if messages are only kept in memory
	wakePending bool                   // whether a wakeUp is already in the actor's mailbox
	senders     senders                // blocked senders waiting for demand
	flushing    []*waiter              // callers waiting until all messages are confirmed
	outcomes    map[uint64]outcomeFunc // confirmation callbacks, by message ID
	subscriber  actor.PID
	// demandWanted is set if the subscribed actor must be sent a [Demand] as soon as the producer
	// can accept messages.
	demandWanted bool
	closed       error // error with which new messages are refused; nil while open
	closing      bool  // Close was called
	closeDone    bool  // a call of Close has returned
	ended        bool  // whether the producer's actor has stopped
	dropped      dropped
	// abandoned is set if Close has given up before the system began to stop. The actor may stop later,
	// but its messages aren't a loss of that stop.
	abandoned bool
	// recalled opens when the consumers have answered the last recall and their confirmations are
	// stored, or when the producer has stopped. It is nil before a recall.
	recalled *actor.Latch
}

// entities gives a controller access to the entities to which it sends.
type entities struct {
	// ref returns the ref of the entity with the given id, or an error if the id is invalid.
	ref func(id string) (actor.PID, error)
	// hasOtherHost reports whether another member may host entities.
	hasOtherHost func() bool
	// isHostedHere reports whether the entity's shard is known to be on this node.
	isHostedHere func(id string) bool
}

// newController creates a controller for messages of type M, and spawns its actor under parent. It
// fills in the fields ID, Source and Type of settings.
func newController[M any](parent actor.Spawner, name string, settings core.Settings, d Durable, entities *entities) (*controller, error) {
	sys, err := systemOf(parent)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(d.Validate(), Register(sys.Registry())); err != nil {
		return nil, err
	}
	if settings.ID, err = newID(sys); err != nil {
		return nil, err
	}
	typ := typeOf[M](sys)
	settings.Source, settings.Type = d.ID, typ.goName()
	c := &controller{sys: sys, typ: typ, entities: entities, core: core.NewProducer[actor.PID](settings), outcomes: map[uint64]outcomeFunc{}}
	c.resends, c.refs = resends{}, access.System(sys).Refs
	c.bytes.account = access.System(sys).Account
	if c.producers, err = producersOf(sys); err != nil {
		return nil, err
	}
	if c.encoder, err = outgoing.Of(sys); err != nil {
		return nil, err
	}
	if entities != nil {
		c.sendable = access.System(sys).Sendable
	}
	if d.Store != nil {
		c.queue = &queue{cfg: d}
		if c.queue.numbering, err = numberingOf(sys); err != nil {
			return nil, err
		}
	}
	c.pid, err = parent.Spawn(name, func() actor.Actor { return controllerActor{c} }, actor.Supervise{Decide: c.decide})
	c.mu.Lock()
	defer c.mu.Unlock()
	// The actor may have stopped already. Its PostStop has then run, and nothing would remove c
	// from the list again.
	if err == nil && !c.ended {
		c.producers.add(c)
	}
	return c, err
}

// decide is the supervision decision for the producer's actor. The actor resumes if a message's
// encoder called runtime.Goexit, and stops after any other failure.
func (c *controller) decide(error) actor.Directive {
	if c.encoderExited.Swap(false) {
		return actor.Resume
	}
	return actor.Stop
}

func systemOf(parent actor.Spawner) (*actor.System, error) {
	switch p := parent.(type) {
	case *actor.System:
		if p != nil {
			return p, nil
		}
	case interface{ System() *actor.System }:
		return p.System(), nil
	}
	return nil, errors.New("there is no parent: give the system or an actor's Context")
}

// outcomeFunc is called once for the message id: with a nil err when a consumer has confirmed it,
// or with an error if it was dropped or the producer stopped.
type outcomeFunc func(id uint64, err error)

// waiter represents a caller that waits for demand, for the store or for confirmations. The result
// is in err once done is open. The fields item, msg, size and outcome are set only for a sender.
type waiter struct {
	item    core.Item
	msg     any
	size    int64
	outcome outcomeFunc
	done    actor.Latch
	err     error
	// returned is set for TrySend, which reports success before the message is stored.
	returned bool
	// mustEncode is set if done was opened without a result; see controller.askToEncode.
	mustEncode atomic.Bool
	place
}

func (w *waiter) end(err error) {
	w.err = err
	w.done.Open()
}

// prepare fills in item with msg for entity, and with the trace and the metadata of ctx. It fails
// if msg is nil, if entity isn't a valid entity id, or if msg must be encoded and that fails.
func (c *controller) prepare(ctx context.Context, item *core.Item, entity string, msg any) error {
	if msg == nil {
		return errNil
	}
	if c.entities != nil {
		if _, err := c.entities.ref(entity); err != nil {
			return err
		}
	}
	item.Entity, item.Msg = entity, msg
	if carried := c.refs.Carried(ctx); !carried.IsZero() {
		item.Carried = new(carried)
	}
	return c.encodeIfNeeded(item)
}

// sender returns a waiter for sending item, which was prepared from msg. n is the optional
// confirmation callback.
func (c *controller) sender(item core.Item, msg any, n outcomeFunc) *waiter {
	item.Ack = n != nil
	return &waiter{item: item, msg: msg, size: c.bytes.sizeOf(item.Msg), outcome: n}
}

var errNil = errors.New("the message is nil")

// wake asks the producer's actor to send the pending output of the protocol core. The caller must
// hold mu.
func (c *controller) wake() {
	if !c.wakePending {
		c.wakePending = c.pid.TryTell(wakeUp{}) == nil // never blocks: the mailbox has no bound
	}
}

// accept passes w's message to the protocol core, or returns false if there is no demand. It
// unblocks the sender, unless the message must be stored first. The caller must hold mu.
func (c *controller) accept(w *waiter) bool {
	id, ok := c.sendItem(w.item, w.size)
	if !ok {
		return false
	}
	w.item.ID = id
	if w.outcome != nil {
		c.outcomes[id] = w.outcome
	}
	if c.queue != nil {
		c.queue.unstored = append(c.queue.unstored, w) // the sender is unblocked once the message is stored
	} else {
		w.end(nil)
	}
	return true
}

// sendDirect is the fast path of send, which allocates no waiter. It returns false, without sending
// item, if the producer is durable or closed, other senders are waiting, or there is no demand.
func (c *controller) sendDirect(item core.Item) bool {
	size := c.bytes.sizeOf(item.Msg)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.queue != nil || c.closed != nil || c.senders.count > 0 {
		return false
	}
	_, ok := c.sendItem(item, size)
	if ok {
		c.wake()
	}
	return ok
}

func (c *controller) send(ctx context.Context, entity string, msg any, n outcomeFunc) error {
	var item core.Item
	if err := c.prepare(ctx, &item, entity, msg); err != nil {
		return err
	}
	if n == nil && c.sendDirect(item) {
		return nil
	}
	w := c.sender(item, msg, n)
	c.mu.Lock()
	if c.closed != nil {
		defer c.mu.Unlock()
		return c.closed
	}
	if c.senders.count > 0 || c.mustEncode(w) || !c.accept(w) {
		c.senders.add(w)
		c.acceptWaiting()
	}
	if c.queue != nil {
		c.wake()
	}
	c.mu.Unlock()
	err := c.sys.Wait(ctx, &w.done)
	if err == nil && w.mustEncode.Load() {
		w = c.encodeBlocked(w)
		err = c.sys.Wait(ctx, &w.done)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if w.isInLine() {
		c.senders.remove(w)
		c.wake() // with this sender gone, the subscriber may be due a Demand
		return c.explain(entity, fmt.Errorf("%w: %w", ErrNoDemand, err))
	}
	if w.done.IsOpen() { // the result counts even if ctx expired at the same time
		if w.err == nil {
			c.wake() // the actor sends this message, batched with any that follow quickly
		}
		return w.err
	}
	return c.queue.explain(fmt.Errorf("the message is being stored: %w", err))
}

// sendConfirmed sends msg like send, and then waits until a consumer has confirmed it.
func (c *controller) sendConfirmed(ctx context.Context, entity string, msg any) error {
	w := &waiter{}
	if err := c.send(ctx, entity, msg, func(_ uint64, err error) { w.end(err) }); err != nil {
		return err
	}
	if err := c.sys.Wait(ctx, &w.done); err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.explain(entity, fmt.Errorf("the message is sent and not confirmed yet: %w", err))
	}
	return w.err
}

// acceptWaiting accepts the messages of blocked senders, oldest first, while there is demand.
// Senders whose entity has reached its limit don't delay the senders for other entities. The caller
// must hold mu.
func (c *controller) acceptWaiting() {
	var retry []string
	for len(c.senders.candidates) > 0 && !c.core.Full() {
		switch w := c.senders.suspendOldest(); {
		case !c.askToEncode(w) && c.accept(w):
			c.senders.remove(w)
		case c.core.AtEntityMax(w.item.Entity): // only a confirmation helps; see pulled
		default:
			retry = append(retry, w.item.Entity)
		}
	}
	for _, entity := range retry {
		c.senders.resume(entity)
	}
}

// pulled passes a consumer's confirmations to the protocol core, and lets the senders for its entity
// compete for demand again. The caller must hold mu.
func (c *controller) pulled(consumer actor.PID, m core.Pull) {
	c.core.Pull(consumer, m)
	if c.entities != nil && c.senders.count > 0 {
		c.senders.resume(c.core.EntityOf(consumer))
	}
}

func (c *controller) trySend(ctx context.Context, entity string, msg any, n outcomeFunc) (id uint64, err error) {
	var item core.Item
	if err := c.prepare(ctx, &item, entity, msg); err != nil {
		return 0, err
	}
	w := c.sender(item, msg, n)
	w.returned = true
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed != nil {
		return 0, c.closed
	}
	// Don't overtake a blocked sender for the same destination.
	ok := c.senders.first[entity] == nil && c.accept(w)
	c.demandWanted = c.demandWanted || !ok || c.core.Full()
	if !ok {
		return 0, c.queue.explain(ErrNoDemand)
	}
	c.wake()
	return w.item.ID, nil
}

// trySendConfirmed is like trySend, and later sends the given actor a [Confirmed] with the
// message's outcome.
func (c *controller) trySendConfirmed(entity string, msg any, to actor.Addressable) (id uint64, err error) {
	if to == nil || to.PID().IsZero() {
		return 0, fmt.Errorf("send with confirmation: %w", actor.ErrNoRecipient)
	}
	return c.trySend(context.Background(), entity, msg, func(id uint64, err error) {
		// Offer itself records a dropped message.
		_ = to.PID().Offer(overload.Notice{Msg: Confirmed{c.pid, id, err}}, nil)
	})
}

func (c *controller) subscribe(who actor.PID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.subscriber, c.demandWanted = who, true
	if c.closed == nil {
		c.wake()
	}
}

func (c *controller) flush(ctx context.Context) error {
	w := &waiter{}
	c.mu.Lock()
	c.flushing = append(c.flushing, w)
	c.flushed()
	c.mu.Unlock()
	err := c.sys.Wait(ctx, &w.done)
	if err == nil {
		return w.err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if w.done.IsOpen() { // the flush completed just as ctx expired
		return w.err
	}
	c.flushing = slices.DeleteFunc(c.flushing, func(o *waiter) bool { return o == w })
	return c.unconfirmed(err)
}

// unconfirmed returns the error for a flush that was cut short by cause. The error describes which
// work is outstanding. The caller must hold mu.
func (c *controller) unconfirmed(cause error) error {
	if left := c.core.Unconfirmed(); len(left) > 0 {
		return fmt.Errorf("%d messages are not confirmed: %w", len(left), explainSize(&left[0], c.explain(left[0].Entity, cause)))
	}
	if c.queue == nil {
		return fmt.Errorf("%d senders wait for demand: %w", c.senders.count, c.explain("", cause))
	}
	return fmt.Errorf("queue %q is not stored up to its end: %w", c.queue.cfg.ID, c.queue.explain(cause))
}

// explain adds diagnostic details to err, the error of an unsuccessful wait: that no consumer has
// joined for entity, that consumers keep stopping at a message, or that the store is failing.
// The caller must hold mu.
func (c *controller) explain(entity string, err error) error {
	if obstacle := c.core.Obstacle(entity); obstacle != "" && !c.ended {
		err = fmt.Errorf("%w; %s", err, obstacle)
	}
	if failing := c.core.Failing(namedStops); failing.Messages > 0 {
		err = fmt.Errorf("%w; %s", err, describeFailing(failing))
	}
	return c.queue.explain(err)
}

// flushed wakes the callers of flush if all messages are confirmed or dropped, or if the producer
// has stopped. The caller must hold mu.
func (c *controller) flushed() {
	var err error
	switch {
	case len(c.flushing) == 0:
		return
	case c.core.Idle() && c.queue.idle() && c.senders.count == 0:
		err = c.dropped.flushError(c.core.LastID())
	case c.ended:
		err = c.unconfirmed(c.closed)
	default:
		return
	}
	for _, w := range c.flushing {
		w.end(err)
	}
	c.flushing = nil
}

func (c *controller) close(ctx context.Context) error {
	c.mu.Lock()
	done, first := c.closeDone, !c.closing
	c.closing = true
	c.closeSenders(ErrClosed)
	c.mu.Unlock()
	if done {
		return nil
	}
	err := c.flush(ctx)
	if !first {
		return err // only the first call stops the actor, so its ctx sets the time limit
	}
	stopping := c.sys.Stopping()
	c.mu.Lock()
	c.abandoned = !stopping
	c.mu.Unlock()
	c.sys.StopActor(c.pid)
	_ = actor.AwaitTermination(ctx, c.pid) // wait until the actor's name can be reused, unless ctx is done
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closeDone = true
	if lost := c.dropped.err; lost != nil && !errors.Is(err, lost) {
		err = errors.Join(err, lost)
	}
	return err
}

// closeSenders makes the producer refuse new messages, and fails the senders that are waiting for
// demand. Both receive the error that was passed to the first call. The caller must hold mu.
func (c *controller) closeSenders(why error) {
	if c.closed == nil {
		c.closed = why
	}
	for _, w := range c.senders.all() {
		c.senders.remove(w)
		w.end(c.closed)
	}
}
