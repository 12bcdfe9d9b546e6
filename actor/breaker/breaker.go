package breaker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/failure/contain"
)

// State is the state of a [Breaker].
type State uint8

// The states of a breaker.
const (
	// Closed is the normal state, in which the breaker allows all calls.
	Closed State = iota
	// Open is the state in which the breaker refuses calls immediately.
	Open
	// HalfOpen is the state in which one trial call is running. The breaker refuses all other
	// calls.
	HalfOpen
)

// String returns the name of the state.
func (s State) String() string {
	switch s {
	case Closed:
		return "closed"
	case Open:
		return "open"
	case HalfOpen:
		return "half-open"
	}
	return "unknown"
}

// Config specifies when a [Breaker] opens and for how long. The zero value is ready to use.
type Config struct {
	// Name identifies the breaker in errors and events.
	Name string
	// MaxFailures is how many calls in a row must fail before the breaker opens. Default
	// 10. Lower values protect earlier and refuse more calls.
	MaxFailures int
	// CallTimeout is how long a call may take. A longer call counts as a failure. Default
	// 10 s.
	CallTimeout time.Duration
	// ResetTimeout is how long the breaker stays open before it lets a trial call
	// through. Default 15 s.
	ResetTimeout time.Duration
	// MaxResetTimeout is the upper limit when Growth increases ResetTimeout. Default: one
	// day.
	MaxResetTimeout time.Duration
	// Growth multiplies the reset timeout each time that a trial call fails. A successful trial
	// restores ResetTimeout. Default 1: the timeout stays the same.
	Growth float64
	// Jitter is the largest fraction by which the reset timeout is randomly lengthened after a
	// failed trial call: 0.2 adds up to 20 %. Default 0.
	Jitter float64
	// IsFailure reports whether the outcome of a call counts as a failure. It must be pure. If
	// IsFailure is nil, every error counts as a failure. A call that timed out always counts as a
	// failure, and so does a call for which IsFailure panics.
	IsFailure func(result any, err error) bool
	// OnEvent, if not nil, is called for each [Event] of the breaker. The events of one caller are
	// reported in order. OnEvent runs on the caller's goroutine, so it must be fast and safe for
	// concurrent use. A panic in OnEvent is logged.
	OnEvent func(Event)
}

func (c Config) validate() error {
	switch {
	case c.Growth != 0 && !(c.Growth >= 1):
		return fmt.Errorf("Config.Growth is %v: must be 1 or more, or 0 for 1", c.Growth)
	case !(c.Jitter >= 0):
		return fmt.Errorf("Config.Jitter is %v: must not be negative", c.Jitter)
	case c.MaxResetTimeout != 0 && c.MaxResetTimeout < c.ResetTimeout:
		return fmt.Errorf("Config.MaxResetTimeout is %v, less than ResetTimeout, which is %v", c.MaxResetTimeout, c.ResetTimeout)
	}
	return cmp.Or(notNegative("MaxFailures", c.MaxFailures), notNegative("CallTimeout", c.CallTimeout),
		notNegative("ResetTimeout", c.ResetTimeout), notNegative("MaxResetTimeout", c.MaxResetTimeout))
}

func notNegative[N int | time.Duration](name string, v N) error {
	if v < 0 {
		return fmt.Errorf("Config.%s must not be negative", name)
	}
	return nil
}

func (c Config) withDefaults() Config {
	c.MaxFailures = cmp.Or(c.MaxFailures, 10)
	c.CallTimeout = cmp.Or(c.CallTimeout, 10*time.Second)
	c.ResetTimeout = cmp.Or(c.ResetTimeout, 15*time.Second)
	c.MaxResetTimeout = max(cmp.Or(c.MaxResetTimeout, 24*time.Hour), c.ResetTimeout)
	c.Growth = cmp.Or(c.Growth, 1)
	if c.IsFailure == nil {
		c.IsFailure = func(_ any, err error) bool { return err != nil }
	}
	return c
}

// EventKind is the kind of an [Event].
type EventKind uint8

// The kinds of events.
const (
	// Opened reports that the breaker has opened and refuses calls.
	Opened EventKind = iota
	// Trying reports that the breaker is half-open and has allowed a trial call.
	Trying
	// ClosedAgain reports that the breaker has closed and allows calls again.
	ClosedAgain
	// Succeeded reports a successful call. Event.Elapsed is the duration of the call.
	Succeeded
	// Failed reports a failed call. Event.Elapsed is the duration of the call.
	Failed
	// TimedOut reports that a call took longer than Config.CallTimeout.
	TimedOut
	// Refused reports that the breaker refused a call without running it.
	Refused
)

// Event reports a state change of a breaker, or the outcome of a call, to Config.OnEvent.
type Event struct {
	Breaker string
	Kind    EventKind
	Elapsed time.Duration
}

// OpenError is returned for a call that the breaker refused.
type OpenError struct {
	// Breaker is the name of the breaker.
	Breaker string
	// Remaining is how long the breaker stays open; zero while a trial is running.
	Remaining time.Duration
}

// Error returns a message with the breaker's name and the time for which it stays open.
func (e *OpenError) Error() string {
	return fmt.Sprintf("circuit breaker %q is open for another %v", e.Breaker, e.Remaining)
}

var errOpen = codec.NewError("troupe.breaker.Open", "the circuit breaker is open")

// Unwrap returns an error that has a wire name, so that other nodes can recognise the failure as
// temporary.
func (e *OpenError) Unwrap() error { return errOpen }

// core is the state machine of a [Breaker]. It has no lock, and the caller passes in the time and
// the source of random numbers.
type core struct {
	state    State
	failures int           // consecutive failed calls while the breaker is closed
	openedAt time.Time     // when the breaker last opened
	reset    time.Duration // how long the breaker stays open this time
	// next is how long the breaker will stay open the next time it opens. Zero means
	// Config.ResetTimeout.
	next time.Duration
	// round counts the state transitions. The result of a call that started in an earlier round is
	// ignored.
	round uint64
}

// outcome is how a call ended.
type outcome uint8

const (
	callSucceeded outcome = iota
	callFailed
	callTimedOut
	callAbandoned // the caller gave up: neither success nor failure
)

// allow reports in ok whether a call may start at the time now. If not, remaining is how much
// longer the breaker stays open. trial is true if the breaker has become half-open and this call is
// its trial call.
func (b *core) allow(cfg Config, now time.Time) (ok bool, remaining time.Duration, trial bool) {
	switch b.state {
	case Closed:
		return true, 0, false
	case HalfOpen:
		return false, 0, false // the trial is still running
	}
	if left := b.reset - now.Sub(b.openedAt); left > 0 {
		return false, left, false
	}
	b.state = HalfOpen
	b.round++
	return true, 0, true
}

// result records the outcome o of a call that started in the given round. It reports whether that
// outcome has opened or closed the breaker.
func (b *core) result(cfg Config, now time.Time, round uint64, o outcome, random *rand.Rand) (changed bool) {
	if round != b.round || b.state == Open {
		return false
	}
	switch {
	case o == callAbandoned && b.state == HalfOpen:
		// The trial was inconclusive: the next call becomes the trial, without a delay.
		b.state, b.openedAt, b.reset = Open, now, 0
		b.round++
		return false
	case o == callAbandoned:
		return false
	case o == callSucceeded && b.state == HalfOpen:
		*b = core{round: b.round + 1}
		return true
	case o == callSucceeded:
		b.failures = 0
		return false
	case b.state == Closed:
		b.failures++
		if b.failures < cfg.MaxFailures {
			return false
		}
	}
	b.open(cfg, now, random)
	return true
}

func (b *core) open(cfg Config, now time.Time, random *rand.Rand) {
	b.state, b.openedAt, b.failures = Open, now, 0
	b.round++
	b.reset = b.next
	if b.reset == 0 {
		b.reset = cfg.ResetTimeout
	}
	grown := float64(b.reset) * cfg.Growth
	if cfg.Jitter > 0 {
		grown *= 1 + random.Float64()*cfg.Jitter
	}
	b.next = time.Duration(min(grown, float64(cfg.MaxResetTimeout)))
}

// Breaker is a circuit breaker: it keeps callers from waiting for a service that is failing. After
// Config.MaxFailures consecutive failures it refuses calls immediately, and after
// Config.ResetTimeout it allows one trial call. It is safe for concurrent use.
type Breaker struct {
	sys       *actor.System
	cfg       Config
	configErr error // error from validating the Config; returned by every Call

	mu     sync.Mutex // guards the breaker's state machine and its random generator
	core   core
	random *rand.Rand
}

// New returns a closed breaker that uses the system's clock. If the config is invalid,
// for example because of a negative number, every call fails with an error that describes the
// problem.
func New(s *actor.System, cfg Config) *Breaker {
	b := &Breaker{sys: s, cfg: cfg.withDefaults(), random: s.Rand("breaker/" + cfg.Name)}
	if err := cfg.validate(); err != nil {
		b.configErr = fmt.Errorf("breaker %q: %w", cfg.Name, err)
	}
	return b
}

// State returns the current state. An open breaker stays open after its timeout until the
// next call.
func (b *Breaker) State() State {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.core.state
}

// Succeed records a success that happened outside of [Call]. An open breaker ignores it.
func (b *Breaker) Succeed() { b.manual(callSucceeded) }

// Fail records a failure that happened outside of [Call]. An open breaker ignores it.
func (b *Breaker) Fail() { b.manual(callFailed) }

func (b *Breaker) manual(o outcome) {
	b.mu.Lock()
	round := b.core.round
	b.mu.Unlock()
	b.recordOutcome(round, o, 0)
}

// Call runs work if the breaker b allows it, and records the outcome. Call blocks until work
// returns, Config.CallTimeout has passed, or ctx is done. work runs on its own goroutine, with a
// context that carries the values of ctx and is cancelled when Call returns. A result that arrives
// later is ignored.
//
// The error is an [*OpenError] if the breaker refuses the call, [actor.ErrTimeout] after a timeout,
// the cause of ctx if ctx is done, a [*actor.PanicError] if work panics, and otherwise the error of
// work. Inside Receive, Call would block the actor, so run it through [actor.Go].
func Call[R any](ctx context.Context, b *Breaker, work func(context.Context) (R, error)) (R, error) {
	var none R
	if ctx.Err() != nil {
		return none, b.sys.Wait(ctx, &actor.Latch{}) // returns the cause of ctx
	}
	if b.configErr != nil {
		return none, b.configErr
	}
	round, trial, err := b.begin()
	if err != nil {
		return none, err
	}
	begun, o := b.sys.Clock().Now(), callAbandoned
	// Defer this, so that the outcome is recorded even if a callback calls runtime.Goexit. A trial
	// without an outcome would leave the breaker refusing all calls forever.
	defer func() { b.recordOutcome(round, o, b.sys.Clock().Now().Sub(begun)) }()
	if trial {
		b.emit(Trying, 0)
	}
	r, how, err := runWithin(ctx, b.sys, b.cfg.CallTimeout, work)
	if how != callSucceeded {
		o = how
		return r, err
	}
	o = callFailed
	contained(ctx, func(context.Context) (bool, error) { return b.cfg.IsFailure(r, err), nil }, func(failure bool, broken error) {
		if broken != nil {
			err = errors.Join(err, fmt.Errorf("breaker %q: Config.IsFailure: %w", b.cfg.Name, broken))
		} else if !failure {
			o = callSucceeded
		}
	})
	return r, err
}

// begin asks the breaker to allow a call, and returns an [*OpenError] if it refuses. The caller
// must pass round to recordOutcome when the call has finished. trial is true for the trial call of
// a half-open breaker.
func (b *Breaker) begin() (round uint64, trial bool, err error) {
	now := b.sys.Clock().Now()
	b.mu.Lock()
	ok, remaining, trial := b.core.allow(b.cfg, now)
	round = b.core.round
	b.mu.Unlock()
	if !ok {
		b.emit(Refused, 0)
		return 0, false, &OpenError{Breaker: b.cfg.Name, Remaining: remaining}
	}
	return round, trial, nil
}

// recordOutcome applies the outcome o of a call to the breaker, which may open or close as a
// result, and reports the events to Config.OnEvent. round is the breaker's count of state changes
// when the call began, and elapsed is the duration of the call.
func (b *Breaker) recordOutcome(round uint64, o outcome, elapsed time.Duration) {
	now := b.sys.Clock().Now()
	b.mu.Lock()
	changed := b.core.result(b.cfg, now, round, o, b.random)
	state := b.core.state
	b.mu.Unlock()
	switch o {
	case callSucceeded:
		b.emit(Succeeded, elapsed)
	case callFailed:
		b.emit(Failed, elapsed)
	case callTimedOut:
		b.emit(TimedOut, elapsed)
	}
	switch {
	case changed && state == Open:
		b.emit(Opened, 0)
	case changed && state == Closed:
		b.emit(ClosedAgain, 0)
	}
}

func (b *Breaker) emit(k EventKind, elapsed time.Duration) {
	if b.cfg.OnEvent == nil {
		return
	}
	defer contain.Panic(func(p *actor.PanicError) {
		b.sys.Log().Error().Str("breaker", b.cfg.Name).Err(p).Msg("Config.OnEvent failed")
	})
	b.cfg.OnEvent(Event{Breaker: b.cfg.Name, Kind: k, Elapsed: elapsed})
}
