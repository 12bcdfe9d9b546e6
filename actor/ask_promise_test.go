package actor_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// A promise completes exactly once, like an ask, but no goroutine blocks on it.
func TestAPromiseCompletesExactlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := newSystem(t)
		broken := errors.New("broken")
		api := spawn(t, sys, "", func(ctx *actor.Context) {
			deadline, ok := ctx.Deadline()
			require.True(t, ok)
			require.Equal(t, time.Minute, time.Until(deadline))
			switch ctx.Message() {
			case "fail":
				ctx.Reply(actor.Failure{Err: broken})
			case "answer":
				ctx.Reply("done")
			}
		})
		stopped := spawn(t, sys, "", func(*actor.Context) {})
		require.NoError(t, actor.GracefulStop(t.Context(), stopped))
		for _, try := range []struct {
			to     actor.PID
			msg    string
			answer any
			err    error
			took   time.Duration
		}{
			{api, "answer", "done", nil, 0},
			{api, "fail", nil, broken, 0},
			{api, "ignored", nil, actor.ErrTimeout, time.Minute},
			{stopped, "lost", nil, actor.ErrDeadLetter, 0},
		} {
			type outcome struct {
				answer any
				err    error
			}
			ended, begun := make(chan outcome, 2), time.Now()
			p := sys.Promise(time.Minute, func(answer any, err error) { ended <- outcome{answer, err} })
			deadline, ok := actor.AskDeadline(p.PID())
			require.True(t, ok)
			require.Equal(t, begun.Add(time.Minute), deadline)
			_ = try.to.TellFrom(try.msg, p.PID())
			got := <-ended
			require.Equal(t, try.answer, got.answer, try.msg)
			require.ErrorIs(t, got.err, try.err, try.msg)
			require.Equal(t, try.took, time.Since(begun), try.msg)
			p.Fail(broken)
			synctest.Wait()
			require.Empty(t, ended, "it ends once")
		}
		_, ok := actor.AskDeadline(api)
		require.False(t, ok)
		_, ok = actor.AskDeadline(actor.PID{})
		require.False(t, ok)
	})
}
