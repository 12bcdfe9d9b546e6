package actor_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/testkit"
)

func TestACancelledWaitIsNoTimeout(t *testing.T) {
	sys := testkit.New(t)
	silent := testkit.Must(sys.Spawn("silent", func() actor.Actor { return actor.Func(func(*actor.Context) {}) }))
	errWhy := errors.New("the user has left")
	ctx, cancel := context.WithCancelCause(context.Background())
	cancel(errWhy)
	err := actor.AwaitTermination(ctx, silent)
	require.ErrorIs(t, err, errWhy)
	require.NotErrorIs(t, err, actor.ErrTimeout)
}
