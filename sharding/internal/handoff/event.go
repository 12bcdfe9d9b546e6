package handoff

import "time"

// Event is an input of [State.Step]. An event that doesn't apply to a state changes nothing.
type Event uint8

// The events.
const (
	// None is the absence of an event.
	None Event = iota

	// These events never have effects, so they may occur outside the turn of the shard's actor.

	Close        // the region wants the shard to stop
	Reopen       // the region wants to keep the shard after all
	Abort        // the region stops the shard's actor immediately
	Counted      // the shard counts its active entities instead of watching each; see life.Moving
	CountedEnded // an entity that the shard counts has stopped

	// These events are messages to the shard's actor.

	Begin             // the region orders the hand-off, after Close
	Cancel            // the region cancels the hand-off, after Reopen
	Progress          // something may have ended that the hand-off waits for
	FormerHostFlushed // a former host has received all messages from before the hand-off
	Fetched           // the wait for the previous host's warm states and backlog has ended
	Hurry             // the entities of a linger group must get a deadline

	// These events come from timers; see [Deadlines.Delay].

	DependentsDue // it is time to look for the asks of other entities that are being handed off
	SplitDue      // it is time to check whether the idle entities have stopped
	MovesDue      // it is time to check the time limits of the entities that move one by one
	BusyDue       // the entities should have stopped, unless they are busy
	Expire        // the deadline has passed; for a linger group, the region reports this
	StuckDue      // the entities that were stopped without waiting should be gone

	// These events continue another one, whose effects may have changed the facts.

	Restarted // entities may have been started once more
	Split     // the shard can try to become a linger group
	Resume    // the shard can serve its entities again
	numEvents
)

// Facts describes the circumstances of an [Event].
type Facts struct {
	Watched int  // number of running entities whose stop the shard detects by watching them
	Ready   bool // the shard has completed its own start
	Flushed bool // the stores of remembered entities and of states need no more time
	Taking  bool // the shard is collecting entities from a former host
	// Receiving is set while a former host is sending warm states, or is about to. The host limits
	// that time, so the hand-off's deadline doesn't.
	Receiving bool
	// Saving is set while the shard has unsaved states, and the store is accepting saves.
	Saving bool

	Now time.Time // only the events Begin and Fetched read it

	// Only the event Begin reads these facts.
	ByEntity    bool // the shard may move while its busy entities keep running on this node
	Evacuates   bool // the node is leaving or being drained
	FormerHosts int  // number of nodes on which entities of the shard still linger

	// Entities is the number of entities that have an actor, for Begin, BusyDue and Expire. For
	// Counted it is the number of counted entities, and for StuckDue of those that are in a turn.
	Entities int
	// FitsLingerGroup is set, for Split, if a linger group can hold the remaining entities.
	FitsLingerGroup bool
}

// Effects is a set of actions that the host must perform after a step, in the order of their
// declaration. StopEntities, LeaveRoute and WithdrawStops also change the records of the entities,
// which the host does first, before any sender or entity can see the new state.
type Effects uint32

// The effects.
const (
	FlushFormerHosts   Effects = 1 << iota // report FormerHostFlushed for each former host
	SetDeadline                            // set the timers of Expire and BusyDue, and note which turns are in progress
	SetDependentsTimer                     // set the timer of DependentsDue
	StopEntities                           // ask all entities to stop after the work that they have accepted
	ServeDependents                        // deliver the asks of other entities that are being handed off
	RestartServedLate                      // start the entities that stopped just before such an ask reached them
	RestartBuffered                        // start the entities that have buffered messages
	KeepUnstarted                          // add the messages of entities that are still starting to the backlog
	ForgetFinished                         // remove the entities that have passivated themselves from the store
	SetSplitTimer                          // set the timer of SplitDue
	LeaveRoute                             // become a linger group, and cancel the timers of Expire and DependentsDue
	LimitEntities                          // give each entity a deadline
	SetMovesTimer                          // report MovesDue regularly
	ReportLingering                        // tell the region that the shard has become a linger group
	ReportBusy                             // tell the region that entities still have work
	TickMoves                              // let each entity check its time limits
	AbortMoves                             // make each entity's time limit expire now
	ReviewLingerGroup                      // tell the next host what has changed, or give up waiting for it
	CutEntities                            // stop all entities without waiting, and set the timer of StuckDue
	ReportStuck                            // tell the region that entities don't return from Receive
	CancelTimers                           // cancel the timers that the hand-off has set
	WithdrawStops                          // let the entities continue, and start those that are needed
	StopShard                              // stop the shard's actor
)

// Has reports whether e includes effect.
func (e Effects) Has(effect Effects) bool { return e&effect != 0 }

// Outcome is the result of a step. The host performs its effects, and then reports the next event.
type Outcome struct {
	Effects Effects
	Next    Event // the event to report after the effects, or None
}
