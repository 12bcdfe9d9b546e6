package actor

import (
	"reflect"
	"time"

	"github.com/troupe-go/troupe/internal/wire"
)

// Observer sees what a system does. Test kits and tracers use one. Each of its functions
// may be nil. They are called when things happen, while an actor or a sender waits for them,
// and many at once. So they must be quick and safe for concurrent use, and must not block. A
// panic in Send counts as its error; one in the other functions is logged.
//
// Observer is for Troupe's own packages. It keeps working, but programs don't need it.
type Observer struct {
	// Spawn is called for every new actor, before it starts, with the supervision and the
	// factory that it was spawned with. The actor uses the factory that Spawn returns.
	Spawn func(parent, child PID, s Supervise, factory func() Actor) func() Actor
	// Send is called for every message to an actor of the system, or to an asker, before
	// it is delivered. The message that Send returns is delivered instead. If Send
	// returns an error, the message becomes a dead letter with the reason DropEncode.
	Send func(Sending) (any, error)
	// Activity is called for everything else.
	Activity func(Activity)
	// CheckContext reports every use of a [Context] outside of its actor's turn, as
	// ActivityMisused. It costs some microseconds per turn and per call, so it is for
	// tests. Without it, a use on another goroutine while the actor runs may go unreported.
	CheckContext bool
	// Unsendable is called once for each type that can't be encoded although it might have to be:
	// a message to an entity, a singleton, a cluster router, a topic or a service of a cluster, or
	// a reply of one of them, even if both ends are on this node. The message is still delivered.
	// It is also called when a program recognizes an unregistered error in such a reply.
	// The check encodes each such message, so it is for tests.
	Unsendable func(typ reflect.Type, err error)
	// Tick is called in place of Clock.AfterFunc for each tick of an actor's timer, with the timer's message. If Tick returns nil,
	// the clock gets the call. Tick must not panic.
	Tick func(msg any, d time.Duration, f func()) Timer

	// Act is the former name of Activity. If both are set, both are called.
	//
	// Deprecated: Use Activity.
	Act func(Activity)
}

// Sending describes a message before its delivery.
type Sending struct {
	To, From PID
	Message  any
	// Ask says that From is waiting for an answer, Answer that To is.
	Ask, Answer bool
}

// ActivityKind is the kind of an [Activity].
//
// ActivityKind is for Troupe's own packages. It keeps working, but programs don't need it.
type ActivityKind uint8

// The kinds, with the fields of Activity that they use.
const (
	// ActivityHandled: Actor is about to handle Message from Other. Own says that the
	// runtime put it into the mailbox, such as a timer's tick or a Terminated.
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
	// ActivityFailed: Actor has failed with Err. Own says that it failed to start.
	ActivityFailed
	// ActivityPublished: Message was published as an event.
	ActivityPublished
	// ActivityAdapted: Actor has another address, Other; see [Adapt].
	ActivityAdapted
	// ActivityWork: Actor has started work on another goroutine; see [Go].
	ActivityWork
	// ActivityMisused: Actor's Context was used outside of its turn. Err says how and
	// where. See Observer.CheckContext.
	ActivityMisused
)

// Activity is something that an actor does, or that happens to it.
//
// Activity is for Troupe's own packages. It keeps working, but programs don't need it.
type Activity struct {
	Kind         ActivityKind
	Actor, Other PID
	Message      any
	Own          bool
	Schedule     Schedule
	After        time.Duration
	Reason       DropReason
	Err          error
}

// act calls the observer, if there is one. On hot paths, callers check for an observer
// first, because building an Activity takes time.
func (s *System) act(a Activity) {
	if s.observer != nil {
		s.showActivity(a)
	}
}

func (s *System) showActivity(a Activity) {
	if a.Kind == ActivityHandled { // for every message, and where the actor's supervisor takes over
		s.contain("Observer.Activity", func() { s.callObserver(&a) })
		return
	}
	later := a // only this copy is allocated
	s.isolate("Observer.Activity", func() { s.callObserver(&later) })
}

func (s *System) callObserver(a *Activity) {
	if s.observer.Activity != nil {
		s.observer.Activity(*a)
	}
	if s.observer.Act != nil {
		s.observer.Act(*a)
	}
}

// observe shows a message to the observer's Send and returns the one to deliver.
func (s *System) observe(to *process, env envelope) (envelope, error) {
	if s.sendable != nil {
		env.msg = s.checkReply(to, env)
	}
	if s.observer.Send == nil || isDrain(env.msg) {
		return env, nil
	}
	sending := Sending{To: PID{p: to}, From: PID{p: env.from}}
	_, sending.Message = plain(sending.To, env.msg)
	if env.from != nil {
		_, sending.Ask = env.from.t.(*reply)
	}
	_, sending.Answer = to.t.(*reply)
	msg, err := contained(func() (any, error) { return s.observer.Send(sending) })
	if err != nil {
		return env, err
	}
	was, carried := wire.Split(env.msg)
	if m, ok := was.(*adapted); ok {
		msg = &adapted{by: m.by, msg: msg}
	}
	env.msg = carried.On(msg)
	return env, nil
}

func (c *cell) observeBirth(child *cell) {
	o := c.sys.observer
	if o == nil {
		return
	}
	child.extras() // with extras, each message passes unwrap, which informs the observer
	if o.Spawn != nil {
		c.sys.isolate("Observer.Spawn", func() {
			child.spec.factory = o.Spawn(PID{p: &c.process}, PID{p: &child.process}, child.spec.supervise, child.spec.factory)
		})
	}
}

func (c *cell) observeHandling(env envelope, own bool) {
	if c.sys.observer == nil || isDrain(env.msg) {
		return
	}
	_, msg := plain(PID{}, env.msg)
	if c.sys.sendable != nil {
		c.sys.sendable.Handling(&c.process, env.from, msg)
	}
	c.sys.act(Activity{Kind: ActivityHandled, Actor: PID{p: &c.process}, Other: PID{p: env.from}, Message: msg, Own: own})
}

// drop makes a message to the cell a dead letter.
func (c *cell) drop(env envelope, reason DropReason) {
	var cause error
	if reason == DropStopped && c.mailbox.isClosed() && c.x != nil {
		cause = c.x.cause
	}
	c.dropBecause(env, reason, cause)
}

// dropBecause is drop with a cause for the asker. The cause may be nil.
func (c *cell) dropBecause(env envelope, reason DropReason, cause error) {
	self := PID{p: &c.process}
	c.sys.dropBecause(self, env.msg, PID{p: env.from}, reason, cause)
	if c.sys.observer != nil && !isDrain(env.msg) {
		_, msg := plain(self, env.msg)
		c.sys.act(Activity{Kind: ActivityDropped, Actor: self, Other: PID{p: env.from}, Message: msg, Reason: reason})
	}
}

// wrapper is an actor around another one. Factories that an [Observer] returns make them.
// The runtime calls the hooks of the wrapper, which has to call those of the inner actor.
// [Inspect] shows the inner actor.
type wrapper interface {
	Actor
	Wrapped() Actor
}

// innermost returns the actor inside all wrappers.
func innermost(a Actor) any {
	for {
		inside := hooks(a)
		w, ok := inside.(wrapper)
		if !ok || isNil(w) {
			return inside
		}
		a = w.Wrapped()
	}
}
