package saga_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
)

func TestSagasResumeUnaskedAfterACrashAndALeave(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		steps := []step{w.action("flight"), w.action("hotel"), saga.Sleep[trip]("night", 5*time.Second), w.action("car")}
		steps[1].Timeout = time.Hour
		nodes := w.Start("a:1", "b:1", "c:1")
		s := w.host(nodes[0], steps...)
		others := []*trips{w.host(nodes[1], steps...), w.host(nodes[2], steps...)}
		time.Sleep(15 * time.Second)
		for i := range 20 {
			w.hang(fmt.Sprint(i, "/hotel"))
			require.NoError(t, s.Begin(t.Context(), fmt.Sprint(i), trip{}))
			w.awaitCall(fmt.Sprint(i), "hotel")
			w.fail(fmt.Sprint(i, "/hotel"), nil)
		}
		require.NotZero(t, others[0].Stats().InMemory*others[1].Stats().InMemory)
		require.Len(t, w.list(s.Type, saga.Running, 3), 20)
		stayed := s.Stats().InMemory
		w.Stop(nodes[1])
		w.Crash(nodes[2])
		w.Until("the sagas of both nodes have completed", 3*time.Minute, func() bool { return len(w.list(s.Type, saga.Completed, 100)) == 20-stayed })
		require.Len(t, w.list(s.Type, saga.Running, 100), stayed)
		for _, id := range w.list(s.Type, saga.Completed, 100) {
			require.Equal(t, []string{"flight", "hotel", "hotel", "car"}, w.called(id))
		}
	})
}

// list returns the ids on all pages.
func (w *world) list(s *saga.Type, status saga.Status, limit int) (ids []string) {
	for q := (saga.Query{Status: status, Limit: limit}); ; {
		page, err := s.List(w.t.Context(), q)
		require.NoError(w.t, err)
		require.LessOrEqual(w.t, len(page.Sagas), limit)
		for _, info := range page.Sagas {
			ids = append(ids, info.ID)
		}
		q.After = page.Next
		if q.After == "" {
			return ids
		}
	}
}

func TestListHasEachSagaOnceInMemoryOrNot(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s, ctx := w.host(w.Start("a:1", "b:1")[0], awaitVisa(0)), t.Context() // the second node runs no sagas
		var waiting, completed []string
		for i := range 150 {
			if i == 100 {
				w.awaitRest(s.Type)
			}
			id := fmt.Sprint(i)
			require.NoError(t, s.Begin(ctx, id, trip{}))
			if i%10 > 0 {
				waiting = append(waiting, id)
				continue
			}
			require.NoError(t, saga.Send(ctx, s, id, visa, "granted"))
			completed = append(completed, id)
		}
		time.Sleep(time.Millisecond)
		for _, limit := range []int{1, 7, 1000} {
			require.ElementsMatch(t, waiting, w.list(s.Type, saga.Waiting, limit))
			require.ElementsMatch(t, completed, w.list(s.Type, " Completed", limit))
			require.Len(t, w.list(s.Type, "", limit), 150)
		}
		_, err := s.List(ctx, saga.Query{Status: "asleep"})
		require.ErrorContains(t, err, "want running, waiting")
	})
}

func TestSagaStaysInMemoryWhileItsReminderCannotBeStored(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		n := w.Start("a:1")[0]
		s, down := w.host(n, saga.Sleep[trip]("night", 30*time.Second), w.action("flight")), errors.New("out of order")
		w.store.down.Store("error", down)
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		time.Sleep(20 * time.Second)
		require.Equal(t, 1, s.Stats().InMemory)
		require.ErrorIs(t, s.Err(), down)
		require.Len(t, component.FaultsOf(n.System()).Faults(component.ReminderStoreDown), 1)
		w.awaitCall("1", "flight")
		w.store.down.Clear()
		w.awaitRest(s.Type)
		w.Until("the fault has ended", time.Minute, func() bool { return s.Err() == nil })
		require.Empty(t, component.FaultsOf(n.System()).Faults(component.ReminderStoreDown))
	})
}

// doubtful is a journal that reports some appends of sagas as in doubt after it has stored them.
type doubtful struct {
	persistence.Journal
	next atomic.Bool
}

func (j *doubtful) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	err := j.Journal.Append(ctx, id, epoch, events)
	if persistence.KindOf(id) == "saga-trip" && j.next.Swap(false) {
		return persistence.ErrInDoubt
	}
	return err
}

func TestAttemptOfAFailedEntityHasEndedBeforeTheCompensation(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		journal, free := &doubtful{Journal: w.journal}, make(chan struct{})
		w.journal = journal
		s := w.alone(w.action("flight"))
		w.when("1/flight", func(context.Context, saga.Call) error { <-free; return nil })
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		w.awaitCall("1", "flight")
		journal.next.Store(true)
		require.NoError(t, s.Cancel(t.Context(), "1", ""))
		time.Sleep(10 * time.Second)
		require.Equal(t, []string{"flight"}, w.called("1"))
		close(free)
		w.awaitCall("1", "flight:compensate")
	})
}
