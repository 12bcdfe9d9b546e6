package stream

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/streams/flow"
)

// inlet is the consumer's side of a stream. It buffers the batches that the endpoint actor has
// received until the consumer reads them. Elements from other nodes stay encoded until then.
type inlet struct {
	port
	stats    *flow.SideStats
	broken   func(cause error) // called when the stream fails and can't be completed
	receiver *flow.Receiver    // protocol state; used only by the endpoint actor
	account  *overload.Account
	queue    overload.Queue // buffered bytes, as charged to the node's memory budget

	// The remaining fields are guarded by port.mu.
	batches      []flow.Frame
	hasPeer      bool
	complete     bool // the last batch has arrived
	consumed     int  // batches read but not yet reported to the endpoint
	leavePending bool // the consumer has quit, but the endpoint hasn't been told
	left         bool
	cause        error // why the consumer quit, or why the stream ended
}

// newInlet starts the consumer's side of a stream, and returns it with the ref of its endpoint. The
// endpoint connects to the producer's endpoint peer or, if peer is zero, waits for a producer to
// connect. broken is called if the stream fails before it is complete.
func newInlet(sys *actor.System, peer actor.PID, o streamOptions, broken func(error)) (*inlet, actor.PID, error) {
	h, err := systemStateOf(sys)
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

// leave closes the stream from the consumer's side. It discards the unread batches, and reports
// cause to the producer. Only the first call has an effect.
func (in *inlet) leave(cause error) {
	in.mu.Lock()
	first := !in.left
	if first {
		in.left, in.leavePending, in.cause, in.batches = true, true, cause, nil
		in.account.Release(&in.queue, in.queue.Held())
		in.stats.Open.Add(-1)
		in.wakeEndpoint()
	}
	in.unlockChanged()
	if first {
		in.stats.Ended[flow.OutcomeOf(cause)].Add(1)
	}
}

// next blocks until a batch is available, and returns it. If releases is true, it first reports the
// previous batch as consumed, which lets the producer send more.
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

// bytesOf returns how many bytes are charged to the node's memory budget while batch is buffered.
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
	if in.leavePending {
		in.wakeEndpoint()
	}
}

func (in *inlet) collect() (inputs []flow.Input) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for ; in.consumed > 0; in.consumed-- {
		inputs = append(inputs, flow.Input{Kind: flow.Consume})
	}
	if in.leavePending && in.hasPeer { // an unused Sink keeps the cause until a producer connects
		inputs, in.leavePending = append(inputs, flow.Input{Kind: flow.Leave, Err: in.cause}), false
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
	if in.over { // release the bytes here, because the remaining batches may never be read
		in.account.Release(&in.queue, in.queue.Held())
	}
	breaks := out.Ended && out.Err != nil && (!in.complete || in.sys.Stopping())
	in.unlockChanged()
	if breaks {
		in.broken(out.Err)
	}
	return out
}

// consume connects to the producer's endpoint peer, passes each element to yield, and closes the
// stream. It returns nil if the stream completed or yield returned false, and otherwise the error
// for the consumer.
func consume[T any](ctx context.Context, sys *actor.System, peer actor.PID, o streamOptions, yield func(T, error) bool) error {
	// No callback: read returns the error after the buffered elements.
	in, _, err := newInlet(sys, peer, o, func(error) {})
	if err != nil {
		return err
	}
	cause := ErrCanceled // applies if the loop's body breaks or panics
	defer func() { in.leave(cause) }()
	canceled := func() error { return fmt.Errorf("%w: %w", ErrCanceled, context.Cause(ctx)) }
	if _, inTurn := ctx.(*actor.Context); !inTurn && ctx.Done() != nil {
		// Cancels the producer even while the loop's body blocks.
		defer ending.AfterFuncOn(ctx, sys.Executor(), func() { in.leave(canceled()) })()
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

// contextError returns the error for ctx, which must be done. As in an ask, an expired deadline is
// reported as actor.ErrTimeout.
func contextError(ctx context.Context) error {
	cause := context.Cause(ctx)
	if errors.Is(ctx.Err(), context.DeadlineExceeded) && !errors.Is(cause, actor.ErrTimeout) {
		return fmt.Errorf("%w (%w); the deadline of the context limits the whole stream", actor.ErrTimeout, cause)
	}
	return cause
}

// read passes the elements of in to yield until the stream ends, ctx is done, or yield returns
// false. complete is true if all elements were yielded and the producer succeeded.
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
