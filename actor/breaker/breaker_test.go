package breaker

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"github.com/troupe-go/troupe/actor"
)

func TestBreakerOpensOnConsecutiveFailuresAndClosesOnASuccessfulTrial(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	type step struct {
		after     time.Duration // time since the previous step
		input     string        // admit, ok, fail, slow, gone; "old …" for a call of round 0
		ok        bool
		remaining time.Duration
		state     State
	}
	for title, c := range map[string]struct {
		cfg   Config
		steps []step
	}{
		"opens at the last failure in a row": {Config{MaxFailures: 2}, []step{
			{0, "fail", false, 0, Closed},
			{0, "ok", false, 0, Closed},
			{0, "fail", false, 0, Closed},
			{0, "slow", false, 0, Open},
			{time.Second, "admit", false, 14 * time.Second, Open},
			{0, "old ok", false, 0, Open},
			{0, "ok", false, 0, Open},
		}},
		"one trial, which closes it": {Config{MaxFailures: 1, ResetTimeout: time.Second}, []step{
			{0, "fail", false, 0, Open},
			{time.Second, "admit", true, 0, HalfOpen},
			{0, "admit", false, 0, HalfOpen},
			{0, "old ok", false, 0, HalfOpen},
			{0, "ok", false, 0, Closed},
			{0, "admit", true, 0, Closed},
		}},
		"failed trials wait longer, up to the limit": {Config{MaxFailures: 1, ResetTimeout: time.Second, Growth: 2, MaxResetTimeout: 3 * time.Second}, []step{
			{0, "fail", false, 0, Open},
			{time.Second, "admit", true, 0, HalfOpen},
			{0, "fail", false, 0, Open},
			{0, "admit", false, 2 * time.Second, Open},
			{2 * time.Second, "admit", true, 0, HalfOpen},
			{0, "slow", false, 0, Open},
			{0, "admit", false, 3 * time.Second, Open},
			{3 * time.Second, "admit", true, 0, HalfOpen},
			{0, "ok", false, 0, Closed},
			{0, "fail", false, 0, Open},
			{0, "admit", false, time.Second, Open},
		}},
		"a trial whose caller went away is followed by another": {Config{MaxFailures: 1}, []step{
			{0, "fail", false, 0, Open},
			{15 * time.Second, "admit", true, 0, HalfOpen},
			{0, "gone", false, 0, Open},
			{0, "admit", true, 0, HalfOpen},
			{0, "ok", false, 0, Closed},
		}},
	} {
		t.Run(title, func(t *testing.T) {
			cfg, now, random := c.cfg.withDefaults(), start, rand.New(rand.NewPCG(1, 2))
			var b core
			outcomes := map[string]outcome{"ok": callSucceeded, "fail": callFailed, "slow": callTimedOut, "gone": callAbandoned}
			for i, s := range c.steps {
				now = now.Add(s.after)
				switch s.input {
				case "admit":
					ok, remaining, _ := b.allow(cfg, now)
					require.Equal(t, s.ok, ok, "step %d", i)
					require.Equal(t, s.remaining, remaining, "step %d", i)
				case "old ok":
					b.result(cfg, now, 0, callSucceeded, random)
				default:
					b.result(cfg, now, b.round, outcomes[s.input], random)
				}
				require.Equal(t, s.state, b.state, "step %d", i)
			}
		})
	}
}

// After any history, a long enough wait and one success close the breaker.
func TestBreakerIsNeverStuck(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 7))
		cfg := Config{MaxFailures: 1 + random.IntN(3), Growth: 2, Jitter: 0.2, MaxResetTimeout: time.Minute}.withDefaults()
		now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		var b core
		var rounds []uint64
		for range 200 {
			now = now.Add(time.Duration(random.Int64N(int64(20 * time.Second))))
			if n := len(rounds); n > 0 && random.IntN(2) == 0 {
				i := random.IntN(n)
				b.result(cfg, now, rounds[i], outcome(random.IntN(4)), random)
				rounds = append(rounds[:i], rounds[i+1:]...)
			} else if ok, _, _ := b.allow(cfg, now); ok {
				rounds = append(rounds, b.round)
			}
		}
		for _, r := range rounds {
			b.result(cfg, now, r, outcome(random.IntN(4)), random)
		}
		ok, _, _ := b.allow(cfg, now.Add(cfg.MaxResetTimeout))
		require.True(t, ok, "seed %d", seed)
		b.result(cfg, now, b.round, callSucceeded, random)
		require.Equal(t, Closed, b.state, "seed %d", seed)
	}
}

func quietSystem(t *testing.T) *actor.System {
	t.Helper()
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("test", actor.Config{Logger: &quiet})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
	return sys
}

func TestCallCountsPanicsAndTimeoutsAsFailuresAndIsRefusedWhileOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := quietSystem(t)
		var mu sync.Mutex
		var kinds []EventKind
		boom, harmless := errors.New("boom"), errors.New("not found")
		b := New(sys, Config{
			Name: "db", MaxFailures: 2, CallTimeout: time.Second, ResetTimeout: 3 * time.Second,
			IsFailure: func(result any, err error) bool { return err != nil && !errors.Is(err, harmless) || result == "bad" },
			OnEvent: func(e Event) {
				mu.Lock()
				defer mu.Unlock()
				kinds = append(kinds, e.Kind)
			},
		})
		returns := func(v string, err error) (string, error) {
			return Call(t.Context(), b, func(context.Context) (string, error) { return v, err })
		}
		_, err := returns("", harmless)
		require.ErrorIs(t, err, harmless)
		v, err := returns("bad", nil)
		require.NoError(t, err)
		require.Equal(t, "bad", v)
		v, err = returns("good", nil)
		require.NoError(t, err)
		require.Equal(t, "good", v)
		_, err = Call(t.Context(), b, func(context.Context) (string, error) { panic(boom) })
		require.ErrorIs(t, err, boom)
		require.ErrorAs(t, err, new(*actor.PanicError))
		begun := time.Now()
		_, err = Call(t.Context(), b, func(ctx context.Context) (string, error) { <-ctx.Done(); return "late", nil })
		require.ErrorIs(t, err, actor.ErrTimeout)
		require.Equal(t, time.Second, time.Since(begun))
		require.Equal(t, Open, b.State())

		_, err = returns("", nil)
		var open *OpenError
		require.ErrorAs(t, err, &open)
		require.Equal(t, 3*time.Second, open.Remaining)
		b.Succeed()
		require.Equal(t, Open, b.State(), "Succeed doesn't close an open breaker")
		time.Sleep(3 * time.Second)
		_, err = returns("fine", nil)
		require.NoError(t, err)
		require.Equal(t, Closed, b.State())
		b.Fail()
		b.Fail()
		require.Equal(t, Open, b.State())
		require.Equal(t, []EventKind{
			Succeeded, Failed, Succeeded, Failed, TimedOut, Opened, Refused,
			Succeeded, Trying, Succeeded, ClosedAgain, Failed, Failed, Opened,
		}, kinds)
	})
}

func TestGuardEndsWithItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(quietSystem(t), Config{MaxFailures: 1})
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		_, err := Call(ctx, b, func(ctx context.Context) (int, error) { <-ctx.Done(); return 0, ctx.Err() })
		require.ErrorIs(t, err, context.Canceled)
		require.Equal(t, Closed, b.State(), "a cancelled call isn't a failure")
	})
}

func TestRetryRepeatsACallAsOftenAsItsPolicyAllows(t *testing.T) {
	boom := errors.New("boom")
	for title, c := range map[string]struct {
		attempts RetryPolicy
		failures int
		result   int
		err      error
		calls    int
		took     time.Duration
	}{
		"success at once":             {RetryPolicy{Max: 5, Backoff: actor.Backoff{Min: time.Second}}, 0, 7, nil, 1, 0},
		"one attempt unless told":     {RetryPolicy{}, 1, 0, boom, 1, 0},
		"success at the third":        {RetryPolicy{Max: 5, Delay: func(n int, _ error) time.Duration { return time.Duration(n) * time.Second }}, 2, 7, nil, 3, 3 * time.Second},
		"never, without waiting":      {RetryPolicy{Max: 4}, 9, 0, boom, 4, 0},
		"an error that ends attempts": {RetryPolicy{Max: 4, Again: func(_ any, err error) bool { return !errors.Is(err, boom) }}, 9, 0, boom, 1, 0},
		"a result that asks for more": {RetryPolicy{Max: 4, Again: func(v any, _ error) bool { return v == 7 }}, 0, 7, nil, 4, 0},
	} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys := quietSystem(t)
				calls, begun := 0, time.Now()
				v, err := Retry(t.Context(), sys, c.attempts, func(context.Context) (int, error) {
					calls++
					if calls <= c.failures {
						if calls%2 == 0 {
							panic(boom)
						}
						return 0, boom
					}
					return 7, nil
				})
				require.Equal(t, c.result, v)
				require.ErrorIs(t, err, c.err)
				require.Equal(t, c.calls, calls)
				require.Equal(t, c.took, time.Since(begun))
			})
		})
	}
}

func TestRetryEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := quietSystem(t)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(1500*time.Millisecond, cancel)
		calls, begun := 0, time.Now()
		_, err := Retry(ctx, sys, RetryPolicy{Max: 100, Delay: func(int, error) time.Duration { return time.Second }}, func(context.Context) (int, error) {
			calls++
			return 0, errors.New("boom")
		})
		require.ErrorIs(t, err, context.Canceled)
		require.Equal(t, 2, calls)
		require.Equal(t, 1500*time.Millisecond, time.Since(begun))
	})
}

func TestSettingsAreCheckedWhenTheyAreUsed(t *testing.T) {
	sys := quietSystem(t)
	work := func(context.Context) (int, error) { return 1, nil }
	for want, cfg := range map[string]Config{
		"MaxFailures must not be negative":              {MaxFailures: -1},
		"CallTimeout must not be negative":              {CallTimeout: -1},
		"ResetTimeout must not be negative":             {ResetTimeout: -1},
		"Growth is 0.5: must be 1 or more":              {Growth: 0.5},
		"Jitter is -1: must not be negative":            {Jitter: -1},
		"MaxResetTimeout is 1s, less than ResetTimeout": {MaxResetTimeout: time.Second, ResetTimeout: time.Minute},
	} {
		_, err := Call(t.Context(), New(sys, cfg), work)
		require.ErrorContains(t, err, want)
	}
	_, err := Retry(t.Context(), sys, RetryPolicy{Max: -1}, work)
	require.ErrorContains(t, err, "RetryPolicy.Max must not be negative")
}

func TestABrokenCallbackDoesNotBlockTheBreaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type key struct{}
		b := New(quietSystem(t), Config{
			MaxFailures: 1, OnEvent: func(Event) { panic("broken") },
			IsFailure: func(result any, _ error) bool { return result.(bool) },
		})
		call := func(result any) error {
			_, err := Call(context.WithValue(t.Context(), key{}, result), b, func(ctx context.Context) (any, error) { return ctx.Value(key{}), nil })
			return err
		}
		for range 2 { // the second call is a trial
			_, panicked := errors.AsType[*actor.PanicError](call("no bool"))
			require.True(t, panicked)
			require.Equal(t, Open, b.State())
			time.Sleep(time.Minute)
		}
		require.NoError(t, call(false))
		require.Equal(t, Closed, b.State())
	})
}

func TestRetryEndsWithItsSystem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, boom := quietSystem(t), errors.New("boom")
		time.AfterFunc(time.Second, func() { sys.BeginStop("test") })
		begun := time.Now()
		for _, delay := range []time.Duration{time.Hour, time.Hour, 0} { // the system stops during the first call; the others start afterwards
			calls := 0
			_, err := Retry(context.Background(), sys, RetryPolicy{Max: 3, Delay: func(int, error) time.Duration { return delay }}, func(context.Context) (int, error) {
				calls++
				return 0, boom
			})
			require.ErrorIs(t, err, actor.ErrStopped)
			require.ErrorIs(t, err, boom)
			require.Equal(t, 1, calls)
		}
		require.Less(t, time.Since(begun), time.Minute)
	})
}
