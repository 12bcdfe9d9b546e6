package saga_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/saga"
)

func TestASignalIsRefusedIfNoPathLeadsToItsWait(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		apply, wait, flight, refund, ctx := w.action("apply"), awaitVisa(time.Second), w.action("flight"), w.action("refund"), t.Context()
		wait.OnTimeout, flight.Next, refund.Next = "refund", saga.End, "flight"
		s := w.alone(apply, wait, flight, refund)
		w.hang("1/refund")
		require.NoError(t, s.Begin(ctx, "1", trip{}))
		w.awaitCall("1", "refund")
		require.ErrorIs(t, saga.Send(ctx, s, "1", visa, "granted"), saga.ErrStatus, "the sender must learn that the signal came too late")
	})
}

func TestARepeatedSkipLeavesTheCompensationOfAnotherVisit(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		book, ctx := w.action("book"), t.Context()
		book.Next = "book"
		s := w.aloneWith(saga.Config[trip]{Steps: []step{book}, MaxVisits: 2})
		w.fail("1/book:2:compensate", saga.Permanent(errFull))
		w.fail("1/book:compensate", saga.Permanent(errFull))
		_, err := s.Run(ctx, "1", trip{})
		require.ErrorIs(t, err, saga.ErrParked)
		parkedAt := w.inspect(s.Type, "1").Step
		require.NoError(t, s.SkipStep(ctx, "1", parkedAt))
		w.awaitCall("1", "book:compensate")
		w.awaitStatus(s.Type, "1", saga.Parked)
		require.ErrorIs(t, s.SkipStep(ctx, "1", parkedAt), saga.ErrStatus)
		require.Equal(t, "book:2", parkedAt)
		require.NoError(t, s.SkipStep(ctx, "1", "book"))
		w.awaitStatus(s.Type, "1", saga.Compensated)
	})
}

func TestASignalDoesNotInterruptTheRepetitionOfALastStep(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		pay, n, ctx := w.action("pay"), w.Start("a:1")[0], t.Context()
		pay.Compensate, pay.Timeout, pay.Choose = nil, time.Hour, func(trip) string { return saga.End }
		cfg := saga.Config[trip]{Steps: []step{w.action("flight"), pay, awaitVisa(0)}, Deadline: 2 * time.Minute}
		w.hang("1/pay")
		require.NoError(t, startAs(w, n, cfg).Begin(ctx, "1", trip{}))
		w.awaitCall("1", "pay")
		w.Stop(n)
		time.Sleep(time.Hour)
		w.when("1/pay", func(ctx context.Context, _ saga.Call) error { time.Sleep(time.Minute); return ctx.Err() })
		s := w.aloneWith(cfg)
		require.NoError(t, saga.Send(ctx, s, "1", visa, "granted"))
		_, err := s.Wait(ctx, "1")
		require.NoError(t, err)
	})
}
