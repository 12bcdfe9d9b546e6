package saving

import "time"

// Event is something that happens to the state of an entity.
type Event uint8

// The events of the entity.
const (
	// Open means that the entity is to start. It may do so once [State.MayStart] is true.
	Open Event = iota
	// Changed means that the state has a new value, whose number is [State.Latest].
	Changed
	// Passivated means that the entity has stopped, and its next start should load the state.
	Passivated
	// Parked means that the entity doesn't run, but its state should stay in the backup.
	Parked
	// Evicted means that a parked state has been unused for too long, or has to make room.
	Evicted
	// Moved means that the entity has stopped for a hand-off.
	Moved
	// MoveCancelled means that the shard stays on this host after all.
	MoveCancelled
	// Released means that this host no longer owns the entity.
	Released

	// Awaited means that outputs wait for Facts.Change, and no second node has it.
	Awaited
	// Copied means that outputs wait for Facts.Change, and a second node has it.
	Copied

	// TimerExpired follows the effect [SetTimer].
	TimerExpired
	// Admitted follows the effects [Enqueue] and [EnqueueFirst], when the store can take another call.
	Admitted

	// One of the remaining events follows each effect [Load] or [Save].

	// Found means that the store has a state.
	Found
	// NotFound means that it has none.
	NotFound
	// Saved means that the store has accepted the state.
	Saved
	// Failed means that the call has failed. A save may still take effect.
	Failed
	// Conflict means that the store has a version that this host hasn't written.
	Conflict
	// Fenced means that a newer owner has written to the store.
	Fenced
)

// Facts describes the circumstances of an event.
type Facts struct {
	HasBackups   bool // the type has backups
	AnswersEarly bool // the type has AnswerBeforeBackup, so answers wait for nothing

	Requested bool      // for Open: a message waits for the entity
	Change    uint64    // for Awaited and Copied
	IsBehind  bool      // for Copied: the store works, but lacks too many of this host's states
	IsLast    bool      // for Released: no other host can take the state over
	Now       time.Time // for Admitted and Failed
}

// Effects is a set of things that the host must do, in the order of their declaration.
type Effects uint16

// The effects.
const (
	// TakeStored replaces the state by the result of the load.
	TakeStored Effects = 1 << iota
	// Publish copies the state and its version to the backup.
	Publish
	// Drop gives the unsaved changes up. The entity fails, and starts again from the store.
	Drop
	// HandOver offers the state to the next host.
	HandOver
	// RemoveCopy removes the state from the backup.
	RemoveCopy
	// ReleaseOutputs sends the outputs up to the change [State.Safe].
	ReleaseOutputs
	// FailOutputs fails the remaining outputs.
	FailOutputs
	// Wake tells the shard that the entity no longer waits for its load.
	Wake
	// SetTimer replaces the state's timer by one for [State.Delay].
	SetTimer
	// Enqueue adds the state to the queue of the calls for which nobody waits.
	Enqueue
	// EnqueueFirst adds it to the queue of the other calls.
	EnqueueFirst
	// Load reads the stored state.
	Load
	// Save writes the latest state.
	Save
	// Forget ends the life of the state on this host.
	Forget
)

// Has reports whether e contains effect.
func (e Effects) Has(effect Effects) bool { return e&effect != 0 }
