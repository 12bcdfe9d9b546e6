package limittest

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/sagas/permit"
	"github.com/troupe-go/troupe/internal/testing/appends"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// referee watches the calls of the chaos scenario and the writes to its journal. It fails the seed
// as soon as a call breaks a guarantee of limits or branches.
type referee struct {
	w     *simtest.World
	codec *actor.System // any node's system, whose registry decodes the journal

	records    map[string]*record // by id
	ids        []string           // the keys of records, oldest first
	open       []*providerCall
	mailStarts []time.Duration
	stored     map[string]string      // the receipts in the journal, by the key of their branch
	unreleased map[permit.Ticket]bool // the tickets for which a saga has stored a request, but no release
	granted    map[permit.Ticket]bool
	// undelivered holds the messages that a saga has stored and its limit hasn't, oldest first.
	undelivered map[route][]limitMessage
	healed      time.Duration // when the cluster was complete again after the faults; 0 until then
	cases       map[string]int
}

// record holds the referee's observations of one saga, against which it checks the saga's later
// calls and its outcome.
type record struct {
	// host identifies the process that most recently claimed or wrote the saga's journal.
	host uint64
	// effects lists the keys of the actions that may have had an effect. If the saga fails, it must
	// compensate each of them.
	effects []string
	// compensated contains the key of each action whose compensation has begun. The value is true
	// once the compensation has succeeded.
	compensated map[string]bool
	// notified is set if the saga is an order, and a call of its last step may have had an effect.
	notified bool
	// final holds the outcome, cause and state that the final action of a review has received. It is
	// nil until that action has run.
	final *result
}

type result struct {
	status saga.Status
	cause  string
	state  matter
}

type process struct {
	machine *simtest.Node
	uid     uint64
}

type providerCall struct {
	saga.Call
	process
	limit string
	state matter
}

func newReferee(w *simtest.World) *referee {
	r := &referee{
		w: w, records: map[string]*record{}, stored: map[string]string{}, cases: map[string]int{},
		unreleased: map[permit.Ticket]bool{}, granted: map[permit.Ticket]bool{}, undelivered: map[route][]limitMessage{},
	}
	w.OnAppend(r.appended)
	return r
}

// register returns the simulated process that runs n.
func (r *referee) register(n *troupe.Node) process {
	r.codec = n.System()
	nodes := r.w.Nodes()
	machine := nodes[slices.IndexFunc(nodes, func(m *simtest.Node) bool { return m.Addr() == n.Cluster().Self().Addr })]
	return process{machine, machine.UID()}
}

// counts reports whether the guarantees apply to the call c. There are exactly two exceptions:
//
//   - The call's process has exited or crashed.
//   - The process was replaced: another process has since claimed the call's saga in the journal,
//     and some other node no longer lists the call's process as a member, or lists it as Down.
//
// A pause or a partition alone therefore excuses nothing, and neither does an orderly move.
func (r *referee) counts(c *providerCall) bool {
	if c.machine.UID() != c.uid {
		return false
	}
	if r.records[c.ID].host == c.uid {
		return true
	}
	for _, other := range r.w.Nodes() {
		view, ok := r.w.Members().View(other)
		listed := slices.ContainsFunc(view.Members(), func(m membership.Member) bool { return m.UID == c.uid && m.Status != membership.Down })
		if ok && other != c.machine && len(view.Members()) > 0 && !listed {
			r.cases["a replaced process has a call"]++
			return false
		}
	}
	return true
}

// begin checks a call that is about to begin.
func (r *referee) begin(c *providerCall) {
	r.w.Note("%s begins on %v", c.Key, c.machine)
	if !r.counts(c) {
		return
	}
	r.open = append(slices.DeleteFunc(r.open, func(open *providerCall) bool { return !r.counts(open) }), c)
	switch c.limit {
	case "model":
		r.checkOpenCalls(c)
	case "mail":
		r.checkStarts(c)
	}
	s := r.records[c.ID]
	_, undone := s.compensated[c.ActionKey]
	switch {
	case strings.HasSuffix(c.Key, ":compensate"):
		r.checkCompensation(c)
		if !undone {
			s.compensated[c.ActionKey] = false
		}
	case undone:
		r.w.Failf("%s begins after the compensation of its step", c.Key)
	case r.stored[c.Key] != "":
		r.w.Failf("%s runs again, although its result is stored", c.Key)
	case strings.HasSuffix(c.Key, "/notify"):
		s.notified = c.state.Refused == ""
	case c.Outcome == "":
		s.effects = append(s.effects, c.ActionKey)
	}
}

// end records the result of a call.
func (r *referee) end(c *providerCall, err error) {
	r.w.Note("%s ends on %v: %v", c.Key, c.machine, err)
	r.open = slices.DeleteFunc(r.open, func(open *providerCall) bool { return open == c })
	if err == nil && r.counts(c) && strings.HasSuffix(c.Key, ":compensate") {
		r.records[c.ID].compensated[c.ActionKey] = true
	}
}

// checkOpenCalls checks the limit "model". The branches of one attempt share a permit, so the calls
// of one saga in one process count once.
func (r *referee) checkOpenCalls(c *providerCall) {
	var all, ofTenant []string
	for _, open := range r.open {
		if attempt := open.ID + " on " + open.machine.Name(); open.limit == c.limit && !slices.Contains(all, attempt) {
			all = append(all, attempt)
			if open.state.Tenant == c.state.Tenant {
				ofTenant = append(ofTenant, attempt)
			}
		}
	}
	switch {
	case len(all) > total:
		r.w.Failf("more than %d attempts run at once: %v", total, all)
	case len(ofTenant) > perKey:
		r.w.Failf("more than %d attempts of one tenant run at once: %v", perKey, ofTenant)
	case len(all) == total:
		r.cases["Total is reached"]++
	case len(ofTenant) == perKey:
		r.cases["PerKey is reached"]++
	}
}

// checkStarts checks the limit "mail". If the limit moves to a node whose clock is ahead, one period
// is shorter by the difference between the clocks.
func (r *referee) checkStarts(c *providerCall) {
	now := r.w.Elapsed()
	r.mailStarts = append(r.mailStarts, now)
	if len(r.mailStarts) <= starts {
		return
	}
	switch span := now - r.mailStarts[len(r.mailStarts)-1-starts]; {
	case span < period-2*r.w.Swarm().SkewMax:
		r.w.Failf("with %s, %d attempts have begun within %v", c.Key, starts+1, span)
	case span < period+time.Second:
		r.cases["Starts is reached"]++
	}
}

// checkCompensation checks that the step's calls have returned, and that the compensation receives
// exactly the stored results of its branches.
func (r *referee) checkCompensation(c *providerCall) {
	for _, open := range r.open {
		if open.ActionKey == c.ActionKey && open.Key != c.Key {
			r.w.Failf("%s begins on %v while %s is open on %v", c.Key, c.machine, open.Key, open.machine)
		}
	}
	succeeded := slices.DeleteFunc(slices.Sorted(slices.Values(branches)), func(b string) bool { return r.stored[c.BranchKey(b)] == "" })
	require.Equal(r.w.T(), strings.Join(succeeded, ","), string(c.Succeeded), "the branches that %s is told about", c.Key)
	applied := slices.DeleteFunc(slices.Clone(c.state.Log), func(entry string) bool { return !strings.HasPrefix(entry, c.BranchKey("")) })
	require.Equal(r.w.T(), strings.Join(r.storedReceipts(c.ActionKey), " "), strings.Join(applied, " "), "the results in the state of %s", c.Key)
	if len(succeeded) > 0 && len(succeeded) < len(branches) {
		r.cases["a step is compensated after some of its branches"]++
	}
}

// storedReceipts returns the stored results of the step with the given key, in the order of its
// branches.
func (r *referee) storedReceipts(actionKey string) (receipts []string) {
	for _, b := range branches {
		if receipt := r.stored[actionKey+"."+b]; receipt != "" {
			receipts = append(receipts, receipt)
		}
	}
	return receipts
}

// appended observes a write to the journal at the moment at which it takes effect.
func (r *referee) appended(a simtest.Appended) {
	from := outbox.AddressOf(a.ID)
	isSaga := from.Type == "saga-order" || from.Type == "saga-review"
	if !isSaga && from.ID != permit.EntityID {
		return
	}
	if isSaga && r.records[from.ID] == nil && len(a.Events) > 0 {
		r.records[from.ID], r.ids = &record{compensated: map[string]bool{}}, append(r.ids, from.ID)
	}
	if s := r.records[from.ID]; s != nil {
		s.host = a.UID
	}
	if !isSaga && len(a.Events) > 0 {
		r.cases[sharedAppend] += appends.Commands(a.Events) - 1
	}
	for _, e := range a.Events {
		switch {
		case slices.Contains(e.Tags, outbox.Tag):
			r.sawMessage(from, e)
		case e.Name == "troupe.saga.Event.v1":
			r.sawSagaEvent(e)
		case e.Name == "troupe.limit.Event.v1":
			event := r.decode(e.Name, e.Payload).(permit.Event)
			r.sawLimitEvent(event)
			r.sawDelivery(from, event)
		}
	}
}

func (r *referee) decode(name string, payload []byte) any {
	value, err := r.codec.Registry().Decode(r.codec.Scope(), name, payload)
	require.NoError(r.w.T(), err)
	return value
}

// sawSagaEvent records the result of a branch. The event's type isn't exported, but its fields are.
func (r *referee) sawSagaEvent(e persistence.Event) {
	var event struct{ Branch *struct{ Result []byte } }
	fields, err := json.Marshal(r.decode(e.Name, e.Payload))
	require.NoError(r.w.T(), errors.Join(err, json.Unmarshal(fields, &event)))
	if event.Branch == nil {
		return
	}
	var receipt string
	require.NoError(r.w.T(), json.Unmarshal(event.Branch.Result, &receipt))
	key, _, _ := strings.Cut(receipt, "#")
	require.Empty(r.w.T(), r.stored[key], "a second result of %s is stored", key)
	r.stored[key] = receipt
}

// sawMessage pairs the requests that sagas store with their releases, and notes the event that the
// limit must store for each message.
func (r *referee) sawMessage(from outbox.Address, e persistence.Event) {
	m, err := outbox.DecodeMessage(e.Payload)
	require.NoError(r.w.T(), err)
	if m.Purpose != outbox.Sent {
		r.cases["a saga refuses a grant"]++
		r.expect(route{from, m.To}, limitMessage{kind: "released"})
		return
	}
	switch command := r.decode(m.Command.Name, m.Command.Payload).(type) {
	case permit.Request:
		r.unreleased[command.Ticket] = true
		r.expect(route{from, m.To}, limitMessage{"requested", command.Ticket})
	case permit.Started:
		r.expect(route{from, m.To}, limitMessage{"started", command.Ticket})
	case permit.Release:
		delete(r.unreleased, command.Ticket)
		r.expect(route{from, m.To}, limitMessage{"released", command.Ticket})
	}
}

// sawLimitEvent notices a permit that is held until the limit repeats its grant. Faults can delay an
// attempt for that long, but afterwards a repetition would hide a lost grant or release.
func (r *referee) sawLimitEvent(e permit.Event) {
	if e.Kind != "granted" {
		return
	}
	if calm := r.w.Elapsed() - r.healed; r.granted[e.Ticket] && r.healed > 0 && calm > 45*time.Second {
		r.w.Failf("%s has held a permit for a minute, until %v after the end of the faults", e.Ticket.ID, calm)
	}
	r.granted[e.Ticket] = true
}

// reportCases makes a run of many seeds fail if the scenario no longer reaches one of its cases.
func (r *referee) reportCases() {
	counts := map[string]int{
		"Total is reached": 0, "PerKey is reached": 0, "Starts is reached": 0, "a replaced process has a call": 0,
		"a saga refuses a grant": 0, "a step is compensated after some of its branches": 0, "a saga completes": 0,
		"a permanent error aborts a saga": 0, "a cancellation aborts a saga": 0, "a deadline aborts a saga": 0,
		"a LimitTimeout aborts a saga": 0, "an order is parked at its last step": 0, sharedAppend: 0,
	}
	maps.Copy(counts, r.cases)
	for what, times := range counts {
		r.w.Sometimes(what, times)
	}
}
