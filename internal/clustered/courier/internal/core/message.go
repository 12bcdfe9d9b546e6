package core

import (
	"time"

	"github.com/troupe-go/troupe/internal/local/outbox"
)

// Input is something that has happened.
type Input interface{ input() }

// Read passes on the next messages of the journal.
type Read struct {
	Messages []*outbox.Posted
	// Reached is the offset up to which the journal is read.
	Reached outbox.Offset
	Paused  bool
}

// Sent ends a [Send].
type Sent struct {
	To outbox.Address
	// Decided counts the first messages of the batch that are decided, and Through is the latest offset among them.
	Decided int
	Through outbox.Offset
	// Parked is the extent after a batch from the journal; nil if the extent is unknown.
	Parked *Extent
	// Err is why the next message isn't decided; nil if it hasn't been tried.
	Err error
}

// Parked ends a [Park].
type Parked struct {
	To outbox.Address
	// Through is the latest offset among the messages.
	Through outbox.Offset
	Extent  Extent
	Err     error
}

// Saved ends a [Save].
type Saved struct{ Err error }

// Due ends a [Pause].
type Due struct {
	To      outbox.Address
	Attempt uint64
}

// Retry makes a lane send without a pause.
type Retry struct{ To outbox.Address }

// Tick says that time has passed. It is needed while [Core.NeedsTick].
type Tick struct{}

// Extent says which events of a lane's persistence id are parked messages.
type Extent struct {
	// Done is the last event that is deleted, and Last the last event that was stored.
	Done, Last uint64
	// Oldest is the time of the first parked message.
	Oldest time.Time
}

// Effect is something to do.
type Effect interface{ effect() }

// Send delivers a batch. The driver answers with [Sent].
type Send struct {
	To outbox.Address
	// Messages is the batch; nil: the batch is the first parked messages.
	Messages []*outbox.Posted
	// Most limits a batch of parked messages.
	Most int
	// Parked is the extent of the parked messages; nil: the driver has to claim the lane's persistence id, and find the extent.
	Parked *Extent
}

// Park appends messages to the lane's persistence id. The driver answers with [Parked].
type Park struct {
	To       outbox.Address
	Messages []*outbox.Posted
}

// Save stores the progress. The driver answers with [Saved].
type Save struct {
	Listings []outbox.Listing
	Done     outbox.Offset
	Paused   bool
}

// Pause asks for a [Due] after the backoff for a number of consecutive failures.
type Pause struct {
	Due
	Failures int
}

// Stuck says that the messages of a failing lane are going to be parked.
type Stuck struct {
	To    outbox.Address
	Cause error
}

// Ended says that a lane has no message left.
type Ended struct{ To outbox.Address }

func (Read) input()   {}
func (Sent) input()   {}
func (Parked) input() {}
func (Saved) input()  {}
func (Due) input()    {}
func (Retry) input()  {}
func (Tick) input()   {}

func (Send) effect()  {}
func (Park) effect()  {}
func (Save) effect()  {}
func (Pause) effect() {}
func (Stuck) effect() {}
func (Ended) effect() {}
