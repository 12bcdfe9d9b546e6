package gossip

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/short"
)

var numberRuns = flag.Int("numbers.runs", 600, "interleavings of the model of up-numbers")

// numbersModel reduces a cluster to the parts that decide which member gets which up-number. Views are
// merged late, twice and in any order. Members admit others, act as leaders, and are declared dead
// while they still run. Such members keep deciding by their last view, and others still hear them. One
// member is never declared dead; it stands for the overlap of any two majorities.
type numbersModel struct {
	rand     *rand.Rand
	nodes    []*modelNode
	names    int
	steps    []string
	weights  []int
	lateness float64 // average age of an arriving view, counted in views
	// doubtful counts the members whose number may also have been given to another member.
	doubtful int
	given    map[membership.Node]uint64 // the numbers in all views so far
	owner    map[uint64]membership.Node
	disorder error // set if a member was given a smaller number than one that was Up earlier
}

type modelNode struct {
	node  membership.Node
	state State
	past  []State // views that are still on their way to others
	ended bool
}

func newNumbersModel(seed uint64) *numbersModel {
	m := &numbersModel{rand: rand.New(rand.NewPCG(seed, 3)), given: map[membership.Node]uint64{}, owner: map[uint64]membership.Node{}}
	first := m.newNode()
	first.set(formed(Member{Node: first.node}, 1))
	m.lead(first)
	m.drawWeights()
	for range 2 + m.rand.IntN(3) { // members that are Up before anything goes wrong
		m.join(first)
	}
	_ = m.settle()
	return m
}

func (m *numbersModel) newNode() *modelNode {
	// The order of addresses differs from the order of joining, so any member may come to
	// lead. The member that stays is the last by address, so it rarely leads.
	addr := fmt.Sprintf("%c%d:1", 'a'+rune(m.rand.IntN(20)), m.names)
	if m.names == 0 {
		addr = "z:1"
	}
	m.names++
	n := &modelNode{node: membership.Node{Addr: addr, UID: uint64(m.names)}}
	m.nodes = append(m.nodes, n)
	return n
}

func (n *modelNode) set(s State) {
	n.state = s
	n.past = append(n.past, s)
	if self, ok := s.Member(n.node); !ok || self.Status == membership.Down {
		n.ended = true
	}
}

func (m *numbersModel) any(keep func(*modelNode) bool) *modelNode {
	var all []*modelNode
	for _, n := range m.nodes {
		if keep(n) {
			all = append(all, n)
		}
	}
	if len(all) == 0 {
		return nil
	}
	return all[m.rand.IntN(len(all))]
}

func running(n *modelNode) bool { return !n.ended }

// drawWeights chooses at random how often each kind of step is taken, so that some runs consist mostly
// of joins and others mostly of deaths.
func (m *numbersModel) drawWeights() {
	for range 4 {
		m.weights = append(m.weights, 1+m.rand.IntN(6))
	}
	m.weights[3] *= 2
	m.lateness = m.rand.Float64() * 4
}

func (m *numbersModel) step() error {
	n := m.any(running)
	total := 0
	for _, w := range m.weights {
		total += w
	}
	kind := 0
	for at := m.rand.IntN(total); at >= m.weights[kind]; kind++ {
		at -= m.weights[kind]
	}
	switch kind {
	case 0:
		if len(m.nodes) < 9 {
			m.join(n)
		}
	case 1:
		m.lead(n)
	case 2:
		m.declareDead(n)
	default:
		m.deliver(m.nodes[m.rand.IntN(len(m.nodes))], n)
	}
	return m.check()
}

func (m *numbersModel) join(through *modelNode) {
	n := m.newNode()
	through.set(ViewOf(through.state, through.node).admitted(Member{Node: n.node}).changedBy(through.node))
	n.set(through.state.seenBy(n.node))
	m.steps = append(m.steps, fmt.Sprintf("%v joins through %v", n.node, through.node))
}

func (m *numbersModel) lead(n *modelNode) {
	changes := LeaderActions(ViewOf(n.state, n.node), membership.Minimum{})
	if len(changes) == 0 {
		return
	}
	m.steps = append(m.steps, fmt.Sprintf("%v decides %v", n.node, changes))
	youngest := uint64(0)
	for _, o := range n.state.members {
		youngest = max(youngest, o.UpNumber)
	}
	for _, c := range changes {
		if c.To == membership.Down {
			m.doubtful++
		}
		if c.To == membership.Up && c.UpNumber < youngest {
			m.disorder = fmt.Errorf("%v becomes Up with number %d after a member with %d", c.Node, c.UpNumber, youngest)
		}
	}
	n.set(n.state.apply(n.node, changes, int64(len(m.steps))).changedBy(n.node))
}

// declareDead makes the member by declare another member dead. That member may keep running.
func (m *numbersModel) declareDead(by *modelNode) {
	victim := m.any(func(o *modelNode) bool { return o != by && o != m.nodes[0] && by.state.has(o.node) })
	if victim == nil {
		return
	}
	next := by.state.declaredDead(by.node, victim.node)
	if next.equalValue(by.state) {
		return
	}
	m.steps = append(m.steps, fmt.Sprintf("%v declares %v dead", by.node, victim.node))
	by.set(next.changedBy(by.node))
}

// deliver delivers one of from's views, present or past, to to.
func (m *numbersModel) deliver(from, to *modelNode) {
	if from == to {
		return
	}
	at := len(from.past) - 1 - min(int(m.rand.ExpFloat64()*m.lateness), len(from.past)-1)
	theirs := from.past[at]
	switch {
	case to.state.Buried(from.node) || !theirs.has(to.node) && !theirs.Buried(to.node):
		return
	case theirs.Buried(to.node):
		to.ended = true
		return
	}
	m.steps = append(m.steps, fmt.Sprintf("%v hears view %d of %v", to.node, at, from.node))
	to.set(Merge(to.state, theirs).seenBy(to.node))
}

func (m *numbersModel) check() error {
	if m.disorder != nil {
		return m.disorder
	}
	for _, n := range m.nodes {
		for _, o := range n.state.members {
			switch {
			case o.UpNumber == 0:
			case m.given[o.Node] != 0 && m.given[o.Node] != o.UpNumber:
				return fmt.Errorf("%v has up-number %d in one view and %d in another", o.Node, m.given[o.Node], o.UpNumber)
			case !m.owner[o.UpNumber].IsZero() && m.owner[o.UpNumber] != o.Node:
				return fmt.Errorf("%v and %v both have up-number %d", m.owner[o.UpNumber], o.Node, o.UpNumber)
			default:
				m.given[o.Node], m.owner[o.UpNumber] = o.UpNumber, o.Node
			}
		}
	}
	return nil
}

// settle lets all members hear each other, and find out which are gone, until nothing
// changes any more.
func (m *numbersModel) settle() error {
	for changed := true; changed; {
		changed = false
		for _, n := range m.nodes {
			for _, o := range m.nodes {
				if o == n || o.ended {
					continue
				}
				before := o.state
				switch {
				case n.ended && o.state.has(n.node):
					if next := o.state.declaredDead(o.node, n.node); !next.equalValue(before) {
						o.set(next.changedBy(o.node))
					}
				case n.ended || o.state.Buried(n.node):
				case n.state.has(o.node):
					o.set(Merge(o.state, n.state).seenBy(o.node))
				case n.state.Buried(o.node):
					o.ended = true
				}
				changed = changed || o.ended || !o.state.equal(before)
			}
			if !n.ended {
				before := n.state
				m.lead(n)
				changed = changed || !n.state.equal(before)
			}
			if err := m.check(); err != nil {
				return err
			}
		}
	}
	return nil
}

// MB-3: in all views that ever existed, including those of dead members, an up-number belongs to
// one member, and a member has one number. Every living member gets one, and those that become
// Up later get larger ones.
func TestAnUpNumberIsGivenOnce(t *testing.T) {
	up, doubtful, runs := 0, 0, short.Count(*numberRuns)
	if raced {
		runs /= 10 // this test has no concurrency
	}
	for seed := range runs {
		m := newNumbersModel(uint64(seed))
		err := m.check()
		for i := 0; i < 80 && err == nil; i++ {
			err = m.step()
		}
		if err == nil {
			err = m.settle()
		}
		require.NoError(t, err, "seed %d:\n%s", seed, strings.Join(m.steps, "\n"))
		for _, o := range m.nodes[0].state.members {
			require.True(t, o.isActive(), "seed %d: %v isn't up in the end:\n%s", seed, o, strings.Join(m.steps, "\n"))
			up++
		}
		doubtful += m.doubtful
	}
	require.Positive(t, up)
	t.Logf("%d members Up, %d declared dead because their number was in doubt", up, doubtful)
}

// promise returns s after a member has promised a number to another.
func promise(s State, to string, number uint64, by string) State {
	m, _ := s.Member(node(to))
	m.promised, m.promisedBy = number, node(by)
	return s.with(m)
}

// A node that joins first and then stays silent isn't overtaken, because it would be the older
// member when it becomes Up, and take over singletons that run already.
func TestMembersBecomeUpInTheOrderOfTheirNumbers(t *testing.T) {
	decided := func(members string) (out []string) {
		s := promise(promise(parse(t, members), "c", 7, "a"), "d", 8, "a")
		for _, c := range LeaderActions(ViewOf(s, node("a")), membership.Minimum{}) {
			out = append(out, c.String())
		}
		return out
	}
	require.Empty(t, decided("a:up* b:up* c:joining d:joining*"))
	require.Len(t, decided("a:up* b:up* c:joining* d:joining*"), 2)
	require.Len(t, decided("a:up* b:up* c:joining* d:joining"), 1, "the younger one keeps nobody waiting")
	require.Len(t, decided("a:up* b:up* c:down d:joining*"), 1, "the dead keep nobody waiting")
}

// Another leader may be giving numbers that a member doesn't know of yet.
func TestAMemberPromisesANumberOnlyInAViewThatAllHaveSeen(t *testing.T) {
	for members, want := range map[string]uint64{
		"a:up* b:up*":      3,
		"a:up* b:up":       0,
		"a:up* b:up*|a-b":  0,
		"a:up* b:exiting":  3,
		"a:exiting* b:up*": 0,
	} {
		c, ok := ViewOf(parse(t, members), node("a")).admitted(Member{Node: node("c")}).Member(node("c"))
		require.True(t, ok, members)
		require.Equal(t, want, c.promised, members)
		require.Equal(t, want == 0, c.promisedBy.IsZero(), members)
	}
}

func TestAtMostOneJoiningNodeGetsANumberPromisedTwice(t *testing.T) {
	claims := func(s State) string {
		var out []string
		v := ViewOf(s, node("a"))
		for _, m := range s.members {
			if m.Status == membership.Joining {
				out = append(out, m.Addr[:1]+" "+[]string{"gets it", "gets another", "waits", "is in doubt"}[v.claim(m)])
			}
		}
		return strings.Join(out, ", ")
	}
	for _, c := range []struct{ title, members, byC, byD, want string }{
		{"both promisers work", "a:up* b:up* c:joining* d:joining*", "a", "b", "c waits, d gets another"},
		{"the promiser of c is down", "a:up* b:down c:joining* d:joining*", "b", "a", "c gets another, d waits"},
		{"the promiser of d is down", "a:up* b:down c:joining* d:joining*", "a", "b", "c waits, d gets another"},
		{"both are down", "a:up* b:down c:joining* d:joining* e:down", "b", "e", "c is in doubt, d is in doubt"},
		{"the promiser of c is exiting", "a:up* b:exiting c:joining* d:joining*", "b", "a", "c gets another, d waits"},
		{"one promised to both", "a:up* b:up* c:joining* d:joining*", "a", "a", "c waits, d gets another"},
	} {
		s := parse(t, c.members)
		s = promise(promise(s, "c", 7, c.byC), "d", 7, c.byD)
		require.Equal(t, c.want, claims(s), c.title)
	}
	s := promise(promise(parse(t, "a:up* b:up* c:joining* d:joining*"), "c", 7, "a"), "d", 7, "b")
	require.Equal(t, "d gets it", claims(s.without(node("c"), 9)), "c was never given it, because the promiser of d works")
	require.Equal(t, "d is in doubt", claims(s.without(node("c"), 9).without(node("b"), 9)))
	given := s.apply(node("a"), []Change{{node("c"), membership.Joining, membership.Up, 7}}, 0)
	require.Equal(t, "d gets another", claims(given))
	require.Equal(t, "d gets another", claims(given.without(node("c"), 9)), "the dead keep their numbers")
	require.Equal(t, "d gets another", claims(Merge(s, given.without(node("c"), 9))))
	require.Equal(t, "d gets another", claims(Merge(s.without(node("c"), 9), given)), "in whichever order it becomes known")
}
