package breaker

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// RetryPolicy specifies how many attempts [Retry] makes and how long it waits between them. The
// zero value means a single attempt.
type RetryPolicy struct {
	// Max is the maximum number of attempts. Default 1.
	Max int
	// Backoff is the wait after a failed attempt. The zero value means no wait.
	Backoff actor.Backoff
	// Delay replaces Backoff: it returns the wait after failed attempt number n, counted
	// from 1.
	Delay func(n int, err error) time.Duration
	// Again reports whether to retry after an attempt that returned result and err. If Again is
	// nil, every error is retried.
	Again func(result any, err error) bool
}

func (p RetryPolicy) validate() error {
	if p.Max < 0 {
		return errors.New("RetryPolicy.Max must not be negative")
	}
	return p.Backoff.Validate("RetryPolicy.Backoff")
}

// shouldRetry reports whether another attempt follows attempt number n, counted from 1.
func (p RetryPolicy) shouldRetry(n int, result any, err error) bool {
	if n >= max(p.Max, 1) {
		return false
	}
	if p.Again != nil {
		return p.Again(result, err)
	}
	return err != nil
}

// Retry calls work until it succeeds, the attempts that p allows are used up, ctx is done or the
// system s has stopped. It returns the result of the last attempt, or the cause of ctx if ctx is
// done while Retry waits between attempts. If s has stopped, the error wraps both
// [actor.ErrStopped] and the error of the last attempt. If work panics, the attempt fails with a
// [*actor.PanicError].
//
// work runs on the calling goroutine. Inside Receive that would block the actor, so run Retry
// through [actor.Go].
func Retry[R any](ctx context.Context, s *actor.System, p RetryPolicy, work func(context.Context) (R, error)) (R, error) {
	if err := p.validate(); err != nil {
		var none R
		return none, fmt.Errorf("retry: %w", err)
	}
	random, err := jitter(s)
	if err != nil {
		var none R
		return none, fmt.Errorf("retry: %w", err)
	}
	for n := 1; ; n++ {
		var r R
		var err error
		contained(ctx, work, func(result R, e error) { r, err = result, e })
		if !p.shouldRetry(n, r, err) {
			return r, err
		}
		delay := p.Backoff.Delay(n-1, random)
		if p.Delay != nil {
			delay = p.Delay(n, err)
		}
		var none R
		if err := pause(ctx, s, delay); err != nil {
			return none, err
		}
		if s.Stopped().IsOpen() {
			return none, errors.Join(fmt.Errorf("retry: the system has ended after attempt %d: %w", n, actor.ErrStopped), err)
		}
	}
}

// lockedSource is a random source that is safe for concurrent use.
type lockedSource struct {
	mu     sync.Mutex
	random *rand.Rand
}

func (l *lockedSource) Uint64() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.random.Uint64()
}

// jitter returns the generator that randomises the retry delays in the system s. It is safe for
// concurrent use.
func jitter(s *actor.System) (*rand.Rand, error) {
	source, err := actor.Extension(s, func(s *actor.System) (*lockedSource, error) {
		return &lockedSource{random: s.Rand("retry")}, nil
	})
	return rand.New(source), err
}

// lifetime is a context that is cancelled when its actor system has stopped. Retries use it instead
// of the system's Stopped latch, because a callback can be removed from a context but not from a
// latch.
type lifetime struct{ *ending.Context }

func newLifetime(s *actor.System) (lifetime, error) {
	l := lifetime{ending.New()}
	s.Stopped().Notify(func() { l.End(actor.ErrStopped) })
	return l, nil
}

// pause waits for d, or until s has stopped. It returns an error if ctx ends first.
func pause(ctx context.Context, s *actor.System, d time.Duration) error {
	var over actor.Latch
	if d <= 0 {
		if ctx.Err() != nil {
			return s.Wait(ctx, &over)
		}
		return nil
	}
	alive, err := actor.Extension(s, newLifetime)
	if err != nil {
		return err
	}
	defer ending.AfterFunc(alive.Context, func() { over.Open() })()
	return await.Wake(ctx, s, &over, d)
}
