package limittest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

// Two saga types share two limits during the simulator's faults. Their calls fail, hang and are
// cancelled. The [referee] checks each call as it begins, and the audit checks the results.
func TestLimitsAndBranchesSurviveChaos(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 3, func(w *simtest.World) {
		const warmUp, chaos = 3 * time.Second, 25 * time.Second
		d := &desk{referee: newReferee(w), random: w.Rand("calls"), onNode: map[*troupe.Node]*program{}, cancelled: map[string]bool{}}
		d.limitTimeout = []time.Duration{0, 2 * time.Second, 6 * time.Second}[w.Rand("limit timeout").IntN(3)]
		var cfg troupetest.Config
		cfg.Settings.Sharding.Shards = 4
		d.service = troupetest.Simulate(w, d.setup, cfg)
		nodes := []*simtest.Node{d.service.Add("a"), d.service.Add("b"), d.service.Add("c")}
		w.Until("all nodes are up", time.Minute, w.AllUp(nodes...))

		w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")).WithFailover(w.Rand("failover")))
		done := w.Load(simtest.Load{Rate: 0.8, For: chaos}, d.operate)
		// A burst gives the limits several messages at once, which then share an append.
		burstsDone := w.Load(simtest.Load{Rate: []float64{0.02, 0.08}[w.Rand("bursts").IntN(2)], For: chaos}, d.burst)
		w.Run(warmUp)
		// The swarm's pauses rarely last until the process is replaced.
		if r := w.Rand("freeze"); r.IntN(4) == 0 {
			w.Pause(nodes[r.IntN(len(nodes))], 20*time.Second)
		}
		w.Chaos(chaos)
		w.Until("the clients have finished", time.Minute, done)
		w.Until("the bursts have finished", time.Minute, burstsDone)
		w.Until("all nodes are up again", 3*time.Minute, w.AllUp(nodes...))
		d.requireSharing()
		d.healed = w.Elapsed()
		d.audit()
		w.StaysBusy() // the couriers poll
	})
}

// The limit "model" has the bounds total and perKey, and the limit "mail" has the other two.
const (
	total, perKey  = 3, 2
	starts, period = 3, 3 * time.Second
)

const (
	orderDeadline = 20 * time.Second
	reviewRounds  = 2
)

// matter is the state of both saga types.
type matter struct {
	Tenant string
	// Refused is the suffix of the key of the call that fails permanently. It is empty if none does.
	Refused string
	// Log lists the keys of the successful actions, and the receipts of the successful branches.
	Log    []string
	Rounds int
}

// desk is the simulated service.
type desk struct {
	*referee
	service   *troupetest.Simulation
	random    *rand.Rand
	onNode    map[*troupe.Node]*program
	cancelled map[string]bool // the sagas that a client has tried to cancel, by id
	receipts  int
	bursts    int
	// limitTimeout is the LimitTimeout of all steps with a limit, or 0 if they have none.
	limitTimeout time.Duration
}

// program is the service in one process.
type program struct {
	*desk
	process
	node        *troupe.Node
	model, mail *saga.Limit
	sagas       map[string]*saga.Sagas[matter] // by type
}

// setup starts two saga types. An order is linear, has a deadline, and ends with a step that can't
// be undone. A review has a loop and a final action, and is deleted soon after its end.
func (d *desk) setup(n *troupe.Node) error {
	p := &program{desk: d, process: d.register(n), node: n}
	d.onNode[n] = p
	p.model = troupe.Must(troupe.Limit(n, "model", saga.LimitConfig{Total: total, PerKey: perKey}))
	p.mail = troupe.Must(troupe.Limit(n, "mail", saga.LimitConfig{Starts: starts, Period: period}))

	notify := p.action("notify", p.mail)
	notify.Compensate, notify.Timeout = nil, orderDeadline
	orders, errOrders := troupe.Saga(n, "order", []saga.Step[matter]{p.action("reserve", p.model), p.all("enrich", nil), notify},
		saga.Config[matter]{Deadline: orderDeadline})

	draft := p.all("draft", p.model)
	draft.Choose = func(m matter) string {
		if m.Rounds < reviewRounds {
			return "draft"
		}
		return saga.End
	}
	final := p.action("close", p.model)
	final.Compensate, final.LimitTimeout = nil, 0
	final.Do = func(ctx context.Context, call saga.Call, m *matter) error {
		d.records[call.ID].final = &result{call.Outcome, call.Cause, *m}
		return p.call(ctx, call, p.model, *m)
	}
	reviews, errReviews := troupe.Saga(n, "review", []saga.Step[matter]{p.action("invite", p.mail), draft},
		saga.Config[matter]{Finally: final, KeepFor: time.Second})
	p.sagas = map[string]*saga.Sagas[matter]{"order": orders, "review": reviews}
	return errors.Join(errOrders, errReviews)
}

func (p *program) action(name string, limit *saga.Limit) saga.Step[matter] {
	return p.complete(limit, saga.Step[matter]{Name: name, Do: func(ctx context.Context, call saga.Call, m *matter) error {
		m.Log = append(m.Log, call.Key)
		return p.call(ctx, call, limit, *m)
	}})
}

// branches are the names of the branches of each parallel step. They aren't sorted, so that the
// order of the list differs from that of Call.Succeeded.
var branches = []string{"z", "x", "y"}

// all returns a parallel step. Each call of a branch returns a different receipt, so the state
// shows which call was stored.
func (p *program) all(name string, limit *saga.Limit) saga.Step[matter] {
	var list []saga.BranchOf[matter]
	for i, branch := range branches {
		do := func(ctx context.Context, call saga.Call, m matter) (string, error) {
			p.receipts++
			receipt := fmt.Sprint(call.Key, "#", p.receipts)
			return receipt, p.call(ctx, call, limit, m)
		}
		list = append(list, saga.Branch(branch, do, func(m *matter, receipt string) {
			m.Log = append(m.Log, receipt)
			if i == 0 {
				m.Rounds++
			}
		}))
	}
	return p.complete(limit, saga.All(name, list...))
}

// complete sets the fields that all steps share. The attempts suffice for any seed, so only a
// permanent error, a cancellation, a deadline or a LimitTimeout may abort a saga.
func (p *program) complete(limit *saga.Limit, s saga.Step[matter]) saga.Step[matter] {
	s.Timeout, s.Retry.Attempts, s.Retry.Backoff.Max = 2*time.Second, 100, 2*time.Second
	s.Compensate = func(ctx context.Context, call saga.Call, m *matter) error { return p.call(ctx, call, limit, *m) }
	if limit != nil {
		s.Limit, s.LimitTimeout, s.LimitKey = limit, p.limitTimeout, func(m matter) string { return m.Tenant }
	}
	return s
}

var errRefused = errors.New("the provider refuses")

// call simulates a request to a provider.
func (p *program) call(ctx context.Context, call saga.Call, limit *saga.Limit, m matter) error {
	c := &providerCall{Call: call, process: p.process, state: m}
	if limit != nil {
		c.limit = limit.Name()
	}
	p.begin(c)
	took, luck := time.Duration(p.random.Int64N(int64(time.Second))), p.random.IntN(30)
	// The last step of an order hangs more often, so that deadlines and crashes interrupt it.
	if luck == 0 || luck > 20 && strings.HasSuffix(call.Key, "/notify") {
		took += time.Hour
	}
	err := await.Sleep(ctx, p.node.System(), took)
	if err != nil {
		// A call that returned at once would hide a permit or a compensation that doesn't wait for it.
		_ = await.Sleep(context.Background(), p.node.System(), took%(500*time.Millisecond))
	}
	switch {
	case err != nil && luck%2 == 0: // the other half of the cancelled calls receive their answer anyway
	case m.Refused != "" && strings.HasSuffix(call.Key, m.Refused):
		err = saga.Permanent(errRefused)
	case luck < 4:
		err = errors.New("the provider is busy")
	default:
		err = nil
	}
	p.end(c, err)
	return err
}

func typeOf(id string) string { return strings.TrimRight(id, "0123456789") }

// on calls f on some node. The errors of Begin and Cancel don't matter, because the referee sees in
// the journal which sagas exist.
func (d *desk) on(c *simtest.Client, what string, f func(ctx context.Context, p *program) error) error {
	_, err := simtest.Call(c, what, func(ctx context.Context, node *simtest.Node, _ string) (struct{}, error) {
		n := d.service.Node(node)
		if n == nil {
			return struct{}{}, simtest.ErrRefused
		}
		return struct{}{}, f(ctx, d.onNode[n])
	})
	return err
}

// operate begins a saga, and sometimes cancels it. Half of the sagas belong to one tenant.
func (d *desk) operate(c *simtest.Client) {
	r := c.Rand()
	pick := func(options ...string) string { return options[r.IntN(len(options))] }
	id, m := fmt.Sprint(pick("order", "review"), c.Number()), matter{Tenant: pick("big", "big", "small", "tiny")}
	if r.IntN(4) == 0 {
		m.Refused = pick("/enrich.x", "/notify")
		if typeOf(id) == "review" {
			m.Refused = pick("/draft.y", "/draft:2.z")
		}
	}
	c.Attempts = 2
	_ = d.on(c, "begin "+id, func(ctx context.Context, p *program) error { return p.sagas[typeOf(id)].Begin(ctx, id, m) })
	if r.IntN(4) == 0 {
		c.Sleep(time.Duration(r.Int64N(int64(8 * time.Second))))
		d.cancelled[id] = true
		_ = d.on(c, "cancel "+id, func(ctx context.Context, p *program) error { return p.sagas[typeOf(id)].Cancel(ctx, id, "no need") })
	}
}

// requireSharing sends further bursts until messages have shared an append of a limit. Few seeds need
// any.
func (d *desk) requireSharing() {
	for tries := 0; d.cases[sharedAppend] == 0; tries++ {
		require.Less(d.w.T(), tries, 20, "the limits store each message in its own append")
		d.burst(d.w.Client())
		d.w.Run(3 * time.Second)
	}
}

// burst begins several sagas of one type on one node, at the same moment.
func (d *desk) burst(c *simtest.Client) {
	d.bursts++
	r, first := c.Rand(), 1000*d.bursts // the numbers of other sagas are below 1000
	sagaType := []string{"order", "review"}[r.IntN(2)]
	c.Attempts = 1
	_ = d.on(c, "begin a burst", func(_ context.Context, p *program) error {
		for i := range 3 + r.IntN(2) {
			id, m := fmt.Sprint(sagaType, first+i), matter{Tenant: []string{"big", "small"}[i%2]}
			p.machine.Go(func() { _ = p.sagas[sagaType].Begin(context.Background(), id, m) })
		}
		return nil
	})
}

// audit waits until all sagas have finished and all permits are free, and checks each saga's result.
func (d *desk) audit() {
	t, c := d.w.T(), d.w.Client()
	c.Attempts = 1
	d.w.Run(5 * time.Second) // let late requests arrive
	for i := 0; i < len(d.ids); i++ {
		d.checkResult(d.ids[i], d.awaitResult(c, d.ids[i]))
	}
	require.Empty(t, d.unreleased, "each saga must release its tickets itself, or its permits stay unused until a grant is repeated")
	d.poll(c, "all permits are free", 45*time.Second, func(ctx context.Context, p *program) error {
		for _, l := range []*saga.Limit{p.model, p.mail} {
			if s, err := l.Status(ctx); err != nil || s.InUse > 0 || s.Waiting > 0 {
				return fmt.Errorf("the limit %s has the status %+v, and the error %v", l.Name(), s, err)
			}
		}
		return nil
	})
	d.w.Until("the limits have stored all messages", 45*time.Second, d.allDelivered)
	d.reportCases()
}

// poll calls missing on some node once a second, until it returns nil.
func (d *desk) poll(c *simtest.Client, what string, within time.Duration, missing func(ctx context.Context, p *program) error) {
	for end := d.w.Elapsed() + within; ; d.w.Run(time.Second) {
		err := d.on(c, what, missing)
		if err == nil {
			return
		}
		require.Less(d.w.T(), d.w.Elapsed(), end, "not within %v: %s: %v", within, what, err)
	}
}

// awaitResult waits until an order has finished, or a review has been deleted. It retries an order
// that is parked at its last step.
func (d *desk) awaitResult(c *simtest.Client, id string) (r result) {
	d.poll(c, id+" has finished", 3*time.Minute, func(ctx context.Context, p *program) error {
		sagas := p.sagas[typeOf(id)]
		info, err := sagas.Inspect(ctx, id)
		switch final := d.records[id].final; {
		case errors.Is(err, saga.ErrNotFound) && final != nil:
			r = *final
			return nil
		case err != nil:
			return err
		case info.InDoubt:
			d.cases["an order is parked at its last step"]++
			return errors.Join(errors.New(info.Error), sagas.Retry(ctx, id))
		case typeOf(id) == "review" || info.Status != saga.Completed && info.Status != saga.Compensated:
			return fmt.Errorf("%+v", info.Info)
		}
		r.cause = info.Cause
		r.state, r.status, err = sagas.Get(ctx, id)
		if strings.Contains(r.cause, saga.ErrDeadline.Error()) {
			require.False(d.w.T(), info.Updated.Add(2*d.w.Swarm().SkewMax).Before(info.Deadline), "%s has ended before its deadline", id)
		}
		return err
	})
	return r
}

func (d *desk) checkResult(id string, r result) {
	t, s, prefix := d.w.T(), d.records[id], typeOf(id)+"/"+id+"/"
	if r.status == saga.Completed {
		want := slices.Concat([]string{prefix + "invite"}, d.storedReceipts(prefix+"draft"), d.storedReceipts(prefix+"draft:2"))
		length := 1 + reviewRounds*len(branches)
		if typeOf(id) == "order" {
			want, length = slices.Concat([]string{prefix + "reserve"}, d.storedReceipts(prefix+"enrich"), []string{prefix + "notify"}), 2+len(branches)
		}
		require.Len(t, want, length, "%s has completed without the results of all branches", id)
		require.Equal(t, want, r.state.Log, "the final state of %s", id)
		require.Empty(t, r.state.Refused, "%s has completed despite a permanent error", id)
		require.Empty(t, s.compensated, "%s has completed, but has run compensations", id)
		d.cases["a saga completes"]++
		return
	}
	require.False(t, s.notified, "%s is compensated, although its last step may have had an effect: %s", id, r.cause)
	switch {
	case strings.Contains(r.cause, errRefused.Error()) && r.state.Refused != "":
		d.cases["a permanent error aborts a saga"]++
	case strings.Contains(r.cause, saga.ErrCancelled.Error()) && d.cancelled[id]:
		d.cases["a cancellation aborts a saga"]++
	case strings.Contains(r.cause, saga.ErrDeadline.Error()) && typeOf(id) == "order":
		d.cases["a deadline aborts a saga"]++
	case strings.Contains(r.cause, "LimitTimeout") && d.limitTimeout > 0:
		d.cases["a LimitTimeout aborts a saga"]++
	default:
		d.w.Failf("%s is %s without a reason: %s", id, r.status, r.cause)
	}
	for _, key := range s.effects {
		require.True(t, s.compensated[key], "%s may have had an effect, but wasn't compensated", key)
	}
}
