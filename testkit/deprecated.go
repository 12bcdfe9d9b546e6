package testkit

import (
	"testing"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Solo is the former name of [Harness].
//
// Deprecated: Use [Harness].
//
//go:fix inline
type Solo = Harness

// Ledger is the former name of [MessageChecker].
//
// Deprecated: Use [MessageChecker].
//
//go:fix inline
type Ledger = MessageChecker

// LifeCycle is the former name of [LifecycleChecker].
//
// Deprecated: Use [LifecycleChecker].
//
//go:fix inline
type LifeCycle = LifecycleChecker

// Line is the former name of [LogPattern].
//
// Deprecated: Use [LogPattern].
//
//go:fix inline
type Line = LogPattern

// Pilot is the former name of [Autopilot].
//
// Deprecated: Use [Autopilot].
//
//go:fix inline
type Pilot = Autopilot

// Catch is the former name of [FishingOutcome].
//
// Deprecated: Use [FishingOutcome].
//
//go:fix inline
type Catch = FishingOutcome

// Adapted is the former name of [AdapterCreated].
//
// Deprecated: Use [AdapterCreated].
//
//go:fix inline
type Adapted = AdapterCreated

// Answered is the former name of [Replied].
//
// Deprecated: Use [Replied].
//
//go:fix inline
type Answered = Replied

// Ended is the former name of [Stopped].
//
// Deprecated: Use [Stopped].
//
//go:fix inline
type Ended = Stopped

// StopAsked is the former name of [StopRequested].
//
// Deprecated: Use [StopRequested].
//
//go:fix inline
type StopAsked = StopRequested

// TimerSet is the former name of [TimerScheduled].
//
// Deprecated: Use [TimerScheduled].
//
//go:fix inline
type TimerSet = TimerScheduled

// WorkBegun is the former name of [AsyncStarted].
//
// Deprecated: Use [AsyncStarted].
//
//go:fix inline
type WorkBegun = AsyncStarted

// CatchLast is the former name of [FishComplete].
//
// Deprecated: Use [FishComplete].
//
//go:fix inline
const CatchLast = FishComplete

// CatchMore is the former name of [FishKeep].
//
// Deprecated: Use [FishKeep].
//
//go:fix inline
const CatchMore = FishKeep

// CatchNot is the former name of [FishSkip].
//
// Deprecated: Use [FishSkip].
//
//go:fix inline
const CatchNot = FishSkip

// CatchWrong is the former name of [FishFail].
//
// Deprecated: Use [FishFail].
//
//go:fix inline
const CatchWrong = FishFail

// NewSolo is [NewHarness] for an actor with the name "solo".
//
// Deprecated: Use [NewHarness].
func NewSolo(t testing.TB, factory func() actor.Actor, opts ...actor.SpawnOption) *Harness {
	t.Helper()
	return newHarness(t, func(sys *actor.System) (actor.PID, error) { return sys.Spawn("solo", factory, opts...) })
}

// NewTypedSolo is [NewTypedHarness] for an actor with the name "solo".
//
// Deprecated: Use [NewTypedHarness].
func NewTypedSolo[M any](t testing.TB, factory func() actor.Receiver[M], opts ...actor.SpawnOption) *Harness {
	t.Helper()
	return NewSolo(t, func() actor.Actor { return actor.Typed(factory()) }, opts...)
}

// Await is the former name of [Eventually].
//
// Deprecated: Use [Eventually].
func Await(t testing.TB, most time.Duration, check func() error) {
	t.Helper()
	Eventually(t, most, check)
}

// Hold is the former name of [Consistently].
//
// Deprecated: Use [Consistently].
func Hold(t testing.TB, long time.Duration, check func() error) {
	t.Helper()
	Consistently(t, long, check)
}

// Answers is the former name of [ExpectReply].
//
// Deprecated: Use [ExpectReply].
func Answers[M, R any](t testing.TB, ref actor.Ref[M], request actor.Request[R], want R) {
	t.Helper()
	ExpectReply(t, ref, request, want)
}

// Travels is the former name of [RoundTrip].
//
// Deprecated: Use [RoundTrip].
func Travels[T any](t testing.TB, sys *actor.System, msg T) T {
	t.Helper()
	return RoundTrip(t, sys, msg)
}

// Listen is the former name of [NewEventProbe].
//
// Deprecated: Use [NewEventProbe].
//
//go:fix inline
func Listen[E any](t testing.TB, sys *actor.System) *Probe { return NewEventProbe[E](t, sys) }

// Together is the former name of [CombineObservers].
//
// Deprecated: Use [CombineObservers].
//
//go:fix inline
func Together(observers ...*actor.Observer) *actor.Observer { return CombineObservers(observers...) }

// Autopilot is the former name of [Probe.SetAutopilot].
//
// Deprecated: Use [Probe.SetAutopilot].
//
//go:fix inline
func (p *Probe) Autopilot(pilot Autopilot) { p.SetAutopilot(pilot) }

// ExpectNothing is the former name of [Probe.ExpectNoMessage].
//
// Deprecated: Use [Probe.ExpectNoMessage].
func (p *Probe) ExpectNothing(d time.Duration) {
	p.t.Helper()
	p.ExpectNoMessage(d)
}

// Wrong is the former name of [MessageChecker.Violations].
//
// Deprecated: Use [MessageChecker.Violations].
//
//go:fix inline
func (l *MessageChecker) Wrong(sys *actor.System) []string { return l.Violations(sys) }

// Broken is the former name of [LifecycleChecker.Violations].
//
// Deprecated: Use [LifecycleChecker.Violations].
//
//go:fix inline
func (l *LifecycleChecker) Broken() []string { return l.Violations() }

func callAct(o *actor.Observer, a actor.Activity) {
	//lint:ignore SA1019 observers that set the field must keep working
	if act := o.Act; act != nil {
		act(a)
	}
}
