package actors_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
)

func TestAWaitEndsAtTheFirstOfItsEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, err := actor.NewSystem("test", actor.Config{})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(context.Background())) }()
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		began := time.Now()
		var event actor.Latch
		time.AfterFunc(3*time.Second, func() { event.Open() })

		require.NoError(t, await.Sleep(ctx, sys, time.Second))
		require.False(t, await.Within(ctx, sys, &event, time.Second))
		require.Equal(t, 2*time.Second, time.Since(began))
		require.True(t, await.Within(ctx, sys, &event, time.Minute))
		require.Equal(t, 3*time.Second, time.Since(began))
		require.ErrorIs(t, await.Sleep(ctx, sys, time.Minute), actor.ErrTimeout)
		require.Equal(t, 5*time.Second, time.Since(began))
	})
}
