package saga_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
)

// branch returns a branch that calls the world's service, and logs its own name.
func (w *world) branch(name string) saga.BranchOf[trip] {
	return saga.Branch(name, func(ctx context.Context, call saga.Call, _ trip) (string, error) {
		return name, w.serve(ctx, call)
	}, func(s *trip, result string) { s.Log = append(s.Log, result) })
}

// booking returns the step "book" with the named branches and three attempts. Its compensation logs
// the branches that have succeeded.
func (w *world) booking(names ...string) step {
	var branches []saga.BranchOf[trip]
	for _, name := range names {
		branches = append(branches, w.branch(name))
	}
	s := saga.All("book", branches...)
	s.Retry.Attempts = 3
	s.Compensate = func(ctx context.Context, call saga.Call, s *trip) error {
		s.Log = append(s.Log, "undo "+string(call.Succeeded))
		return w.serve(ctx, call)
	}
	return s
}

func (w *world) delay(key string, d time.Duration, err error) {
	w.when(key, func(context.Context, saga.Call) error {
		<-time.After(d)
		return err
	})
}

func (w *world) awaitEvent(s *saga.Type, id, kind, step string) {
	w.Until("the event "+kind, time.Minute, func() bool {
		return slices.ContainsFunc(w.inspect(s, id).History, func(e saga.Event) bool { return e.Kind == kind && e.Step == step })
	})
}

func TestBranchesRunAtOnceAndApplyInTheOrderOfTheList(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s := w.alone(w.booking("flight", "hotel", "car"))
		_, err := s.Run(t.Context(), "warm-up", trip{})
		require.NoError(t, err)
		w.delay("1/book.flight", 3*time.Second, nil)
		w.delay("1/book.hotel", 2*time.Second, nil)
		w.delay("1/book.car", time.Second, nil)

		began := time.Now()
		state, err := s.Run(t.Context(), "1", trip{})
		require.NoError(t, err)
		require.Less(t, time.Since(began), 4*time.Second)
		require.Equal(t, []string{"flight", "hotel", "car"}, state.Log)
		require.ElementsMatch(t, []string{"book.flight", "book.hotel", "book.car"}, w.called("1"))
	})
}

func TestARetryRunsOnlyTheBranchesThatHaveFailed(t *testing.T) {
	for name, fail := range map[string]func() error{
		"error":  func() error { return errors.New("try again") },
		"panic":  func() error { panic("a bug") },
		"Goexit": func() error { runtime.Goexit(); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T, w *world) {
				s := w.alone(w.booking("flight", "hotel"))
				w.when("1/book.flight", func(_ context.Context, call saga.Call) error {
					if call.Attempt == 1 {
						return fail()
					}
					return nil
				})
				w.delay("1/book.hotel", time.Second, nil)

				state, err := s.Run(t.Context(), "1", trip{})
				require.NoError(t, err)
				require.Equal(t, []string{"flight", "hotel"}, state.Log)
				require.ElementsMatch(t, []string{"book.flight", "book.hotel", "book.flight"}, w.called("1"))
			})
		})
	}
}

func TestAPermanentErrorEndsAllBranchesBeforeTheCompensation(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s := w.alone(w.booking("slow", "late", "refused", "early"))
		w.delay("1/book.refused", time.Second, saga.Permanent(errFull))
		w.delay("1/book.late", 5*time.Second, nil) // it ignores the cancellation, and succeeds
		w.when("1/book.slow", func(ctx context.Context, _ saga.Call) error {
			<-ctx.Done()
			return saga.Permanent(ctx.Err())
		})
		var undo saga.Call
		w.when("1/book:compensate", func(_ context.Context, call saga.Call) error { undo = call; return nil })

		state, err := s.Run(t.Context(), "1", trip{})
		require.ErrorIs(t, err, errFull, "the first permanent error is the cause")
		require.ErrorContains(t, err, `branch "refused"`)
		require.Equal(t, []string{"late", "early", "undo early,late"}, state.Log)
		require.True(t, undo.Succeeded.Has("late"))
		require.False(t, undo.Succeeded.Has("slow"))
		require.Equal(t, "trip/1/book.slow", undo.BranchKey("slow"))
	})
}

func TestACancellationEndsAllBranches(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		s := w.alone(w.booking("flight", "hotel"))
		w.hang("1/book.hotel")
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		w.awaitEvent(s.Type, "1", "branch-done", "book.flight")

		require.NoError(t, s.Cancel(t.Context(), "1", "no time"))
		state, err := s.Wait(t.Context(), "1")
		require.ErrorIs(t, err, saga.ErrCancelled)
		require.Equal(t, []string{"flight", "undo flight"}, state.Log)
	})
}

func TestStoredBranchesSurviveACrashAndALeave(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		book := w.booking("flight", "hotel")
		book.Timeout = time.Hour
		nodes := w.Start("a:1", "b:1", "c:1")
		s := w.host(nodes[0], book)
		others := []*trips{w.host(nodes[1], book), w.host(nodes[2], book)}
		time.Sleep(15 * time.Second)
		for i := range 20 {
			id := fmt.Sprint(i)
			w.hang(id + "/book.flight")
			require.NoError(t, s.Begin(t.Context(), id, trip{}))
			w.awaitCall(id, "book.flight")
			w.awaitEvent(s.Type, id, "branch-done", "book.hotel")
			w.fail(id+"/book.flight", nil)
		}
		require.NotZero(t, others[0].Stats().InMemory*others[1].Stats().InMemory)
		moved := 20 - s.Stats().InMemory
		w.Stop(nodes[1])
		w.Crash(nodes[2])
		w.Until("the moved sagas have completed", 3*time.Minute, func() bool { return len(w.list(s.Type, saga.Completed, 100)) == moved })
		for _, id := range w.list(s.Type, saga.Completed, 100) {
			require.ElementsMatch(t, []string{"book.flight", "book.hotel", "book.flight"}, w.called(id))
			require.JSONEq(t, `{"Log":["flight","hotel"]}`, string(w.inspect(s.Type, id).State))
		}
	})
}

func TestAReleaseThatCannotApplyAStoredResultParksTheSaga(t *testing.T) {
	number := saga.Branch("hotel", func(context.Context, saga.Call, trip) (int, error) { return 0, nil }, nil)
	for want, changed := range map[string]func(w *world) step{
		`has no branch "hotel"`:           func(w *world) step { return w.booking("flight") },
		`"hotel" is of another type`:      func(w *world) step { return saga.All("book", w.branch("flight"), number) },
		`the step "book" is of another k`: func(w *world) step { return w.action("book") },
	} {
		t.Run(want, func(t *testing.T) {
			run(t, func(t *testing.T, w *world) {
				book, n := w.booking("flight", "hotel"), w.Start("a:1")[0]
				book.Timeout = time.Hour
				s := w.host(n, book)
				w.hang("1/book.flight")
				require.NoError(t, s.Begin(t.Context(), "1", trip{}))
				w.awaitCall("1", "book.flight")
				w.awaitEvent(s.Type, "1", "branch-done", "book.hotel")
				w.fail("1/book.flight", nil)

				s = replace(w, &n, changed(w))
				w.awaitStatus(s.Type, "1", saga.Parked)
				require.Contains(t, w.inspect(s.Type, "1").Error, want)

				state, err := replace(w, &n, w.booking("flight", "hotel", "car")).Wait(t.Context(), "1")
				require.NoError(t, err)
				require.Equal(t, []string{"flight", "hotel", "car"}, state.Log, "a release may add a branch")
				require.ElementsMatch(t, []string{"book.flight", "book.hotel", "book.flight", "book.car"}, w.called("1"))
			})
		})
	}
}

// withCar returns the step "book" with the branches "flight" and "car".
func (w *world) withCar(inactive bool) step {
	car := w.branch("car")
	car.Inactive = inactive
	s := saga.All("book", w.branch("flight"), car)
	s.Compensate = w.booking("flight").Compensate
	return s
}

func TestACompensationWaitsForAReleaseThatHasEachSuccessfulBranch(t *testing.T) {
	for name, c := range map[string]struct {
		loops bool
		want  string
	}{
		"linear":    {want: "flight car undo car,flight"},
		"in a loop": {loops: true, want: "flight car granted flight undo flight undo car,flight"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T, w *world) {
				n, wait := w.Start("a:1")[0], awaitVisa(0)
				if c.loops {
					wait.Next = "book"
				}
				s := w.host(n, w.withCar(false), wait)
				require.NoError(t, s.Begin(t.Context(), "1", trip{}))
				w.awaitStatus(s.Type, "1", saga.Waiting)

				s = replace(w, &n, w.booking("flight"), wait)
				if c.loops { // the second visit books no car, so this release can compensate it
					require.NoError(t, saga.Send(t.Context(), s, "1", visa, "granted"))
					w.awaitCall("1", "book:2.flight")
					w.awaitStatus(s.Type, "1", saga.Waiting)
				}
				require.NoError(t, s.Cancel(t.Context(), "1", "no need"))
				w.awaitStatus(s.Type, "1", saga.Parked)
				require.NoError(t, s.Retry(t.Context(), "1"))
				w.awaitStatus(s.Type, "1", saga.Parked)
				require.Regexp(t, `has no branch "car".*Inactive`, w.inspect(s.Type, "1").Error)
				require.NotContains(t, w.called("1"), "book:compensate")

				state, err := replace(w, &n, w.withCar(true), wait).Wait(t.Context(), "1")
				require.ErrorIs(t, err, saga.ErrCancelled)
				require.Equal(t, c.want, strings.Join(state.Log, " "))
			})
		})
	}
}

func TestACompensationWaitsForAReleaseThatHasEachBranchInDoubt(t *testing.T) {
	for name, c := range map[string]struct{ loops, added bool }{"linear": {}, "branching": {loops: true}, "added during the step": {added: true}} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T, w *world) {
				n, wait := w.Start("a:1")[0], awaitVisa(0)
				if c.loops {
					wait.Next = "book"
				}
				w.hang("1/book.flight")
				w.hang("1/book.car")
				require.NoError(t, w.host(n, w.withCar(c.added), wait).Begin(t.Context(), "1", trip{}))
				w.awaitCall("1", "book.flight")
				if c.added {
					replace(w, &n, w.withCar(false), wait)
				}
				w.awaitCall("1", "book.car")
				w.fail("1/book.flight", nil)

				s := replace(w, &n, w.booking("flight"), wait)
				w.awaitStatus(s.Type, "1", saga.Waiting)
				require.NoError(t, s.Cancel(t.Context(), "1", "no need"))
				w.awaitStatus(s.Type, "1", saga.Parked)
				require.Regexp(t, `has no branch "car", which may have had an effect.*Inactive`, w.inspect(s.Type, "1").Error)
				require.NotContains(t, w.called("1"), "book:compensate")

				_, err := replace(w, &n, w.withCar(true), wait).Wait(t.Context(), "1")
				require.ErrorIs(t, err, saga.ErrCancelled)
				require.Contains(t, w.called("1"), "book:compensate")
			})
		})
	}
}

func TestABranchThatWasRemovedBeforeItBeganParksNoSaga(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		n := w.Start("a:1")[0]
		require.NoError(t, w.host(n, awaitVisa(0), w.withCar(false)).Begin(t.Context(), "1", trip{}))
		s := replace(w, &n, awaitVisa(0), w.booking("flight"))
		w.fail("1/book.flight", saga.Permanent(errFull))
		require.NoError(t, saga.Send(t.Context(), s, "1", visa, "granted"))
		w.awaitStatus(s.Type, "1", saga.Compensated)
	})
}

func TestARemovedBranchParksOnlySagasThatMustUndoIt(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		n := w.Start("a:1")[0]
		final := saga.All("mail", w.branch("guest"), w.branch("agent")) // it has no compensation
		s := w.host(n, w.action("pay"), w.withCar(false), final, awaitVisa(0))
		for _, id := range []string{"completes", "skipped"} {
			require.NoError(t, s.Begin(t.Context(), id, trip{}))
			w.awaitStatus(s.Type, id, saga.Waiting)
		}

		s = replace(w, &n, w.action("pay"), w.booking("flight"), saga.All("mail", w.branch("guest")), awaitVisa(0))
		require.NoError(t, saga.Send(t.Context(), s, "completes", visa, "granted"))
		w.awaitStatus(s.Type, "completes", saga.Completed)

		require.NoError(t, s.Cancel(t.Context(), "skipped", "no need"))
		w.awaitStatus(s.Type, "skipped", saga.Parked)
		require.NoError(t, s.SkipStep(t.Context(), "skipped", "book"))
		w.awaitStatus(s.Type, "skipped", saga.Compensated)
		require.Contains(t, w.called("skipped"), "pay:compensate")
		require.NotContains(t, w.called("skipped"), "book:compensate")
	})
}

func TestAnInactiveBranchDoesNotRunButItsStoredResultApplies(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		book, n := w.withCar(false), w.Start("a:1")[0]
		book.Timeout = time.Hour
		s := w.host(n, book)
		w.hang("old/book.flight")
		require.NoError(t, s.Begin(t.Context(), "old", trip{}))
		w.awaitCall("old", "book.flight")
		w.awaitEvent(s.Type, "old", "branch-done", "book.car")
		w.fail("old/book.flight", nil)

		s = replace(w, &n, w.withCar(true), awaitVisa(0))
		state, err := s.Wait(t.Context(), "old")
		require.NoError(t, err)
		require.Equal(t, []string{"flight", "car"}, state.Log)

		require.NoError(t, s.Begin(t.Context(), "new", trip{}))
		w.awaitStatus(s.Type, "new", saga.Waiting)
		s = replace(w, &n, w.booking("flight"), awaitVisa(0))
		require.NoError(t, s.Cancel(t.Context(), "new", "no need"))
		w.awaitStatus(s.Type, "new", saga.Compensated)
		require.Equal(t, []string{"book.flight", "book:compensate"}, w.called("new"))
	})
}

func TestAStepWhoseBranchesAreAllInactiveSucceedsWithoutACall(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		car := w.branch("car")
		car.Inactive = true
		_, err := w.alone(saga.All("book", car), w.action("pay")).Run(t.Context(), "1", trip{})
		require.NoError(t, err)
		require.Equal(t, []string{"pay"}, w.called("1"))
	})
}

// The branch outlasts the hand-off, so the leaving node cancels it.
func TestAMovingSagaWaitsBrieflyForItsCancelledBranches(t *testing.T) {
	for returnsAfter, want := range map[time.Duration]string{900 * time.Millisecond: "returned", 5 * time.Second: "open"} {
		t.Run(want, func(t *testing.T) {
			run(t, func(t *testing.T, w *world) {
				book := w.booking("flight")
				book.Timeout = time.Hour
				nodes := w.Start("a:1", "b:1")
				s := w.host(nodes[0], book)
				var returned actor.Latch
				w.when("1/book.flight", func(ctx context.Context, _ saga.Call) error {
					<-ctx.Done()
					time.Sleep(returnsAfter)
					returned.Open()
					return ctx.Err()
				})
				require.NoError(t, s.Begin(t.Context(), "1", trip{}))
				w.awaitCall("1", "book.flight")
				first := make(chan string, 1)
				w.when("1/book.flight", func(context.Context, saga.Call) error {
					first <- map[bool]string{true: "returned", false: "open"}[returned.IsOpen()]
					return nil
				})
				next := w.host(nodes[1], book)
				w.Stop(nodes[0])

				w.awaitStatus(next.Type, "1", saga.Completed)
				require.Equal(t, want, <-first, "the first call, when the next host repeats it")
				<-returned.Done()
			})
		})
	}
}

// unwritable is a journal that refuses the events of sagas while down is set.
type unwritable struct {
	persistence.Journal
	down atomic.Bool
}

func (j *unwritable) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if persistence.KindOf(id) == "saga-trip" && j.down.Load() {
		return persistence.ErrUnavailable
	}
	return j.Journal.Append(ctx, id, epoch, events)
}

func TestAnOutageDoesNotUndoALastStepWhoseBranchesHaveSucceeded(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		journal := &unwritable{Journal: w.journal}
		w.journal = journal
		steps := []step{w.action("pay"), saga.All("book", w.branch("flight"), w.branch("hotel"))}
		s := startAs(w, w.Start("a:1")[0], saga.Config[trip]{Steps: steps, Deadline: time.Minute})
		w.delay("1/book.hotel", 5*time.Second, nil)
		require.NoError(t, s.Begin(t.Context(), "1", trip{}))
		w.awaitEvent(s.Type, "1", "branch-done", "book.flight")

		journal.down.Store(true)
		time.Sleep(2 * time.Minute)
		journal.down.Store(false)
		w.awaitStatus(s.Type, "1", saga.Completed)
		require.ElementsMatch(t, []string{"pay", "book.flight", "book.hotel"}, w.called("1"))
	})
}

func TestEachVisitOfALoopHasItsOwnBranches(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		book := w.booking("flight", "hotel")
		book.Next = "book"
		s := w.alone(book)
		w.delay("1/book:3.hotel", time.Second, saga.Permanent(errFull))

		state, err := s.Run(t.Context(), "1", trip{})
		require.ErrorIs(t, err, errFull)
		require.Equal(t, "flight hotel flight hotel flight undo flight undo flight,hotel undo flight,hotel", strings.Join(state.Log, " "))
		require.Subset(t, w.called("1"), []string{"book.flight", "book:2.flight", "book:3.flight"})
	})
}

func TestResultsThatExceedTheStateDoNotBlockTheCompensation(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		large := func(name string) saga.BranchOf[trip] {
			return saga.Branch(name, func(context.Context, saga.Call, trip) (string, error) { return strings.Repeat("x", 200<<10), nil },
				func(s *trip, result string) { s.Log = append(s.Log, result) })
		}
		book := saga.All("book", large("a"), large("b"))
		book.Compensate = w.booking("a").Compensate

		state, err := w.alone(book).Run(t.Context(), "1", trip{})
		require.ErrorIs(t, err, saga.ErrCompensated)
		require.ErrorContains(t, err, "store large data elsewhere")
		require.Equal(t, []string{"undo a,b"}, state.Log)
	})
}

func TestALastStepWhoseBranchCannotBeStoredCompletesWithoutItsResult(t *testing.T) {
	run(t, func(t *testing.T, w *world) {
		invalid := saga.Branch("text", func(context.Context, saga.Call, trip) (string, error) { return "\xff", nil }, nil)
		s := w.alone(w.action("pay"), saga.All("book", invalid, w.branch("hotel")))
		w.delay("1/book.hotel", time.Second, nil)

		_, err := s.Run(t.Context(), "1", trip{})
		require.ErrorIs(t, err, saga.ErrResultLost)
		require.Equal(t, saga.Completed, w.inspect(s.Type, "1").Status)
	})
}

func TestInvalidBranchesAreRefused(t *testing.T) {
	w := &world{}
	withDo := w.booking("a")
	withDo.Do = withDo.Compensate
	channel := saga.Branch("a", func(context.Context, saga.Call, trip) (chan int, error) { return nil, nil }, nil)
	for want, cfg := range map[string]saga.Config[trip]{
		"it has 0 branches":               {Steps: []step{w.booking()}},
		`branch 2 ("a"): an earlier`:      {Steps: []step{w.booking("a", "a")}},
		`branch 1 ("a.b"): want a name`:   {Steps: []step{w.booking("a.b")}},
		"its function is nil":             {Steps: []step{saga.All("book", saga.Branch[trip, int]("a", nil, nil))}},
		"can't be stored as JSON":         {Steps: []step{saga.All("book", channel)}},
		"a step with branches has no Do":  {Steps: []step{withDo}},
		"it can't wait or have branches,": {Steps: []step{w.action("pay")}, Finally: saga.All("book", w.branch("a"))},
	} {
		cfg.Name, cfg.Journal, cfg.Reminders = "trip", &persistence.Memory{}, &w.store
		require.ErrorContains(t, cfg.Validate(), want)
	}
}
