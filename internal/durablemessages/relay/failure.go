package relay

import (
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/failure/errclass"
)

// ErrTemporary marks an error after which a record is tried again.
var ErrTemporary = errclass.ErrTemporary

// ErrQueueFull marks the temporary error of a saga whose queue of signals is full. The courier keeps
// its backoff short for this error.
var ErrQueueFull = codec.NewError("troupe.outbox.QueueFull", "the receiver's queue is full")

// ErrMoved is the error of a batch whose entity has moved to another node.
var ErrMoved = codec.NewError("troupe.feed.Moved", "the entity has moved")

// ErrPanicked is the error of a batch whose entity has failed after receiving a record and before
// confirming it. The record may be the cause.
var ErrPanicked = codec.NewError("troupe.feed.Panicked", "the entity has crashed")

// ErrNoPanic is wrapped together with [ErrPanicked] if the entity has failed deliberately with an
// error, rather than by a panic. The cause may then be an outage.
var ErrNoPanic = codec.NewError("troupe.feed.NoPanic", "the entity has failed without a panic")
