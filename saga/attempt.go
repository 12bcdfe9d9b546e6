package saga

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/failure/clusterclass"
	"github.com/troupe-go/troupe/internal/failure/crashloop"
)

// attempt is one running execution of a step's application code, such as an action or a
// compensation.
type attempt struct {
	retry  Retry
	fanOut *fanOut      // nil unless the attempt runs parallel branches
	abort  actor.Latch  // opened to cancel the context of the running step
	queued atomic.Bool  // the attempt is waiting because of MaxConcurrentSteps
	stop   *attemptStop // nil unless the step has a limit or parallel branches
	// cause is a cancellation or deadline that arrived during the attempt and isn't stored yet. The
	// saga gives up for this reason, unless the attempt succeeds and no further step follows; see
	// [entity.interrupt].
	cause      error
	cancellers []actor.PID // callers of Cancel who wait for the attempt's outcome
}

// attemptStop lets a stopping entity cancel its attempt, and wait until the attempt has returned.
type attemptStop struct{ requested, done actor.Latch }

// stopMax is how long a stopping entity waits for its cancelled attempt. A longer wait would delay
// the shutdown of a node whose steps ignore their context.
const stopMax = time.Second

// stopAttempt cancels the running attempt of a step with a limit or parallel branches, and waits
// until it has returned. Otherwise the saga's next actor, which may be on another node, could use or
// release the permit, or begin the compensation, while the attempt's calls are still open.
func (e *entity) stopAttempt(ctx *actor.Context) {
	if e.attempt == nil || e.attempt.stop == nil {
		return
	}
	stop := e.attempt.stop
	stop.requested.Open()
	defer e.sys.Clock().AfterFunc(stopMax, func() { stop.done.Open() }).Stop()
	_ = e.sys.Wait(ctx, &stop.done) // the entity stops in any case
}

// attemptEnded is the message that delivers the result of an attempt to the saga's entity.
type attemptEnded struct {
	result
	attempt *attempt
}

// repeatAfter is the delay before a stopping node repeats an attempt that may have failed only
// because of the shutdown.
const repeatAfter = time.Second

// overdueAfter is how long an attempt may keep running after its timeout before it is logged and
// counted as overdue.
const overdueAfter = 10 * time.Second

// call returns the [Call], with its idempotency key, for the next attempt of the current step.
func (e *entity) call() Call {
	v := &visit{planned: e.step()}
	if e.path != nil {
		v = e.path.current
	}
	key := e.name + "/" + e.id + "/" + v.label()
	call := Call{ID: e.id, Key: key, ActionKey: key, Attempt: e.failures + 1, Visit: max(1, v.number)}
	switch {
	case e.closing():
		call.Outcome, call.Cause = e.endStatus(), e.cause.text()
	case e.reversed:
		call.Key, call.Succeeded = call.Key+":compensate", e.succeededBranches()
	}
	return call
}

// guarded wraps t with crash-loop protection. If the step may have run before, the returned task
// announces it to the other members before running it, so that a step can't crash one host after
// another. A non-nil Delay means that the task must not start yet.
func (e *entity) guarded(t task) (task, *crashloop.Delay) {
	key := e.call().Key
	item := crashloop.Item{Source: "saga step " + key, Name: "saga step " + key}
	run, repeated := t.run, e.doubt && !e.attempted || e.failures > 0
	t.run = func(c context.Context, now time.Time) (r result) {
		if attempt := e.guard.Begin(item, repeated); attempt != nil {
			defer func() { attempt.EndWith(r.err) }()
			if e.sys.Wait(c, attempt.Announced()) != nil {
				return result{err: context.Cause(c)}
			}
		}
		return run(c, now)
	}
	if e.overtime { // the step is repeated however late it is, so the deadline needs no shorter delay
		return t, e.guard.Check(item)
	}
	return t, e.guard.CheckWithDeadline(item, e.activeDeadline())
}

// begin runs t, the application code of the saga's current step, on another goroutine. The result
// returns to the entity as an [attemptEnded] message. If crash-loop protection delays the step,
// begin only records in e.repeatAt when to try again.
func (e *entity) begin(ctx *actor.Context, t task) {
	var stop *attemptStop
	// The guard must wrap the reports, because it may wait, and a start mustn't be reported early.
	if t.fanOut != nil || t.limit != nil {
		t, stop = e.reporting(ctx.Self(), t), new(attemptStop)
	}
	if e.guard.Active() {
		var delay *crashloop.Delay
		t, delay = e.guarded(t)
		if delay != nil {
			e.repeatAt = delay.Until
			return
		}
	}
	a, step, number := &attempt{retry: t.retry, fanOut: t.fanOut, stop: stop}, e.step().Name, e.failures+1
	e.attempt, e.attempted, e.repeatAt, e.hasUnusedPermit = a, true, time.Time{}, false
	if e.overtime {
		a.cause = ErrDeadline
	}
	a.queued.Store(t.limited && e.limiter.most > 0)
	e.failing.attempting(e.id, ctx.Now().Add(t.timeout))
	actor.Go(ctx, func(c context.Context) (result, error) {
		defer e.local.exclude(e.sys, e.id)()
		c, cancel := context.WithCancelCause(c)
		defer cancel(nil)
		a.abort.Notify(func() { cancel(errors.New("the saga was aborted")) })
		if a.stop != nil {
			a.stop.requested.Notify(func() { cancel(nil) })
			defer a.stop.done.Open()
		}
		if t.limited {
			if err := e.limiter.acquire(c, e.sys); err != nil {
				return result{err: err, harmless: true}, nil
			}
			defer e.limiter.release()
			a.queued.Store(false)
		}
		// The process may have been paused during the waits above.
		if await.Ownership(c, e.sys) != nil || c.Err() != nil {
			return result{err: context.Cause(c), harmless: true}, nil
		}
		defer e.limit(step, number, t.timeout, cancel)()
		r := t.run(c, e.sys.Clock().Now())
		if cause := context.Cause(c); r.err != nil && errors.Is(cause, ErrTimeout) {
			if !errors.Is(r.err, cause) {
				r.err = fmt.Errorf("%w: %w", cause, r.err)
			}
			r.harmless = false // a timed-out attempt is in doubt, even if it returned Permanent
		}
		r.harmless = r.harmless && c.Err() == nil
		return r, nil
	}, func(r result, err error) {
		if err != nil {
			r = result{err: err, panicked: err}
		}
		if r.panicked != nil {
			e.logPanic(ctx, step, number, r.panicked)
		}
		// Unlike this callback, a message waits for any write in progress.
		ctx.Tell(ctx.Self(), attemptEnded{r, a})
	})
}

// reporting makes t tell the entity self what must be stored while the attempt runs: the results of
// its branches, and its start if the step's limit counts starts.
func (e *entity) reporting(self actor.PID, t task) task {
	tell := func(msg any) {
		if !e.stopped.Load() {
			_ = self.TellFrom(msg, self) // the end of the attempt stores the same facts
		}
	}
	if t.fanOut != nil {
		t.fanOut.sys, t.fanOut.notify = e.sys, func() { tell(branchEnded{}) }
	}
	if t.limit != nil && t.limit.boundsStarts() {
		run, began := t.run, attemptBegan{e.ticket.number}
		t.run = func(c context.Context, now time.Time) result {
			tell(began)
			return run(c, now)
		}
	}
	return t
}

// limit calls cancel when an attempt exceeds timeout, and logs the attempt if it is still running
// overdueAfter later. The caller must call end when the attempt returns.
func (e *entity) limit(step string, attempt int, timeout time.Duration, cancel context.CancelCauseFunc) (end func()) {
	clock, returned := e.sys.Clock(), new(actor.Latch)
	timer := clock.AfterFunc(timeout, func() {
		cause := fmt.Errorf("%w after %v", ErrTimeout, timeout)
		cancel(cause)
		report := clock.AfterFunc(overdueAfter, func() {
			e.counts.overdue.Add(1)
			returned.Notify(func() { e.counts.overdue.Add(-1) })
			e.log(nil, failureLine{level: slog.LevelError, step: step, attempt: attempt, cause: cause.Error(),
				message: "step ignores the end of its context; the saga can't continue before the step returns"})
		})
		returned.Notify(func() { report.Stop() })
	})
	return func() { timer.Stop(); returned.Open() }
}

// interrupt handles a cancellation or an expired deadline, given as cause, while the saga's last
// step is running and has no compensation. It cancels the attempt's context and returns true; in
// any other situation it does nothing and returns false. The step may still succeed, so cause is
// written to the journal only if the attempt fails. Writing it at once would prevent the saga from
// completing.
func (e *entity) interrupt(cause error) bool {
	if e.attempt == nil || !e.atLastIrreversible() {
		return false
	}
	e.attempt.cause = cmp.Or(e.attempt.cause, cause)
	e.attempt.abort.Open()
	return true
}

// extendDeadline lets the current attempt run past the saga's deadline, and reports whether it did
// so. Both of these conditions must hold:
//
//   - The attempt is waiting for a permit, or in the queue of the MaxConcurrentSteps limit.
//   - It repeats the saga's last step, which can't be undone and may already have succeeded, for
//     example just before a crash.
//
// If the deadline applied, a long queue would park sagas whose repetition can settle the doubt.
func (e *entity) extendDeadline() bool {
	a := e.attempt
	if queued := e.awaitsPermit() || a != nil && a.queued.Load(); !queued || !e.doubt || !e.mayHaveCompleted() {
		return false
	}
	e.overtime = true
	if a != nil {
		a.cause = cmp.Or(a.cause, error(ErrDeadline))
	}
	return true
}

// ended handles the result r of the current attempt: it stores the resulting events, and answers
// any waiting callers of Cancel.
func (e *entity) ended(ctx *actor.Context, r result) {
	a := e.attempt
	e.attempt, e.doubt = nil, e.doubt || !r.harmless
	results := e.unstoredResults(a.fanOut)
	// An attempt that starts after the deadline has a cause, but isn't interrupted.
	interrupted := a.cause != nil && a.abort.IsOpen()
	if !interrupted && (e.cause == nil || e.reversed) && e.failedByStop(r) {
		postpone := func() { e.repeatAt = ctx.Now().Add(repeatAfter) }
		if results != nil {
			e.persist(ctx, results, postpone)
			return
		}
		postpone()
		e.advance(ctx)
		return
	}
	events := e.outcome(ctx.Now(), a, r)
	done := events[0].Kind == eventDone
	if done {
		events = e.unlessInterrupted(events[0], a.cause)
	}
	if results != nil {
		events = append(results, events...)
	}
	if done && r.succeeded && e.atLastIrreversible() {
		if r.err != nil {
			e.log(ctx, failureLine{level: slog.LevelError, step: e.step().Name, attempt: e.failures + 1, cause: fmt.Sprint(r.err),
				message: "saga completes without the last step's changes to its state"})
		}
		e.local.setCompletion(e.id, completion{at: e.at, events: events})
	}
	e.persist(ctx, events, func() {
		for _, asker := range a.cancellers {
			ctx.Tell(asker, e.answerToCancel())
		}
	})
}

// unlessInterrupted returns the events to store after a step has succeeded. The first is done,
// which records the success.
//
// cause is nil, or a cancellation or expired deadline that occurred during the step. It wasn't
// applied then, because the step might have completed the saga. If the saga turns out to have more
// steps, the returned events abort it with cause.
func (e *entity) unlessInterrupted(done event, cause error) []event {
	if cause == nil || e.path == nil {
		return []event{done}
	}
	after := e.apply(branchingForm(done))
	switch next, err := e.release.rules.choose(after); {
	case err == nil && after.apply(next).closing():
		return []event{done, next}
	case err != nil && !errors.Is(err, ErrMaxVisits) && after.lastActionMayStand(true):
		return []event{done} // the choice fails again when the event is stored, and parks the saga
	}
	return append([]event{done}, e.abort(cause)...)
}

// failedByStop reports whether a step's attempt, with the result r, may have failed only because
// this node is stopping. The step's error doesn't always reveal that, so every failure during a
// shutdown is blamed on the shutdown. The exception is an error that is marked [Permanent] and
// doesn't wrap a temporary error.
func (e *entity) failedByStop(r result) bool {
	if r.err == nil || r.succeeded || !e.sys.Stopping() && !e.cluster.Ended().IsOpen() {
		return false
	}
	return !r.final || clusterclass.Of(r.err).Temporary()
}

// outcome returns the events for the result of an attempt. After a failure, it sets the delay
// (backoff) before the step is retried.
func (e *entity) outcome(now time.Time, a *attempt, r result) []event {
	retry, step := a.retry, e.step().Name
	// A refusal also answers the earlier attempts, because they had the same key. A Permanent error
	// that wraps an outage doesn't, because the service may not have seen this attempt.
	inDoubt := e.doubt && failureKindOf(r) != refused
	switch {
	case r.err == nil && e.undoing():
		return []event{{Kind: eventCompensated, Step: step, JSON: r.state}}
	case r.err == nil && !r.waits:
		return []event{{Kind: eventDone, Step: step, JSON: r.state}}
	case r.succeeded && e.mustComplete():
		return []event{{Kind: eventDone, Step: step, Failure: e.failureOf(r.err)}}
	case a.cause != nil:
		return e.giveUp(a.cause, inDoubt)
	case e.cause != nil && !e.reversed:
		return []event{e.reversal()}
	case r.err == nil:
		return []event{{Kind: eventWaiting, Step: step, Until: optional(r.until)}}
	}
	e.counts.failures.Add(1)
	e.failureKind = failureKindOf(r)
	switch {
	case !r.final && e.failures+1 < retry.attempts(): // retry the saga's step after a backoff delay
		seed := fnv.New64a()
		_, _ = seed.Write([]byte(e.id)) // never fails
		pause := retry.backoff().Delay(e.failures, rand.New(rand.NewPCG(seed.Sum64(), uint64(e.version))))
		return []event{{Kind: eventFailed, Step: step, Failure: e.failureOf(r.err), Until: optional(now.Add(pause))}}
	case e.closing():
		return []event{{Kind: eventParked, Step: step, Failure: e.failureOf(fmt.Errorf("final action %q: %w", step, r.err))}}
	case e.reversed:
		return []event{{Kind: eventParked, Step: step, Failure: e.failureOf(fmt.Errorf("compensation of %q: %w", step, r.err))}}
	}
	return e.giveUp(fmt.Errorf("step %q: %w", step, r.err), inDoubt)
}

// giveUp returns the events with which the saga stops trying to complete, because of cause. They
// abort the saga, or park it if its last action may stand. inDoubt specifies whether the current
// step's action may have had an effect.
func (e *entity) giveUp(cause error, inDoubt bool) []event {
	if !e.lastActionMayStand(inDoubt) {
		return e.abort(cause)
	}
	cause = fmt.Errorf("%s: %w", lastActionInDoubt, cause)
	return []event{{Kind: eventParked, Step: e.step().Name, Failure: e.failureOf(cause), InDoubt: true}}
}

// abort returns the events that make the saga fail because of cause. They also start the
// compensations, unless an attempt is still running and must return first. Use [entity.giveUp]
// unless the last action certainly doesn't stand.
func (e *entity) abort(cause error) []event {
	events := []event{{Kind: eventAborted, Step: e.step().Name, Failure: e.failureOf(cause)}}
	if e.attempt == nil {
		events = append(events, e.reversal())
	}
	return events
}

// reversal returns the event that starts the compensations. The current step is compensated too if
// it may have had an effect.
func (e *entity) reversal() event {
	return event{Kind: eventReversed, Step: e.step().Name, InDoubt: e.doubt}
}

func (e *entity) failureOf(err error) *failure { return failureOf(e.sys.Registry(), err) }
