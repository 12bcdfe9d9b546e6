package saga_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
)

func TestOneIDStartsOneSagaThatLeavesNoRows(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s := w.alone(w.action("flight"), w.action("hotel"), w.action("car"))
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		for range 2 {
			state, err := s.Run(t.Context(), "1", trip{Log: []string{"ignored"}})
			require.NoError(t, err)
			require.Equal(t, []string{"flight", "hotel", "car"}, state.Log)
			w.awaitRest(s.Type)
		}
		require.Equal(t, []string{"flight", "hotel", "car"}, w.called("1"))
		require.Len(t, w.inspect(s.Type, "1").History, 4)
		require.Equal(t, saga.Stats{Started: 1, Completed: 1}, s.Stats())
		require.Zero(t, w.rows())
	})
}

func TestFailedStepIsCompensatedUnlessItHadNoEffect(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s := w.alone(w.action("flight"), w.action("hotel"), w.action("car"))
		unknown := []string{"flight", "hotel", "hotel", "hotel:compensate", "flight:compensate"}
		for id, c := range map[string]struct {
			hotel func(context.Context, saga.Call) error
			cause error
			calls []string
		}{
			"refused": {func(context.Context, saga.Call) error { return fmt.Errorf("book: %w", saga.Permanent(errFull)) },
				errFull, []string{"flight", "hotel", "flight:compensate"}},
			"failing": {func(context.Context, saga.Call) error { return errFull }, errFull, unknown},
			"timeout": {func(ctx context.Context, _ saga.Call) error { <-ctx.Done(); return ctx.Err() }, saga.ErrTimeout, unknown},
			"panic":   {func(context.Context, saga.Call) error { panic("bug") }, saga.ErrCompensated, unknown},
			"goexit":  {func(context.Context, saga.Call) error { runtime.Goexit(); return nil }, saga.ErrCompensated, unknown},
			"fenced":  {func(context.Context, saga.Call) error { return persistence.ErrFenced }, persistence.ErrFenced, unknown},
			"refused after an unknown outcome": {func(_ context.Context, call saga.Call) error {
				return []error{errors.New("connection reset"), saga.Permanent(errFull)}[call.Attempt-1]
			}, errFull, unknown},
		} {
			w.when(id+"/hotel", c.hotel)
			state, err := s.Run(t.Context(), id, trip{})
			require.ErrorIs(t, err, saga.ErrCompensated, id)
			require.ErrorIs(t, err, c.cause, id)
			require.Equal(t, c.calls, w.called(id), id)
			require.NotContains(t, state.Log, "hotel", "the changes of a failed attempt are discarded")
		}
	})
}

func TestAttemptThatTimedOutHasEndedBeforeItsRetry(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s, free := w.alone(w.action("flight")), make(chan struct{})
		w.when("1/flight", func(_ context.Context, call saga.Call) error {
			if call.Attempt > 1 {
				return nil
			}
			<-free
			return errFull
		})
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		time.Sleep(time.Minute)
		require.Len(t, w.called("1"), 1)
		require.Equal(t, 1, s.Stats().Overdue)
		close(free)
		_, err := s.Wait(t.Context(), "1")
		require.NoError(t, err)
		require.Zero(t, s.Stats().Overdue)
	})
}

func TestAFinishedSagaStaysBrieflyForItsFirstWait(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s := w.alone(w.action("flight"))
		for _, id := range []string{"awaited", "ignored"} {
			require.NoError(t, s.Begin(t.Context(), id, trip{}))
		}
		time.Sleep(time.Second)
		require.Equal(t, 2, s.Stats().InMemory)
		_, err := s.Wait(t.Context(), "awaited")
		require.NoError(t, err)
		time.Sleep(500 * time.Millisecond)
		require.Equal(t, 1, s.Stats().InMemory)
		time.Sleep(time.Second)
		require.Zero(t, s.Stats().InMemory)
	})
}

func TestSleepingSagaIsNotInMemoryAndWakesOnTime(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		past := saga.SleepUntil("past", func(trip) time.Time { return time.Time{} })
		s := w.alone(past, saga.Sleep[trip]("nap", time.Second), saga.Sleep[trip]("night", time.Minute), w.action("flight"))
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		time.Sleep(time.Minute)
		require.Zero(t, s.Stats().InMemory)
		_, status, err := s.Get(t.Context(), "1")
		require.NoError(t, err)
		require.Equal(t, saga.Waiting, status)
		require.Empty(t, w.called("1"))
		time.Sleep(3 * time.Second)
		require.Equal(t, []string{"flight"}, w.called("1"))
		require.Zero(t, w.rows())
	})
}

func TestASagaUsesTheFirstSignalAndCompensatesIfNoneArrivesInTime(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s, ctx := w.alone(w.action("flight"), saga.Sleep[trip]("nap", 5*time.Second), awaitVisa(time.Minute)), t.Context()
		require.ErrorIs(t, saga.Send(ctx, s, "early", visa, "x"), saga.ErrNotFound)
		for _, id := range []string{"early", "in time", "refused", "late"} {
			require.NoError(t, s.Begin(ctx, id, trip{}))
		}
		require.ErrorIs(t, saga.Send(ctx, s, "early", saga.Signal[int]("typo"), 1), persistence.ErrInvalid)
		require.NoError(t, saga.Send(ctx, s, "early", visa, "first"))
		require.NoError(t, saga.Send(ctx, s, "early", visa, "second"))
		time.Sleep(10 * time.Second)
		require.NoError(t, saga.Send(ctx, s, "in time", visa, "first"))
		require.NoError(t, saga.Send(ctx, s, "refused", visa, "refused"))
		for _, id := range []string{"early", "in time"} {
			state, err := s.Wait(ctx, id)
			require.NoError(t, err)
			require.Equal(t, []string{"flight", "first"}, state.Log)
			require.NoError(t, saga.Send(ctx, s, id, visa, "first"), "a repetition after the end")
		}
		_, err := s.Wait(ctx, "refused")
		require.ErrorIs(t, err, errFull)
		_, err = s.Wait(ctx, "late")
		require.ErrorIs(t, err, saga.ErrTimeout)
		require.Equal(t, []string{"flight", "flight:compensate"}, w.called("late"))
		require.ErrorIs(t, saga.Send(ctx, s, "late", visa, "first"), saga.ErrStatus)
		w.awaitRest(s.Type)
		require.Zero(t, w.rows())
	})
}

func TestDeadlineEndsAWaitAndARetry(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s := startAs(w, w.Start("a:1")[0], saga.Config[trip]{Deadline: 40 * time.Second, Steps: []step{w.action("flight"), awaitVisa(0)}})
		w.hang("busy/flight")
		for _, id := range []string{"waiting", "busy"} {
			require.NoError(t, s.Begin(t.Context(), id, trip{}))
		}
		time.Sleep(41 * time.Second)
		require.Equal(t, []string{"flight", "flight:compensate"}, w.called("waiting"))
		require.Equal(t, []string{"flight", "flight", "flight:compensate"}, w.called("busy"))
		_, err := s.Wait(t.Context(), "busy")
		require.ErrorIs(t, err, saga.ErrDeadline)
	})
}

func TestCancelWaitsForTheActionAndCompensatesItsResult(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s, ctx := w.alone(w.action("flight")), t.Context()
		w.when("1/flight", func(ctx context.Context, _ saga.Call) error { <-ctx.Done(); time.Sleep(time.Second); return nil })
		require.NoError(t, s.Begin(ctx, "1", trip{}))
		w.awaitCall("1", "flight")
		require.NoError(t, s.Cancel(ctx, "1", "ill"))
		state, err := s.Wait(ctx, "1")
		require.ErrorIs(t, err, saga.ErrCancelled)
		require.ErrorContains(t, err, "ill")
		require.Equal(t, []string{"flight", "flight:compensate"}, state.Log)
		require.NoError(t, s.Cancel(ctx, "1", ""))

		_, err = s.Run(ctx, "2", trip{})
		require.NoError(t, err)
		require.ErrorIs(t, s.Cancel(ctx, "2", ""), saga.ErrStatus)
		require.ErrorIs(t, s.Cancel(ctx, "3", ""), saga.ErrNotFound)
	})
}

func TestFailingCompensationParksUntilAnOperatorDecides(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s, ctx := w.alone(w.action("flight"), w.action("hotel"), w.action("car")), t.Context()
		for _, id := range []string{"retry", "skip"} {
			w.fail(id+"/car", saga.Permanent(errFull))
			w.fail(id+"/hotel:compensate", errors.New("closed"))
			_, err := s.Run(ctx, id, trip{})
			require.ErrorIs(t, err, saga.ErrParked)
		}
		w.Until("both are counted", time.Minute, func() bool { return s.Stats().Parked == 2 && s.Stats().InMemory == 0 })
		page, err := s.List(ctx, saga.Query{Status: saga.Parked})
		require.NoError(t, err)
		require.Len(t, page.Sagas, 2)
		require.Equal(t, `compensation of "hotel": closed`, page.Sagas[0].Error)
		require.ErrorIs(t, s.Delete(ctx, "skip"), saga.ErrStatus)

		w.fail("retry/hotel:compensate", nil)
		require.NoError(t, s.Retry(ctx, "retry"))
		require.NoError(t, s.Skip(ctx, "skip"))
		for id, compensations := range map[string]int{"retry": 3, "skip": 2} {
			_, err = s.Wait(ctx, id)
			require.ErrorIs(t, err, errFull)
			require.Len(t, w.called(id), 3+compensations+1)
			require.ErrorIs(t, s.Retry(ctx, id), saga.ErrStatus)
		}
		w.Until("none is counted", time.Minute, func() bool { return s.Stats().Parked == 0 })
		require.Zero(t, w.rows())
	})
}

func TestDeletedSagaLeavesOnlyItsID(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s, ctx := startAs(w, w.Start("a:1")[0], saga.Config[trip]{KeepFor: time.Minute, Steps: []step{w.action("flight")}}), t.Context()
		for _, id := range []string{"deleted", "expired"} {
			_, err := s.Run(ctx, id, trip{})
			require.NoError(t, err)
		}
		w.awaitRest(s.Type)
		require.NoError(t, s.Delete(ctx, "deleted"))
		require.NoError(t, s.Delete(ctx, "deleted"))
		w.awaitRest(s.Type)
		require.Equal(t, 1, w.rows())
		time.Sleep(time.Minute)
		for _, id := range []string{"deleted", "expired"} {
			_, err := s.Inspect(ctx, id)
			require.ErrorIs(t, err, saga.ErrNotFound)
			require.ErrorIs(t, s.Begin(ctx, id, trip{}), saga.ErrNotFound)
			for e, err := range w.journal.Replay(ctx, "saga-trip/"+id, 1, persistence.SeqMax) {
				require.NoError(t, err)
				require.Equal(t, persistence.DeletedName, e.Name)
			}
		}
		require.Zero(t, w.rows())
	})
}

func TestStateThatGrowsTooLargeFailsItsStep(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		grow, huge := w.action("grow"), trip{Log: []string{strings.Repeat("x", 300<<10)}}
		grow.Do = func(_ context.Context, _ saga.Call, s *trip) error { *s = huge; return nil }
		s := w.alone(grow)
		require.ErrorIs(t, s.Begin(t.Context(), "1", huge), persistence.ErrInvalid)
		require.Equal(t, errclass.Invalid, errclass.Of(s.Begin(t.Context(), "1", huge)), "the caller is at fault")
		require.ErrorIs(t, s.Begin(t.Context(), "", trip{}), persistence.ErrInvalid)
		_, err := s.Run(t.Context(), "1", trip{})
		require.ErrorContains(t, err, "store large data elsewhere")
		require.Equal(t, []string{"grow:compensate"}, w.called("1"))
	})
}

func TestWaitEndsWithItsNode(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		n := w.Start("a:1")[0]
		s, result := w.host(n, awaitVisa(0)), make(chan error)
		require.Equal(t, []*saga.Type{s.Type}, component.All[*saga.Type](n.System()))
		go func() { _, err := s.Run(context.Background(), "1", trip{}); result <- err }()
		time.Sleep(5 * time.Second)
		w.Stop(n)
		require.ErrorIs(t, <-result, actor.ErrStopped)
	})
}

func TestInvalidConfigIsExplained(t *testing.T) {
	do := func(context.Context, saga.Call, *trip) error { return nil }
	timed := awaitVisa(0)
	timed.Timeout = time.Hour
	for want, steps := range map[string][]step{
		"0 Steps":            nil,
		"Do is missing":      {{Name: "a"}},
		"are Inactive":       {{Name: "a", Do: do, Inactive: true}},
		"two steps":          {{Name: "a", Do: do}, saga.Sleep[trip]("a", 0)},
		"want a Name":        {{Name: "a/b", Do: do}},
		"Retry.Attempts":     {{Name: "a", Do: do, Retry: saga.Retry{Attempts: -1}}},
		"sleeps for -1s":     {saga.Sleep[trip]("a", -time.Second)},
		"a step that waits":  {timed},
		"be stored as JSON:": {saga.Await[trip](saga.Signal[chan int]("a"), 0, nil)},
	} {
		err := saga.Config[trip]{Name: "trip", Steps: steps, Journal: &persistence.Memory{}, Reminders: &reminder.Memory{}}.Validate()
		require.ErrorIs(t, err, persistence.ErrInvalid)
		require.ErrorContains(t, err, want)
	}
	type hidden struct{ price int }
	cfg := saga.Config[hidden]{Name: "trip", Journal: &persistence.Memory{}, Reminders: &reminder.Memory{}}
	cfg.Steps = append(cfg.Steps, saga.SleepUntil("a", func(h hidden) time.Time { return time.Unix(int64(h.price), 0) }))
	require.ErrorContains(t, cfg.Validate(), "price")
}
