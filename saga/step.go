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

// Step is one step of a saga whose state has the type S. To define an action, write a struct
// literal with Name and Do. [Sleep], [SleepUntil] and [Await] return steps that wait instead, and
// [All] returns one that makes several calls in parallel.
type Step[S any] struct {
	// Name identifies the step in stored sagas and in idempotency keys: 1 to 64 letters, digits, -
	// and _. It must not change while a saga needs the step.
	Name string
	// Do is the step's action. Its changes to the state are stored if it returns nil, and discarded
	// otherwise. After an error, the action is retried, unless the error is [Permanent]. Do may
	// block, but must return when ctx is done.
	Do func(ctx context.Context, call Call, state *S) error
	// Compensate undoes the action if the saga fails. It is called and retried like Do. It also
	// runs if the action's outcome is unknown, and the state then lacks the action's changes.
	// Default nil: the step leaves nothing that must be undone if a later step fails.
	//
	// If the last step has no compensation, its effect is final. A saga that gives up while that step
	// may have taken effect is therefore parked, not compensated. If such an effect is harmless, as
	// that of a mail may be, give the step a Compensate that just returns nil.
	Compensate func(ctx context.Context, call Call, state *S) error
	// Timeout is how long one attempt may run before its context is cancelled. Default 30 s. A
	// higher value tolerates slower services, but delays the retry after a lost request.
	Timeout time.Duration
	// Retry is the retry policy for the action and for the compensation. Their attempts are counted
	// separately.
	Retry Retry
	// Limit makes each attempt of the action and of the compensation wait for a permit. Default nil:
	// attempts start at once. A new release may add, replace or remove the limit, also for sagas
	// that have begun.
	Limit *Limit
	// LimitKey returns the key under which the saga waits for the Limit, such as its tenant. It must
	// depend only on the state, and must not block. A panic parks the saga. The limit stores the key,
	// and operators can see it. Default nil: the key is "".
	//
	// It is called before each attempt. For a compensation, the state has the action's changes only if
	// the action has succeeded. Such compensations can therefore have a key of their own, so that they
	// don't wait behind the tenant's other sagas.
	LimitKey func(state S) string
	// LimitTimeout is how long each attempt of the action may wait for its permit. After that time,
	// the saga gives up with [ErrTimeout], without further attempts. Default 0: the saga waits
	// until [Config].Deadline, if there is one. A lower value gives up more sagas during a burst.
	//
	// Set it if the saga has a Deadline, and leave enough time for the call and all other steps.
	// Otherwise an overloaded limit grants each permit just before its saga's deadline, and no saga
	// completes. The timeout doesn't apply to the compensation, or to the repetition of an attempt
	// that a crash or a move has interrupted. A saga that is already waiting notices a new value when
	// it next wakes up, within an hour.
	LimitTimeout time.Duration
	// Inactive leaves the step out of new sagas. Sagas that began with the step still run it. To
	// add a step safely, first deploy it as Inactive and activate it in the next release, so that a
	// rollback parks no saga. Likewise, make a step Inactive before you remove it.
	Inactive bool

	// If is a condition that is evaluated whenever a saga reaches the step. If it returns false,
	// the saga skips to the following step in [Config].Steps. Default nil: the step always runs.
	// The functions If and Choose must depend only on the state, and must not block.
	If func(state S) bool
	// Next is the name of the step to run after this one, or [End]. Naming an earlier step creates
	// a loop; see [Config].MaxVisits. Default "": the following step in [Config].Steps.
	Next string
	// Choose selects the next step from the state after this step has run. It returns a step's
	// name, [End], or "" to fall back to Next. An unknown name parks the saga, as does a panic in
	// If or Choose. Default nil: Next applies.
	Choose func(state S) string
	// OnTimeout is the name of the step to continue with, or [End], if this step is an [Await]
	// whose signal doesn't arrive in time. Default "": the saga is compensated with [ErrTimeout].
	OnTimeout string

	waiting  waiting
	branches []branch // the parallel branches of a step that [All] has created
}

// End completes the saga when it is used as the name of the next step; see [Step].Next.
const End = ":end"

// step is the non-generic form of [Step]. Its functions receive a pointer to the state as an any.
type step struct {
	Name           string
	Do, Compensate action
	Timeout        time.Duration
	Retry          Retry
	Inactive       bool
	Limit          *Limit
	LimitKey       func(state any) string
	LimitTimeout   time.Duration
	parallel       []branch
	waiting
	branching
}

// branching holds the fields of a step that make a saga deviate from the listed order of its steps.
type branching struct {
	If              func(state any) bool
	Choose          func(state any) string
	Next, OnTimeout string
}

type action func(ctx context.Context, call Call, state any) error

// waiting describes a step that sleeps or awaits a signal. It is zero for an action, and [All] sets
// only kind and invalid.
type waiting struct {
	kind      stepKind
	expires   bool         // the step awaits a signal with a timeout
	valueType reflect.Type // type of the awaited signal's value
	// until returns the end of a sleep, or the time limit of a wait for a signal.
	until func(now time.Time, state any) time.Time
	// receive decodes a signal's value, and returns a function that applies the value to the saga's
	// state.
	receive func(value []byte) (func(state any) error, error)
	invalid error
}

func (s Step[S]) untyped() step {
	b := branching{ruleOf(s.If), ruleOf(s.Choose), s.Next, s.OnTimeout}
	return step{
		s.Name, actionOf(s.Do), actionOf(s.Compensate), s.Timeout, s.Retry, s.Inactive,
		s.Limit, ruleOf(s.LimitKey), s.LimitTimeout, s.branches, s.waiting, b,
	}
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
	// Key is the idempotency key, which is the same for all attempts. It is "type/id/step" for an
	// action, with ":compensate" appended for a compensation. From the second visit of a step on,
	// the visit's number follows the step's name, as in "type/id/step:2". The key is at most 280
	// bytes long, or 285 with that number. In a branch of [All], it is the [Call.BranchKey], which is
	// up to 65 bytes longer.
	Key string
	// ActionKey is the Key of the step's action, by which a compensation finds what to undo.
	ActionKey string
	// Attempt is the number of this attempt, starting at 1. An attempt that a crash or a move
	// interrupts is repeated with the same number.
	Attempt int
	// Visit counts how often the saga has entered this step, starting at 1. A compensation has the
	// same Visit as the action that it undoes.
	Visit int
	// Outcome is [Completed] or [Compensated] in a call of [Config].Finally, and empty in other calls.
	Outcome Status
	// Cause is the reason why the saga was compensated. It is set only in a call of
	// [Config].Finally whose Outcome is [Compensated].
	Cause string
	// Succeeded names the branches whose results are stored. It is set only in the compensation of a
	// step that [All] has created.
	Succeeded BranchNames
}

// Retry specifies how often, and at what intervals, an action or a compensation is attempted.
type Retry struct {
	// Attempts is the number of attempts, 1 to 10,000. Default 10. After the last one, a failed action
	// starts the compensations, but a last step without a compensation parks the saga, as a failed
	// compensation does. Each failure stores an event.
	Attempts int
	// Backoff sets the pause between attempts, which starts at Min and doubles up to Max. Default
	// 500 ms and 1 minute.
	Backoff actor.Backoff
}

// pauseMax caps the retry backoff, so that adding jitter can't overflow a time.Duration.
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

// Sleep returns a step that pauses the saga for the duration d.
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

// SleepUntil returns a step that sleeps until a time that depends on the state. A time in the past,
// such as the zero time, means no sleep.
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

// Await returns a step that waits for signal. The step has the same name as the signal. If the
// signal was sent earlier, the step doesn't wait. apply copies the signal's value into the state,
// and must have no other effects; it may be nil.
//
// The saga is compensated if apply returns an error. It is compensated with [ErrTimeout] if no
// signal arrives within timeout and the step has no [Step].OnTimeout. A timeout of 0 means no limit
// other than [Config].Deadline.
func Await[S, T any](signal Signal[T], timeout time.Duration, apply func(state *S, value T) error) Step[S] {
	return Step[S]{Name: string(signal), waiting: awaiting(reflect.TypeFor[T](), timeout, func(state, value any) error {
		if apply == nil {
			return nil
		}
		return apply(state.(*S), *value.(*T))
	})}
}

// awaiting is the non-generic part of [Await], for a signal whose value has the type typ. apply
// receives pointers to the state and to the value.
func awaiting(typ reflect.Type, timeout time.Duration, apply func(state, value any) error) waiting {
	w := waiting{kind: kindSignal, expires: timeout > 0, valueType: typ, invalid: checkJSON(typ)}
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
