package life

// Phase is the stage of an entity's life. In the phase [Active], messages go directly into the
// mailbox. In the other phases the host buffers them, except for those that it delivers with the
// event [ServedLate].
type Phase uint8

// The phases. The entity has an actor from Starting to Exited.
const (
	Waiting     Phase = iota // the entity is needed, but the shard hasn't spawned its actor yet
	Starting                 // the actor is running its factory and PreStart
	Active                   // the actor receives messages
	Passivating              // the actor was asked to stop, and is finishing its work
	// Moving is like Passivating, for an entity that was active when its shard's hand-off began.
	// There may be a million of those, so the shard counts them instead of watching each one.
	Moving
	Passivated // PostStop has begun after Passivating
	Moved      // PostStop has begun after Moving
	Exited     // PostStop has begun although nobody asked: the actor has failed or stopped itself
	Stopped    // the actor is gone, and the shard's hand-off prevents a normal restart
	BackingOff // the entity has failed, and may not start until its backoff is over
	Dormant    // the backoff is over, but the entity's failures still count towards the next one
	Removed    // the shard has forgotten the entity; this phase is final
	numPhases
)

// ending specifies how the last incarnation has ended. It is reset when the next one is spawned.
type ending uint8

const (
	unfinished        ending = iota // the entity may have more to do; also if it hasn't ended yet
	finished                        // it called Passivate, and handled no message afterwards
	leftStash                       // it didn't empty its stash in time
	finishedWithStash               // both of the above
	failedToStart
)

// permit specifies whether an entity counts towards the node's limit EntitiesMax.
type permit uint8

const (
	noPermit permit = iota
	permitWanted
	permitHeld
	permitInherited // held, and taken over from the previous incarnation without queueing again
)

// State is the state of one entity. The zero value is a new entity in the phase [Waiting].
type State struct {
	phase  Phase
	ending ending
	permit permit
	// stopPending is set if the entity was asked to stop while it wasn't active. Its next
	// incarnation then handles the buffered messages, and stops again.
	stopPending bool
	// servedLate is set if the incarnation was given messages after it had been asked to stop.
	servedLate bool
}

// Phase returns the entity's phase.
func (s State) Phase() Phase { return s.phase }

// HasActor reports whether the entity has an actor whose end the host still has to observe.
func (s State) HasActor() bool { return s.phase >= Starting && s.phase <= Exited }

// IsAlive reports whether the entity has an actor that hasn't begun its PostStop yet.
func (s State) IsAlive() bool { return s.phase >= Starting && s.phase <= Moving }

// IsStarting reports whether the phase is [Waiting] or [Starting].
func (s State) IsStarting() bool { return s.phase <= Starting }

// WasAskedToStop reports whether the entity has an actor that the host has asked to stop.
func (s State) WasAskedToStop() bool { return s.phase >= Passivating && s.phase <= Moved }

// IsCounted reports whether the shard counts the entity's actor instead of watching it.
func (s State) IsCounted() bool { return s.phase == Moving || s.phase == Moved }

// HasBackoffTimer reports whether the phase is [BackingOff] or [Dormant], which a timer ends.
func (s State) HasBackoffTimer() bool { return s.phase == BackingOff || s.phase == Dormant }

// IsFinished reports whether the entity has stopped after calling Passivate, with no work left. A
// remembered entity is then removed from the store.
func (s State) IsFinished() bool { return s.ending == finished || s.ending == finishedWithStash }

// RefusesAsks reports whether asks fail at once, because the entity's last attempt to start failed.
func (s State) RefusesAsks() bool { return s.phase == BackingOff && s.ending == failedToStart }

// HasPermit reports whether the entity counts towards EntitiesMax.
func (s State) HasPermit() bool { return s.permit >= permitHeld }

// AwaitsPermit reports whether the entity is queued for a permit of EntitiesMax.
func (s State) AwaitsPermit() bool { return s.permit == permitWanted }

// IsStopPending reports whether the entity's next incarnation stops after its buffered messages.
func (s State) IsStopPending() bool { return s.stopPending }

// WasServedLate reports whether the latest incarnation was given messages after it had been asked to
// stop. It may have stopped just before it could handle them.
func (s State) WasServedLate() bool { return s.servedLate }
