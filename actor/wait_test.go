package actor

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/troupe-go/troupe/internal/base/ending"
)

func TestWaitReturnsWhenTheLatchOpensOrTheContextIsDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := NewSystem("test", Config{})
		require.NoError(t, err)
		defer func() { require.NoError(t, s.Stop(context.Background())) }()
		var g Latch
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		begin := time.Now()
		require.ErrorIs(t, s.Wait(ctx, &g), context.DeadlineExceeded)
		require.Equal(t, time.Second, time.Since(begin))
		s.Clock().AfterFunc(time.Minute, func() { g.Open() })
		require.NoError(t, s.Wait(context.Background(), &g))
		require.Equal(t, time.Second+time.Minute, time.Since(begin))
		require.NoError(t, s.Wait(ctx, &g), "an open latch counts even if ctx has ended")
		e := ending.New()
		s.Clock().AfterFunc(time.Minute, func() { e.End(ErrTimeout) })
		require.ErrorIs(t, s.Wait(e, new(Latch)), ErrTimeout)
	})
}
