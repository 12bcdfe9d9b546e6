package life

// Event is an input of [State.Step]. An event that doesn't apply to a state changes nothing.
type Event uint8

// The events, roughly in the order in which an entity meets them.
const (
	Buffered      Event = iota // a message for the entity was buffered
	Used                       // the eviction policy has counted the entity as used, and keeps it
	Start                      // the shard is about to start the entity
	StartOnce                  // during a hand-off, the entity is needed for its buffered messages
	PermitQueued               // the entity has to wait for a permit of EntitiesMax
	PermitGranted              // the entity has obtained such a permit
	NameTaken                  // the previous actor still occupies the entity's name
	Spawned                    // the shard spawns the entity's actor
	SpawnFailed                // the runtime has refused to spawn the actor
	Started                    // the actor's PreStart has succeeded
	Passivate                  // the entity is idle or evicted, or has asked to stop
	Halt                       // the entity has to stop permanently
	HandOff                    // the shard's hand-off begins
	ServedLate                 // the actor is given messages although it was asked to stop
	StopWithdrawn              // a cancelled hand-off withdraws its request to stop the actor
	Resume                     // the shard continues after a cancelled hand-off
	PostStop                   // the actor's PostStop is about to run
	MailboxClosed              // the actor has returned its unhandled messages
	Terminated                 // the shard has received the actor's Terminated
	TimerExpired               // the timer of the phase BackingOff or Dormant has expired
	Remove                     // the entity belongs to another node, or is no longer needed
	Discarded                  // the shard drops the entity with many others, and cleans up for all at once
	numEvents
)

// Facts describes the circumstances of an [Event].
type Facts struct {
	HasMessages   bool // messages are buffered for the entity
	Halting       bool // somebody waits for the entity to stop permanently
	Remembered    bool // the entity has to run even without messages
	ShardStopping bool // the shard is being handed off
	OnFormerHost  bool // the entity still runs on a former host of the shard

	// Only the event Started reads this fact.
	Contended bool // other entities wait for a permit of EntitiesMax

	// Only StopWithdrawn reads these facts.
	Expired     bool // the hand-off has expired, and is stopping the actor without waiting
	Deliverable bool // all buffered messages can go directly into the mailbox

	// Only MailboxClosed reads these facts.
	Finished  bool // the actor called Passivate, and had no work left
	LeftStash bool // the unhandled messages begin with a stash

	// Only Terminated reads these facts.
	Failed        bool // the actor was stopped because of a failure
	FailedToStart bool // the failure occurred during the actor's start
}

// Effects is a set of actions that the host must perform after a step, in the order of their
// declaration.
type Effects uint32

// The effects. The host performs the first group before it lets another event or message reach the
// entity.
const (
	Deliver       Effects = 1 << iota // move the buffered messages into the mailbox of a new actor
	DeliverLate                       // do the same for an actor that had been asked to stop
	StopAgain                         // report the event Passivate
	Drain                             // ask the actor to finish its work and stop
	RepeatDrain                       // ask the actor again, in place of the withdrawn request
	Watch                             // watch the actor
	Delete                            // delete the entity from the shard
	ReleasePermit                     // return the entity's permit
	CountStop                         // count the end of an actor that the shard doesn't watch
	CountFailure                      // count a failure, and compute when the resulting backoff ends
	ResetFailures                     // forget the failures of earlier incarnations
	BeginDormancy                     // compute when the phase Dormant ends
	ExpireTimer                       // let the timer that ends the current phase expire at once

	RequestStart // report the event Start, once the shard is ready
	Spawn        // obtain a permit, and spawn the actor
	Forget       // delete the entity from the store of remembered entities
	AnswerHalts  // confirm the halt, and route the buffered messages again
	SetTimer     // set a timer for the end of the backoff, or of the phase Dormant
)

// Has reports whether e includes effect.
func (e Effects) Has(effect Effects) bool { return e&effect != 0 }
