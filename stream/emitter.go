package stream

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/access"
)

// Overflow says what [Emitter.Emit] does with a full buffer.
type Overflow uint8

// The policies for a full buffer.
const (
	// FailOnOverflow ends the stream with [ErrOverflow], after the buffered elements.
	FailOnOverflow Overflow = iota
	// DropOldest discards the oldest buffered element. The consumer isn't told.
	DropOldest
	// DropNewest discards the new element. The consumer isn't told.
	DropNewest
)

// EmitterConfig configures an [Emitter]. The zero value is fit for production.
type EmitterConfig struct {
	// Buffer is how many elements may wait for the consumer's credit. Default 1024. A higher value
	// tolerates longer bursts, and lets a slow consumer hold more memory. Until the consumer's first credit arrives, the buffer
	// takes a default [Window] of elements in addition. The buffer is also full when it holds its share of actor.Config.MailboxBytes.
	Buffer int
	// Overflow is the policy for a full buffer. Default FailOnOverflow.
	Overflow Overflow
	// OnDemand is a message that the actor gets whenever the buffer has become empty. Default nil: none.
	OnDemand any
	// OnEnd is a message that the actor gets when the consumer has left or is gone. Default nil: none.
	OnEnd any
}

const (
	emitterBuffer = 1024
	// minEmitterBytes is what a buffer may hold even while other queues fill the node's account.
	minEmitterBytes = 64 << 10
)

// Emitter is a stream into which an actor pushes elements from its own turns, such as a live feed. Its
// methods never block, and are safe for concurrent use. Make one with [NewEmitter].
type Emitter[T any] struct {
	cfg     EmitterConfig
	sys     *actor.System
	self    actor.PID
	account *overload.Account
	out     *outlet[T] // nil if the Emitter hasn't started

	monitor
	buffer   []T
	queue    overload.Queue // the bytes of the buffer
	size     int64          // of the latest element; 0 if the node has no limit
	promised int            // elements that Demand has promised room for
	dropped  uint64         // by the policy
	closed   bool
	cause    error // of the close
}

// NewEmitter answers the request that the actor is handling with a stream, and returns its Emitter. The
// stream lasts until [Emitter.Close], the end of the consumer, or a restart or stop of the actor.
// Elements that are buffered when the actor ends still arrive. If cfg is invalid, the asker and
// [Emitter.Err] get the error.
func NewEmitter[T any](ctx *actor.Context, _ Request[T], cfg EmitterConfig) *Emitter[T] {
	cfg.Buffer = cmp.Or(cfg.Buffer, emitterBuffer)
	e := &Emitter[T]{cfg: cfg, sys: ctx.System(), self: ctx.Self()}
	e.account = access.System(e.sys).Account
	pid, err := e.start(ctx)
	if err != nil {
		err = fmt.Errorf("stream.NewEmitter: %w", err)
		e.close(err)
		ctx.Reply(actor.Failure{Err: err})
		return e
	}
	ctx.Reply(pid)
	return e
}

func (e *Emitter[T]) start(ctx *actor.Context) (actor.PID, error) {
	switch {
	case e.cfg.Buffer < 0:
		return actor.PID{}, fmt.Errorf("Buffer is %d; choose a positive number, or 0 for the default", e.cfg.Buffer)
	case e.cfg.Overflow > DropNewest:
		return actor.PID{}, fmt.Errorf("Overflow is %d; choose FailOnOverflow, DropOldest or DropNewest", e.cfg.Overflow)
	case ctx.Sender().IsZero():
		return actor.PID{}, errNotAsked
	}
	by := owner{ctx, e.sys}
	o, pid, err := newOutlet[T](by, actor.PID{}, expiryDefault)
	if err != nil {
		return pid, err
	}
	e.out = o
	ending.AfterFunc(o.ctx, func() { e.abandon(context.Cause(o.ctx)) })
	o.run(e.pump, by.onEnd(func(cause error) { e.close(cause) }))
	return pid, nil
}

// Emit adds an element to the buffer. It returns an error if the stream has ended; the actor should
// then forget the Emitter.
func (e *Emitter[T]) Emit(element T) error {
	var size int64
	if e.account.Limit() > 0 {
		size = e.account.SizeOf(element)
	}
	e.mu.Lock()
	defer e.unlockChanged()
	capacity := e.cfg.Buffer
	e.size = size
	if !e.closed && e.room(capacity) == 0 {
		if e.out.hasWindow() {
			e.makeRoom()
		} else { // the first credit takes a round trip, for which the consumer isn't to blame
			capacity = max(capacity, capacity+windowElements)
		}
	}
	switch {
	case e.closed:
	case e.room(capacity) > 0:
		e.push(element)
	case e.cfg.Overflow == FailOnOverflow:
		e.closed, e.cause = true, fmt.Errorf("%w: %d elements wait for its credit; read faster, or change Buffer or Overflow in the EmitterConfig", ErrOverflow, len(e.buffer))
	default:
		e.dropped++
		if e.cfg.Overflow == DropOldest {
			e.pop()
			e.push(element)
		}
	}
	return e.err()
}

// Demand returns how many elements [Emitter.Emit] accepts now without an overflow. It is 0 after the
// end of the stream.
func (e *Emitter[T]) Demand() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return 0
	}
	e.promised = e.room(e.cfg.Buffer)
	return e.promised
}

// Dropped returns how many elements [DropOldest] or [DropNewest] has discarded.
func (e *Emitter[T]) Dropped() uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.dropped
}

// Err returns why the stream has ended, or nil while it accepts elements.
func (e *Emitter[T]) Err() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.err()
}

// Close ends the stream after the buffered elements. If err isn't nil, the consumer gets it. Close has
// no effect on a stream that has ended.
func (e *Emitter[T]) Close(err error) { e.close(usable(err)) }

// close reports whether it has ended the stream.
func (e *Emitter[T]) close(cause error) bool {
	e.mu.Lock()
	first := !e.closed
	if first {
		e.closed, e.cause = true, cause
	}
	e.unlockChanged()
	return first
}

// abandon discards the buffer, because the stream is over.
func (e *Emitter[T]) abandon(cause error) {
	if e.close(cause) && e.cfg.OnEnd != nil {
		e.notify(e.cfg.OnEnd, nil)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.buffer = nil
	e.account.Release(&e.queue, e.queue.Held())
}

// notify tells the actor, even if its mailbox is full. See overload.Notice for the key.
func (e *Emitter[T]) notify(msg, key any) {
	_ = e.self.Offer(overload.Notice{Msg: msg, Key: key}, nil) // a drop has been counted
}

// pump is the Producer that empties the buffer. An element stays in the buffer until it has credit.
func (e *Emitter[T]) pump(context.Context, func(T) error) error {
	for sent := false; ; {
		changed, empty, err := e.advance()
		switch {
		case err != nil || empty && changed == nil:
			return err
		case changed == nil:
			sent = true
			continue
		case empty && sent && e.cfg.OnDemand != nil:
			e.notify(e.cfg.OnDemand, e)
			sent = false
		}
		e.sys.Executor().Wait(changed)
	}
}

// advance sends an element, or returns a latch to wait for. If the buffer is empty and closed, advance
// returns no latch, and the cause of the close.
func (e *Emitter[T]) advance() (changed *actor.Latch, empty bool, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case len(e.buffer) > 0:
		changed, err = e.sendOldest()
		return changed, false, err
	case e.closed:
		return nil, true, e.cause
	}
	return e.nextChange(), true, nil
}

// The caller of the following methods holds the lock.

// sendOldest passes the oldest element to the outlet, or returns a latch that opens when there may be credit.
func (e *Emitter[T]) sendOldest() (*actor.Latch, error) {
	granted := len(e.buffer) > e.cfg.Buffer && e.out.hasWindow()
	changed, err := e.out.offer(e.buffer[0])
	switch {
	case changed == nil && err == nil:
		e.pop()
	case changed != nil && granted:
		e.dropExcess()
	}
	return changed, err
}

// dropExcess applies a policy that discards to the elements that were accepted before the first credit, and that fit into
// neither the consumer's window nor the buffer.
func (e *Emitter[T]) dropExcess() {
	for ; len(e.buffer) > e.cfg.Buffer && e.cfg.Overflow != FailOnOverflow; e.dropped++ {
		if e.cfg.Overflow == DropOldest {
			e.pop()
			continue
		}
		last := len(e.buffer) - 1
		e.account.Release(&e.queue, e.queue.Held()/int64(len(e.buffer)))
		e.buffer = slices.Delete(e.buffer, last, last+1)
	}
}

// makeRoom does the work of a pump that lags behind a burst, so that only a lack of credit causes an
// overflow. An element that fails or panics stays in the buffer, and the pump reports the failure.
func (e *Emitter[T]) makeRoom() {
	defer func() { _ = recover() }()
	for len(e.buffer) > 0 && e.room(e.cfg.Buffer) == 0 {
		if changed, err := e.sendOldest(); changed != nil || err != nil {
			return
		}
	}
}

// room returns how many elements of the latest size fit into a buffer of that capacity, and into its share of the node's memory.
func (e *Emitter[T]) room(capacity int) int {
	room := max(0, capacity-len(e.buffer))
	if e.size > 0 {
		allowance := max(e.account.Allowance(&e.queue), min(e.account.Limit()/64, minEmitterBytes))
		fit := min((allowance-e.queue.Held())/e.size, int64(room))
		room = min(room, max(int(fit), e.promised, 1-len(e.buffer), 0))
	}
	return room
}

func (e *Emitter[T]) push(element T) {
	e.buffer, e.promised = append(e.buffer, element), max(e.promised-1, 0)
	e.account.Force(&e.queue, e.size)
}

func (e *Emitter[T]) pop() (oldest T) {
	e.account.Release(&e.queue, e.queue.Held()/int64(len(e.buffer)))
	oldest, e.buffer[0] = e.buffer[0], oldest
	e.buffer = e.buffer[1:]
	return oldest
}

func (e *Emitter[T]) err() error {
	if e.closed {
		return cmp.Or(e.cause, ErrClosed)
	}
	return nil
}
