package testkit

import (
	"testing"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Deprecated: Renamed to [Harness].
//
//go:fix inline
type Solo = Harness

// Deprecated: Renamed to [MessageChecker].
//
//go:fix inline
type Ledger = MessageChecker

// Deprecated: Renamed to [LifecycleChecker].
//
//go:fix inline
type LifeCycle = LifecycleChecker

// Deprecated: Renamed to [LogPattern].
//
//go:fix inline
type Line = LogPattern

// Deprecated: Renamed to [Autopilot].
//
//go:fix inline
type Pilot = Autopilot

// Deprecated: Renamed to [FishingOutcome].
//
//go:fix inline
type Catch = FishingOutcome

// Deprecated: Renamed to [AdapterCreated].
//
//go:fix inline
type Adapted = AdapterCreated

// Deprecated: Renamed to [Replied].
//
//go:fix inline
type Answered = Replied

// Deprecated: Renamed to [Stopped].
//
//go:fix inline
type Ended = Stopped

// Deprecated: Renamed to [StopRequested].
//
//go:fix inline
type StopAsked = StopRequested

// Deprecated: Renamed to [TimerScheduled].
//
//go:fix inline
type TimerSet = TimerScheduled

// Deprecated: Renamed to [AsyncStarted].
//
//go:fix inline
type WorkBegun = AsyncStarted

// Deprecated: Renamed to [FishComplete].
//
//go:fix inline
const CatchLast = FishComplete

// Deprecated: Renamed to [FishKeep].
//
//go:fix inline
const CatchMore = FishKeep

// Deprecated: Renamed to [FishSkip].
//
//go:fix inline
const CatchNot = FishSkip

// Deprecated: Renamed to [FishFail].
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

// Deprecated: Renamed to [Eventually].
func Await(t testing.TB, most time.Duration, check func() error) {
	t.Helper()
	Eventually(t, most, check)
}

// Deprecated: Renamed to [Consistently].
func Hold(t testing.TB, long time.Duration, check func() error) {
	t.Helper()
	Consistently(t, long, check)
}

// Deprecated: Renamed to [ExpectReply].
func Answers[M, R any](t testing.TB, ref actor.Ref[M], request actor.Request[R], want R) {
	t.Helper()
	ExpectReply(t, ref, request, want)
}

// Deprecated: Renamed to [RoundTrip].
func Travels[T any](t testing.TB, sys *actor.System, msg T) T {
	t.Helper()
	return RoundTrip(t, sys, msg)
}

// Deprecated: Renamed to [NewEventProbe].
//
//go:fix inline
func Listen[E any](t testing.TB, sys *actor.System) *Probe { return NewEventProbe[E](t, sys) }

// Deprecated: Renamed to [CombineObservers].
//
//go:fix inline
func Together(observers ...*actor.Observer) *actor.Observer { return CombineObservers(observers...) }

// Deprecated: Renamed to [Probe.SetAutopilot].
//
//go:fix inline
func (p *Probe) Autopilot(pilot Autopilot) { p.SetAutopilot(pilot) }

// Deprecated: Renamed to [Probe.ExpectNoMessage].
func (p *Probe) ExpectNothing(d time.Duration) {
	p.t.Helper()
	p.ExpectNoMessage(d)
}

// Deprecated: Renamed to [MessageChecker.Violations].
//
//go:fix inline
func (l *MessageChecker) Wrong(sys *actor.System) []string { return l.Violations(sys) }

// Deprecated: Renamed to [LifecycleChecker.Violations].
//
//go:fix inline
func (l *LifecycleChecker) Broken() []string { return l.Violations() }

func callAct(o *actor.Observer, a actor.Activity) {
	//lint:ignore SA1019 observers that set the field must keep working
	if act := o.Act; act != nil {
		act(a)
	}
}
