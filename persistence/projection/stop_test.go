package projection_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/testkit"
)

// A projection stops at an event after StopAfter tries, reports that, and continues when it is resumed.
func TestStopAfterHaltsAProjectionAtAFailingEventUntilItIsResumed(t *testing.T) {
	s := newShop(t)
	var tries atomic.Int32
	broken := atomic.Bool{}
	broken.Store(true)
	s.fail = func(events []projection.Event) error {
		for _, e := range events {
			if e.Seq == 2 && broken.Load() {
				if len(events) == 1 {
					tries.Add(1)
				}
				return errors.New("out of ink")
			}
		}
		return nil
	}
	s.sell(t, "pen/1", 1, 3)
	p := s.start(t, func(cfg *projection.Config) { cfg.StopAfter = 3 })
	stopped := func() error {
		if projection.Stopped(s.sys) == nil {
			return errors.New("it goes on")
		}
		return nil
	}
	testkit.Eventually(t, time.Minute, stopped)
	require.EqualError(t, projection.Stopped(s.sys), `projection sales stopped after 3 tries at event 2 of "pen/1", until it is resumed: out of ink`)
	require.EqualValues(t, 3, tries.Load())
	require.Equal(t, []string{"pen/1:1"}, s.got())

	// Neither a later event nor a Rewind restarts it.
	s.sell(t, "pen/1", 4, 4)
	status, err := actor.Ask(t.Context(), p, projection.GetStatus{})
	require.NoError(t, err)
	_, err = actor.Ask(t.Context(), p, projection.Rewind{After: status.Offset})
	require.NoError(t, err)
	require.EqualValues(t, 3, tries.Load())

	// If it is resumed before the cause is fixed, it gets the same number of tries again.
	_, err = actor.Ask(t.Context(), p, projection.Resume{})
	require.NoError(t, err)
	testkit.Eventually(t, time.Minute, stopped)
	require.EqualValues(t, 6, tries.Load())

	broken.Store(false)
	_, err = actor.Ask(t.Context(), p, projection.Resume{})
	require.NoError(t, err)
	status = waitFor(t, p, "pen/1", 4)
	require.False(t, status.Stopped)
	require.Empty(t, status.Trouble)
	require.NoError(t, projection.Stopped(s.sys))
	require.Equal(t, []string{"pen/1:1", "pen/1:2", "pen/1:3", "pen/1:4"}, s.got())

	require.ErrorIs(t, projection.Config{
		Name: "x", Journal: s.journal, Target: projection.AtLeastOnce(&s.offsets, s.handle), SkipAfter: 1, StopAfter: 1,
	}.Validate(), persistence.ErrInvalid)
}

// A handler that doesn't return in time counts as a failure of its event.
func TestAnEventThatTakesTooLongIsSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		s.sell(t, "pen/1", 1, 3)
		p := s.start(t, func(cfg *projection.Config) {
			cfg.SkipAfter = 2
			cfg.Target = projection.AtLeastOnce(&s.offsets, func(ctx context.Context, events []projection.Event) error {
				for _, e := range events {
					if e.Seq == 2 {
						<-ctx.Done()
						return ctx.Err()
					}
				}
				return s.handle(ctx, events)
			})
		})
		time.Sleep(2 * time.Minute) // the ask in waitFor would time out sooner
		status := waitFor(t, p, "pen/1", 3)
		require.EqualValues(t, 1, status.Skipped)
		require.Equal(t, []string{"pen/1:1", "pen/1:3"}, s.got())
	})
}
