package stream

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/troupe-go/troupe/actor"
)

// Flow is a sequence that starts when it is ranged over, and ends when ctx ends. The operators take
// and return flows, because an iterator alone can't be interrupted while it waits for an element.
// Any function with this signature is a flow, so a flow may apply other iterator libraries:
//
//	func(ctx context.Context) iter.Seq2[Order, error] { return filter(orders(ctx), isPaid) }
//
// The first error ends a flow. A flow must return soon after ctx has ended.
//
// For the flows that [AskEach], [AskEachByKey], [Parallel], [ParallelByKey], [Batch], [Throttle] and
// [Merge] return, the following holds:
//
//   - Each loop over the flow is a new run. The input and the functions given to the operator run on
//     other goroutines, through the system's executor.
//   - A run that doesn't complete yields its finished results, and then the cause: an error of the input
//     or of a function, an [*actor.PanicError], the cause of ctx, or [actor.ErrStopped] if the system has
//     ended. An invalid parameter is the only element.
//   - Leaving the loop cancels the input and the calls in progress, and discards the elements that the
//     operator has read ahead.
//   - When the loop ends, the run's goroutines have ended. If one ignores its context, the loop waits for
//     five seconds and logs a warning.
type Flow[T any] func(ctx context.Context) iter.Seq2[T, error]

// operator is the state of one run of an operator. The stage's lock guards it.
type operator[R any] interface {
	// take removes the next result, if it is ready. final says that no more input will come.
	take(final bool) (result R, ok bool)
}

var (
	errNilSystem = errors.New("the system is nil")
	errNilFlow   = errors.New("the input is nil; make one with FromSeq, FromSeq2 or FromChan")
)

// operate returns the flow of an operator. start is called for each run, with the stage's lock held.
// invalid is the fault of the parameters, or nil.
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

// awaitResult returns false once the stage is cancelled, or has neither a result nor a goroutine.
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
