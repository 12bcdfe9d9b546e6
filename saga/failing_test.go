package saga_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/saga"
)

func TestASagaCountsAsFailingUntilItsStepSucceeds(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		flight := w.action("flight")
		flight.Retry = saga.Retry{Attempts: 100, Backoff: actor.Backoff{Min: time.Minute, Max: time.Minute}}
		w.fail("1/flight", errFull)
		s := w.alone(flight)
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		time.Sleep(10 * time.Second)
		require.Zero(t, s.Stats().Failing, "after one attempt")
		w.Until("the saga is failing", 10*time.Minute, func() bool { return s.Stats().Failing == 1 })
		for range 20 {
			time.Sleep(10 * time.Second)
			require.Equal(t, 1, s.Stats().Failing)
		}
		require.Contains(t, s.Stats().LastFailure, errFull.Error())
		w.fail("1/flight", nil)
		_, err := s.Wait(t.Context(), "1")
		require.NoError(t, err)
		require.Zero(t, s.Stats().Failing)
	})
}
