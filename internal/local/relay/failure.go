package relay

import (
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/local/errclass"
)

// ErrTemporary marks an error after which a record is tried again.
var ErrTemporary = errclass.ErrTemporary

// ErrMoved ends a batch whose entity has moved to another node.
var ErrMoved = codec.NewError("troupe.feed.Moved", "the entity has moved")

// ErrPanicked ends a batch whose entity has failed before it confirmed the record that it had taken, and perhaps because of the record.
var ErrPanicked = codec.NewError("troupe.feed.Panicked", "the entity has crashed")

// ErrNoPanic accompanies [ErrPanicked] if the entity has failed with an error of its own choice, which may be an outage.
var ErrNoPanic = codec.NewError("troupe.feed.NoPanic", "the entity has failed without a panic")
