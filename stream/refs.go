package stream

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"sync/atomic"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/local/flow"
)

// Source is a stream ref from which its holder reads. It travels inside messages like an actor's ref,
// and the elements bypass all mailboxes. A Source that is a message by itself needs a registration. Make
// one with [NewSource].
type Source[T any] struct{ ref streamRef }

// NewSource returns a Source of the elements of produce. produce starts at once, outside of all turns;
// its first send waits until the Source is used, and returns [ErrExpired] if nobody uses the Source in
// time. The only option is [ExpireAfter].
//
// The end of ctx interrupts the stream. If ctx is an [actor.Context], the stream lasts until that actor
// restarts or stops, whatever the deadline of the current request.
func NewSource[T any](ctx context.Context, sys *actor.System, produce Producer[T], opts ...Option) (Source[T], error) {
	o, err := streamOptions{expires: true}.with(opts)
	var pid actor.PID
	if err == nil {
		_, pid, err = startProducer(owner{ctx, sys}, o.expiry, produce)
	}
	if err != nil {
		return Source[T]{}, fmt.Errorf("stream.NewSource: %w", err)
	}
	return Source[T]{refTo(pid)}, nil
}

// All returns the elements. Only one loop, on one node, can read them: a second loop gets [ErrUsed], or
// [ErrExpired] if it runs on another node after the end of the stream. Otherwise All behaves like [Ask].
// The only option is [Window].
func (s Source[T]) All(ctx context.Context, opts ...Option) iter.Seq2[T, error] {
	return sequence(func(yield func(T, error) bool) error {
		o, err := streamOptions{consumes: true}.with(opts)
		if err == nil {
			err = s.ref.use(ctx, s, func() error { return consume(ctx, s.ref.pid.System(), s.ref.pid, o, yield) })
		}
		if err != nil {
			return fmt.Errorf("read from a stream.Source: %w", err)
		}
		return nil
	})
}

// Sink is a stream ref into which its holder writes. It travels like a [Source]. Make one with [NewSink].
type Sink[T any] struct{ ref streamRef }

// NewSink returns a Sink whose elements go to consume. consume starts at once, outside of all turns, and
// can range over elements(ctx) once, or pass the flow to an operator. The flow yields [ErrExpired] if
// nobody uses the Sink in time.
// [Sink.Send] returns the result of consume. The options are [ExpireAfter] and [Window].
//
// ctx limits the stream as in [NewSource]. The context of consume ends with the cause when the stream
// expires or is interrupted.
func NewSink[T any](ctx context.Context, sys *actor.System, consume func(ctx context.Context, elements Flow[T]) error, opts ...Option) (Sink[T], error) {
	o, err := streamOptions{consumes: true, expires: true}.with(opts)
	if consume == nil {
		err = errNoFunction
	}
	by := owner{ctx, sys}
	r := &sinkReader[T]{ctx: ending.WithValues(by.values())}
	var pid actor.PID
	if err == nil {
		r.in, pid, err = newInlet(sys, actor.PID{}, o, r.ctx.End)
	}
	if err != nil {
		return Sink[T]{}, fmt.Errorf("stream.NewSink: %w", err)
	}
	by.keepActive(r.ctx)
	release := by.onEnd(r.stop)
	runDetached(sys, func() error { return consume(r.ctx, r.elements) }, func(err error) {
		r.stop(cmp.Or(err, r.outcome()))
		release()
	})
	return Sink[T]{refTo(pid)}, nil
}

// sinkReader is the consumer's end of a Sink.
type sinkReader[T any] struct {
	in    *inlet
	ctx   *ending.Context
	begun atomic.Bool
	end   atomic.Pointer[error] // how the stream has ended for the loop; nil: the loop hasn't seen the end
}

// elements is the Flow of the consumer.
func (r *sinkReader[T]) elements(ctx context.Context) iter.Seq2[T, error] {
	return sequence(func(yield func(T, error) bool) error {
		if r.begun.Swap(true) {
			return ErrUsed
		}
		complete, err := read(ctx, r.in, yield)
		canceled := ctx.Err() != nil && r.ctx.Err() == nil // by the consumer itself
		if complete || err != nil && !canceled {
			r.end.Store(&err)
		}
		return err
	})
}

// outcome returns the result of the stream for a consumer that has returned nil.
func (r *sinkReader[T]) outcome() error {
	if end := r.end.Load(); end != nil {
		return *end
	}
	return ErrCanceled
}

func (r *sinkReader[T]) stop(cause error) {
	r.in.leave(cause)
	r.ctx.End(cmp.Or(cause, ErrClosed))
}

// Send runs produce on the calling goroutine, and waits for the consumer. It returns nil only if the
// consumer has read all elements and returned nil. A Sink can be used once; see [Source.All].
//
// Errors:
//   - the error of produce, which the consumer gets too
//   - the error of the consumer, or [ErrCanceled] if the consumer has returned nil before the end
//   - [ErrInterrupted], or the cause of ctx: the consumer may have read some elements, or all
//   - [ErrUsed], [ErrExpired]
func (s Sink[T]) Send(ctx context.Context, produce Producer[T]) error {
	err := errNoFunction
	if produce != nil {
		err = s.ref.use(ctx, s, func() error { return s.send(ctx, produce) })
	}
	if err != nil {
		return fmt.Errorf("send to a stream.Sink: %w", err)
	}
	return nil
}

func (s Sink[T]) send(ctx context.Context, produce Producer[T]) error {
	sys := s.ref.pid.System()
	o, _, err := newOutlet[T](owner{ctx, sys}, s.ref.pid, 0)
	if err != nil {
		return err
	}
	defer onContextEnd(ctx, sys, o.finish)()
	defer o.finish(errExited) // no effect if produce returns
	o.finish(usable(produce(o.ctx, o.send)))
	if err = o.outcome(); err == nil {
		err = sys.Wait(ctx, &o.ended)
		err = cmp.Or(err, o.outcome())
	}
	if err != nil && ctx.Err() != nil {
		return contextError(ctx)
	}
	return err
}

type streamRef struct {
	pid  actor.PID
	used *atomic.Bool // shared by the copies of the value
}

func refTo(pid actor.PID) streamRef {
	if pid.IsZero() {
		return streamRef{}
	}
	return streamRef{pid, new(atomic.Bool)}
}

var errGone = fmt.Errorf("%w, or has been used already, or its node is gone; ask its maker for a new one", ErrExpired)

// use runs the holder's end of the stream, unless the ref can't be used.
func (r streamRef) use(ctx context.Context, subject any, run func() error) error {
	switch {
	case r.pid.IsZero():
		return fmt.Errorf("%w: it is the zero value", actor.ErrNoRecipient)
	case ctx.Err() != nil:
		return contextError(ctx)
	case r.used.Swap(true):
		return ErrUsed
	}
	return traced(ctx, r.pid, subject, func(actor.Trace) error {
		err := run()
		if err == flow.ErrAbsent { // not wrapped: that would be the error of another stream
			return errGone
		}
		return err
	})
}

// sentIn returns the ref to encode, and tells a gateway that its client gets the ref.
func (r streamRef) sentIn(scope codec.Scope) actor.PID {
	if relay, ok := scope.System.(flow.Relay); ok {
		relay.EndpointSent(r.pid)
	}
	return r.pid
}

func (r streamRef) encodeMsgpack(enc *msgpack.Encoder) error {
	scope, _ := codec.ScopeOfEncoder(enc) // without one, there is no gateway
	return r.sentIn(scope).EncodeMsgpack(enc)
}

func (r *streamRef) decode(read func(*actor.PID) error) error {
	var pid actor.PID
	if err := read(&pid); err != nil {
		return err
	}
	if !pid.IsZero() && !flow.LeadsToEndpoint(pid.Path()) {
		return fmt.Errorf("%w: a stream ref leads to %.200q, which is no stream", codec.ErrMalformed, pid.Path())
	}
	*r = refTo(pid)
	return nil
}

// IsZero reports whether s is the zero Source, which leads nowhere.
func (s Source[T]) IsZero() bool { return s.ref.pid.IsZero() }

// AppendWire appends the wire form of the Source. Package [codec] calls it.
func (s Source[T]) AppendWire(scope codec.Scope, b []byte) ([]byte, error) {
	return s.ref.sentIn(scope).AppendWire(scope, b)
}

// DecodeWire reads what AppendWire wrote.
func (s *Source[T]) DecodeWire(scope codec.Scope, b []byte) error {
	return s.ref.decode(func(pid *actor.PID) error { return pid.DecodeWire(scope, b) })
}

// EncodeMsgpack writes the Source as bytes.
func (s Source[T]) EncodeMsgpack(enc *msgpack.Encoder) error { return s.ref.encodeMsgpack(enc) }

// DecodeMsgpack reads what EncodeMsgpack wrote.
func (s *Source[T]) DecodeMsgpack(dec *msgpack.Decoder) error {
	return s.ref.decode(func(pid *actor.PID) error { return pid.DecodeMsgpack(dec) })
}

// IsZero reports whether s is the zero Sink, which leads nowhere.
func (s Sink[T]) IsZero() bool { return s.ref.pid.IsZero() }

// AppendWire appends the wire form of the Sink. Package [codec] calls it.
func (s Sink[T]) AppendWire(scope codec.Scope, b []byte) ([]byte, error) {
	return s.ref.sentIn(scope).AppendWire(scope, b)
}

// DecodeWire reads what AppendWire wrote.
func (s *Sink[T]) DecodeWire(scope codec.Scope, b []byte) error {
	return s.ref.decode(func(pid *actor.PID) error { return pid.DecodeWire(scope, b) })
}

// EncodeMsgpack writes the Sink as bytes.
func (s Sink[T]) EncodeMsgpack(enc *msgpack.Encoder) error { return s.ref.encodeMsgpack(enc) }

// DecodeMsgpack reads what EncodeMsgpack wrote.
func (s *Sink[T]) DecodeMsgpack(dec *msgpack.Decoder) error {
	return s.ref.decode(func(pid *actor.PID) error { return pid.DecodeMsgpack(dec) })
}
