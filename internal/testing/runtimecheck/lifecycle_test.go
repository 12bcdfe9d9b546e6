package runtimecheck

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// observedSystem returns a system that both checkers watch, like one of package testkit. These tests
// can't import that package, because it imports this one.
func observedSystem(t *testing.T) *actor.System {
	messages, life := &MessageChecker{}, &LifecycleChecker{}
	sys, err := actor.NewSystem("test", access.Observe(actor.Config{Logger: zerolog.New(t.Output())}, messages.Observer(), life.Observer()))
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, sys.Stop(context.Background()))
		require.Empty(t, slices.Collect(sys.Tree()))
		life.CheckEnd(t)
		messages.Check(t, sys)
	})
	return sys
}

func TestLifecycleStagesRejectCallsThatAreOutOfOrder(t *testing.T) {
	for title, c := range map[string]struct {
		moments []moment
		stage   stage
		ok      bool
	}{
		"a life":                        {[]moment{begins, began, handles, handles, ends}, ended, true},
		"with a restart":                {[]moment{begins, began, restarts, begins, began, ends}, ended, true},
		"a start that fails, and works": {[]moment{begins, beginFailed, begins, began}, alive, true},
		"a message before the start":    {[]moment{handles}, notStarted, false},
		"a message during the start":    {[]moment{begins, handles}, starting, false},
		"a message after the end":       {[]moment{begins, began, ends, handles}, ended, false},
		"two ends":                      {[]moment{begins, began, ends, ends}, ended, false},
		"an end without a start":        {[]moment{begins, beginFailed, ends}, failed, false},
		"two starts":                    {[]moment{begins, began, begins}, alive, false},
		"a message after PreRestart":    {[]moment{begins, began, restarts, handles}, replaced, false},
		"a restart before the start":    {[]moment{restarts}, notStarted, false},
		"a start after the end":         {[]moment{begins, began, ends, begins}, ended, false},
		"an end during the start":       {[]moment{begins, ends}, starting, false},
		"a restart during the start":    {[]moment{begins, restarts}, starting, false},
	} {
		t.Run(title, func(t *testing.T) {
			s, ok := notStarted, true
			for _, m := range c.moments {
				if s, ok = s.next(m); !ok {
					break
				}
			}
			require.Equal(t, c.ok, ok)
			require.Equal(t, c.stage, s)
		})
	}
}

// branch is an actor that spawns, stops and fails as its messages direct. Its children are branches
// too.
type branch struct{ l *LifecycleChecker }

type grow struct{ name string }

type fail struct{}

type chop struct{}

func (b *branch) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case grow:
		child, err := ctx.Spawn(m.name, b.l.Actor(func() actor.Actor { return &branch{b.l} }), supervision(m.name))
		if err == nil {
			ctx.Watch(child)
		}
	case fail:
		ctx.Fail(errors.New("boom"))
	case chop:
		ctx.Stop(ctx.Self())
	case actor.Terminated: // its name is free again
	default:
		ctx.Unhandled()
	}
}

// supervision returns options that depend on the name, so that all directives occur.
func supervision(name string) actor.Supervise {
	switch name {
	case "a":
		return actor.Supervise{MaxRestarts: 2, Within: time.Minute}
	case "b":
		return actor.Supervise{Decide: func(error) actor.Directive { return actor.Resume }}
	case "c":
		return actor.Supervise{Decide: func(error) actor.Directive { return actor.Escalate }}
	}
	return actor.Supervise{Backoff: actor.Backoff{Min: time.Second, Max: time.Minute}}
}

// Under random failures and stops, the lifecycle events of random trees of actors occur in a valid
// order, and all actors stop with the system.
func TestRandomTreesKeepTheOrderOfLife(t *testing.T) {
	for seed := range uint64(short.Count(60)) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 3))
			l := &LifecycleChecker{}
			sys := observedSystem(t)
			names := []string{"a", "b", "c", "d"}
			root, err := sys.Spawn("root", l.Actor(func() actor.Actor { return &branch{l} }))
			require.NoError(t, err)
			for range 300 {
				path := "/user/root"
				for range random.IntN(4) {
					path += "/" + names[random.IntN(4)]
				}
				var msg any
				switch n := random.IntN(10); {
				case n < 6:
					msg = grow{names[random.IntN(4)]}
				case n < 8:
					msg = fail{}
				default:
					msg = chop{}
				}
				if path == "/user/root" && msg == (chop{}) {
					continue
				}
				if sel, err := sys.Select(path); err == nil && len(sel.Matches()) > 0 {
					sel.Tell(msg)
				}
				if random.IntN(5) == 0 {
					time.Sleep(time.Duration(random.IntN(2000)) * time.Millisecond)
				}
			}
			synctest.Wait()
			require.NoError(t, actor.GracefulStop(t.Context(), root), fmt.Sprintf("seed %d", seed))
			l.Check(t)
			for pid, v := range l.lives {
				require.Contains(t, []stage{ended, failed, replaced}, v.stage, "%v of seed %d", pid, seed)
			}
		})
	}
}

func TestLifecycleCheckerFindsViolations(t *testing.T) {
	sys := observedSystem(t)
	l := &LifecycleChecker{}
	pid, err := sys.Spawn("x", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) { // reports lifecycle events in an invalid order
			l.happens(ctx, handles)
			l.happens(ctx, begins)
			l.happens(ctx, began)
			l.setReceiving(ctx, true)
			l.setReceiving(ctx, true)
			l.terminated(ctx, actor.Terminated{Ref: ctx.Self()})
			ctx.Reply("done")
		})
	})
	require.NoError(t, err)
	_, err = actor.AskAs[string](t.Context(), pid, any(""))
	require.NoError(t, err)
	require.Len(t, l.Violations(), 3)
	require.ErrorContains(t, errors.New(l.Violations()[0]), "a message comes to an actor that is unborn")
}

func TestLifecycleCheckerChecksASingleActor(t *testing.T) {
	sys, life := observedSystem(t), &LifecycleChecker{}
	pid, err := sys.Spawn("door", life.Actor(func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) { ctx.Reply("knock") })
	}))
	require.NoError(t, err)
	_, err = actor.AskAs[string](t.Context(), pid, any("?"))
	require.NoError(t, err)
	require.NoError(t, actor.GracefulStop(t.Context(), pid))
	life.Check(t)
}
