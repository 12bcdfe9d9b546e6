package limittest

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit"
)

const limitTimeout = 20 * time.Second

func withLimitTimeout(call *saga.Step[job]) { call.LimitTimeout = limitTimeout }

var adviceOnLimitTimeout = testkit.LogPattern{Level: zerolog.WarnLevel, Message: "LimitTimeout", Fields: map[string]string{"step": "call"}}

// occupy lets the saga "x" hold the only permit until it is cancelled.
func (o *office) occupy() {
	o.block("x")
	o.begin("x")
	o.awaitUse(soon, 1, 0)
}

// awaitTimeout waits until the saga id is compensated because it has received no permit.
func (o *office) awaitTimeout(within time.Duration, id string) {
	o.t.Helper()
	o.awaitStatus(within, saga.Compensated, id)
	_, err := o.jobs.Wait(o.t.Context(), id)
	require.ErrorIs(o.t, err, saga.ErrTimeout)
	require.ErrorContains(o.t, err, `the limit "provider" has granted no permit within the LimitTimeout of 20s`)
}

func TestALimitTimeoutEndsTheWaitOnTimeAndUndoesOnlyEarlierSteps(t *testing.T) {
	for name, c := range map[string]struct{ branching, restarts bool }{
		"linear": {}, "linear, with a restart": {restarts: true},
		"branching": {branching: true}, "branching, with a restart": {branching: true, restarts: true},
	} {
		t.Run(name, func(t *testing.T) {
			o := &office{cfg: saga.LimitConfig{Total: 1}, edit: withLimitTimeout}
			o.before = []saga.Step[job]{{Name: "pay", Do: func(context.Context, saga.Call, *job) error { return nil }, Compensate: o.call}}
			want := []string{"late/pay:compensate"}
			if c.branching {
				o.sagaCfg.Finally, want = saga.Step[job]{Name: "close", Do: o.call}, append(want, "late/close")
			}
			runOffice(t, o, func(t *testing.T) {
				o.occupy()
				o.begin("late")
				o.awaitUse(soon, 1, 1)
				o.until("the waiting saga has left memory", 5*time.Second, func() bool { return o.jobs.Stats().InMemory == 1 })
				if c.restarts {
					o.node.Restart()
				}

				o.awaitTimeout(soon, "late")
				d := o.info("late")
				aborted := d.History[slices.IndexFunc(d.History, func(e saga.Event) bool { return e.Kind == "aborted" })]
				require.WithinRange(t, aborted.Time, d.Started.Add(limitTimeout), d.Started.Add(limitTimeout+time.Second))
				require.Equal(t, want, slices.DeleteFunc(o.called(), func(key string) bool { return key == "x/call" }))
				o.awaitUse(5*time.Second, 1, 0)
			})
		})
	}
}

func TestAGrantThatArrivesAfterTheLimitTimeoutReturns(t *testing.T) {
	o := &office{cfg: saga.LimitConfig{Total: 1, Starts: 1, Period: time.Hour}, edit: withLimitTimeout}
	runOffice(t, o, func(t *testing.T) {
		var grants actor.Ref[projection.Command]
		o.until("the limit's courier runs", soon, func() bool {
			for _, p := range projection.Running(o.node.System()) {
				if p.Name == "outbox-limit-provider" {
					grants = p.Ref
					return true
				}
			}
			return false
		})
		_, err := actor.Ask(t.Context(), grants, projection.Pause{})
		require.NoError(t, err)
		o.begin("late")
		o.awaitUse(soon, 1, 0)
		o.awaitTimeout(soon, "late")

		_, err = actor.Ask(t.Context(), grants, projection.Resume{})
		require.NoError(t, err)
		o.begin("next")
		o.awaitStatus(soon, saga.Completed, "next")
		o.awaitUse(soon, 0, 0)
		require.Equal(t, []string{"next/call"}, o.called(), "the unused permit doesn't count as a start")
	})
}

// The first attempt waits for most of the timeout. The compensation waits for much longer.
func TestARetryHasItsOwnLimitTimeoutAndACompensationHasNone(t *testing.T) {
	o := &office{cfg: saga.LimitConfig{Total: 1}, edit: withLimitTimeout}
	runOffice(t, o, func(t *testing.T) {
		o.answerWith(func(ctx context.Context, call saga.Call) error {
			if call.Key == "job/a1/call" {
				return errors.New("try again")
			}
			return pause(ctx, map[string]time.Duration{"a0": 15 * time.Second, "a2": time.Minute}[call.ID])
		})
		for i, id := range numbered("a", 3) {
			o.begin(id)
			o.awaitUse(soon, 1, i)
		}
		o.awaitStatus(time.Minute, saga.Compensating, "a1")
		require.Greater(t, time.Since(o.info("a1").Started), 15*time.Second+limitTimeout)

		o.awaitTimeout(time.Minute, "a1")
		require.Equal(t, []string{"a0/call", "a1/call", "a2/call", "a1/call:compensate"}, o.called())
	})
}

func TestALimitTimeoutSparesTheRepetitionOfAnInterruptedAttempt(t *testing.T) {
	o := &office{cfg: saga.LimitConfig{Starts: 1, Period: 2 * limitTimeout}, edit: withLimitTimeout}
	runOffice(t, o, func(t *testing.T) {
		o.block("a")
		o.begin("a")
		o.until("the call has begun", soon, func() bool { return len(o.called()) == 1 })
		o.answerWith(nil)
		o.node.Restart()
		o.awaitStatus(2*time.Minute, saga.Completed, "a")
		require.Greater(t, time.Since(o.info("a").Started), 2*limitTimeout)
	})
}

// A last step without a compensation is retried after the deadline if the retry was due before it.
func TestALimitTimeoutEndsTheWaitOfARetryAfterTheDeadline(t *testing.T) {
	o := &office{cfg: saga.LimitConfig{Starts: 1, Period: time.Hour}, sagaCfg: saga.Config[job]{Deadline: time.Minute}}
	o.edit = func(call *saga.Step[job]) {
		call.Compensate, call.LimitTimeout, call.Retry.Backoff.Min = nil, limitTimeout, 30*time.Second
	}
	runOffice(t, o, func(t *testing.T) {
		o.answerWith(func(context.Context, saga.Call) error { return errors.New("try again") })
		o.begin("a")
		o.until("the attempt has failed", soon, func() bool { return o.info("a").Failures == 1 })
		require.NoError(t, o.node.System().Stop(t.Context()))
		time.Sleep(time.Minute)
		o.node.Restart()
		o.awaitStatus(time.Minute, saga.Parked, "a")
		require.Contains(t, o.info("a").Error, "LimitTimeout")
	})
}

func TestTheEndOfAWaitForAPermitParksALastStepOnlyAfterAnAttempt(t *testing.T) {
	for _, end := range []string{"LimitTimeout", "deadline", "cancelled"} {
		t.Run(end, func(t *testing.T) {
			o := &office{cfg: saga.LimitConfig{Starts: 1, Period: time.Hour}}
			o.edit = func(call *saga.Step[job]) {
				call.Compensate = nil
				if end == "LimitTimeout" {
					withLimitTimeout(call)
				}
			}
			if end == "deadline" {
				o.sagaCfg.Deadline = time.Minute
			}
			runOffice(t, o, func(t *testing.T) {
				o.answerWith(func(context.Context, saga.Call) error { return errors.New("try again") })
				o.begin("attempted")
				o.until("the attempt has failed", soon, func() bool { return o.info("attempted").Failures == 1 })
				o.begin("queued")
				o.awaitUse(soon, 0, 2)
				if end == "deadline" {
					// The retry was due in time, so it may wait for its permit beyond the deadline.
					o.awaitStatus(2*time.Minute, saga.Compensated, "queued")
					time.Sleep(time.Hour)
				}
				if end == "cancelled" {
					require.ErrorIs(t, o.jobs.Cancel(t.Context(), "attempted", ""), saga.ErrStatus)
					require.NoError(t, o.jobs.Cancel(t.Context(), "queued", ""))
				}
				o.awaitStatus(2*time.Minute, saga.Parked, "attempted")
				o.awaitStatus(2*time.Minute, saga.Compensated, "queued")
				require.Contains(t, o.info("attempted").Error, end)
				o.awaitUse(soon, 0, 0)

				o.answerWith(nil)
				require.NoError(t, o.jobs.Retry(t.Context(), "attempted"))
				time.Sleep(time.Hour)
				o.awaitStatus(2*time.Minute, saga.Completed, "attempted")
			})
		})
	}
}

func TestANewLimitTimeoutAppliesToWaitingSagasAtTheirNextCheck(t *testing.T) {
	o := &office{cfg: saga.LimitConfig{Total: 1}}
	runOffice(t, o, func(*testing.T) {
		o.occupy()
		o.begin("late")
		o.awaitUse(soon, 1, 1)
		o.edit = withLimitTimeout
		o.node.Restart()
		o.awaitTimeout(time.Minute+soon, "late")
	})
}

// The provider can answer 12 calls a minute, and 20 sagas begin in each.
func TestAnOverloadedLimitWithALimitTimeoutWastesNoCall(t *testing.T) {
	short.Skip(t, "it is a long simulation")
	o := &office{cfg: saga.LimitConfig{Total: 1}, sagaCfg: saga.Config[job]{Deadline: limitTimeout + 10*time.Second}, edit: withLimitTimeout}
	runOffice(t, o, func(t *testing.T) {
		o.answerWith(func(ctx context.Context, _ saga.Call) error { return pause(ctx, 5*time.Second) })
		ids := numbered("a", 60)
		for _, id := range ids {
			o.begin(id)
			time.Sleep(3 * time.Second)
		}
		o.until("all sagas have ended", time.Minute, func() bool {
			s := o.jobs.Stats()
			return int(s.Completed+s.Compensated) == len(ids)
		})
		require.GreaterOrEqual(t, len(o.called()), 3*12)
		require.Len(t, o.called(), int(o.jobs.Stats().Completed))
		require.Zero(t, o.logs.Count(adviceOnLimitTimeout))
	})
}

func TestADeadlineAtALimitedStepLogsAdviceOnLimitTimeout(t *testing.T) {
	for name, c := range map[string]struct {
		arrange func(*office)
		waits   bool // the saga never receives a permit
		parks   bool
		want    int
	}{
		"during the call":                 {arrange: func(*office) {}, want: 1},
		"during an irreversible last one": {arrange: (*office).lastStep, parks: true, want: 1},
		"in the queue":                    {arrange: func(*office) {}, waits: true, want: 1},
		"not without a limit":             {arrange: func(o *office) { o.unused = true }},
	} {
		t.Run(name, func(t *testing.T) {
			o := &office{cfg: saga.LimitConfig{Total: 1}, sagaCfg: saga.Config[job]{Deadline: 10 * time.Second}}
			if c.waits {
				o.cfg = saga.LimitConfig{Starts: 1}
			}
			c.arrange(o)
			runOffice(t, o, func(t *testing.T) {
				o.block("late")
				o.begin("first")
				o.awaitStatus(soon, saga.Completed, "first")
				o.begin("late")
				o.awaitStatus(soon, map[bool]saga.Status{false: saga.Compensated, true: saga.Parked}[c.parks], "late")
				require.Equal(t, c.want, o.logs.Count(adviceOnLimitTimeout))
				fullWait := testkit.LogPattern{Level: zerolog.WarnLevel, Fields: map[string]string{"waited": "10s"}}
				require.Equal(t, c.waits, o.logs.Count(fullWait) == 1)
			})
		})
	}
}
