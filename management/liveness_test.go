package management

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

func TestAProcessWhoseActorsGetNoTurnIsDead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, err := actor.NewSystem("shop", actor.Config{Logger: zerolog.Nop()})
		require.NoError(t, err)
		defer func() { require.NoError(t, sys.Stop(context.Background())) }()
		p, stuck := newLivenessProbe(sys), make(chan struct{})
		answered := p.ask
		p.ask = func(ctx context.Context) error {
			select {
			case <-stuck:
				return answered(ctx)
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		for range 3 {
			require.NoError(t, p.check(t.Context()))
			time.Sleep(5 * time.Second)
		}
		require.EqualError(t, p.check(t.Context()), "no actor has had a turn for 15s")
		close(stuck)
		synctest.Wait()
		require.NoError(t, p.check(t.Context()), "it has got over it")
		synctest.Wait()
		require.True(t, p.asked.IsZero(), "actors answer")
	})
}
