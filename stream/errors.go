package stream

import (
	"errors"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/local/flow"
)

// Errors of streams. errors.Is recognises them on every node.
var (
	// ErrCanceled tells a producer that the consumer has left its loop, or that the consumer's context
	// has ended. In the latter case the error also wraps the cause of that context.
	ErrCanceled = flow.ErrCanceled
	// ErrInterrupted: an end of the stream has restarted, stopped or moved, or its node is gone or
	// unreachable. A new stream may succeed.
	ErrInterrupted = flow.ErrInterrupted
	// ErrUnhandled: the actor doesn't handle the request.
	ErrUnhandled = lifecycle.ErrUnhandled
	// ErrExpired tells the maker of a stream ref that nobody has used the ref in time. It tells the
	// holder that the ref leads nowhere: the ref has expired, its stream is over, or its node is gone.
	ErrExpired = flow.ErrExpired
	// ErrUsed: the stream ref is in use, or has been used.
	ErrUsed = codec.NewError("troupe.stream.Used", "the stream ref has been used already; ask its maker for a new one")
	// ErrOverflow: the buffer of an [Emitter] was full, and its policy is [FailOnOverflow].
	ErrOverflow = codec.NewError("troupe.stream.Overflow", "the consumer is too slow")
	// ErrClosed: an element was sent after the producer had returned, or after [Emitter.Close].
	ErrClosed = codec.NewError("troupe.stream.Closed", "the stream is closed")
)

var errExited = errors.New("the function of the stream has called runtime.Goexit, or has panicked")
