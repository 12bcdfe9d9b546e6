package actor_test

import (
	"context"
	"errors"
	"fmt"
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

// diary records what an observer sees of the actors below /user.
type diary struct {
	mu    sync.Mutex
	lines []string
}

var actNames = map[handle.ActivityKind]string{
	handle.ActivityHandled: "handles", handle.ActivityStashed: "stashes", handle.ActivityDropped: "loses", handle.ActivityUnhandled: "has no use for",
	handle.ActivityWatched: "watches", handle.ActivityUnwatched: "unwatches", handle.ActivityTimerSet: "sets", handle.ActivityTimerCancelled: "cancels",
	handle.ActivityReceiveTimeout: "waits", handle.ActivityStop: "stops", handle.ActivityFailed: "fails", handle.ActivityAdapted: "adapts", handle.ActivityWork: "works",
}

func (d *diary) observer() *access.Observer {
	return &access.Observer{Activity: func(a access.Activity) {
		if a.Actor.IsZero() || a.Actor.Path() != "/user/x" {
			return
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		line := actNames[a.Kind]
		if a.Message != nil {
			line += fmt.Sprintf(" %v", a.Message)
		}
		if a.Own {
			line += " of its own"
		}
		d.lines = append(d.lines, line)
	}}
}

func (d *diary) take() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	lines := d.lines
	d.lines = nil
	return lines
}

func TestAnObserverIsToldWhatActorsDo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, quiet := &diary{}, zerolog.Nop()
		sys, err := actor.NewSystem("watched", access.Observe(actor.Config{Logger: &quiet}, d.observer()))
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(t.Context())) }()
		do := func(title string, want []string, f func(ctx *actor.Context)) {
			t.Helper()
			pid := spawn(t, sys, "x", f, actor.StashMax(1), actor.Supervise{MaxRestarts: -1})
			pid.Tell("m")
			synctest.Wait()
			require.Equal(t, append([]string{"handles m"}, want...), d.take(), title)
			sys.StopActor(pid)
			require.NoError(t, actor.AwaitTermination(t.Context(), pid))
			synctest.Wait() // until the parent has released the name
			d.take()
		}
		do("stash", []string{"stashes m", "handles n", "stashes n", "loses n"}, func(ctx *actor.Context) {
			_ = ctx.Stash()
			if ctx.Message() == "m" {
				ctx.Tell(ctx.Self(), "n")
			}
		})
		do("stash given up", []string{"stashes m", "loses m"}, func(ctx *actor.Context) {
			require.NoError(t, ctx.Stash())
			ctx.DiscardStash()
		})
		do("watch", []string{"watches", "unwatches"}, func(ctx *actor.Context) {
			ctx.Watch(ctx.Parent())
			ctx.Watch(ctx.Parent())
			ctx.Unwatch(ctx.Parent())
			ctx.Unwatch(ctx.Parent())
		})
		do("timers", []string{"sets a", "sets b", "cancels a", "cancels b"}, func(ctx *actor.Context) {
			ctx.AfterKey("k", time.Hour, "a")
			ctx.After(time.Hour, "b")
			ctx.CancelTimers()
		})
		do("ticks", []string{"sets a", "handles a of its own"}, func(ctx *actor.Context) {
			if ctx.Message() == "m" {
				ctx.After(0, "a")
			}
		})
		do("the rest", []string{"waits", "works", "adapts", "has no use for m", "fails"}, func(ctx *actor.Context) {
			ctx.SetReceiveTimeout(time.Hour)
			actor.Go(ctx, func(context.Context) (int, error) { return 0, nil }, func(int, error) {})
			actor.Adapt(ctx, func(int) any { return nil })
			ctx.Unhandled()
			ctx.Fail(errors.New("enough"))
		})
	})
}

// DropOldest drops user messages only, never those of the runtime.
func TestDropOldestKeepsTheRuntimesMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := newSystem(t)
		mortal := spawn(t, sys, "", func(*actor.Context) {})
		release := make(chan struct{})
		r := newRecorder()
		watcher := spawn(t, sys, "", func(ctx *actor.Context) {
			if ctx.Message() == "hold" {
				ctx.Watch(mortal)
				ctx.After(0, "tick")
				<-release
				return
			}
			r.Receive(ctx)
		}, actor.Mailbox{Max: 1, Overflow: actor.DropOldest, Priority: func(any) int { return 0 }})
		watcher.Tell("hold")
		synctest.Wait()
		watcher.Tell(0)
		require.NoError(t, actor.GracefulStop(t.Context(), mortal))
		watcher.Tell(1)
		close(release)
		synctest.Wait()
		require.Equal(t, []any{"tick", 1, actor.Terminated{Ref: mortal}}, r.next(t, 3))
		require.Equal(t, uint64(1), sys.Dropped(actor.DropMailboxFull))
	})
}

func TestAnObserverChangesWhatIsSentAndSpawned(t *testing.T) {
	refused, quiet := errors.New("refused"), zerolog.Nop()
	o := &access.Observer{
		Spawn: func(_, child actor.PID, _ actor.Supervise, factory func() actor.Actor) func() actor.Actor {
			if child.Path() != "/user/x" {
				return factory
			}
			return func() actor.Actor { return &wrapper{inner: factory()} }
		},
		Send: func(s access.Sending) (any, error) {
			switch m := s.Message.(type) {
			case int:
				return m + 1, nil
			case error:
				return nil, m
			}
			return s.Message, nil
		},
	}
	sys, err := actor.NewSystem("watched", access.Observe(actor.Config{Logger: &quiet}, o))
	require.NoError(t, err)
	defer func() { require.NoError(t, sys.Stop(t.Context())) }()
	pid := spawn(t, sys, "x", func(ctx *actor.Context) { ctx.Reply(ctx.Message()) })
	got, err := actor.AskAs[int](t.Context(), pid, any(1))
	require.NoError(t, err)
	require.Equal(t, 3, got, "for the request and for the answer")
	require.ErrorIs(t, pid.TryTell(refused), refused)
	require.Equal(t, uint64(1), sys.Dropped(actor.DropEncode))
	in, err := actor.Inspect(t.Context(), pid)
	require.NoError(t, err)
	require.Equal(t, "actor.Func", in.Type, "not the wrapper")
}

type wrapper struct{ inner actor.Actor }

func (w *wrapper) Receive(ctx *actor.Context) { w.inner.Receive(ctx) }
func (w *wrapper) Wrapped() actor.Actor       { return w.inner }
