package saga

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Step is one step of sagas with the state S. Write an action as a literal with Name and Do; [Sleep],
// [SleepUntil] and [Await] return the other kinds.
type Step[S any] struct {
	// Name identifies the step in stored sagas and in idempotency keys: 1 to 64 letters, digits, -
	// and _. It must not change while a saga needs the step.
	Name string
	// Do is the action. Its changes to the state are stored if it returns nil, and discarded otherwise.
	// An error is retried, unless it is [Permanent]. Do may block; it must return when ctx ends.
	Do func(ctx context.Context, call Call, state *S) error
	// Compensate undoes the action, and is called like Do. If the outcome of the action is unknown, the
	// state lacks the action's changes. Default nil: there is nothing to undo.
	Compensate func(ctx context.Context, call Call, state *S) error
	// Timeout is when the context of an attempt ends. Default 30 s. A higher value tolerates slower
	// services, and delays the retry after a lost request.
	Timeout time.Duration
	// Retry applies to the action and, separately, to the compensation.
	Retry Retry
	// Inactive leaves the step out of new sagas. Sagas that began with the step still run it. Use it in the
	// release before the one that adds a step, so that a rollback parks no saga, and before removing a step.
	Inactive bool

	// If is a condition, which is evaluated whenever a saga reaches the step. If it is false, the saga continues with the following
	// step in [Config].Steps. Default nil: the step always runs. If and Choose must depend only on the state, and must not block.
	If func(state S) bool
	// Next is the name of the step that comes after this step has run, or [End]. An earlier step makes a loop; see
	// [Config].MaxVisits. Default "": the following step in [Config].Steps.
	Next string
	// Choose returns the name of the successor, or [End], for the state that the step has left. The result "" stands for Next.
	// An unknown name, like a panic in If or Choose, parks the saga. Default nil: Next applies.
	Choose func(state S) string
	// OnTimeout is the name of the successor, or [End], if the step is an [Await] whose signal doesn't come in time.
	// Default "": the saga is compensated with [ErrTimeout].
	OnTimeout string

	waiting waiting
}

// End is the successor with which a saga completes; see [Step].Next.
const End = ":end"

// step is a [Step] without the type of its state. Its functions get a pointer to the state.
type step struct {
	Name           string
	Do, Compensate action
	Timeout        time.Duration
	Retry          Retry
	Inactive       bool
	waiting
	branching
}

// branching is how a step departs from the order of the list.
type branching struct {
	If              func(state any) bool
	Choose          func(state any) string
	Next, OnTimeout string
}

type action func(ctx context.Context, call Call, state any) error

// waiting is what a step waits for. It is zero for an action.
type waiting struct {
	kind    stepKind
	expires bool // a wait for a signal has a timeout
	// until returns the end of a sleep, or the time limit of a wait for a signal.
	until func(now time.Time, state any) time.Time
	// receive decodes a signal, and returns the function that applies it.
	receive func(value []byte) (func(state any) error, error)
	invalid error
}

func (s Step[S]) untyped() step {
	b := branching{ruleOf(s.If), ruleOf(s.Choose), s.Next, s.OnTimeout}
	return step{s.Name, actionOf(s.Do), actionOf(s.Compensate), s.Timeout, s.Retry, s.Inactive, s.waiting, b}
}

func ruleOf[S, R any](rule func(S) R) func(state any) R {
	if rule == nil {
		return nil
	}
	return func(state any) R { return rule(*state.(*S)) }
}

func (s step) planned() planned {
	return planned{
		Name: s.Name, Kind: s.kind, Compensates: s.Compensate != nil,
		Conditional: s.If != nil, Chooses: s.Choose != nil, Next: s.Next, OnTimeout: s.OnTimeout,
	}
}

func actionOf[S any](do func(context.Context, Call, *S) error) action {
	if do == nil {
		return nil
	}
	return func(ctx context.Context, call Call, state any) error { return do(ctx, call, state.(*S)) }
}

// Call describes one attempt of an action or a compensation.
type Call struct {
	// ID is the id of the saga.
	ID string
	// Key is the idempotency key: "type/id/step" for an action, followed by ":compensate" for a
	// compensation. From the second visit of a step, its name is followed by the Visit, as in "type/id/step:2".
	// The key has at most 280 bytes, and 285 with a Visit.
	Key string
	// ActionKey is the Key of the step's action, by which a compensation finds what to undo.
	ActionKey string
	// Attempt counts from 1. An attempt that a crash or a move has interrupted is repeated with its number.
	Attempt int
	// Visit counts from 1 how often the saga has come to the step. A compensation has the Visit of its action.
	Visit int
	// Outcome is [Completed] or [Compensated] in a call of [Config].Finally, and empty in other calls.
	Outcome Status
	// Cause is why the saga was compensated, if that is the Outcome.
	Cause string
}

// Retry says how often an action or a compensation is tried.
type Retry struct {
	// Attempts is the number of attempts, 1 to 10,000. Default 10. After the last one, a failed action
	// starts the compensations, and a failed compensation parks the saga. Each failure stores an event.
	Attempts int
	// Backoff is the pause after the first failure, and the limit up to which the pause doubles.
	// Default 500 ms and 1 minute.
	Backoff actor.Backoff
}

// pauseMax leaves room for the jitter, with which a longer pause would overflow.
const pauseMax = 100 * 365 * 24 * time.Hour

func (r Retry) attempts() int { return cmp.Or(r.Attempts, 10) }

func (r Retry) backoff() actor.Backoff {
	b := r.Backoff
	if b.Min == 0 {
		b.Min = min(500*time.Millisecond, cmp.Or(b.Max, time.Minute))
	}
	b.Min = min(b.Min, pauseMax)
	b.Max = min(max(cmp.Or(b.Max, time.Minute), b.Min), pauseMax)
	return b
}

func (s step) timeout() time.Duration { return cmp.Or(s.Timeout, 30*time.Second) }

// Sleep returns a step that lets the time d pass.
func Sleep[S any](name string, d time.Duration) Step[S] {
	return Step[S]{Name: name, waiting: sleeping(d)}
}

func sleeping(d time.Duration) waiting {
	w := waiting{kind: kindSleep, until: func(now time.Time, _ any) time.Time { return now.Add(d) }}
	if d < 0 {
		w.invalid = fmt.Errorf("it sleeps for %v; want 0 or more", d)
	}
	return w
}

// SleepUntil returns a step that sleeps until a time that depends on the state. A time in the past, such
// as the zero time, means no sleep.
func SleepUntil[S any](name string, until func(state S) time.Time) Step[S] {
	w := waiting{kind: kindSleep, until: func(_ time.Time, state any) time.Time { return until(*state.(*S)) }}
	if until == nil {
		w.invalid = errors.New("the function of SleepUntil is nil")
	}
	return Step[S]{Name: name, waiting: w}
}

// Signal is the name of a message from outside that a saga waits for, with a value of type T. The value
// is stored as JSON.
//
//	const Approval saga.Signal[Decision] = "approval"
type Signal[T any] string

// Await returns a step that waits for a signal, and has the signal's name. A signal that was sent earlier
// ends the wait at once. apply puts the value into the state, and may be nil. It must have no other effects.
//
// The saga is compensated if apply returns an error, or with [ErrTimeout] if no signal comes within the
// timeout and the step has no [Step].OnTimeout. A timeout of 0 means no limit besides [Config].Deadline.
func Await[S, T any](signal Signal[T], timeout time.Duration, apply func(state *S, value T) error) Step[S] {
	return Step[S]{Name: string(signal), waiting: awaiting(reflect.TypeFor[T](), timeout, func(state, value any) error {
		if apply == nil {
			return nil
		}
		return apply(state.(*S), *value.(*T))
	})}
}

// awaiting is [Await] for a signal of a type. apply gets pointers to the state and the value.
func awaiting(typ reflect.Type, timeout time.Duration, apply func(state, value any) error) waiting {
	w := waiting{kind: kindSignal, expires: timeout > 0, invalid: checkJSON(typ)}
	if timeout < 0 {
		w.invalid = fmt.Errorf("its timeout is %v; want more than 0, or 0 for no limit", timeout)
	}
	w.until = func(now time.Time, _ any) time.Time {
		if timeout == 0 {
			return time.Time{}
		}
		return now.Add(timeout)
	}
	w.receive = func(stored []byte) (func(state any) error, error) {
		value := reflect.New(typ).Interface()
		err := decode(stored, value)
		return func(state any) error { return apply(state, value) }, err
	}
	return w
}
