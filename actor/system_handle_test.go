package actor_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
)

func TestALocalActorNeedsNoFlowControl(t *testing.T) {
	r, pid := spawnRecorder(t, newSystem(t), "local")
	retry, err := access.Direct.TellOrRetry(pid, "hello", actor.PID{}, true)
	require.NoError(t, err)
	require.Nil(t, retry)
	require.Equal(t, []any{"hello"}, r.next(t, 1))
	require.True(t, access.Direct.Receipt(pid).IsOpen())
	require.Zero(t, access.Direct.Arrivals(pid))
}

func TestOnlyAVirtualRefHasAHandler(t *testing.T) {
	ref := newSystem(t).NewRef("/bin", handler(func(any, actor.PID) error { return nil }))
	require.IsType(t, handler(nil), access.Direct.HandlerOf(ref))
	require.Nil(t, access.Direct.HandlerOf(actor.PID{}))
}

func TestAHandlerSeesTheDeadlineOfAnAsk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ref := newSystem(t).NewRef("/outside", handler(func(_ any, from actor.PID) error {
			deadline, _ := access.Direct.AskDeadline(from)
			return from.TryTell(time.Until(deadline))
		}))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		left, err := actor.AskAs[time.Duration](ctx, ref, any("a pen"))
		require.NoError(t, err)
		require.Equal(t, time.Minute, left)
	})
}

func TestRefsOfOneAllocationAreDistinct(t *testing.T) {
	sys, r := newSystem(t), newRecorder()
	var refs []actor.PID
	access.Direct.AllocRefs(3, func(number *int, ref actor.PID) {
		*number, refs = len(refs), append(refs, ref)
		access.Direct.BindRef(sys, ref, handler(func(any, actor.PID) error { r.add(*number); return nil }))
	})
	for _, ref := range refs {
		ref.Tell("which one?")
	}
	require.Equal(t, []any{0, 1, 2}, r.next(t, 3))
}

func TestManyActorsShareCombinedOptions(t *testing.T) {
	sys := newSystem(t)
	small, err := access.Direct.Options(actor.Bounded(100), actor.StashMax(10))
	require.NoError(t, err)
	for range 1000 {
		spawn(t, sys, "", func(*actor.Context) {}, small)
	}
}

func TestOptionsAreCheckedWithoutASpawn(t *testing.T) {
	sys := newSystem(t)
	require.NoError(t, access.Direct.CheckOptions(sys, actor.Bounded(100), actor.Supervise{MaxRestarts: 3}))
	require.EqualError(t, access.Direct.CheckOptions(sys, actor.Bounded(-1)), "Bounded must not be negative")
}

func TestMessagesWaitForTheCallbackOfAwaitCall(t *testing.T) {
	opened := false
	till := spawn(t, newSystem(t), "till", func(ctx *actor.Context) {
		if ctx.Message() == "open?" {
			ctx.Reply(opened)
			return
		}
		access.Direct.AwaitCall(ctx,
			func(_ context.Context, done func(bool, error)) {
				time.AfterFunc(time.Millisecond, func() { done(true, nil) })
			},
			func(b bool, _ error) { opened = b })
	})
	till.Tell("open in a moment")
	answer, err := actor.AskAs[bool](t.Context(), till, any("open?"))
	require.NoError(t, err)
	require.True(t, answer)
}

func TestAnObserverSeesTheRequestOfAnAsk(t *testing.T) {
	r := newRecorder()
	sys, err := actor.NewSystem("watched", access.Observe(actor.Config{Logger: zerolog.Nop()}, &access.Observer{Activity: func(a access.Activity) {
		if a.Kind == handle.ActivityHandled {
			r.add(a.Actor.Path() + " handles " + a.Message.(string))
		}
	}}))
	require.NoError(t, err)
	_, err = actor.AskAs[string](t.Context(), spawn(t, sys, "greeter", func(ctx *actor.Context) { ctx.Reply("hello") }), any("good morning"))
	require.NoError(t, err)
	require.NoError(t, sys.Stop(t.Context()))
	require.Equal(t, []any{"/user/greeter handles good morning"}, r.next(t, 1))
}
