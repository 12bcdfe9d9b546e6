package saga_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
)

// irreversible returns a step with two attempts and without a compensation.
func (w *world) irreversible(name string) step {
	s := w.action(name)
	s.Compensate = nil
	return s
}

// endings returns saga types that end with the step "charge", which has no compensation. edit changes
// that step.
func (w *world) endings(edit func(charge *step)) map[string]saga.Config[trip] {
	flight, charge, upgrade := w.action("flight"), w.irreversible("charge"), w.action("upgrade")
	parallel := saga.All("charge", saga.Branch("card", func(ctx context.Context, call saga.Call, _ trip) (bool, error) {
		call.Key = call.ActionKey
		return true, w.serve(ctx, call)
	}, nil))
	parallel.Retry = charge.Retry
	edit(&charge)
	edit(&parallel)
	ends, chooses, never := charge, charge, upgrade
	ends.Next = saga.End
	chooses.Choose = func(trip) string { return saga.End }
	never.If = func(trip) bool { return false }
	return map[string]saga.Config[trip]{
		"linear":         {Steps: []step{flight, charge}},
		"parallel":       {Steps: []step{flight, parallel}},
		"a final action": {Steps: []step{flight, charge}, Finally: w.final()},
		"Next":           {Steps: []step{flight, ends, upgrade}},
		"Choose":         {Steps: []step{flight, chooses, upgrade}},
		"If":             {Steps: []step{flight, charge, never}},
	}
}

var endingNames = []string{"linear", "parallel", "a final action", "Next", "Choose", "If"}

// requireInDoubt checks that the saga "1" is parked because of its last step, and that neither time
// nor cancellations change this.
func (w *world) requireInDoubt(s *trips) {
	t := w.t
	w.awaitStatus(s.Type, "1", saga.Parked)
	calls := w.called("1")
	require.NotContains(t, calls, "flight:compensate")
	for range 2 { // the saga leaves memory in between
		err := s.Cancel(t.Context(), "1", "")
		require.ErrorIs(t, err, saga.ErrStatus)
		require.ErrorContains(t, err, "compensate the saga if it hasn't")
		time.Sleep(time.Minute)
	}
	require.True(t, w.inspect(s.Type, "1").InDoubt)
	require.Equal(t, []string{"1"}, w.list(s.Type, saga.Parked, 10))
	require.Equal(t, calls, w.called("1"))
	require.Zero(t, s.Stats().InMemory)
}

func TestASagaIsParkedIfItsLastStepMayHaveTakenEffect(t *testing.T) {
	fails := func(err error) func(context.Context, saga.Call) error {
		return func(context.Context, saga.Call) error { return err }
	}
	hangs := func(ctx context.Context, _ saga.Call) error { <-ctx.Done(); return ctx.Err() }
	for name, c := range map[string]struct {
		charge   func(context.Context, saga.Call) error
		deadline time.Duration
		cancels  bool
		cause    error
	}{
		"errors":                           {charge: fails(errFull), cause: errFull},
		"timeouts":                         {charge: hangs, cause: saga.ErrTimeout},
		"panics":                           {charge: func(context.Context, saga.Call) error { panic("no card reader") }, cause: saga.ErrParked},
		"a permanent timeout":              {charge: fails(saga.Permanent(actor.ErrTimeout)), cause: saga.ErrParked},
		"a permanent lost connection":      {charge: fails(saga.Permanent(&url.Error{Op: "Post", URL: "/charges", Err: io.EOF})), cause: saga.ErrParked},
		"the deadline during an attempt":   {charge: hangs, deadline: 5 * time.Second, cause: saga.ErrDeadline},
		"the deadline during a backoff":    {charge: fails(errFull), deadline: 5 * time.Second, cause: saga.ErrDeadline},
		"a cancellation during an attempt": {charge: hangs, cancels: true, cause: saga.ErrCancelled},
		"a cancellation during a backoff":  {charge: fails(errFull), cancels: true, cause: saga.ErrCancelled},
	} {
		for _, ending := range endingNames[:short.Count(len(endingNames))] {
			t.Run(name+"/"+ending, func(t *testing.T) {
				run(t, func(t *testing.T, w *world) {
					cfg := w.endings(func(charge *step) { charge.Retry.Backoff.Min = 20 * time.Second })[ending]
					cfg.Deadline = c.deadline
					s := w.aloneWith(cfg)
					w.when("1/charge", c.charge)
					require.NoError(t, s.Begin(t.Context(), "1", trip{}))
					if c.cancels {
						time.Sleep(5 * time.Second)
						require.ErrorIs(t, s.Cancel(t.Context(), "1", ""), saga.ErrStatus)
					}
					_, err := s.Wait(t.Context(), "1")
					require.ErrorIs(t, err, saga.ErrParked)
					require.ErrorIs(t, err, c.cause)
					require.NotErrorIs(t, err, saga.ErrCompensated)
					w.requireInDoubt(s)
				})
			})
		}
	}
}

func TestAnOperatorResolvesALastStepInDoubtAfterTheDeadline(t *testing.T) {
	for name, c := range map[string]struct {
		resolve func(*saga.Type, context.Context, string) error
		charge  error
		want    error
		calls   []string
	}{
		"a retry succeeds":   {resolve: (*saga.Type).Retry, calls: []string{"charge"}},
		"a retry is refused": {(*saga.Type).Retry, saga.Permanent(errFull), saga.ErrCompensated, []string{"charge", "flight:compensate"}},
		"a retry fails":      {(*saga.Type).Retry, errFull, saga.ErrParked, []string{"charge"}},
		"skip":               {resolve: (*saga.Type).Skip, calls: []string{}},
		"compensate":         {(*saga.Type).Compensate, nil, saga.ErrCompensated, []string{"flight:compensate"}},
	} {
		for _, ending := range []string{"linear", "Choose"} {
			t.Run(name+"/"+ending, func(t *testing.T) {
				run(t, func(t *testing.T, w *world) {
					cfg := w.endings(func(*step) {})[ending]
					cfg.Deadline = 30 * time.Second
					s := w.aloneWith(cfg)
					w.fail("1/charge", errFull)
					require.NoError(t, s.Begin(t.Context(), "1", trip{}))
					w.requireInDoubt(s)

					w.fail("1/charge", c.charge)
					require.NoError(t, c.resolve(s.Type, t.Context(), "1"))
					_, err := s.Wait(t.Context(), "1")
					require.ErrorIs(t, err, c.want)
					require.Equal(t, c.calls, w.called("1")[3:])
					if c.want != saga.ErrParked {
						w.awaitRest(s.Type)
						require.Zero(t, w.rows())
					}
				})
			})
		}
	}
}

func TestOnlyARefusalSettlesTheDoubtAboutAnEarlierAttempt(t *testing.T) {
	for second, want := range map[error]error{
		errFull:                 saga.ErrCompensated,
		actor.ErrOverloaded:     saga.ErrParked, // the service hasn't seen the second attempt
		saga.ErrParked:          saga.ErrParked,
		saga.ErrResultLost:      saga.ErrParked,
		persistence.ErrRepeated: saga.ErrParked,
	} {
		t.Run(second.Error(), func(t *testing.T) {
			run(t, func(t *testing.T, w *world) {
				w.when("1/charge", func(_ context.Context, call saga.Call) error {
					return []error{actor.ErrTimeout, saga.Permanent(second)}[call.Attempt-1]
				})
				s := w.alone(w.action("flight"), w.irreversible("charge"))
				_, err := s.Run(t.Context(), "1", trip{})
				require.ErrorIs(t, err, want)
				require.Equal(t, want == saga.ErrParked, w.inspect(s.Type, "1").InDoubt)
			})
		})
	}
}

func TestAStepInDoubtIsCompensatedIfItHasACompensationOrIsNotTheLast(t *testing.T) {
	for name, steps := range map[string]func(*world) []step{
		"a compensation":   func(w *world) []step { return []step{w.action("charge")} },
		"an action is due": func(w *world) []step { return []step{w.irreversible("charge"), w.action("hotel")} },
		"a wait is due":    func(w *world) []step { return []step{w.irreversible("charge"), awaitVisa(0)} },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T, w *world) {
				w.hang("1/charge")
				_, err := w.alone(append([]step{w.action("flight")}, steps(w)...)...).Run(t.Context(), "1", trip{})
				require.ErrorIs(t, err, saga.ErrCompensated)
			})
		})
	}
}

func TestALastStepThatHasNotBegunIsCancelled(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s := w.aloneWith(saga.Config[trip]{Steps: []step{w.irreversible("charge")}, MaxConcurrentSteps: 1})
		w.hang("1/charge")
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		w.awaitCall("1", "charge")
		require.NoError(t, s.Begin(t.Context(), "2", trip{}))
		require.NoError(t, s.Cancel(t.Context(), "2", ""))
		w.awaitStatus(s.Type, "2", saga.Compensated)
		require.Empty(t, w.called("2"))
	})
}

func TestAPermanentErrorOfOneBranchDoesNotSettleTheOthers(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		call := func(ctx context.Context, call saga.Call, _ trip) (bool, error) { return true, w.serve(ctx, call) }
		s := w.alone(w.action("flight"), saga.All("charge", saga.Branch("card", call, nil), saga.Branch("voucher", call, nil)))
		w.fail("1/charge.voucher", saga.Permanent(errFull))
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		w.requireInDoubt(s)
	})
}

func TestALaterVisitOfALastStepIsParkedAndSkippedByItsLabel(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		charge := w.irreversible("charge")
		charge.Choose = func(trip) string { return []string{"charge", saga.End}[min(1, len(w.called("1"))/3)] }
		s := w.alone(w.action("flight"), charge)
		w.fail("1/charge:2", errFull)
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		w.requireInDoubt(s)
		require.NoError(t, s.SkipStep(t.Context(), "1", "charge:2"))
		w.awaitStatus(s.Type, "1", saga.Completed)
	})
}

// The step has succeeded, and only the failed choice could tell whether it was the last one.
func TestAFailedChoiceAfterAStepWithoutACompensationIsNotUndone(t *testing.T) {
	for _, takes := range []time.Duration{0, 10 * time.Second} { // the second attempt outlasts the deadline
		t.Run(takes.String(), func(t *testing.T) {
			run(t, func(t *testing.T, w *world) {
				charge := w.irreversible("charge")
				charge.Choose = func(trip) string { return "ned" }
				s := w.aloneWith(saga.Config[trip]{Steps: []step{w.action("flight"), charge}, Deadline: 5 * time.Second})
				w.when("1/charge", func(context.Context, saga.Call) error { time.Sleep(takes); return nil })
				require.NoError(t, s.Begin(t.Context(), "1", trip{}))
				w.requireInDoubt(s)
				require.NoError(t, s.Compensate(t.Context(), "1"))
				w.awaitStatus(s.Type, "1", saga.Compensated)
			})
		})
	}
}

func TestAStepThatMayBeTheLastIsParkedIfItsStateCannotBeStored(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		charge := w.unstorable()
		charge.Choose = func(trip) string { return saga.End }
		s := w.alone(w.action("flight"), charge)
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		w.requireInDoubt(s)
	})
}

// No event shows the interrupted attempt, so the next host has to assume one.
func TestALastStepThatACrashHasInterruptedStaysInDoubt(t *testing.T) {
	for _, compatible := range []bool{true, false} {
		t.Run(fmt.Sprint("the next release has the step: ", compatible), func(t *testing.T) {
			run(t, func(t *testing.T, w *world) {
				cfg := saga.Config[trip]{Steps: []step{w.action("flight"), w.irreversible("charge")}, Deadline: 10 * time.Second}
				w.hang("1/charge")
				first := w.Start("a:1")[0]
				require.NoError(t, startAs(w, first, cfg).Begin(t.Context(), "1", trip{}))
				w.awaitCall("1", "charge")
				w.Crash(first)
				time.Sleep(time.Minute)

				w.fail("1/charge", saga.Permanent(actor.ErrOverloaded))
				if !compatible {
					cfg.Steps = cfg.Steps[:1]
				}
				s := startAs(w, w.Start("a:1")[0], cfg)
				w.requireInDoubt(s)
				require.Equal(t, !compatible, w.inspect(s.Type, "1").Incompatible)
				require.NoError(t, s.Compensate(t.Context(), "1"))
				w.awaitStatus(s.Type, "1", saga.Compensated)
			})
		})
	}
}

func TestCompensateRefusesSagasThatAreNotParkedOnTheirWayForward(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s, ctx := w.alone(w.action("flight"), awaitVisa(0), w.irreversible("charge")), t.Context()
		require.ErrorIs(t, s.Compensate(ctx, "1"), saga.ErrNotFound)
		require.NoError(t, s.Begin(ctx, "1", trip{}))
		require.ErrorIs(t, s.Compensate(ctx, "1"), saga.ErrStatus)

		w.fail("1/charge", errFull)
		w.fail("1/flight:compensate", saga.Permanent(errors.New("the desk is closed")))
		require.NoError(t, saga.Send(ctx, s, "1", visa, "granted"))
		w.awaitStatus(s.Type, "1", saga.Parked)
		require.NoError(t, s.Compensate(ctx, "1"))
		w.awaitStatus(s.Type, "1", saga.Parked)
		require.False(t, w.inspect(s.Type, "1").InDoubt)
		require.ErrorContains(t, s.Compensate(ctx, "1"), "parked at a compensation")

		require.NoError(t, s.Skip(ctx, "1"))
		_, err := s.Wait(ctx, "1")
		require.ErrorIs(t, err, saga.ErrCancelled)
		require.ErrorIs(t, s.Compensate(ctx, "1"), saga.ErrStatus)
	})
}
