package stream

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/troupe-go/troupe/actor"
)

// Flow is a cancellable sequence: it starts when it is ranged over, and stops when ctx is done. The
// operators accept and return flows, because a plain iterator can't be interrupted while it waits
// for an element. Any function with this signature is a flow, so a flow may use other iterator
// libraries:
//
//	func(ctx context.Context) iter.Seq2[Order, error] { return filter(orders(ctx), isPaid) }
//
// A flow stops at its first error, and must return soon after ctx is done.
//
// The flows that [AskEach], [AskEachByKey], [Parallel], [ParallelByKey], [Batch], [Throttle] and
// [Merge] return have these guarantees:
//
//   - Each loop over the flow is a new run. The input and the functions passed to the operator run
//     on other goroutines, through the system's executor.
//   - A run that fails yields its finished results, and then the cause: an error of the input or of
//     a function, an [*actor.PanicError], the cause of ctx, or [actor.ErrStopped] if the system has
//     stopped. If a parameter of the operator is invalid, the flow yields only that error.
//   - Leaving the loop cancels the input and the calls in progress, and discards the elements that
//     the operator has read ahead.
//   - The loop doesn't finish until the run's goroutines have exited. If a goroutine ignores its
//     context, the loop gives up after five seconds and logs a warning.
type Flow[T any] func(ctx context.Context) iter.Seq2[T, error]

// operator is the state that is specific to an operator, such as Batch, during one loop over its
// flow. It is guarded by stage.mu.
type operator[R any] interface {
	// take removes and returns the next result; ok is false if none is ready. final is true if no
	// more input will arrive.
	take(final bool) (result R, ok bool)
}

var (
	errNilSystem = errors.New("the system is nil")
	errNilFlow   = errors.New("the input is nil; make one with FromSeq, FromSeq2 or FromChan")
)

// operate builds the flow of the operator called name. start creates the operator's state for each
// loop over the flow, and is called with the stage's lock held. invalid is the result of validating
// the operator's parameters; if it isn't nil, the flow yields only that error.
func operate[R any](name string, sys *actor.System, invalid error, start func(*stage) operator[R]) Flow[R] {
	if sys == nil {
		invalid = errNilSystem
	}
	if invalid != nil {
		return failedFlow[R](fmt.Errorf("stream.%s: %w", name, invalid))
	}
	return func(ctx context.Context) iter.Seq2[R, error] {
		return func(yield func(R, error) bool) {
			s := newStage(ctx, sys, name)
			defer s.close()
			var op operator[R]
			s.locked(func() { op = start(s) })
			for result, ok := awaitResult(s, op); ok; result, ok = awaitResult(s, op) {
				if !yield(result, nil) {
					return
				}
			}
			s.close()
			// No more input will arrive. Yield the remaining results, such as a partial batch,
			// before any error.
			var result R
			for ok := true; ok; {
				s.locked(func() { result, ok = op.take(true) })
				if ok && !yield(result, nil) {
					return
				}
			}
			if s.cause != nil {
				yield(result, s.cause)
			}
		}
	}
}

// awaitResult blocks until op has a result. ok is false if the stage was cancelled, or if no result
// is ready and all of the stage's goroutines have exited.
func awaitResult[R any](s *stage, op operator[R]) (result R, ok bool) {
	s.mu.Lock()
	for s.ctx.Err() == nil {
		if result, ok = op.take(false); ok || s.goroutines == 0 || s.ctx.Err() != nil {
			break
		}
		s.awaitChange()
	}
	s.mu.Unlock()
	return result, ok
}

// failedFlow returns a flow whose only element is err.
func failedFlow[T any](err error) Flow[T] {
	return func(context.Context) iter.Seq2[T, error] {
		return func(yield func(T, error) bool) {
			var none T
			yield(none, err)
		}
	}
}

// fifo is a queue. The zero value is empty.
type fifo[T any] []T

func (q *fifo[T]) push(v T) { *q = append(*q, v) }

func (q *fifo[T]) pop() (v T, ok bool) {
	if len(*q) == 0 {
		return v, false
	}
	v, (*q)[0] = (*q)[0], v
	*q = (*q)[1:]
	return v, true
}
