package saving

import "time"

const (
	// WriteBehind is how long a change that has a copy waits for its save, so that later changes share that.
	WriteBehind = 2 * time.Second
	// Patience is how long saves may fail before outputs and moves no longer wait for them.
	Patience = 3 * time.Second

	retryMin, retryMax = 100 * time.Millisecond, 2 * time.Second
)

// phase is the progress of a state's next call of the store.
type phase uint8

const (
	idle       phase = iota // no call is needed
	delayed                 // a save waits for WriteBehind
	queued                  // the call waits for its turn
	urgent                  // the same, and an output, a request or a move waits for the call
	calling                 // the call is in progress
	backingOff              // the call has failed, and is repeated after a delay
	gone                    // this host has forgotten the state
	dropped                 // the same, and it has given up unsaved changes
)

// content specifies what the host knows of a state.
type content uint8

const (
	missing     content = iota // it has to be loaded
	unversioned                // it came from a host that doesn't save, and has to be compared with the store
	versioned                  // the host knows which stored version it continues
)

// use specifies what the state's entity is doing.
type use uint8

const (
	parked     use = iota // it doesn't run, and the backup keeps its state
	waiting               // it waits for the load, without a message
	requested             // it waits for the load, with a message
	refused               // the load has failed, so the entity's start must fail too
	running               // it runs, or is about to
	moving                // it has stopped for a hand-off
	passivated            // it has stopped, and the backup needn't keep its state once that is saved
)

// State tracks the loads and saves of one entity on one host. The zero value is a state that isn't loaded yet.
type State struct {
	phase   phase
	content content
	use     use
	// isStuck is set once the calls have failed for Patience.
	isStuck  bool
	failures uint8 // consecutive failed calls, up to the number that gives the longest delay
	// These are numbers of changes. The state with which the host began is 0 if the store had it, and otherwise 1.
	latest   uint64
	inFlight uint64 // what the current call saves
	saved    uint64 // the latest that the store has
	copied   uint64 // the latest that a second node has
	reliedOn uint64 // the latest on which an output has relied
	awaited  uint64 // the latest for which outputs have waited for the store
	// firstAttempt is when the current call began, or the first of the failed calls before it.
	firstAttempt time.Time
}

// Inherited returns the State for a state from the backup or from the former host. If it is unsaved, outputs
// may have relied on it there. A state without a version counts as unsaved.
func Inherited(hasVersion, isSaved bool) State {
	s := State{content: versioned}
	if !hasVersion {
		s.content = unversioned
	}
	if !hasVersion || !isSaved {
		s.latest, s.reliedOn = 1, 1
	}
	return s
}

// Latest returns the number of the latest change.
func (s State) Latest() uint64 { return s.latest }

// Saved returns the number of the latest change that the store has.
func (s State) Saved() uint64 { return s.saved }

// Safe returns the number of the latest change whose outputs may leave.
func (s State) Safe() uint64 { return max(s.saved, min(s.copied, s.reliedOn)) }

// IsGone reports whether the effect [Forget] has occurred.
func (s State) IsGone() bool { return s.phase >= gone }

// HasVersion reports whether the host knows which stored version the state continues. If not, the next call
// of the store is a load.
func (s State) HasVersion() bool { return s.content == versioned }

// IsUnsaved reports whether this host has changes that the store lacks.
func (s State) IsUnsaved() bool { return !s.IsGone() && s.saved < s.latest }

// IsAhead reports whether an output has relied on a change that the store lacks.
func (s State) IsAhead() bool { return !s.IsGone() && s.saved < s.reliedOn }

// IsStuck reports whether the calls of the store have failed for [Patience].
func (s State) IsStuck() bool { return s.isStuck }

// IsLeftBehind reports whether the state is unsaved although its entity doesn't run. A move waits for that.
func (s State) IsLeftBehind() bool { return s.IsUnsaved() && s.use != running }

// MayStart reports whether the entity no longer waits for its load. Its start must fail unless
// [State.IsRunning] is true.
func (s State) MayStart() bool { return s.use == running || s.use == refused }

// IsRunning reports whether the entity has its state, or may take it.
func (s State) IsRunning() bool { return !s.IsGone() && s.use == running }

// IsMoving reports whether the entity has stopped for a hand-off.
func (s State) IsMoving() bool { return s.use == moving }

// Delay returns the duration of the timer for the effect [SetTimer].
func (s State) Delay() time.Duration {
	if s.phase == delayed {
		return WriteBehind
	}
	return min(retryMin<<max(s.failures, 1)/2, retryMax)
}

func (s State) waitsForLoad() bool { return s.use == waiting || s.use == requested }

func (s State) hasWaitingOutputs() bool { return s.awaited > s.Safe() }
