package stream

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/flow"
)

// inlet is the consumer's end of a stream. Elements stay encoded until the consumer reads them.
type inlet struct {
	port
	stats    *flow.SideStats
	broken   func(cause error) // is told when the stream can't be completed any more
	receiver *flow.Receiver    // belongs to the endpoint
	account  *overload.Account
	queue    overload.Queue // the batches

	// Guarded by the lock of the port.
	batches  []flow.Frame
	hasPeer  bool
	complete bool // the last batch has arrived
	consumed int  // batches that the endpoint doesn't know of
	leaves   bool // the consumer is done, and the endpoint doesn't know
	left     bool
	cause    error // of the consumer's leaving, or of the stream's end
}

// newInlet starts the consumer's end. It joins the peer; if peer is zero, it waits for one.
func newInlet(sys *actor.System, peer actor.PID, o streamOptions, broken func(error)) (*inlet, actor.PID, error) {
	h, err := hostOf(sys)
	if err != nil {
		return nil, actor.PID{}, err
	}
	in := &inlet{port: port{sys: sys}, stats: &h.stats.Consumers, broken: broken}
	in.account = access.System(sys).Account
	in.receiver = flow.NewReceiver(o.windowWithin(in.account.Limit(), int64(in.stats.Open.Add(1))))
	pid, err := h.start(&endpoint{side: in, peer: peer, expiry: o.expiry}, &in.port)
	if err != nil {
		in.stats.Open.Add(-1)
	}
	return in, pid, err
}

// leave ends the stream, and tells the producer the cause. Only the first call counts.
func (in *inlet) leave(cause error) {
	in.mu.Lock()
	first := !in.left
	if first {
		in.left, in.leaves, in.cause, in.batches = true, true, cause, nil
		in.account.Release(&in.queue, in.queue.Held())
		in.stats.Open.Add(-1)
		in.wakeEndpoint()
	}
	in.unlockChanged()
	if first {
		in.stats.Ended[flow.OutcomeOf(cause)].Add(1)
	}
}

// next waits for a batch. If releases is true, the consumer is done with the previous batch.
func (in *inlet) next(ctx context.Context, releases bool) (flow.Frame, error) {
	in.mu.Lock()
	if releases {
		in.consumed++
		in.wakeEndpoint()
	}
	for len(in.batches) == 0 && !in.over && !in.left {
		changed := in.nextChange()
		in.mu.Unlock()
		if err := in.sys.Wait(ctx, changed); err != nil {
			return flow.Frame{}, err
		}
		in.mu.Lock()
	}
	defer in.mu.Unlock()
	if len(in.batches) == 0 {
		return flow.Frame{}, in.cause
	}
	batch := in.batches[0]
	in.account.Release(&in.queue, in.bytesOf(batch))
	in.batches[0], in.batches = flow.Frame{}, in.batches[1:]
	return batch, nil
}

// bytesOf returns what a waiting batch counts in the node's account.
func (in *inlet) bytesOf(batch flow.Frame) int64 {
	if in.account.Limit() == 0 || in.over {
		return 0
	}
	return int64(min(batch.Size, flow.BytesMax))
}

func (in *inlet) connect(bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.hasPeer = true
	if in.leaves {
		in.wakeEndpoint()
	}
}

func (in *inlet) collect() (inputs []flow.Input) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for ; in.consumed > 0; in.consumed-- {
		inputs = append(inputs, flow.Input{Kind: flow.Consume})
	}
	if in.leaves && in.hasPeer { // an unused Sink keeps the cause for its holder
		inputs, in.leaves = append(inputs, flow.Input{Kind: flow.Leave, Err: in.cause}), false
	}
	in.woken = false
	return inputs
}

func (in *inlet) step(input flow.Input) flow.Effects {
	out := in.receiver.Step(input)
	if len(out.Deliver) == 0 && !out.Ended {
		return out
	}
	in.mu.Lock()
	if !in.left {
		in.batches, in.cause = append(in.batches, out.Deliver...), out.Err
		for _, batch := range out.Deliver {
			in.account.Force(&in.queue, in.bytesOf(batch))
		}
	}
	if n := len(out.Deliver); n > 0 {
		in.complete = out.Deliver[n-1].Last
	}
	in.over = out.Ended
	if in.over { // nobody may ever read the rest
		in.account.Release(&in.queue, in.queue.Held())
	}
	breaks := out.Ended && out.Err != nil && (!in.complete || in.sys.Stopping())
	in.unlockChanged()
	if breaks {
		in.broken(out.Err)
	}
	return out
}

// consume yields the elements of a stream that has been joined, and ends the stream. It returns the
// error for the consumer, which is nil after the last element and after a break.
func consume[T any](ctx context.Context, sys *actor.System, peer actor.PID, o streamOptions, yield func(T, error) bool) error {
	in, _, err := newInlet(sys, peer, o, func(error) {}) // the loop learns the cause after the elements
	if err != nil {
		return err
	}
	cause := ErrCanceled // after a break or a panic
	defer func() { in.leave(cause) }()
	canceled := func() error { return fmt.Errorf("%w: %w", ErrCanceled, context.Cause(ctx)) }
	if _, inTurn := ctx.(*actor.Context); !inTurn && ctx.Done() != nil {
		defer ending.AfterFuncOn(ctx, sys.Executor(), func() { in.leave(canceled()) })() // even while the loop's body blocks
	}
	complete, err := read(ctx, in, yield)
	switch {
	case err != nil && ctx.Err() != nil:
		cause = canceled()
		return contextError(ctx)
	case err != nil || complete:
		cause = err
	}
	return err
}

// contextError returns the error of a context that has ended, in the form that an ask returns.
func contextError(ctx context.Context) error {
	cause := context.Cause(ctx)
	if errors.Is(ctx.Err(), context.DeadlineExceeded) && !errors.Is(cause, actor.ErrTimeout) {
		return fmt.Errorf("%w (%w); the deadline of the context limits the whole stream", actor.ErrTimeout, cause)
	}
	return cause
}

// read yields elements until the stream ends, ctx ends, or yield returns false. complete says that it
// has yielded the last element of a stream that hasn't failed.
func read[T any](ctx context.Context, in *inlet, yield func(T, error) bool) (complete bool, err error) {
	var decoder flow.Decoder
	for releases := false; ; releases = true {
		batch, err := in.next(ctx, releases)
		if err != nil {
			return false, err
		}
		if more, err := readBatch(ctx, in, &batch, &decoder, yield); !more {
			return false, err
		}
		if batch.Last {
			return batch.Err == nil, batch.Err
		}
	}
}

func readBatch[T any](ctx context.Context, in *inlet, batch *flow.Frame, decoder *flow.Decoder, yield func(T, error) bool) (more bool, err error) {
	values, local := batch.Values.([]T)
	if !local && batch.Values != nil {
		return false, fmt.Errorf("the elements are of type %v, not %v", reflect.TypeOf(batch.Values).Elem(), reflect.TypeFor[T]())
	}
	decoder.Reset(batch)
	var n uint64
	defer func() { in.stats.Elements.Add(n) }()
	for n < batch.Count {
		if err := ctx.Err(); err != nil {
			return false, context.Cause(ctx)
		}
		var element T
		if local {
			element = values[n]
		} else if element, err = decodeNext[T](decoder); err != nil {
			return false, err
		}
		n++
		if !yield(element, nil) {
			return false, nil
		}
	}
	return true, nil
}

func decodeNext[T any](decoder *flow.Decoder) (element T, err error) {
	v, err := decoder.Next()
	if err != nil {
		return element, fmt.Errorf("read an element: %w", err)
	}
	element, ok := v.(T)
	if !ok {
		return element, fmt.Errorf("read an element: %w", &actor.ReplyTypeError{Want: reflect.TypeFor[T]().String(), Got: v})
	}
	return element, nil
}
