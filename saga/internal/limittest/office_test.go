package limittest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit"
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
	logs               *testkit.Logs

	mu      sync.Mutex
	answer  func(ctx context.Context, call saga.Call) error // if nil, each call succeeds after a second
	calls   []string                                        // keys without the saga type, in the order of their start
	starts  []time.Time
	running map[string]int // by tenant, and under "all"
	peak    map[string]int
}

func runOffice(t *testing.T, o *office, test func(t *testing.T)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o.t, o.running, o.peak = t, map[string]int{}, map[string]int{}
		o.logs = testkit.NewLogs(t)
		var cfg troupetest.Config
		cfg.Settings.System.Logger = o.logs.Logger().Level(zerolog.InfoLevel)
		o.node = troupetest.Start(t, o.setup, cfg)
		test(t)
	})
}

func (o *office) setup(n *troupe.Node) (err error) {
	call := saga.Step[job]{Name: "call", Do: o.call, Compensate: o.call, Timeout: time.Hour}
	if !o.undeclared {
		if o.limit, err = troupe.Limit(n, "provider", o.cfg); err != nil {
			return err
		}
	}
	if o.also != nil {
		o.also(n)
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

// lastStep makes the call the saga's last step, without a compensation. The step before it has one.
func (o *office) lastStep() {
	nothing := func(context.Context, saga.Call, *job) error { return nil }
	o.before = []saga.Step[job]{{Name: "pay", Do: nothing, Compensate: nothing}}
	o.edit = func(call *saga.Step[job]) { call.Compensate = nil }
}
