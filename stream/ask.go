package stream

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"reflect"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/streams/flow"
)

// Request is a message that is answered with a stream of T. A struct implements it by embedding
// [Yields].
type Request[T any] interface{ yields(T) }

// Yields makes the struct that embeds it a [Request] for a stream of T. It takes no space and adds
// nothing to the wire.
type Yields[T any] struct {
	//lint:ignore U1000 package actor looks for the promoted method
	insistent
}

//lint:ignore U1000 the alias keeps the embedded field unexported
type insistent = lifecycle.Insistent

func (Yields[T]) yields(T) {}

// RequestOf is a message of the protocol M that is answered with a stream of T. A struct implements
// it by embedding [actor.MessageOf] and [Yields].
type RequestOf[M, T any] interface {
	actor.Protocol[M]
	Request[T]
}

// Ask returns an iterator over the stream with which the given actor answers request. Each loop
// over the iterator sends the request anew, and leaving the loop stops the producer. If the stream
// fails, the last pair holds the error. Inside Receive the loop would block the actor, so run it
// with [actor.Go].
//
// The stream is cancelled when ctx is done, so a deadline limits the whole stream. Without a
// deadline, the actor must accept the request within the system's ask timeout, and the stream
// itself has no time limit.
//
// Errors:
//
//   - those of [actor.Ask], before the first element
//   - [ErrUnhandled]: the actor doesn't handle the request
//   - [ErrInterrupted]: the actor has restarted, stopped or moved, or its node is gone or
//     unreachable
//   - the error of the [Producer], or an [actor.PanicError]
//   - the cause of ctx
func Ask[M, T any](ctx context.Context, to actor.Ref[M], request Request[T], opts ...Option) iter.Seq2[T, error] {
	return sequence(func(yield func(T, error) bool) error {
		o, err := streamOptions{consumes: true}.with(opts)
		if _, ok := request.(M); !ok {
			err = fmt.Errorf("request %T is not a %v", request, reflect.TypeFor[M]())
		} else if to.IsZero() {
			err = actor.ErrNoRecipient
		}
		if err != nil {
			return fmt.Errorf("stream from %v: %w", to, err)
		}
		return traced(ctx, to.PID(), request, func(trace actor.Trace) error {
			producer, err := askForProducer(ctx, to.PID(), actor.WithTrace(request, trace))
			if err != nil {
				return err
			}
			if err := consume(ctx, to.System(), producer, o, yield); err != nil {
				return fmt.Errorf("stream from %v: %w", to, asks.MarkHandled(err))
			}
			return nil
		})
	})
}

// Call is like [Ask], but the compiler checks that request belongs to the ref's protocol M.
func Call[M, T any](ctx context.Context, to actor.Ref[M], request RequestOf[M, T], opts ...Option) iter.Seq2[T, error] {
	return Ask[M, T](ctx, to, request, opts...)
}

// askForProducer sends request to the given actor, and returns the ref of the producer's endpoint.
// The reply is a plain PID, so that any node that forwards it can decode it.
func askForProducer(ctx context.Context, to actor.PID, request any) (actor.PID, error) {
	producer, err := actor.AskAs[actor.PID](ctx, to, request)
	if wrong, ok := errors.AsType[*actor.ReplyTypeError](err); ok {
		wrong.Want = "stream; the actor must answer with stream.Reply or stream.NewEmitter"
		err = fmt.Errorf("ask %v: %w", to, wrong)
	} else if err == nil && !flow.LeadsToEndpoint(producer.Path()) {
		err = fmt.Errorf("ask %v: %w", to, &actor.ReplyTypeError{Want: "stream", Got: producer})
	}
	return producer, err
}

// sequence converts run to an iterator. If run returns an error, the iterator yields it as the last
// pair. run must return nil after yield has returned false.
func sequence[T any](run func(yield func(T, error) bool) error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		if err := run(yield); err != nil {
			var none T
			yield(none, err)
		}
	}
}
