package saga_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
)

// charge returns a step without a compensation, which returns result after 10 s, even if its context is cancelled.
func (w *world) charge(result error) step {
	return step{Name: "charge", Do: func(ctx context.Context, call saga.Call, _ *trip) error {
		_ = w.serve(ctx, call)
		time.Sleep(10 * time.Second)
		return result
	}}
}

func TestTheResultOfAnIrreversibleLastStepDecidesAfterADeadlineOrACancellation(t *testing.T) {
	for _, cause := range []error{saga.ErrDeadline, saga.ErrCancelled} {
		for _, result := range []error{nil, errFull} {
			t.Run(fmt.Sprint(cause, " ", result), func(t *testing.T) {
				run(t, func(t *testing.T, w *world) {
					cfg := saga.Config[trip]{Steps: []step{w.action("flight"), w.charge(result)}}
					if cause == saga.ErrDeadline {
						cfg.Deadline = 5 * time.Second
					}
					s := startAs(w, w.Start("a:1")[0], cfg)
					require.NoError(t, s.Begin(t.Context(), "1", trip{}))
					w.awaitCall("1", "charge")
					if cause == saga.ErrCancelled {
						require.ErrorIs(t, s.Cancel(t.Context(), "1", ""), saga.ErrStatus)
					}
					_, err := s.Wait(t.Context(), "1")
					require.Equal(t, []string{"flight", "charge"}, w.called("1"))
					if result == nil {
						require.NoError(t, err)
						return
					}
					require.ErrorIs(t, err, saga.ErrParked)
					require.ErrorIs(t, err, cause)
				})
			})
		}
	}
}

// unstorable returns a step without a compensation that leaves a state which JSON can't represent.
func (w *world) unstorable() step {
	return step{Name: "charge", Do: func(ctx context.Context, call saga.Call, s *trip) error {
		s.Log = []string{"\xff"}
		return w.serve(ctx, call)
	}}
}

func TestAnIrreversibleLastStepCompletesItsSagaEvenIfTheStateCannotBeStored(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s := w.alone(w.action("flight"), w.unstorable())
		state, err := s.Run(t.Context(), "1", trip{})
		require.ErrorIs(t, err, saga.ErrResultLost)
		require.NotErrorIs(t, err, saga.ErrInvalidValue, "the caller's request was valid")
		require.Equal(t, []string{"flight"}, state.Log)

		w.awaitRest(s.Type)
		_, err = s.Wait(t.Context(), "1")
		require.ErrorIs(t, err, saga.ErrResultLost)
		details := w.inspect(s.Type, "1")
		require.Equal(t, saga.Completed, details.Status)
		require.Contains(t, details.Error, "can't be stored")
		require.Equal(t, []string{"flight", "charge"}, w.called("1"))
	})
}

func TestAFinalActionWaitsForAnOperatorIfTheLastResultIsLost(t *testing.T) {
	for name, c := range map[string]struct {
		resume func(*saga.Type, context.Context, string) error
		calls  []string
	}{
		"retry": {(*saga.Type).Retry, []string{"flight", "charge", "report"}},
		"skip":  {(*saga.Type).Skip, []string{"flight", "charge"}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T, w *world) {
				report := step{Name: "report", Do: w.action("report").Do}
				s := w.aloneWith(saga.Config[trip]{Steps: []step{w.action("flight"), w.unstorable()}, Finally: report, Deadline: time.Minute})
				_, err := s.Run(t.Context(), "1", trip{})
				require.ErrorIs(t, err, saga.ErrParked)
				require.ErrorIs(t, err, saga.ErrResultLost)
				require.NotErrorIs(t, err, saga.ErrInvalidValue)

				time.Sleep(2 * time.Minute) // neither the deadline nor a cancellation undoes the saga
				require.ErrorIs(t, s.Cancel(t.Context(), "1", "too late"), saga.ErrStatus)
				require.Equal(t, []string{"flight", "charge"}, w.called("1"))

				require.NoError(t, c.resume(s.Type, t.Context(), "1"))
				_, err = s.Wait(t.Context(), "1")
				require.ErrorIs(t, err, saga.ErrResultLost)
				require.Equal(t, saga.Completed, w.inspect(s.Type, "1").Status)
				require.Equal(t, c.calls, w.called("1"))
			})
		})
	}
}

// metered is a journal that counts the events read, and can refuse the appends of sagas.
type metered struct {
	persistence.Journal
	read atomic.Int64
	down atomic.Bool
}

func (j *metered) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if j.down.Load() && strings.HasPrefix(id, "saga-trip/") {
		return persistence.ErrUnavailable
	}
	return j.Journal.Append(ctx, id, epoch, events)
}

func (j *metered) Replay(ctx context.Context, id string, from, to uint64) iter.Seq2[persistence.Event, error] {
	highest, _ := j.HighestSeq(ctx, id)
	if strings.HasPrefix(id, "saga-trip/") {
		j.read.Add(int64(highest))
	}
	return j.Journal.Replay(ctx, id, from, to)
}

func TestTheSuccessOfAnIrreversibleLastStepOutlivesAFailedWrite(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		journal := &metered{Journal: w.journal}
		w.journal = journal
		s := startAs(w, w.Start("a:1")[0], saga.Config[trip]{Deadline: 15 * time.Second, Steps: []step{w.action("flight"), w.charge(nil)}})
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		w.awaitCall("1", "charge")
		journal.down.Store(true)
		time.Sleep(time.Minute)
		journal.down.Store(false)
		w.awaitStatus(s.Type, "1", saga.Completed)
		require.Equal(t, []string{"flight", "charge"}, w.called("1"))
	})
}

func TestAFailureDuringTheStopOfItsNodeIsNoAttempt(t *testing.T) {
	for _, key := range []string{"flight", "flight:compensate"} {
		t.Run(key, func(t *testing.T) {
			run(t, func(t *testing.T, w *world) {
				steps := []step{w.action("flight"), w.action("hotel")}
				steps[0].Retry.Attempts = 1
				nodes := w.Start("a:1", "b:1")
				s := w.host(nodes[0], steps...)
				w.fail("1/hotel", saga.Permanent(errFull))
				w.when("1/"+key, func(context.Context, saga.Call) error {
					time.Sleep(2 * time.Second)
					return errors.New("the pool is closed")
				})
				require.NoError(t, s.Begin(t.Context(), "1", trip{}))
				w.awaitCall("1", key)
				w.fail("1/"+key, nil)
				w.Stop(nodes[0])
				_, err := w.host(nodes[1], steps...).Wait(t.Context(), "1")
				require.ErrorIs(t, err, saga.ErrCompensated)
				require.ErrorIs(t, err, errFull)
			})
		})
	}
}

func TestAPermanentErrorInDoubtIsCompensated(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		w.fail("1/flight", saga.Permanent(actor.ErrTimeout))
		_, err := w.alone(w.action("flight")).Run(t.Context(), "1", trip{})
		require.ErrorIs(t, err, saga.ErrCompensated)
		require.Equal(t, []string{"flight", "flight:compensate"}, w.called("1"))
	})
}

func TestKeepForDeletesOnlySagasThatEndedWithAnExpiry(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		nodes, steps := w.Start("a:1", "b:1"), []step{w.action("flight")}
		s := w.host(nodes[0], steps...)
		for _, id := range []string{"kept", "of release 0.3"} {
			_, err := s.Run(t.Context(), id, trip{})
			require.NoError(t, err)
		}
		w.Stop(nodes[0])
		at := time.Now().Add(time.Minute)
		require.NoError(t, w.store.Set(t.Context(), "saga-trip", reminder.Record{
			Key: reminder.Key{Entity: "of release 0.3", Name: "wake"}, Revision: "1", Occurrence: reminder.Occurrence{Due: at, At: at},
		}))
		s = startAs(w, nodes[1], saga.Config[trip]{KeepFor: time.Minute, Steps: steps})
		time.Sleep(3 * time.Minute)
		_, err := s.Wait(t.Context(), "kept")
		require.NoError(t, err)
		w.awaitRest(s.Type)
		require.Equal(t, saga.Completed, w.inspect(s.Type, "kept").Status)
		_, err = s.Inspect(t.Context(), "of release 0.3")
		require.ErrorIs(t, err, saga.ErrNotFound)
	})
}

func TestRetriesDoNotReadTheHistoryAgainAndAgain(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		journal, flight := &metered{Journal: w.journal}, w.action("flight")
		w.journal, flight.Retry = journal, saga.Retry{Attempts: 100, Backoff: actor.Backoff{Min: 3 * time.Second, Max: 3 * time.Second}}
		w.fail("1/flight", errFull)
		s := w.alone(flight)
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		w.Until("all attempts have failed", time.Hour, func() bool { return s.Stats().Compensated == 1 })
		require.Less(t, journal.read.Load(), int64(1000))
		w.awaitRest(s.Type)
		require.Zero(t, w.rows())
	})
}

func TestAFinishedSagaLeavesNoReminderForItsDeadline(t *testing.T) {
	for _, moves := range []bool{false, true} {
		t.Run(fmt.Sprint("moves ", moves), func(t *testing.T) {
			run(t, func(t *testing.T, w *world) {
				cfg := saga.Config[trip]{Deadline: 24 * time.Hour, Steps: []step{awaitVisa(0), w.action("flight")}}
				nodes := w.Start("a:1", "b:1")
				s := startAs(w, nodes[0], cfg)
				require.NoError(t, s.Begin(t.Context(), "1", trip{}))
				w.awaitRest(s.Type)
				if moves {
					w.hang("1/flight")
				}
				require.NoError(t, saga.Send(t.Context(), s, "1", visa, "granted"))
				w.awaitCall("1", "flight")
				if moves {
					w.fail("1/flight", nil)
					w.Stop(nodes[0])
					s = startAs(w, nodes[1], cfg)
				}
				w.awaitStatus(s.Type, "1", saga.Completed)
				w.awaitRest(s.Type)
				require.Zero(t, w.rows())
			})
		})
	}
}

func TestTheExpiryOfRelease03OutlivesAFailedWrite(t *testing.T) {
	for _, keepFor := range []time.Duration{10 * time.Second, 40 * time.Second} { // the second one postpones the expiry
		t.Run(keepFor.String(), func(t *testing.T) {
			run(t, func(t *testing.T, w *world) {
				journal := &metered{Journal: w.journal}
				w.journal = journal
				nodes, steps := w.Start("a:1", "b:1"), []step{w.action("flight")}
				_, err := w.host(nodes[0], steps...).Run(t.Context(), "1", trip{})
				require.NoError(t, err)
				w.Stop(nodes[0])
				at := time.Now().Add(10 * time.Second)
				require.NoError(t, w.store.Set(t.Context(), "saga-trip", reminder.Record{
					Key: reminder.Key{Entity: "1", Name: "wake"}, Revision: "1", Occurrence: reminder.Occurrence{Due: at, At: at},
				}))
				cfg := saga.Config[trip]{KeepFor: keepFor, Steps: steps}
				journal.down.Store(true)
				w.store.down.Store("error", persistence.ErrUnavailable)
				read := journal.read.Load()
				s := startAs(w, nodes[1], cfg)
				w.Until("the reminder has woken the saga", time.Minute, func() bool { return journal.read.Load() > read })
				time.Sleep(max(time.Until(at), 0) + 5*time.Second)
				require.NotZero(t, w.rows(), "the reminder is the only record of the expiry")
				journal.down.Store(false)
				w.store.down.Clear()
				w.Until("no reminder is left", 2*time.Minute, func() bool { return w.rows() == 0 })
				_, err = s.Inspect(t.Context(), "1")
				require.ErrorIs(t, err, saga.ErrNotFound)
			})
		})
	}
}

func TestAnIrreversibleLastStepThatWasUnderWayDecidesAfterAMoveAndADeadline(t *testing.T) {
	for result, want := range map[error]saga.Status{nil: saga.Completed, errFull: saga.Parked, saga.Permanent(errFull): saga.Compensated} {
		t.Run(string(want), func(t *testing.T) {
			run(t, func(t *testing.T, w *world) {
				charge := w.action("charge")
				charge.Compensate = nil
				cfg := saga.Config[trip]{Deadline: 2 * time.Second, Steps: []step{w.action("flight"), charge}}
				nodes := w.Start("a:1", "b:1")
				w.when("1/charge", func(context.Context, saga.Call) error {
					time.Sleep(10 * time.Second) // outlasts the hand-off, so the success isn't stored
					return nil
				})
				require.NoError(t, startAs(w, nodes[0], cfg).Begin(t.Context(), "1", trip{}))
				w.awaitCall("1", "charge")
				w.when("1/charge", func(ctx context.Context, _ saga.Call) error {
					time.Sleep(time.Second)
					return errors.Join(result, ctx.Err())
				})
				w.Stop(nodes[0])
				w.awaitStatus(startAs(w, nodes[1], cfg).Type, "1", want)
				calls := []string{"flight", "charge", "charge"}
				if want == saga.Compensated {
					calls = append(calls, "flight:compensate")
				}
				require.Equal(t, calls, w.called("1"))
			})
		})
	}
}

func TestASecondMoveDoesNotDecideAnIrreversibleLastStepAfterTheDeadline(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		charge := w.action("charge")
		charge.Compensate = nil
		cfg := saga.Config[trip]{Deadline: 2 * time.Second, Steps: []step{w.action("flight"), charge}}
		nodes := append(w.Start("a:1", "b:1"), w.Start("c:1")...) // the coordinator moves by age
		w.when("1/charge", func(context.Context, saga.Call) error {
			time.Sleep(10 * time.Second) // outlasts the hand-off, so the success isn't stored
			return nil
		})
		require.NoError(t, startAs(w, nodes[0], cfg).Begin(t.Context(), "1", trip{}))
		w.awaitCall("1", "charge")
		w.when("1/charge", func(context.Context, saga.Call) error {
			time.Sleep(2 * time.Second)
			return errors.New("the client is closed")
		})
		w.Stop(nodes[0])
		startAs(w, nodes[1], cfg)
		w.Until("the step is repeated", time.Minute, func() bool { return len(w.called("1")) == 3 })
		w.when("1/charge", func(context.Context, saga.Call) error { return nil })
		require.NoError(t, nodes[1].System().OnStop(actor.PhaseServiceStop, "drain", func(context.Context) error {
			time.Sleep(4 * time.Second) // the step fails before the hand-off
			return nil
		}))
		w.Stop(nodes[1])
		w.awaitStatus(startAs(w, nodes[2], cfg).Type, "1", saga.Completed)
		require.NotContains(t, w.called("1"), "flight:compensate")
	})
}
