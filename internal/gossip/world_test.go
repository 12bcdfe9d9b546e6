package gossip

import (
	"container/heap"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
)

// world is a network of membership cores in virtual time. All messages are encoded and decoded, and
// their delays are drawn from the seed.
type world struct {
	deaf    string // address of a node that answers heartbeats, but gets no messages
	t       testing.TB
	seed    uint64
	rand    *rand.Rand
	now     time.Time
	reg     *codec.Registry
	nodes   map[string]*simNode // by address; the current incarnation
	queue   eventHeap
	formed  map[int64]bool // stamps of all clusters so far
	pushes  int
	cuts    map[[2]string]bool // from, to
	delay   time.Duration      // largest delay of a message
	lost    int                // percentage of lost messages
	config  func(*membership.Config)
	zone    func(addr string) (zone string, contacts []string) // nil: there are no zones
	sent    map[string]int
	bytes   map[membership.Node]int                      // sent by each node
	large   bool                                         // views aren't checked, because that is too expensive for a thousand nodes
	behind  int                                          // index of the node that the methods have and seen check first
	removed map[membership.Node]map[membership.Node]bool // by observer: the members that it saw removed
	status  map[[2]membership.Node]membership.Status
	upOf    map[membership.Node]uint64
	owners  map[upKey]membership.Node
}

// upKey identifies an up-number within one cluster.
type upKey struct {
	created int64
	number  uint64
}

type simNode struct {
	core   *Core
	node   membership.Node
	alive  bool
	events []membership.Event
	said   []string // its warnings and log lines
	look   func()   // called when the node probes an address
	ended  *Shutdown
	silent map[membership.Node]time.Time // for each silent member, the time at which it fell silent
	zoned                                // what it knows of other zones
}

type event struct {
	at  time.Time
	seq int
	run func()
}

type eventHeap []event

func (h eventHeap) Len() int { return len(h) }
func (h eventHeap) Less(i, j int) bool {
	return h[i].at.Before(h[j].at) || h[i].at.Equal(h[j].at) && h[i].seq < h[j].seq
}
func (h eventHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *eventHeap) Push(x any)   { *h = append(*h, x.(event)) }
func (h *eventHeap) Pop() any {
	old := *h
	e := old[len(old)-1]
	*h = old[:len(old)-1]
	return e
}

func newWorld(t testing.TB, seed uint64) *world {
	w := &world{
		t: t, seed: seed, rand: rand.New(rand.NewPCG(seed, 1)), reg: codec.NewRegistry(),
		now: time.Unix(1_700_000_000, 0), formed: map[int64]bool{}, nodes: map[string]*simNode{}, cuts: map[[2]string]bool{},
		delay: 5 * time.Millisecond, sent: map[string]int{}, bytes: map[membership.Node]int{},
		removed: map[membership.Node]map[membership.Node]bool{}, status: map[[2]membership.Node]membership.Status{}, upOf: map[membership.Node]uint64{}, owners: map[upKey]membership.Node{},
	}
	require.NoError(t, Register(w.reg))
	require.NoError(t, RegisterZones(w.reg))
	w.after(observeEvery, w.observe)
	return w
}

const observeEvery = 250 * time.Millisecond

func addrOf(name string) string { return name + ":2551" }

func (w *world) after(d time.Duration, run func()) {
	w.pushes++
	heap.Push(&w.queue, event{w.now.Add(d), w.pushes, run})
}

// start begins a new incarnation of the named node, with the named seeds.
func (w *world) start(name string, seeds ...string) *simNode {
	w.t.Helper()
	cfg := membership.Config{
		Self: membership.Node{Addr: addrOf(name), UID: w.rand.Uint64() | 1}, Cluster: "test",
		Rand: rand.New(rand.NewPCG(w.seed, w.rand.Uint64())),
	}
	for _, s := range seeds {
		cfg.Seeds = append(cfg.Seeds, addrOf(s))
	}
	if w.config != nil {
		w.config(&cfg)
	}
	n := &simNode{node: cfg.Self, alive: true, silent: map[membership.Node]time.Time{}}
	if w.zone != nil {
		w.placeInZone(n, &cfg)
	}
	core, err := New(cfg)
	require.NoError(w.t, err)
	n.core = core
	w.nodes[cfg.Self.Addr] = n
	w.step(n, Start{})
	return n
}

// warned reports whether the node has logged a warning that contains these words.
func (n *simNode) warned(words string) bool {
	return slices.ContainsFunc(n.said, func(s string) bool { return strings.Contains(s, words) })
}

func (w *world) step(n *simNode, in Input) {
	if !n.alive {
		return
	}
	for _, e := range n.core.Step(w.now, in) {
		switch e := e.(type) {
		case Send:
			w.post(n, e)
		case Changed:
			if n.table != nil {
				n.table.SetView(w.now, e.View)
				w.stepZones(n, nil)
			}
			if !w.large {
				n.events = append(n.events, e.Events...)
				w.check(n, viewFrom(e.View))
			}
		case Look:
			w.look(n, e.Addr)
		case Warning:
			n.said = append(n.said, e.Text)
		case Note:
			n.said = append(n.said, e.Text)
		case ExitStarted:
			w.after(10*time.Millisecond, func() { w.step(n, ExitDone{}) })
		case Shutdown:
			n.ended = &e
			// Its process exits a little later, and keeps sending until then.
			w.after(50*time.Millisecond, func() { n.alive = false })
		}
	}
	if n.core.hash != 0 && w.pushes%16 == 0 { // members use digests to tell each other which state they have seen
		require.Equal(w.t, n.core.state.digest(), n.core.hash, "seed %d: %v has the digest of another value", w.seed, n.node)
	}
	if next := n.core.Next(); !next.IsZero() {
		w.tickAt(n, next)
	}
}

func (w *world) tickAt(n *simNode, at time.Time) {
	w.after(max(at.Sub(w.now), 0), func() {
		// Only the newest deadline counts; older ones have nothing left to do.
		if next := n.core.Next(); n.alive && !next.IsZero() && !next.After(w.now) {
			w.step(n, Tick{})
		}
	})
}

// noError is require.NoError for code that runs for every message. It doesn't walk the stack
// unless there is an error.
func (w *world) noError(err error) {
	if err != nil {
		w.t.Helper()
		require.NoError(w.t, err)
	}
}

func (w *world) post(from *simNode, e Send) {
	w.sent[fmt.Sprintf("%T", e.Message)]++
	typ, err := w.reg.Of(e.Message)
	w.noError(err)
	body, err := typ.Append(codec.Scope{}, nil, e.Message)
	w.noError(err)
	w.bytes[from.node] += envelopeSize(typ.Name()) + len(body)
	if w.rand.IntN(100) < w.lost {
		return
	}
	w.after(time.Duration(w.rand.Int64N(int64(w.delay))), func() {
		if w.deaf == e.To.Addr || w.cuts[[2]string{from.node.Addr, e.To.Addr}] {
			return
		}
		to, ok := w.nodes[e.To.Addr]
		if !ok || !to.alive {
			w.step(from, NoAnswer{Addr: e.To.Addr, Why: "refuses the connection", Refused: true})
			return
		}
		if e.To.UID != 0 && e.To != to.node {
			return
		}
		msg, err := typ.Decode(codec.Scope{}, body)
		w.noError(err)
		switch m := msg.(type) {
		case ZoneQuestion:
			w.stepZones(to, to.table.Asked(w.now, m))
		case ZoneAnswer:
			w.stepZones(to, to.table.Told(w.now, m))
		default:
			w.step(to, Received{msg.(Message)})
		}
	})
}

// look asks an address which node is there.
func (w *world) look(from *simNode, addr string) {
	if from.look != nil {
		from.look()
	}
	w.after(2*time.Duration(w.rand.Int64N(int64(w.delay))), func() {
		to, ok := w.nodes[addr]
		switch {
		case w.cuts[[2]string{from.node.Addr, addr}]:
		case !ok || !to.alive:
			w.step(from, NoAnswer{Addr: addr, Why: "refuses the connection", Refused: true})
		default:
			w.step(from, Met{to.node})
		}
	})
}

// envelopeSize returns the bytes that remoting adds to the body of a message to the core
// of another node: the frame, flags, uid, path, id and name of the type.
func envelopeSize(name string) int { return 5 + 1 + 8 + 1 + len("/system/cluster") + 1 + 1 + len(name) }

// observe is the failure detector: a node that can't be heard for a second is
// unreachable.
func (w *world) observe() {
	if w.large {
		return
	}
	for _, addr := range slices.Sorted(maps.Keys(w.nodes)) {
		n := w.nodes[addr]
		var in Observed
		for _, m := range n.core.current().Members() {
			other := w.nodes[m.Addr]
			heard := other != nil && other.alive && other.node == m.Node && !w.cuts[[2]string{m.Addr, addr}]
			switch {
			case m.Node == n.node:
			case heard:
				delete(n.silent, m.Node)
				in.Reachable = append(in.Reachable, m.Node)
			case n.silent[m.Node].IsZero():
				n.silent[m.Node] = w.now
			case w.now.Sub(n.silent[m.Node]) >= time.Second:
				in.Unreachable = append(in.Unreachable, m.Node)
			}
		}
		if len(in.Reachable)+len(in.Unreachable) > 0 {
			w.step(n, in)
		}
	}
	w.after(observeEvery, w.observe)
}

// cut stops all traffic between the two sides, or restores it.
func (w *world) cut(on bool, a, b []string) {
	for _, x := range a {
		for _, y := range b {
			w.cuts[[2]string{addrOf(x), addrOf(y)}] = on
			w.cuts[[2]string{addrOf(y), addrOf(x)}] = on
		}
	}
}

// until runs the world until holds returns true, and fails after limit.
func (w *world) until(what string, limit time.Duration, holds func() bool) {
	w.t.Helper()
	deadline := w.now.Add(limit)
	for !holds() {
		if w.now.After(deadline) {
			w.t.Fatalf("seed %d: no %s within %v:\n%s", w.seed, what, limit, w)
		}
		w.next()
	}
}

func (w *world) run(d time.Duration) {
	end := w.now.Add(d)
	for len(w.queue) > 0 && !w.queue[0].at.After(end) {
		w.next()
	}
	w.now = end
}

func (w *world) next() {
	e := heap.Pop(&w.queue).(event)
	w.now = e.at
	e.run()
}

// allUp reports whether the named nodes, and no others, are Up in the views of all of
// them, which are equal and converged.
func (w *world) allUp(names ...string) func() bool {
	return func() bool {
		var first *simNode
		for _, name := range names {
			n := w.nodes[addrOf(name)]
			if n == nil || n.ended != nil || len(n.core.current().Members()) != len(names) {
				return false
			}
			if first == nil {
				first = n
			}
			if !n.core.state.equalValue(first.core.state) || len(n.core.current().Unreachable()) > 0 {
				return false
			}
			for _, m := range n.core.current().Members() {
				if m.Status != membership.Up || w.nodes[m.Addr].node != m.Node {
					return false
				}
			}
		}
		return true
	}
}

// ended reports whether the node has shut its membership down.
func (w *world) ended(n *simNode) func() bool { return func() bool { return n.ended != nil } }

// check checks the invariants for every published view.
func (w *world) check(n *simNode, v View) {
	if !v.State.IsZero() {
		w.formed[v.Created] = true
	}
	checkInvariants(w.t, v.State)
	if w.removed[n.node] == nil {
		w.removed[n.node] = map[membership.Node]bool{}
	}
	// Each condition is tested before require is called, because require walks the stack even on
	// success, and this loop runs after every step.
	for _, m := range v.Members() {
		key := [2]membership.Node{n.node, m.Node}
		// MB-1: in each node's view, a member's status never moves backwards.
		if m.Status < w.status[key] {
			require.GreaterOrEqual(w.t, m.Status, w.status[key], "seed %d: %v went back at %v", w.seed, m, n.node)
		}
		w.status[key] = m.Status
		// MB-4: a removed member never returns.
		if w.removed[n.node][m.Node] {
			w.t.Fatalf("seed %d: %v is back at %v", w.seed, m, n.node)
		}
		// MB-3: the up-number is the same everywhere.
		if m.UpNumber > 0 {
			if w.upOf[m.Node] == 0 {
				w.upOf[m.Node] = m.UpNumber
			}
			if w.upOf[m.Node] != m.UpNumber {
				require.Equal(w.t, w.upOf[m.Node], m.UpNumber, "seed %d: %v at %v", w.seed, m, n.node)
			}
			key := upKey{v.Created, m.UpNumber}
			if w.owners[key].IsZero() {
				w.owners[key] = m.Node
			}
			if w.owners[key] != m.Node {
				require.Equal(w.t, w.owners[key], m.Node, "seed %d: up-number %d given twice, seen by %v", w.seed, m.UpNumber, n.node)
			}
		}
	}
	for key := range w.status {
		if key[0] == n.node && !v.has(key[1]) {
			w.removed[n.node][key[1]] = true
		}
	}
}

// checkInvariants is MB-6: a state has information about members only.
// It runs after every step, so it avoids require and t.Helper, which walk the stack even on success.
func checkInvariants(t testing.TB, s State) {
	if err := brokenInvariant(s); err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

func brokenInvariant(s State) error {
	for i, m := range s.members {
		switch {
		case i > 0 && s.members[i-1].Compare(m.Node) >= 0:
			return fmt.Errorf("members out of order: %v", s.members)
		case m.Status == membership.Removed:
			return fmt.Errorf("%v is a member and removed", m)
		case m.UpNumber > s.LastUp:
			return fmt.Errorf("%v has the up-number %d, but the last one given is %d", m, m.UpNumber, s.LastUp)
		case s.Buried(m.Node):
			return fmt.Errorf("%v is a member and buried", m)
		}
	}
	for _, n := range s.seen {
		if !s.has(n) {
			return fmt.Errorf("%v in seen is no member", n)
		}
	}
	for _, e := range s.clock.entries {
		if !s.has(e.node) {
			return fmt.Errorf("%v in the clock is no member", e.node)
		}
	}
	for _, r := range s.reach.records {
		if !s.has(r.Observer) || !s.has(r.Subject) {
			return fmt.Errorf("record %v of no members", r)
		}
		if r.Status == membership.Reachable {
			return fmt.Errorf("record %v is kept although its subject is reachable", r)
		}
	}
	for _, v := range s.reach.versions {
		if !s.has(v.observer) {
			return fmt.Errorf("%v in the versions is no member", v.observer)
		}
	}
	return nil
}

// String describes the state of every node, for failures.
func (w *world) String() string {
	out := fmt.Sprintf("at %v\n", w.now.Sub(time.Unix(1_700_000_000, 0)))
	for _, addr := range slices.Sorted(maps.Keys(w.nodes)) {
		n := w.nodes[addr]
		v := n.core.current()
		out += fmt.Sprintf("%v alive=%v ended=%v phase=%d seen=%v converged=%v\n", n.node, n.alive, n.ended, n.core.seeding.phase, v.seen, v.Converged())
		for _, m := range v.Members() {
			out += fmt.Sprintf("    %v up=%d reach=%v\n", m, m.UpNumber, v.reach.Worst(m.Node))
		}
	}
	return out
}
