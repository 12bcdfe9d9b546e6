package flow

import (
	"fmt"

	"github.com/troupe-go/troupe/codec"
)

// The errors with which a stream can end. Package stream exports and documents them.
var (
	ErrCanceled    = codec.NewError("troupe.stream.Canceled", "the consumer has canceled the stream")
	ErrInterrupted = codec.NewError("troupe.stream.Interrupted", "the stream was interrupted")
	ErrExpired     = codec.NewError("troupe.stream.Expired", "the stream has expired")
)

// ErrAbsent is the error of a stream whose other side stopped before sending any frame.
var ErrAbsent = fmt.Errorf("%w: the other end or its node was gone before the first element", ErrInterrupted)

var (
	errLost   = fmt.Errorf("%w: the other end or its node is gone", ErrInterrupted)
	errSilent = fmt.Errorf("%w: the other end has been unreachable for %v", ErrInterrupted, SilenceTicks*TickInterval)
)

// violation returns the error for a peer that doesn't follow the protocol.
func violation(format string, args ...any) error {
	return fmt.Errorf("%w: the other end of the stream %s", codec.ErrMalformed, fmt.Sprintf(format, args...))
}
