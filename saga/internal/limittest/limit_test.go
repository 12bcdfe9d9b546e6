package limittest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/internal/messaging/outbox"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// job is the state of a saga that calls a provider for a tenant.
type job struct{ Tenant string }

// office is a service of one node whose sagas call a provider under the limit "provider". A test
// changes its fields and restarts the node to deploy another release.
type office struct {
	t    *testing.T
	node *troupetest.Node
	// cfg has no effect if undeclared is set. If unused is set, the limit exists but no step has it.
	cfg                saga.LimitConfig
	undeclared, unused bool
	sagaCfg            saga.Config[job]
	edit               func(call *saga.Step[job])
	before             []saga.Step[job]   // the steps that precede the call
	also               func(*troupe.Node) // starts further components
	limit              *saga.Limit
	jobs               *saga.Sagas[job]

	mu      sync.Mutex
	answer  func(ctx context.Context, call saga.Call) error // nil: succeed after a second
	calls   []string                                        // keys without the saga type, in the order of their start
	starts  []time.Time
	running map[string]int // by tenant, and under "all"
	peak    map[string]int
}

func runOffice(t *testing.T, o *office, test func(t *testing.T)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o.t, o.running, o.peak = t, map[string]int{}, map[string]int{}
		o.node = troupetest.Start(t, o.setup)
		test(t)
	})
}

func (o *office) setup(n *troupe.Node) (err error) {
	call := saga.Step[job]{Name: "call", Do: o.call, Compensate: o.call, Timeout: time.Hour}
	if o.also != nil {
		o.also(n)
	}
	if !o.undeclared {
		if o.limit, err = troupe.Limit(n, "provider", o.cfg); err != nil {
			return err
		}
	}
	if !o.undeclared && !o.unused {
		call.Limit, call.LimitKey = o.limit, func(j job) string { return j.Tenant }
	}
	if o.edit != nil {
		o.edit(&call)
	}
	o.jobs, err = troupe.Saga(n, "job", append(o.before, call), o.sagaCfg)
	return err
}

func (o *office) call(ctx context.Context, call saga.Call, j *job) error {
	count := func(change int) {
		for _, name := range []string{"all", j.Tenant} {
			o.running[name] += change
			o.peak[name] = max(o.peak[name], o.running[name])
		}
	}
	o.mu.Lock()
	count(1)
	o.calls, o.starts = append(o.calls, strings.TrimPrefix(call.Key, "job/")), append(o.starts, time.Now())
	answer := o.answer
	o.mu.Unlock()
	defer func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		count(-1)
	}()
	if answer != nil {
		return answer(ctx, call)
	}
	return pause(ctx, time.Second)
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (o *office) answerWith(answer func(ctx context.Context, call saga.Call) error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.answer = answer
}

// block makes the actions of the named sagas run until they are cancelled or the node stops.
func (o *office) block(ids ...string) {
	o.answerWith(func(ctx context.Context, call saga.Call) error {
		if slices.Contains(ids, call.ID) && call.Key == call.ActionKey {
			return pause(ctx, 24*time.Hour)
		}
		return pause(ctx, time.Second)
	})
}

func (o *office) called() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.calls)
}

func (o *office) until(what string, within time.Duration, holds func() bool) {
	o.t.Helper()
	require.Eventually(o.t, holds, within, 100*time.Millisecond, what)
}

// begin begins a saga for each id, whose first letter is its tenant.
func (o *office) begin(ids ...string) {
	for _, id := range ids {
		require.NoError(o.t, o.jobs.Begin(o.t.Context(), id, job{Tenant: id[:1]}))
	}
	synctest.Wait()
}

func (o *office) info(id string) saga.Details {
	d, err := o.jobs.Inspect(o.t.Context(), id)
	require.NoError(o.t, err)
	return d
}

func (o *office) awaitStatus(within time.Duration, want saga.Status, ids ...string) {
	o.t.Helper()
	o.until(fmt.Sprint(ids, " are ", want), within, func() bool {
		return !slices.ContainsFunc(ids, func(id string) bool { return o.info(id).Status != want })
	})
}

func (o *office) awaitUse(within time.Duration, inUse, waiting int) {
	o.t.Helper()
	o.until(fmt.Sprint(inUse, " permits are in use, and ", waiting, " sagas wait"), within, func() bool {
		s, err := o.limit.Status(o.t.Context())
		return err == nil && s.InUse == inUse && s.Waiting == waiting
	})
}

// soon is too short for a repeated grant or for a saga's own check to help.
const soon = 30 * time.Second

func numbered(tenant string, count int) (ids []string) {
	for i := range count {
		ids = append(ids, fmt.Sprint(tenant, i))
	}
	return ids
}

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

func TestAChangedLimitAppliesWithoutAnyMessage(t *testing.T) {
	o := &office{cfg: saga.LimitConfig{Total: 4, PerKey: 1}}
	runOffice(t, o, func(t *testing.T) {
		ids := numbered("a", 6)
		o.block(ids...)
		o.begin(ids...)
		o.awaitUse(soon, 1, 5)

		o.cfg.PerKey = 3
		o.node.Restart()
		o.until("three calls run", soon, func() bool {
			o.mu.Lock()
			defer o.mu.Unlock()
			return o.running["all"] == 3
		})

		o.cfg = saga.LimitConfig{Total: 1}
		o.answerWith(nil)
		o.node.Restart()
		o.awaitStatus(soon, saga.Completed, ids...)
		last := o.starts[len(o.starts)-3:]
		require.GreaterOrEqual(t, last[2].Sub(last[0]), 2*time.Second, "the remaining calls have run one by one")
	})
}

func TestNoPermitIsLostWhenAReleaseRemovesTheLimit(t *testing.T) {
	for name, remove := range map[string]func(*office){
		"from the step":    func(o *office) { o.unused = true },
		"from the program": func(o *office) { o.undeclared = true },
	} {
		t.Run(name, func(t *testing.T) {
			o := &office{cfg: saga.LimitConfig{Total: 2}}
			runOffice(t, o, func(t *testing.T) {
				ids := numbered("a", 6)
				o.block(ids...)
				o.begin(ids...)
				o.awaitUse(soon, 2, 4)

				remove(o)
				o.answerWith(nil)
				o.node.Restart()
				o.awaitStatus(time.Minute+soon, saga.Completed, ids...)
				for _, id := range ids[:3] { // a deleted saga must refuse its grant too
					require.NoError(t, o.jobs.Delete(t.Context(), id))
				}

				o.unused, o.undeclared = false, false
				o.node.Restart()
				o.awaitUse(time.Minute+soon, 0, 0)
				require.Len(t, o.called(), 8, "two interrupted calls, and one for each saga")
			})
		})
	}
}

func TestATicketFollowsItsStepToAnotherLimit(t *testing.T) {
	o := &office{cfg: saga.LimitConfig{Total: 1}}
	runOffice(t, o, func(t *testing.T) {
		ids := numbered("a", 3)
		o.block(ids...)
		o.begin(ids...)
		o.awaitUse(soon, 1, 2)

		var other *saga.Limit
		o.also = func(n *troupe.Node) { other = troupe.Must(troupe.Limit(n, "other", saga.LimitConfig{Total: 2})) }
		o.edit = func(call *saga.Step[job]) { call.Limit = other }
		o.node.Restart()
		o.awaitUse(soon, 0, 0)
		o.limit = other
		o.awaitUse(soon, 2, 1)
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

func TestARefusedRequestForAPermitIsRepeatedAfterAPause(t *testing.T) {
	journal := &unreadyJournal{Memory: persistence.NewMemory()}
	o := &office{cfg: saga.LimitConfig{Total: 1}, sagaCfg: saga.Config[job]{Journal: journal}}
	o.before = []saga.Step[job]{{Name: "prepare", Do: func(context.Context, saga.Call, *job) error { return nil }}}
	runOffice(t, o, func(t *testing.T) {
		journal.down.Store(true)
		o.begin("a")
		o.until("the saga has tried three times", soon, func() bool { return journal.failures.Load() >= 3 })
		require.Less(t, journal.failures.Load(), int64(10))

		journal.down.Store(false)
		o.awaitStatus(soon, saga.Completed, "a")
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
				"which this node lacks":          {Name: "call", Do: do, Limit: new(saga.Limit)},
			} {
				_, err := troupe.Saga(n, "job", []saga.Step[job]{step})
				require.ErrorContains(t, err, want)
			}
			return err
		})
	})
}
