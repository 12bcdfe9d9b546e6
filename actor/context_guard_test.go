package actor_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
)

// misuses starts a system that checks contexts, and returns a function that lists the
// misuses so far.
func misuses(t *testing.T) (*actor.System, func() []string) {
	t.Helper()
	var mu sync.Mutex
	var seen []string
	sys, err := actor.NewSystem("test", access.Observe(actor.Config{Logger: zerolog.Nop()}, &access.Observer{
		CheckContext: true,
		Activity: func(a access.Activity) {
			if a.Kind == handle.ActivityMisused {
				mu.Lock()
				defer mu.Unlock()
				seen = append(seen, a.Err.Error())
			}
		},
	}))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
	return sys, func() []string {
		mu.Lock()
		defer mu.Unlock()
		return append([]string(nil), seen...)
	}
}

func TestAContextOutsideOfItsTurnIsNamed(t *testing.T) {
	uses := map[string]func(ctx *actor.Context){
		"Context.Message":  func(ctx *actor.Context) { ctx.Message() },
		"Context.Tell":     func(ctx *actor.Context) { ctx.Tell(actor.PID{}, "to nobody") },
		"Tell":             func(ctx *actor.Context) { actor.Tell(ctx, actor.Ref[postal]{}, postcard{}) },
		"Context.Every":    func(ctx *actor.Context) { ctx.Every(time.Hour, "tick").Cancel() },
		"Context.Children": func(ctx *actor.Context) { ctx.Children() },
		"Go": func(ctx *actor.Context) {
			actor.Go(ctx, func(context.Context) (int, error) { return 0, nil }, func(int, error) {})
		},
	}
	for name, use := range uses {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys, seen := misuses(t)
				var kept *actor.Context
				keeper := spawn(t, sys, "keeper", func(ctx *actor.Context) { kept = ctx; use(ctx) })
				keeper.Tell("keep it")
				synctest.Wait()
				require.Empty(t, seen(), "allowed on the actor's own turn")

				use(kept)
				require.Len(t, seen(), 1)
				require.Contains(t, seen()[0], name+" of /user/keeper was called outside of the actor's turn, at context_guard_test.go:")

				synctest.Wait() // all work has ended
				spawn(t, sys, "thief", func(*actor.Context) { use(kept) }).Tell("use it")
				synctest.Wait()
				require.Greater(t, len(seen()), 1, "not allowed on another actor's turn")
			})
		})
	}
}

func TestResultsAreHandledInATurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, seen := misuses(t)
		r := newRecorder()
		echo := spawn(t, sys, "echo", func(ctx *actor.Context) { ctx.Reply(ctx.Message()) })
		spawn(t, sys, "asker", func(ctx *actor.Context) {
			if ctx.Message() != "go" {
				return
			}
			actor.AskAsThen(ctx, echo, any("x"), func(v string, _ error) { r.add(v + ctx.Name()); ctx.Tell(echo, "y") })
			actor.Go(ctx, func(context.Context) (string, error) { return ctx.Name(), nil }, func(v string, _ error) { ctx.After(time.Second, v) })
		}).Tell("go")
		synctest.Wait()
		require.Equal(t, []any{"xasker"}, r.next(t, 1))
		require.Empty(t, seen())
	})
}
