package actor_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// starting counts the starts of an actor, and passes its messages to receive.
type starting struct {
	started chan<- string
	receive func(*actor.Context)
}

func (s starting) PreStart(ctx *actor.Context) error { s.started <- ctx.Name(); return nil }
func (s starting) Receive(ctx *actor.Context)        { s.receive(ctx) }

func TestReviveRestartsAnActorThatStopsItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		started := make(chan string, 10)
		pid, err := newSystem(t).Spawn("x", func() actor.Actor {
			return starting{started, func(ctx *actor.Context) { ctx.Stop(ctx.Self()) }}
		}, actor.Supervise{Revive: true})
		require.NoError(t, err)
		pid.Tell("")
		time.Sleep(time.Second)
		require.Len(t, started, 2)
	})
}

func TestScopeDecidesWhoRestarts(t *testing.T) {
	for scope, restarts := range map[actor.Scope]int{actor.OneForOne: 1, actor.AllForOne: 2} {
		synctest.Test(t, func(t *testing.T) {
			started := make(chan string, 10)
			child := func() actor.Actor {
				return starting{started, func(ctx *actor.Context) { ctx.Fail(errors.New("broken")) }}
			}
			spawn(t, newSystem(t), "parent", func(ctx *actor.Context) {
				group := ctx.Group(actor.Supervise{Scope: scope})
				_, _ = group.Spawn("a", child)
				b, _ := group.Spawn("b", child)
				ctx.After(time.Second, "fail")
				ctx.Become(func(*actor.Context) { b.Tell("") })
			}).Tell("")
			time.Sleep(2 * time.Second)
			require.Len(t, started, 2+restarts)
		})
	}
}

func TestObserverActIsCalledBesideActivity(t *testing.T) {
	var both [2]actor.Latch
	opens := func(l *actor.Latch) func(actor.Act) {
		return func(a actor.Act) {
			if a.Kind == actor.ActPublished && a.Message == "news" {
				l.Open()
			}
		}
	}
	configured(t, actor.Config{Observer: &actor.Observer{Act: opens(&both[0]), Activity: opens(&both[1])}}).Publish("news")
	require.True(t, both[0].IsOpen())
	require.True(t, both[1].IsOpen())
}

func TestFailuresOfWatchersHaveTheirFormerTypes(t *testing.T) {
	failure := func(watch func(ctx *actor.Context, other actor.PID)) (actor.PID, error) {
		sys, failures := newSystem(t), make(chan error, 1)
		other := spawn(t, sys, "other", func(*actor.Context) {})
		spawn(t, sys, "watcher", func(ctx *actor.Context) {
			if ctx.Message() != "watch" {
				ctx.Unhandled()
				return
			}
			watch(ctx, other)
		}, actor.Supervise{Decide: func(err error) actor.Directive { failures <- err; return actor.Stop }}).Tell("watch")
		return other, <-failures
	}

	other, err := failure(func(ctx *actor.Context, other actor.PID) { ctx.Watch(other); ctx.Stop(other) })
	var pact *actor.DeathPactError
	require.ErrorAs(t, err, &pact)
	require.Equal(t, other, pact.Ref)
	require.ErrorIs(t, err, actor.ErrDeathPact)

	other, err = failure(func(ctx *actor.Context, other actor.PID) { ctx.WatchWith(other, 1); ctx.WatchWith(other, 2) })
	var conflict *actor.WatchConflictError
	require.ErrorAs(t, err, &conflict)
	require.Equal(t, other, conflict.Ref)
}

func TestGracefulStopWithSendsItsMessageAndWaits(t *testing.T) {
	var last any
	pid := spawn(t, newSystem(t), "x", func(ctx *actor.Context) { last = ctx.Message(); ctx.Stop(ctx.Self()) })
	require.NoError(t, actor.GracefulStopWith(t.Context(), pid, "finish"))
	require.Equal(t, "finish", last)
	require.ErrorIs(t, actor.AwaitEnd(t.Context(), actor.PID{}), actor.ErrNobody)
}

func TestHasExtensionMakesNothing(t *testing.T) {
	type mine struct{}
	sys := newSystem(t)
	require.False(t, actor.HasExtension[mine](sys))
	_, err := actor.Extension(sys, func(*actor.System) (mine, error) { return mine{}, nil })
	require.NoError(t, err)
	require.True(t, actor.HasExtension[mine](sys))
}

func TestTraceOfUndoesWithTrace(t *testing.T) {
	longest := actor.Trace(strings.Repeat("x", actor.TraceMax))
	msg, trace := actor.TraceOf(actor.WithTrace(7, longest))
	require.Equal(t, 7, msg)
	require.Equal(t, longest, trace)
}
