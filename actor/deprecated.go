package actor

import (
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/troupe-go/troupe/internal/wire"
)

// Deprecated: Renamed to [Latch].
//
//go:fix inline
type Gate = Latch

// Deprecated: Renamed to [ControlMessage].
//
//go:fix inline
type Control = ControlMessage

// Deprecated: Renamed to [Activity].
//
//go:fix inline
type Act = Activity

// Deprecated: Renamed to [ActivityKind].
//
//go:fix inline
type ActKind = ActivityKind

// These are former names of constants.
//
// Deprecated: Use the name that each constant is defined as.
const (
	// Deprecated: Renamed to [ActivityHandled].
	//
	//go:fix inline
	ActHandled = ActivityHandled

	// Deprecated: Renamed to [ActivityStashed].
	//
	//go:fix inline
	ActStashed = ActivityStashed

	// Deprecated: Renamed to [ActivityDropped].
	//
	//go:fix inline
	ActDropped = ActivityDropped

	// Deprecated: Renamed to [ActivityUnhandled].
	//
	//go:fix inline
	ActUnhandled = ActivityUnhandled

	// Deprecated: Renamed to [ActivityWatched].
	//
	//go:fix inline
	ActWatched = ActivityWatched

	// Deprecated: Renamed to [ActivityUnwatched].
	//
	//go:fix inline
	ActUnwatched = ActivityUnwatched

	// Deprecated: Renamed to [ActivityTimerSet].
	//
	//go:fix inline
	ActTimerSet = ActivityTimerSet

	// Deprecated: Renamed to [ActivityTimerCancelled].
	//
	//go:fix inline
	ActTimerCancelled = ActivityTimerCancelled

	// Deprecated: Renamed to [ActivityReceiveTimeout].
	//
	//go:fix inline
	ActReceiveTimeout = ActivityReceiveTimeout

	// Deprecated: Renamed to [ActivityStop].
	//
	//go:fix inline
	ActStop = ActivityStop

	// Deprecated: Renamed to [ActivityFailed].
	//
	//go:fix inline
	ActFailed = ActivityFailed

	// Deprecated: Renamed to [ActivityPublished].
	//
	//go:fix inline
	ActPublished = ActivityPublished

	// Deprecated: Renamed to [ActivityAdapted].
	//
	//go:fix inline
	ActAdapted = ActivityAdapted

	// Deprecated: Renamed to [ActivityWork].
	//
	//go:fix inline
	ActWork = ActivityWork

	// Deprecated: Renamed to [DropNoRecipient].
	//
	//go:fix inline
	DropNobody = DropNoRecipient
)

// Deprecated: Renamed to [ErrNoRecipient].
var ErrNobody = ErrNoRecipient

// Deprecated: Renamed to [AwaitTermination].
//
//go:fix inline
func AwaitEnd(ctx context.Context, who Addressable) error { return AwaitTermination(ctx, who) }

// GracefulStopWith is [GracefulStop] with a message that makes the actor stop itself.
//
// Deprecated: Send the message with Tell, then call [AwaitTermination].
func GracefulStopWith(ctx context.Context, who Addressable, msg any) error {
	return awaitEnd(ctx, who, func(p, _ *process) { _, _ = pass(p.t, refEnvelope{Msg: msg}) })
}

// Deprecated: Renamed to [Context.SpawnTemporary].
//
//go:fix inline
func Session(ctx *Context, within time.Duration, factory func() Actor, opts ...SpawnOption) (PID, error) {
	return ctx.SpawnTemporary(within, factory, opts...)
}

// Scope specifies which actors a supervision directive applies to.
//
// Deprecated: Use the field AllForOne of [Supervise].
type Scope uint8

const (
	// OneForOne applies a directive to the failed actor only.
	//
	// Deprecated: Leave the field AllForOne of [Supervise] false.
	OneForOne Scope = iota
	// AllForOne applies a directive to all members of a group.
	//
	// Deprecated: Set the field AllForOne of [Supervise].
	AllForOne
)

func (s *Supervise) allForOne() bool { return s.AllForOne || s.Scope == AllForOne }

func (s *Supervise) restartsOnStop() bool { return s.RestartOnStop || s.Revive }

// DeathPactError is the failure of an actor that watched the actor Ref, but didn't handle the
// [Terminated] message.
//
// Deprecated: Test for [ErrDeathPact] with errors.Is.
type DeathPactError struct{ Ref PID }

// Error names the actor that has stopped.
func (e *DeathPactError) Error() string { return fmt.Sprintf("%v: %v", ErrDeathPact, e.Ref) }

// Unwrap returns [ErrDeathPact].
func (e *DeathPactError) Unwrap() error { return ErrDeathPact }

// WatchConflictError is the failure of an actor that watches the actor Ref with two different
// messages.
//
// Deprecated: The error reports a programming mistake. Call [Context.Unwatch] before the
// second watch.
type WatchConflictError struct{ Ref PID }

// Error names the watched actor.
func (e *WatchConflictError) Error() string {
	return fmt.Sprintf("watch %v: it is watched with another message; unwatch it first", e.Ref)
}

// RealClock is the machine's clock.
//
// Deprecated: Leave the field Clock of [Config] nil, or call [System.Clock].
type RealClock struct{}

// Now implements [Clock].
func (RealClock) Now() time.Time { return realClock{}.Now() }

// AfterFunc implements [Clock].
func (RealClock) AfterFunc(d time.Duration, f func()) Timer { return realClock{}.AfterFunc(d, f) }

// HasExtension reports whether [Extension] has made the system's value of type T.
//
// Deprecated: Call [Extension], which makes the value only once.
func HasExtension[T any](s *System) bool {
	e := s.extensions.find(reflect.TypeFor[T]())
	return e != nil && e.made.Load() && e.err == nil
}

// Hooks returns the value whose optional interfaces the runtime calls: the [Receiver] of a
// typed actor, or else the actor.
//
// Deprecated: Use the actor itself. A typed actor passes its hooks on to its Receiver.
func Hooks(a Actor) any { return hooks(a) }

// Wrapper is an actor around another actor. [Inspect] shows the inner actor.
//
// Deprecated: Implement Wrapped without naming the interface.
type Wrapper interface {
	Actor
	Wrapped() Actor
}

// Fronting is a [Handler] in front of one actor. To watch or stop the ref is to watch or stop
// that actor.
//
// Deprecated: Implement Actor without naming the interface.
type Fronting interface {
	Handler
	Actor() PID
}

// Picking is a [Handler] that picks the actor that gets a message. If ok is false, Deliver
// gets the message.
//
// Deprecated: Implement Pick without naming the interface.
type Picking interface {
	Handler
	Pick(msg any) (to PID, what any, ok bool)
}

// TraceHandler is a [Handler] that gets messages with a trace through DeliverTraced.
//
// Deprecated: Implement DeliverTraced without naming the interface.
type TraceHandler interface {
	Handler
	DeliverTraced(msg any, from PID, t Trace) error
}

// TraceMax is the largest size of a [Trace], in bytes.
//
// Deprecated: [WithTrace] checks the size.
const TraceMax = wire.TraceMax

// TraceOf splits a result of [WithTrace] into the message and its trace.
//
// Deprecated: Use [Context.Trace] in an actor, and a method DeliverTraced in a [Handler].
func TraceOf(msg any) (plain any, t Trace) {
	plain, trace := wire.Untrace(msg)
	return plain, Trace(trace)
}

// IsAsk reports whether a path belongs to an ask.
//
// Deprecated: Use [Port.AskNumber].
func IsAsk(path string) bool { return wire.IsAskPath(path) }

// AppendAskPath appends the path of the ask with the number n.
//
// Deprecated: Use [Port.DeliverAnswer], which takes the number.
func AppendAskPath(b []byte, n uint64) []byte { return wire.AppendAskPath(b, n) }

// SystemKind is the kind of a system message between nodes.
//
// Deprecated: Use byte.
//
//go:fix inline
type SystemKind = byte

// The kinds of system messages between nodes.
//
// Deprecated: Pass the kind from [Link.SendSystem] to [Port.DeliverSystem] without reading it.
const (
	SystemWatch      = wire.SystemWatch
	SystemUnwatch    = wire.SystemUnwatch
	SystemTerminated = wire.SystemTerminated
	SystemStop       = wire.SystemStop
)
