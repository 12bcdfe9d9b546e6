package actor_test

import (
	"testing"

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
