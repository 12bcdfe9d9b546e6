package handle

import (
	"reflect"
	"time"
)

// Observer holds callbacks through which the test kits monitor a system. Each callback may
// be nil. The callbacks are called synchronously and concurrently, so they must be quick and safe
// for concurrent use, and must not block. A panic in Send is treated as an error from Send; a panic
// in another callback is logged.
//
// Install an observer with access.Observe. Package access also has aliases for this type, [Sending]
// and [Activity], whose type parameters stand for the types of package actor with the same names.
type Observer[PID, Actor, Supervise, Timer, Activity any] struct {
	// Spawn is called for every new actor, before it starts, with the supervision and the
	// factory that it was spawned with. The actor uses the factory that Spawn returns.
	Spawn func(parent, child PID, s Supervise, factory func() Actor) func() Actor
	// Send is called for every message to an actor of the system, or to an asker, before
	// it is delivered. The message that Send returns is delivered instead. If Send
	// returns an error, the message becomes a dead letter with the reason DropEncode.
	Send func(Sending[PID]) (any, error)
	// Activity is called for each event listed under [ActivityKind], such as a handled message or a
	// new timer.
	Activity func(Activity)
	// CheckContext reports every use of an actor.Context outside of its actor's turn, as
	// ActivityMisused. It costs some microseconds per turn and per call, so it is for
	// tests. Without it, a use on another goroutine while the actor runs may go unreported.
	CheckContext bool
	// Unsendable is called once for each message type that can't be encoded, but might have to
	// cross the network in a cluster. It checks the messages to entities, singletons, cluster
	// routers, topics and cluster services, and their replies, even if sender and receiver are on
	// this node. The message is still delivered. Unsendable is also called when the program matches
	// an unregistered error in one of those replies. The check encodes each message, so it is meant
	// for tests.
	Unsendable func(typ reflect.Type, err error)
	// Tick is called instead of Clock.AfterFunc to schedule each tick of an actor's timer. msg is
	// the timer's message. If Tick returns nil, the tick is scheduled on the system's clock as
	// usual. Tick must not panic.
	Tick func(msg any, d time.Duration, f func()) Timer
}

// Sending describes a message before its delivery.
type Sending[PID any] struct {
	To, From PID
	Message  any
	// Ask is true if the message is the request of a local ask, and Answer is true if it is the
	// reply to one.
	Ask, Answer bool
}

// ActivityKind is the kind of an [Activity].
type ActivityKind uint8

// The kinds of [Activity]. Each comment names the fields of Activity that are set for that kind.
const (
	// ActivityHandled: Actor is about to handle Message from Other. Own is true if the runtime
	// generated the message, as with a timer tick or a Terminated.
	ActivityHandled ActivityKind = iota + 1
	// ActivityStashed: Actor has stashed Message from Other, and will handle it again.
	ActivityStashed
	// ActivityDropped: Message from Other to Actor became a dead letter for Reason.
	ActivityDropped
	// ActivityUnhandled: Actor didn't handle Message from Other.
	ActivityUnhandled
	// ActivityWatched: Actor watches Other. If Message isn't nil, Actor gets it in place
	// of a Terminated.
	ActivityWatched
	// ActivityUnwatched: Actor no longer watches Other.
	ActivityUnwatched
	// ActivityTimerSet: Actor has started a timer that sends it Message; see Schedule.
	ActivityTimerSet
	// ActivityTimerCancelled: Actor's timer for Message was cancelled. Schedule has its
	// key.
	ActivityTimerCancelled
	// ActivityReceiveTimeout: Actor has set its receive timeout to After. 0 turns it off.
	ActivityReceiveTimeout
	// ActivityStop: Actor asks Other to stop.
	ActivityStop
	// ActivityFailed: Actor has failed with Err. Own is true if it failed while starting.
	ActivityFailed
	// ActivityPublished: Message was published as an event.
	ActivityPublished
	// ActivityAdapted: Actor has another address, Other; see actor.Adapt.
	ActivityAdapted
	// ActivityWork: Actor has started work on another goroutine; see actor.Go.
	ActivityWork
	// ActivityMisused: Actor's Context was used outside of its turn. Err names the method and the
	// call site. See Observer.CheckContext.
	ActivityMisused
)

// Activity describes an event in an actor's life, for an [Observer]. Kind determines which of the
// other fields are set.
type Activity[PID, Schedule, DropReason any] struct {
	Kind         ActivityKind
	Actor, Other PID
	Message      any
	Own          bool
	Schedule     Schedule
	After        time.Duration
	Reason       DropReason
	Err          error
}
