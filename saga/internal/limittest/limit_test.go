package limittest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func TestALimitBoundsAllAttemptsAndThoseOfEachKey(t *testing.T) {
	o := &office{cfg: saga.LimitConfig{Total: 5, PerKey: 2}}
	runOffice(t, o, func(t *testing.T) {
		ids := slices.Concat(numbered("a", 8), numbered("b", 8), numbered("c", 8))
		o.begin(ids...)
		o.awaitStatus(soon, saga.Completed, ids...)
		o.awaitUse(soon, 0, 0)
		require.Equal(t, map[string]int{"all": 5, "a": 2, "b": 2, "c": 2}, o.peak)
		require.Len(t, o.called(), len(ids))
	})
}

func TestKeysTakeTurnsAndEachIsServedInOrder(t *testing.T) {
	o := &office{cfg: saga.LimitConfig{Total: 1}}
	runOffice(t, o, func(t *testing.T) {
		o.block("x")
		for i, id := range []string{"x", "a1", "a2", "a3", "b1", "b2", "c1"} {
			o.begin(id)
			o.awaitUse(soon, 1, i)
		}
		require.NoError(t, o.jobs.Cancel(t.Context(), "x", "make room"))
		o.awaitStatus(soon, saga.Completed, "a3")
		want := []string{"x/call", "a1/call", "b1/call", "c1/call", "x/call:compensate", "a2/call", "b2/call", "a3/call"}
		require.ElementsMatch(t, want, o.called())
		isAction := func(key string) bool { return strings.HasSuffix(key, "/call") }
		require.Equal(t, slices.DeleteFunc(want, func(key string) bool { return !isAction(key) }),
			slices.DeleteFunc(o.called(), func(key string) bool { return !isAction(key) }))
	})
}

func TestAWaitingSagaUsesNoMemoryAttemptOrTimeout(t *testing.T) {
	o := &office{cfg: saga.LimitConfig{Total: 1}}
	o.edit = func(call *saga.Step[job]) { call.Timeout, call.Retry.Attempts = 10*time.Second, 1 }
	runOffice(t, o, func(t *testing.T) {
		o.answerWith(func(ctx context.Context, _ saga.Call) error { return pause(ctx, 9*time.Second) })
		ids := numbered("a", 10)
		o.begin(ids...)
		o.awaitUse(soon, 1, 9)
		o.until("only the running saga is in memory", 5*time.Second, func() bool { return o.jobs.Stats().InMemory == 1 })

		page, err := o.jobs.List(t.Context(), saga.Query{Status: saga.Waiting})
		require.NoError(t, err)
		require.Len(t, page.Sagas, 9)
		require.Equal(t, "provider", page.Sagas[0].Limit)
		o.until("the limit reports the longest wait", time.Minute, func() bool {
			s, err := o.limit.Status(t.Context())
			return err == nil && s.LongestWait > 40*time.Second
		})
		o.awaitStatus(2*time.Minute, saga.Completed, ids...)
		require.Empty(t, o.info("a0").Limit)
	})
}

func TestADeadlineOrCancellationEndsAWaitWithoutACompensation(t *testing.T) {
	o := &office{cfg: saga.LimitConfig{Total: 1}}
	runOffice(t, o, func(t *testing.T) {
		o.block("x")
		o.begin("x")
		o.awaitUse(soon, 1, 0)
		o.sagaCfg.Deadline = 20 * time.Second
		o.node.Restart()
		o.begin("late", "cancelled")
		o.awaitUse(soon, 1, 2)
		o.until("the waiting sagas have left memory", 5*time.Second, func() bool { return o.jobs.Stats().InMemory == 1 })

		require.NoError(t, o.jobs.Cancel(t.Context(), "cancelled", "no need"))
		o.awaitUse(5*time.Second, 1, 1)
		o.awaitStatus(soon, saga.Compensated, "late", "cancelled")
		o.awaitUse(5*time.Second, 1, 0)
		require.Equal(t, []string{"x/call", "x/call"}, o.called(), "the restart has repeated x under its permit")
	})
}

func TestASagaHoldsNoPermitBetweenRetriesOrWhileParked(t *testing.T) {
	o := &office{cfg: saga.LimitConfig{Total: 1}}
	o.edit = func(call *saga.Step[job]) { call.Retry.Attempts, call.Retry.Backoff.Min = 2, 40*time.Second }
	runOffice(t, o, func(t *testing.T) {
		o.answerWith(func(context.Context, saga.Call) error { return errors.New("out of order") })
		o.begin("a")
		o.until("an attempt has failed", 5*time.Second, func() bool { return o.info("a").Failures == 1 })
		o.awaitUse(5*time.Second, 0, 0)

		o.awaitStatus(5*time.Minute, saga.Parked, "a")
		o.awaitUse(5*time.Second, 0, 0)
		require.Equal(t, []string{"a/call", "a/call", "a/call:compensate", "a/call:compensate"}, o.called())
	})
}

func TestAPanicInLimitKeyParksTheSaga(t *testing.T) {
	o := &office{cfg: saga.LimitConfig{Total: 1}}
	o.edit = func(call *saga.Step[job]) { call.LimitKey = func(job) string { panic("a bug") } }
	runOffice(t, o, func(t *testing.T) {
		_, err := o.jobs.Run(t.Context(), "a", job{})
		require.ErrorIs(t, err, saga.ErrParked)
		require.ErrorContains(t, err, "LimitKey")

		o.edit = nil
		o.node.Restart()
		require.NoError(t, o.jobs.Retry(t.Context(), "a"))
		o.awaitStatus(soon, saga.Completed, "a")
	})
}

func TestStartsAreBoundedInEveryPeriodEvenAcrossARestart(t *testing.T) {
	const most, period = 3, time.Minute
	o := &office{cfg: saga.LimitConfig{Starts: most}}
	runOffice(t, o, func(t *testing.T) {
		// The calls last longer than the period, which must not lower the rate.
		o.answerWith(func(ctx context.Context, _ saga.Call) error { return pause(ctx, 3*period) })
		ids := numbered("a", 6)
		o.begin(ids...)
		o.awaitUse(period+soon, 6, 0)
		o.until("all calls have begun", soon, func() bool { return len(o.called()) == 6 })

		o.node.Restart()
		o.awaitStatus(10*period, saga.Completed, ids...)
		require.Len(t, o.starts, 12, "the restart has interrupted each call")
		for i := most; i < len(o.starts); i++ {
			require.GreaterOrEqual(t, o.starts[i].Sub(o.starts[i-most]), period, "start %d", i)
		}
	})
}

func TestAnInterruptedLastStepWaitsForItsPermitPastTheDeadline(t *testing.T) {
	o := &office{cfg: saga.LimitConfig{Starts: 1, Period: 5 * time.Minute}, sagaCfg: saga.Config[job]{Deadline: 2 * time.Minute}}
	o.edit = func(call *saga.Step[job]) { call.Compensate = nil }
	runOffice(t, o, func(t *testing.T) {
		o.block("interrupted")
		o.begin("interrupted")
		o.until("the call has begun", soon, func() bool { return len(o.called()) == 1 })
		o.begin("waiting")
		o.answerWith(nil)
		o.node.Restart()

		o.awaitStatus(6*time.Minute, saga.Completed, "interrupted")
		require.Equal(t, saga.Compensated, o.info("waiting").Status)
		o.awaitUse(soon, 0, 0)
	})
}

// clerk is an entity that begins the saga which a command names.
type clerk struct {
	persistence.Effects[int, int]
	jobs saga.Outbox[job]
}

func (c clerk) Decide(_ int, id string) persistence.Effect[int, int] {
	return c.None().Send(c.jobs.Begin(id, job{}))
}

func (clerk) Evolve(int, int) int { return 0 }

func TestADurableMessageBeginsASagaAtALimitedStep(t *testing.T) {
	o := &office{cfg: saga.LimitConfig{Total: 1}}
	var clerks *troupe.Entities[string]
	o.also = func(n *troupe.Node) {
		clerks = troupe.Must(troupe.EventSourced(n, "clerk", clerk{jobs: troupe.Must(troupe.SagaOutbox[job](n, "clerk", "job"))}))
	}
	runOffice(t, o, func(*testing.T) {
		for _, id := range numbered("a", 3) {
			clerks.Ref("ada").Tell(id)
		}
		o.until("all sagas have called", soon, func() bool { return len(o.called()) == 3 })
		o.awaitUse(soon, 0, 0)
	})
}

// unreadyJournal fails the read that precedes a type's first durable message, while down is set.
type unreadyJournal struct {
	*persistence.Memory
	down     atomic.Bool
	failures atomic.Int64
}

func (j *unreadyJournal) HighestSeq(ctx context.Context, id string) (uint64, error) {
	if id == outbox.StartID("saga-job") && j.down.Load() {
		j.failures.Add(1)
		return 0, persistence.ErrUnavailable
	}
	return j.Memory.HighestSeq(ctx, id)
}

func TestASuccessIsKeptWhileItsReleaseCannotBeStored(t *testing.T) {
	journal := &unreadyJournal{Memory: persistence.NewMemory()}
	o := &office{cfg: saga.LimitConfig{Total: 1}, sagaCfg: saga.Config[job]{Journal: journal, Deadline: time.Minute}}
	o.lastStep()
	runOffice(t, o, func(t *testing.T) {
		o.block("a")
		o.begin("a")
		o.until("the call has begun", soon, func() bool { return len(o.called()) == 1 })
		o.answerWith(nil)
		journal.down.Store(true)
		o.node.Restart()

		late := time.Now().Add(2 * time.Minute)
		o.until("the deadline has passed", 3*time.Minute, func() bool { return time.Now().After(late) })
		require.Less(t, journal.failures.Load(), int64(300), "the saga pauses between its tries")
		journal.down.Store(false)
		o.awaitStatus(2*time.Minute, saga.Completed, "a")
		require.Len(t, o.called(), 2, "the interrupted call, and one success")
		o.awaitUse(soon, 0, 0)
	})
}

func TestInvalidLimitsAreRefused(t *testing.T) {
	for want, cfg := range map[string]saga.LimitConfig{
		"it limits nothing":       {},
		"none can be negative":    {Total: -1},
		"Starts is 2000000":       {Starts: 2_000_000},
		"a Period without Starts": {Total: 1, Period: time.Second},
	} {
		require.ErrorIs(t, cfg.Validate(), persistence.ErrInvalid)
		require.ErrorContains(t, cfg.Validate(), want)
	}
	synctest.Test(t, func(t *testing.T) {
		troupetest.Start(t, func(n *troupe.Node) error {
			limit, err := troupe.Limit(n, "provider", saga.LimitConfig{Total: 1})
			for _, name := range []string{"provider", "", "a/b", strings.Repeat("x", 33)} {
				_, err := troupe.Limit(n, name, saga.LimitConfig{Total: 1})
				require.ErrorContains(t, err, fmt.Sprintf("limit %q", name))
			}
			do := func(context.Context, saga.Call, *job) error { return nil }
			sleep := saga.Sleep[job]("sleep", time.Second)
			sleep.Limit = limit
			for want, step := range map[string]saga.Step[job]{
				"a step that waits has no Limit": sleep,
				"its Limit is nil":               {Name: "call", Do: do, LimitKey: func(job) string { return "" }},
				"a LimitTimeout, but its Limit":  {Name: "call", Do: do, LimitTimeout: time.Second},
				"the LimitTimeout is -1s":        {Name: "call", Do: do, Limit: limit, LimitTimeout: -time.Second},
				"which this node lacks":          {Name: "call", Do: do, Limit: new(saga.Limit)},
			} {
				_, err := troupe.Saga(n, "job", []saga.Step[job]{step})
				require.ErrorContains(t, err, want)
			}
			final := saga.Step[job]{Name: "close", Do: do, Limit: limit, LimitTimeout: time.Second}
			_, refusal := troupe.Saga(n, "job", []saga.Step[job]{{Name: "call", Do: do}}, saga.Config[job]{Finally: final})
			require.ErrorContains(t, refusal, "Finally: it has no LimitTimeout")
			return err
		})
	})
}
