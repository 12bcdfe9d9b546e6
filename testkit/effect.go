package testkit

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
)

// Effect records one action of the actor under test in a [Harness], such as sending a message or
// spawning a child. Effects are plain values, which a test can compare.
type Effect interface{ effect() }

type (
	// Spawned records that the actor under test spawned a child. [Harness.Child] returns the
	// [Inbox] that stands in for the child.
	Spawned struct {
		Name string
		Ref  actor.PID
	}
	// Told records that the actor under test sent Message to the actor To, with itself or no actor
	// as the sender.
	Told struct {
		To      actor.PID
		Message any
	}
	// Forwarded records that the actor under test sent Message to the actor To, naming another
	// actor, From, as the sender.
	Forwarded struct {
		To, From actor.PID
		Message  any
	}
	// Asked records that the actor under test sent Message to the actor To as an ask, which expects
	// a reply.
	Asked struct {
		To      actor.PID
		Message any
	}
	// Replied records that the actor under test answered an ask with Message.
	Replied struct{ Message any }
	// Watched records that the actor under test began to watch the actor Who. With, if not nil, is
	// the message to deliver instead of a Terminated.
	Watched struct {
		Who  actor.PID
		With any
	}
	// Unwatched records that the actor under test stopped watching the actor Who.
	Unwatched struct{ Who actor.PID }
	// TimerScheduled records that the actor under test started a timer that delivers Message.
	TimerScheduled struct {
		actor.Schedule
		Message any
	}
	// TimerCancelled records that the actor under test cancelled the timer that would have
	// delivered Message.
	TimerCancelled struct{ Key, Message any }
	// ReceiveTimeoutSet records that the actor under test set its receive timeout to After. Zero
	// turns the timeout off.
	ReceiveTimeoutSet struct{ After time.Duration }
	// StopRequested records that the actor under test asked the actor Who, possibly itself, to
	// stop.
	StopRequested struct{ Who actor.PID }
	// Stashed records that the actor under test stashed Message.
	Stashed struct{ Message any }
	// Unhandled records that the actor under test didn't handle Message.
	Unhandled struct{ Message any }
	// Published records that the actor under test published Event.
	Published struct{ Event any }
	// Dropped records that Message, which the actor under test sent or stashed, became a dead
	// letter.
	Dropped struct {
		Message any
		Reason  actor.DropReason
	}
	// AdapterCreated records that the actor under test created a message adapter; see
	// [actor.Adapt].
	AdapterCreated struct{ Ref actor.PID }
	// AsyncStarted records that the actor under test started a function in the background; see
	// [actor.Go].
	AsyncStarted struct{}
	// Logged records that the actor under test wrote a log line.
	Logged struct {
		Level   zerolog.Level
		Message string
	}
	// Failed records that the actor under test failed with Err. Its supervisor decides what happens
	// next.
	Failed struct{ Err error }
	// Stopped records that the actor under test has stopped.
	Stopped struct{}
)

func (Spawned) effect()           {}
func (Told) effect()              {}
func (Forwarded) effect()         {}
func (Asked) effect()             {}
func (Replied) effect()           {}
func (Watched) effect()           {}
func (Unwatched) effect()         {}
func (TimerScheduled) effect()    {}
func (TimerCancelled) effect()    {}
func (ReceiveTimeoutSet) effect() {}
func (StopRequested) effect()     {}
func (Stashed) effect()           {}
func (Unhandled) effect()         {}
func (Published) effect()         {}
func (Dropped) effect()           {}
func (AdapterCreated) effect()    {}
func (AsyncStarted) effect()      {}
func (Logged) effect()            {}
func (Failed) effect()            {}
func (Stopped) effect()           {}

// EffectsOf returns the effects of type E, in order.
func EffectsOf[E Effect](effects []Effect) []E {
	var of []E
	for _, e := range effects {
		if v, ok := e.(E); ok {
			of = append(of, v)
		}
	}
	return of
}

// ExpectEffect returns the only effect of type E, and fails the test if there is none or
// more than one.
func ExpectEffect[E Effect](t testing.TB, effects []Effect) E {
	t.Helper()
	of := EffectsOf[E](effects)
	if len(of) != 1 {
		t.Fatalf("got %d effects of type %v, want one, among: %s", len(of), reflect.TypeFor[E](), showEffects(effects))
	}
	return of[0]
}

// ExpectEffects fails the test unless the effects equal want, in order.
func ExpectEffects(t testing.TB, effects []Effect, want ...Effect) {
	t.Helper()
	if len(effects) != len(want) {
		t.Fatalf("got %d effects, want %d: %s", len(effects), len(want), showEffects(effects))
	}
	for i, e := range effects {
		if !reflect.DeepEqual(e, want[i]) {
			t.Fatalf("effect %d is %s, want %s, among: %s", i, show(e), show(want[i]), showEffects(effects))
		}
	}
}

func showEffects(effects []Effect) string {
	if len(effects) == 0 {
		return "nothing"
	}
	lines := make([]string, 0, len(effects))
	for _, e := range effects {
		lines = append(lines, show(e))
	}
	return strings.Join(lines, ", ")
}
