package breaker_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/breaker"
	"github.com/troupe-go/troupe/testkit"
)

// A wait that times out returns the same error whether the system's limit, the deadline of
// the context or the deadline of a parent context ended it. The test covers the waits of package actor too. It is
// here because Go would compile this package a second time if the tests of actor imported it.
func TestEveryTimeoutIsTheSameError(t *testing.T) {
	errWhy := errors.New("the user's patience")
	contexts := map[string]func() (context.Context, context.CancelFunc){
		"the system's limit": func() (context.Context, context.CancelFunc) { return context.Background(), func() {} },
		"a deadline": func() (context.Context, context.CancelFunc) {
			return context.WithTimeout(context.Background(), time.Second)
		},
		"a deadline that has passed": func() (context.Context, context.CancelFunc) {
			return context.WithTimeout(context.Background(), -time.Second)
		},
		"a deadline with a cause": func() (context.Context, context.CancelFunc) {
			return context.WithTimeoutCause(context.Background(), time.Second, errWhy)
		},
	}
	for name, make := range contexts {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys := testkit.Start(t, testkit.Config{Unchecked: true})
				var over actor.Latch
				defer over.Open()
				silent := testkit.Must(sys.Spawn("silent", func() actor.Actor { return actor.Func(func(*actor.Context) {}) }))
				busy := testkit.Must(sys.Spawn("busy", func() actor.Actor {
					return actor.Func(func(*actor.Context) { sys.Executor().Wait(&over) })
				}))
				busy.Tell("begin")
				synctest.Wait()
				guard := breaker.New(sys, breaker.Config{CallTimeout: time.Second})
				waits := map[string]func(context.Context) error{
					"Ask":              func(ctx context.Context) error { _, err := actor.AskAs[int](ctx, silent, any(1)); return err },
					"AwaitTermination": func(ctx context.Context) error { return actor.AwaitTermination(ctx, silent) },
					"GracefulStop":     func(ctx context.Context) error { return actor.GracefulStop(ctx, busy) },
					"Inspect":          func(ctx context.Context) error { _, err := actor.Inspect(ctx, busy); return err },
					"Resolve": func(ctx context.Context) error {
						_, err := testkit.Must(sys.Select("/user/busy")).Resolve(ctx)
						return err
					},
					"Guard": func(ctx context.Context) error {
						_, err := breaker.Call(ctx, guard, func(inside context.Context) (int, error) {
							<-inside.Done()
							return 0, inside.Err()
						})
						return err
					},
				}
				for what, wait := range waits {
					ctx, cancel := make()
					err := wait(ctx)
					require.ErrorIs(t, err, actor.ErrTimeout, what)
					require.ErrorIs(t, err, context.DeadlineExceeded, what)
					if name == "a deadline with a cause" && what != "Guard" {
						require.Contains(t, err.Error(), "no answer in time", what)
					}
					cancel()
				}
			})
		})
	}
}
