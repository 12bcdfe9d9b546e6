package saga_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
)

// slowlyFailing is a journal whose next write of a saga, once armed is set, fails after 3 s.
type slowlyFailing struct {
	persistence.Journal
	armed atomic.Bool
}

func (j *slowlyFailing) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if persistence.KindOf(id) == "saga-trip" && j.armed.Swap(false) {
		time.Sleep(3 * time.Second)
		return persistence.ErrUnavailable
	}
	return j.Journal.Append(ctx, id, epoch, events)
}

// The first attempt of the flight ends while the write of a signal is in progress. That write fails,
// so the actor stops with the result still waiting, and its successor begins an attempt of its own.
// If the successor accepted the old result too, it would apply a result to the wrong attempt. Two
// rules prevent that, and either one suffices: sharding drops the messages that a failed entity has
// sent to itself, and a saga accepts only the result of its current attempt.
func TestARestartedSagaIgnoresTheResultOfItsPredecessorsAttempt(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		journal := &slowlyFailing{Journal: w.journal}
		w.journal = journal
		s := w.alone(w.action("flight"), w.action("hotel"), awaitVisa(0))
		w.when("1/flight", func(context.Context, saga.Call) error { time.Sleep(2 * time.Second); return nil })
		w.when("1/hotel", func(context.Context, saga.Call) error { time.Sleep(5 * time.Second); return saga.Permanent(errFull) })
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		w.awaitCall("1", "flight")
		journal.armed.Store(true)
		_ = saga.Send(t.Context(), s, "1", visa, "granted") // the hotel's failure decides, whether or not the signal is stored
		require.False(t, journal.armed.Load(), "the write has failed")
		time.Sleep(time.Minute)

		require.Equal(t, saga.Compensated, w.inspect(s.Type, "1").Status)
		require.Equal(t, []string{"flight", "flight", "hotel", "flight:compensate"}, w.called("1"))
	})
}
