package actor_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

func TestReplyErrorFailsTheAskFromAHandlerAndFromACallback(t *testing.T) {
	type withdraw struct {
		actor.Returns[int]
		later bool
	}
	errEmpty := errors.New("the account is empty")
	account := spawn(t, configured(t, actor.Config{}), "account", func(ctx *actor.Context) {
		m := ctx.Message().(withdraw)
		if !m.later {
			actor.ReplyError(ctx, m, errEmpty)
			return
		}
		actor.Go(ctx, func(context.Context) (int, error) { return 0, errEmpty }, func(_ int, err error) { actor.ReplyError(ctx, m, err) })
	})
	for _, later := range []bool{false, true} {
		_, err := actor.Ask(t.Context(), account, withdraw{later: later})
		require.ErrorIs(t, err, errEmpty)
	}
}
