package saga_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
)

// collecting returns a saga that sleeps, and then collects visas until it receives the value "last".
func collecting(sleep time.Duration) saga.Config[trip] {
	wait := awaitVisa(0)
	wait.Choose = func(s trip) string {
		if slices.Contains(s.Log, "last") {
			return saga.End
		}
		return string(visa)
	}
	return saga.Config[trip]{Steps: []step{saga.Sleep[trip]("nap", sleep), wait}, MaxVisits: 1000}
}

// collected ends the loop of the saga 1, and returns the values that it has collected before.
func collected(t *testing.T, s *trips) []string {
	require.NoError(t, saga.Send(t.Context(), s, "1", visa, "last"))
	state, err := s.Wait(t.Context(), "1")
	require.NoError(t, err)
	return state.Log[:len(state.Log)-1]
}

func TestEachSignalOfABurstCountsOnce(t *testing.T) {
	for _, values := range []int{1, 3, 300} {
		t.Run(fmt.Sprint(values, " different values"), func(t *testing.T) {
			run(t, func(t *testing.T, w *world) {
				s := w.aloneWith(collecting(3 * time.Second))
				require.NoError(t, s.Begin(t.Context(), "1", trip{}))
				var sent []string
				var senders sync.WaitGroup
				for i := range 300 {
					value := fmt.Sprint(i % values)
					sent = append(sent, value)
					senders.Go(func() { assert.NoError(t, saga.Send(t.Context(), s, "1", visa, value)) })
				}
				senders.Wait()
				require.ElementsMatch(t, sent, collected(t, s))
			})
		})
	}
}

func TestRepetitionsOfASignalNeverFillTheInbox(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s := w.aloneWith(collecting(time.Minute))
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		for range 300 {
			require.NoError(t, saga.Send(t.Context(), s, "1", visa, "granted"))
		}
		require.Equal(t, "nap", w.inspect(s.Type, "1").Step, "a sender has waited for the loop")
		require.Equal(t, slices.Repeat([]string{"granted"}, 300), collected(t, s))
	})
}

func TestAKeyCountsOnceForTheLifeOfTheSaga(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		n, ctx := w.Start("a:1")[0], t.Context()
		s := startAs(w, n, collecting(0))
		require.NoError(t, s.Begin(ctx, "1", trip{}))
		for i := range 300 {
			require.NoError(t, saga.SendWithKey(ctx, s, "1", visa, "granted", fmt.Sprint(i)))
		}
		w.Stop(n)
		s = w.aloneWith(collecting(0))
		require.NoError(t, saga.SendWithKey(ctx, s, "1", visa, "another value", "0"))
		require.Equal(t, slices.Repeat([]string{"granted"}, 300), collected(t, s))

		require.NoError(t, saga.SendWithKey(ctx, s, "1", visa, "granted", "0"))
		require.NoError(t, saga.Send(ctx, s, "1", visa, "granted"))
		require.ErrorIs(t, saga.SendWithKey(ctx, s, "1", visa, "granted", "new"), saga.ErrStatus)
	})
}

// unconfirming is a journal that can store one append without confirming it.
type unconfirming struct {
	persistence.Journal
	armed atomic.Bool
}

func (j *unconfirming) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	err := j.Journal.Append(ctx, id, epoch, events)
	if id == "saga-trip/1" && j.armed.Swap(false) {
		return persistence.ErrInDoubt
	}
	return err
}

func TestAResentSignalCountsOnce(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		journal := &unconfirming{Journal: w.journal}
		w.journal = journal
		s := w.aloneWith(collecting(0))
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		w.awaitRest(s.Type)
		journal.armed.Store(true)
		require.NoError(t, saga.Send(t.Context(), s, "1", visa, "granted"))
		require.False(t, journal.armed.Load())
		require.Equal(t, []string{"granted"}, collected(t, s))
	})
}

func TestASignalThatNeverFitsIntoTheInboxIsNotAcknowledged(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s, ctx := w.aloneWith(collecting(time.Hour)), t.Context()
		require.NoError(t, s.Begin(ctx, "1", trip{}))
		for i := range 16 {
			require.NoError(t, saga.Send(ctx, s, "1", visa, fmt.Sprint(i)))
		}
		short, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		for _, ctx := range []context.Context{short, ctx} {
			err := saga.Send(ctx, s, "1", visa, "more")
			require.ErrorIs(t, err, actor.ErrOverloaded)
			require.NotErrorIs(t, err, saga.ErrStatus)
			require.Equal(t, errclass.NotDone, errclass.Of(err), "%v", err)
		}

		result := make(chan error)
		go func() { result <- saga.Send(ctx, s, "1", visa, "more") }()
		time.Sleep(time.Second)
		require.NoError(t, s.Cancel(ctx, "1", "too slow"))
		require.ErrorIs(t, <-result, saga.ErrStatus)
	})
}
