package core

import (
	"time"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
)

// Input is an event that the caller reports to [Core.Step].
type Input interface{ input() }

// Read is the input that carries the messages newly read from the journal.
type Read struct {
	Messages []*outbox.Posted
	// Reached is the offset up to which the journal is read.
	Reached outbox.Offset
	Paused  bool
}

// Sent reports the result of a [Send].
type Sent struct {
	To outbox.Address
	// Decided is the number of messages, from the start of the batch, that the receiver has
	// accepted or refused. Through is the highest offset among them.
	Decided int
	Through outbox.Offset
	// Parked is the range of messages that remain parked after a batch of parked messages was sent.
	// It is nil if the range is unknown.
	Parked *Extent
	// Err is the reason why the first undecided message of the batch failed. It is nil if there is
	// no such message, or if that message wasn't tried.
	Err error
}

// Parked reports the result of a [Park].
type Parked struct {
	To outbox.Address
	// Through is the highest offset among the messages that were to be parked.
	Through outbox.Offset
	Extent  Extent
	Err     error
}

// Saved reports the result of a [Save].
type Saved struct{ Err error }

// Due reports that the backoff requested by a [Pause] has elapsed.
type Due struct {
	To      outbox.Address
	Attempt uint64
}

// Retry asks the core to send the next batch to the receiver To without waiting for the backoff.
type Retry struct{ To outbox.Address }

// Tick reports that time has passed. The caller must send it periodically while [Core.NeedsTick] is
// true.
type Tick struct{}

// Extent is the range of sequence numbers under which one receiver's parked messages are stored in
// the journal.
type Extent struct {
	// Done is the sequence number of the last deleted message, and Last that of the last stored
	// one. The messages from Done+1 to Last are still parked.
	Done, Last uint64
	// Oldest is the time of the first parked message.
	Oldest time.Time
}

// Effect is an action that [Core.Step] asks its caller, the driver, to perform.
type Effect interface{ effect() }

// Send asks the caller to deliver a batch to a receiver, and to report the result with [Sent].
type Send struct {
	To outbox.Address
	// Messages is the batch to send. If it is nil, the caller reads the receiver's oldest parked
	// messages and sends those.
	Messages []*outbox.Posted
	// Most is the maximum number of parked messages to read for this batch.
	Most int
	// Parked is the range of the receiver's parked messages. If it is nil, the caller must find the
	// range by claiming the persistence id under which they are stored.
	Parked *Extent
}

// Park asks the caller to append Messages to the receiver's queue in the journal, and to report the
// result with [Parked].
type Park struct {
	To       outbox.Address
	Messages []*outbox.Posted
}

// Save asks the caller to store the courier's progress, and to report the result with [Saved].
type Save struct {
	Listings []outbox.Listing
	Done     outbox.Offset
	Paused   bool
}

// Pause asks the caller to wait for a backoff that depends on the number of consecutive Failures,
// and then to pass the embedded [Due] to the core.
type Pause struct {
	Due
	Failures int
	Cause    error // error of the latest attempt
}

// Stuck announces that the messages for a failing receiver are about to be parked.
type Stuck struct {
	To    outbox.Address
	Cause error
}

// Ended announces that no messages are left for the receiver To.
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
