package stream

import (
	"context"
	"errors"
	"iter"
)

// FromSeq returns a flow with the elements of seq. The flow checks its context only between
// elements, so write a [Flow] yourself for a sequence that may block.
func FromSeq[T any](seq iter.Seq[T]) Flow[T] {
	if seq == nil {
		return failedFlow[T](errors.New("stream.FromSeq: the sequence is nil"))
	}
	return FromSeq2(func(yield func(T, error) bool) {
		for v := range seq {
			if !yield(v, nil) {
				return
			}
		}
	})
}

// FromSeq2 is like [FromSeq], for a sequence that can yield errors. The flow stops after the first
// error.
func FromSeq2[T any](seq iter.Seq2[T, error]) Flow[T] {
	if seq == nil {
		return failedFlow[T](errors.New("stream.FromSeq2: the sequence is nil"))
	}
	return func(ctx context.Context) iter.Seq2[T, error] {
		return func(yield func(T, error) bool) {
			var none T
			if ctx.Err() != nil {
				yield(none, context.Cause(ctx))
				return
			}
			for v, err := range seq {
				if !yield(v, err) || err != nil {
					return
				}
				if ctx.Err() != nil { // check before fetching the next element, which would be lost
					yield(none, context.Cause(ctx))
					return
				}
			}
		}
	}
}

// FromChan returns a flow that receives from c until c is closed. It blocks outside of the system's
// executor, so it isn't for the simulator.
func FromChan[T any](c <-chan T) Flow[T] {
	if c == nil {
		return failedFlow[T](errors.New("stream.FromChan: the channel is nil"))
	}
	return func(ctx context.Context) iter.Seq2[T, error] {
		return func(yield func(T, error) bool) {
			for ctx.Err() == nil {
				select {
				case v, open := <-c:
					if !open || !yield(v, nil) {
						return
					}
				case <-ctx.Done():
				}
			}
			var none T
			yield(none, context.Cause(ctx))
		}
	}
}
