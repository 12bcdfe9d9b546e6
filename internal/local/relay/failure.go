package relay

import "github.com/troupe-go/troupe/codec"

// ErrTemporary marks an error after which a record is tried again.
var ErrTemporary = codec.NewError("troupe.feed.Temporary", "temporary failure")

// ErrMoved ends a batch whose entity has moved to another node.
var ErrMoved = codec.NewError("troupe.feed.Moved", "the entity has moved")

// ErrPanicked ends a batch whose entity has failed before it confirmed the record that it had taken, and perhaps because of the record.
var ErrPanicked = codec.NewError("troupe.feed.Panicked", "the entity has crashed")
