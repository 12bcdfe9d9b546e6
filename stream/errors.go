package stream

import (
	"errors"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/streams/flow"
)

// Errors of streams. errors.Is recognises them on every node.
var (
	// ErrCanceled tells a producer that the consumer has left its loop, or that the consumer's
	// context is done. In the latter case the error also wraps the cause of that context.
	ErrCanceled = flow.ErrCanceled
	// ErrInterrupted means that the producer or the consumer has restarted, stopped or moved, or
	// that its node is gone or unreachable. A new stream may succeed.
	ErrInterrupted = flow.ErrInterrupted
	// ErrUnhandled means that the actor doesn't handle the request.
	ErrUnhandled = lifecycle.ErrUnhandled
	// ErrExpired tells the creator of a [Source] or [Sink] that nobody has used it in time. It
	// tells the recipient that the Source or Sink is no longer valid: it has expired, its stream
	// has finished, or its node is gone.
	ErrExpired = flow.ErrExpired
	// ErrUsed means that a [Source] or [Sink], which can be used only once, is in use or has been
	// used.
	ErrUsed = codec.NewError("troupe.stream.Used", "the stream ref has been used already; ask its maker for a new one")
	// ErrOverflow means that the buffer of an [Emitter] with the policy [FailOnOverflow] was full.
	ErrOverflow = codec.NewError("troupe.stream.Overflow", "the consumer is too slow")
	// ErrClosed means that an element was sent after the [Producer] had returned, or after
	// [Emitter.Close].
	ErrClosed = codec.NewError("troupe.stream.Closed", "the stream is closed")
)

var errExited = errors.New("the function of the stream has called runtime.Goexit, or has panicked")
