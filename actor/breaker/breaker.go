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
	"github.com/troupe-go/troupe/internal/local/contain"
)

// State is the state of a [Breaker].
type State uint8

// The states of a breaker.
const (
	// Closed: calls go through.
	Closed State = iota
	// Open: calls are refused at once.
	Open
	// HalfOpen: one call goes through as a trial.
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

// Config says when a [Breaker] opens and for how long. The zero value is ready to use.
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
	// Growth multiplies the reset timeout each time that a trial fails. A successful
	// trial resets it. Default 1: the timeout stays the same.
	Growth float64
	// Jitter adds a random part to the grown timeout: 0.2 adds up to a fifth. Default 0.
	Jitter float64
	// IsFailure reports whether the outcome of a call counts as a failure. nil: every
	// error does. It must be pure. A call that timed out always counts as a failure, and so
	// does one for which IsFailure panics.
	IsFailure func(result any, err error) bool
	// OnEvent is called for everything that happens to the breaker, in order for each
	// caller. It runs on the goroutine of the call, so it must be fast and safe for
	// concurrent use. A panic is logged. nil: no events.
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
	// Opened: the breaker has opened and refuses calls.
	Opened EventKind = iota
	// Trying: the breaker is half-open, and a call goes through as a trial.
	Trying
	// ClosedAgain: the breaker has closed and lets calls through.
	ClosedAgain
	// Succeeded: a call has succeeded; it took Elapsed.
	Succeeded
	// Failed: a call has failed; it took Elapsed.
	Failed
	// TimedOut: a call took longer than CallTimeout.
	TimedOut
	// Refused: a call was refused.
	Refused
)

// Event is something that happened to a breaker.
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

// Error says how long to wait.
func (e *OpenError) Error() string {
	return fmt.Sprintf("circuit breaker %q is open for another %v", e.Breaker, e.Remaining)
}

var errOpen = codec.NewError("troupe.breaker.Open", "the circuit breaker is open")

// Unwrap returns a named error, by which other nodes know that the failure is temporary.
func (e *OpenError) Unwrap() error { return errOpen }

// core is the breaker as a plain value: its state and transitions. Time and random
// numbers are passed in, and it has no lock.
type core struct {
	state    State
	failures int           // in a row, while closed
	openedAt time.Time     // if open
	reset    time.Duration // how long the breaker stays open this time
	next     time.Duration // how long it stays open next time; 0: ResetTimeout
	round    uint64        // counts the transitions; results of earlier rounds are ignored
}

// outcome is how a call ended.
type outcome uint8

const (
	callSucceeded outcome = iota
	callFailed
	callTimedOut
	callAbandoned // the caller gave up: neither success nor failure
)

// admit reports whether a call may go through at now, and if not, how much longer the
// breaker stays open.
func (b *core) admit(cfg Config, now time.Time) (ok bool, remaining time.Duration, trial bool) {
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

// result processes the outcome of a call of the given round, and reports whether the
// breaker has opened or closed.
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

// Breaker is a circuit breaker: it keeps callers from waiting for something that doesn't
// work. After MaxFailures failures in a row it refuses calls at once, and after
// ResetTimeout it lets one call through as a trial. It is safe for concurrent use.
type Breaker struct {
	sys *actor.System
	cfg Config
	bad error // what is wrong with cfg

	mu     sync.Mutex // guards core and random
	core   core
	random *rand.Rand
}

// New returns a closed breaker that uses the system's clock. If the config is invalid,
// for example because of a negative number, every call fails with an error that says what
// is wrong.
func New(s *actor.System, cfg Config) *Breaker {
	b := &Breaker{sys: s, cfg: cfg.withDefaults(), random: s.Rand("breaker/" + cfg.Name)}
	if err := cfg.validate(); err != nil {
		b.bad = fmt.Errorf("breaker %q: %w", cfg.Name, err)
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
	b.ended(round, o, 0)
}

// Call runs work behind the breaker. It blocks until work returns, CallTimeout has
// passed, or ctx is done. Work runs on its own goroutine. Its context has the values of
// ctx and ends when Call returns, and a later result is ignored.
//
// Call returns an [*OpenError] if the breaker refuses the call, [actor.ErrTimeout], the
// cause of ctx, a [*actor.PanicError], or the error of work. Inside Receive it would
// block the actor, so call it in the work of [actor.Go].
func Call[R any](ctx context.Context, b *Breaker, work func(context.Context) (R, error)) (R, error) {
	var none R
	if ctx.Err() != nil {
		return none, b.sys.Wait(ctx, &actor.Latch{}) // returns the cause of ctx
	}
	if b.bad != nil {
		return none, b.bad
	}
	round, trial, err := b.begin()
	if err != nil {
		return none, err
	}
	begun, o := b.sys.Clock().Now(), callAbandoned
	// Also if a callback ends the goroutine: a trial without an outcome would block all calls forever.
	defer func() { b.ended(round, o, b.sys.Clock().Now().Sub(begun)) }()
	if trial {
		b.tell(Trying, 0)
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

// begin admits a call. It returns its round, and whether the call is a trial.
func (b *Breaker) begin() (round uint64, trial bool, err error) {
	now := b.sys.Clock().Now()
	b.mu.Lock()
	ok, remaining, trial := b.core.admit(b.cfg, now)
	round = b.core.round
	b.mu.Unlock()
	if !ok {
		b.tell(Refused, 0)
		return 0, false, &OpenError{Breaker: b.cfg.Name, Remaining: remaining}
	}
	return round, trial, nil
}

// ended records the outcome of a call and publishes the events.
func (b *Breaker) ended(round uint64, o outcome, elapsed time.Duration) {
	now := b.sys.Clock().Now()
	b.mu.Lock()
	changed := b.core.result(b.cfg, now, round, o, b.random)
	state := b.core.state
	b.mu.Unlock()
	switch o {
	case callSucceeded:
		b.tell(Succeeded, elapsed)
	case callFailed:
		b.tell(Failed, elapsed)
	case callTimedOut:
		b.tell(TimedOut, elapsed)
	}
	switch {
	case changed && state == Open:
		b.tell(Opened, 0)
	case changed && state == Closed:
		b.tell(ClosedAgain, 0)
	}
}

func (b *Breaker) tell(k EventKind, elapsed time.Duration) {
	if b.cfg.OnEvent == nil {
		return
	}
	defer contain.Panic(func(p *actor.PanicError) {
		b.sys.Log().Error().Str("breaker", b.cfg.Name).Err(p).Msg("Config.OnEvent failed")
	})
	b.cfg.OnEvent(Event{Breaker: b.cfg.Name, Kind: k, Elapsed: elapsed})
}
