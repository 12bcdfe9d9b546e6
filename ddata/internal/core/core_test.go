package core_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/testing/coresim"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// mesh simulates a set of cores and the messages between them, for one random seed.
type mesh struct {
	t      *testing.T
	random *rand.Rand
	now    time.Time
	nodes  []membership.Node
	cores  map[membership.Node]*core.Core
	wire   coresim.Wire[flight]
	loss   int // percentage of messages that are lost
	cut    map[[2]membership.Node]bool
	done   map[membership.Node]map[uint64]error
	disks  map[membership.Node]*disk // if nil, no key is durable
	expire []core.Expiry
	lose   func(f flight) bool // selects further messages to lose, beyond loss and cut; may be nil
	zones  *zones              // nil if there is only one zone
	twins  *twins              // if nil, the cores aren't compared with a model
}

type flight struct {
	from, to membership.Node
	msg      core.Message
	changes  known // what the message contains, if there are twins
}

func node(i int) membership.Node {
	return membership.Node{Addr: fmt.Sprintf("n%d:1", i), UID: uint64(i + 1)}
}

func newMesh(t *testing.T, seed uint64, nodes int) *mesh {
	m := &mesh{
		t: t, random: rand.New(rand.NewPCG(seed, 5)), now: time.Unix(1000, 0),
		cores: map[membership.Node]*core.Core{}, cut: map[[2]membership.Node]bool{}, done: map[membership.Node]map[uint64]error{},
	}
	for i := range nodes {
		m.add(node(i))
	}
	return m
}

func (m *mesh) add(n membership.Node) {
	m.nodes = append(m.nodes, n)
	cfg := core.Config{
		Self: n, GossipEvery: 2 * time.Second, ResendEvery: 500 * time.Millisecond, DeletedFor: time.Hour, PruneAfter: time.Minute, Expire: m.expire, Random: m.random,
		KeyBytes: 1 << 20, AllBytes: 4 << 20,
	}
	if m.disks[n] != nil {
		cfg.Durable = func(key string) bool { return strings.HasPrefix(key, "durable/") }
	}
	m.cores[n] = core.New(cfg)
	m.done[n] = map[uint64]error{}
	m.take(n, m.cores[n].SetMembers(m.now, core.Members{})) // it doesn't know the others yet
	m.peers()
}

func (m *mesh) peers() {
	if m.zones != nil {
		m.zones.update(m)
		return
	}
	for _, n := range m.nodes {
		others := slices.DeleteFunc(slices.Clone(m.nodes), func(o membership.Node) bool { return o == n })
		m.take(n, m.cores[n].SetMembers(m.now, core.Members{Up: true, Peers: others}))
	}
}

func (m *mesh) take(from membership.Node, out core.Output) {
	// This runs for every message, and require walks the stack even on success, so check the condition
	// first.
	if len(out.Problems) > 0 {
		require.Empty(m.t, out.Problems)
	}
	for _, s := range out.Sends {
		m.wire = append(m.wire, flight{from, s.To, s.Msg, m.twins.content(from, s.Msg)})
	}
	for _, d := range out.Done {
		m.done[from][d.Op] = d.Err
	}
}

// step delivers a message, perhaps twice, or loses it; now and then time passes.
func (m *mesh) step() {
	m.write()
	if len(m.wire) == 0 || m.random.IntN(20) == 0 {
		m.now = m.now.Add(100 * time.Millisecond)
		for _, n := range m.nodes {
			m.take(n, m.cores[n].Tick(m.now))
			m.flush(n)
		}
		return
	}
	f := m.wire.Take(m.random)
	if m.lose != nil && m.lose(f) {
		return
	}
	if m.random.IntN(100) >= m.loss && !m.cut[[2]membership.Node{f.from, f.to}] && m.cores[f.to] != nil {
		m.twins.hear(f)
		m.take(f.to, m.cores[f.to].Step(m.now, f.from, f.msg))
		m.twins.compare(m, f.to)
	}
}

func (m *mesh) flush(n membership.Node) {
	out := m.cores[n].Flush(m.now)
	m.twins.flush(n, func() { m.take(n, out) })
}

// settle runs the mesh for the time d, so that the nodes can compare their data.
func (m *mesh) settle(d time.Duration) {
	for end := m.now.Add(d); m.now.Before(end); {
		m.step()
	}
}

// put adds an element to the set under a key.
func (m *mesh) put(n membership.Node, key, element string, level core.Level) (op uint64) {
	m.t.Helper()
	op = m.change(n, key, element, level)
	if m.random.IntN(2) == 0 { // otherwise several changes are sent together
		m.take(n, m.cores[n].Flush(m.now))
	}
	return op
}

// change is like put, but never flushes.
func (m *mesh) change(n membership.Node, key, element string, level core.Level) (op uint64) {
	m.t.Helper()
	item, own, _ := m.cores[n].Get(key)
	set, _ := item.Value.(crdt.Keyed)
	_, delta := set.Put(crdt.Replica(n.UID), element, nil)
	op, ok, out, err := m.cores[n].Change(m.now, m.now.Add(5*time.Second), core.Item{Key: key, Type: "set", Value: delta}, own, level)
	require.NoError(m.t, err)
	require.True(m.t, ok)
	m.take(n, out)
	return op
}

func (m *mesh) has(n membership.Node, key, element string) bool {
	item, _, _ := m.cores[n].Get(key)
	set, _ := item.Value.(crdt.Keyed)
	return set.Has(element)
}

// Messages are lost, blocked and duplicated. In the end all nodes have the same data, and no element is
// missing.
func TestNodesConverge(t *testing.T) {
	for seed := range uint64(short.Count(80)) {
		m := newMesh(t, seed, 2+int(seed%5))
		m.loss = m.random.IntN(60)
		put := map[string]string{}
		for i := range 60 {
			if m.random.IntN(15) == 0 && len(m.nodes) > 1 {
				a, b := m.nodes[m.random.IntN(len(m.nodes))], m.nodes[m.random.IntN(len(m.nodes))]
				m.cut[[2]membership.Node{a, b}] = true
			}
			if m.random.IntN(25) == 0 {
				m.add(node(len(m.nodes)))
			}
			key, element := fmt.Sprintf("k%d", m.random.IntN(6)), fmt.Sprint(i)
			m.put(m.nodes[m.random.IntN(len(m.nodes))], key, element, core.Level{})
			put[element] = key
			for range m.random.IntN(10) {
				m.step()
			}
		}
		m.loss, m.cut = 0, map[[2]membership.Node]bool{}
		m.settle(90 * time.Second)
		for element, key := range put {
			for _, n := range m.nodes {
				require.True(t, m.has(n, key, element), "seed %d: %s misses %s of %s", seed, n.Addr, element, key)
				require.True(t, m.cores[n].Ready())
			}
		}
	}
}

// A read from a majority sees everything that a majority has acknowledged before, and no read
// returns less than an earlier one.
func TestMajoritiesOverlap(t *testing.T) {
	majority := core.Level{Majority: true}
	finished := 0
	for seed := range uint64(short.Count(150)) {
		m := newMesh(t, seed, 3+int(seed%3))
		m.loss = m.random.IntN(70)
		var seen []string
		for i := range 15 {
			element, writer, reader := fmt.Sprint(i), m.nodes[m.random.IntN(len(m.nodes))], m.nodes[m.random.IntN(len(m.nodes))]
			for end := m.now.Add(10 * time.Second); m.now.Before(end) && m.random.IntN(50) > 0; {
				m.step()
			}
			write := m.put(writer, "k", element, majority)
			if err, ok := m.await(writer, write); ok && err == nil {
				seen = append(seen, element)
			}
			read, out := m.cores[reader].Query(m.now, m.now.Add(5*time.Second), "k", majority)
			m.take(reader, out)
			if err, ok := m.await(reader, read); !ok || err != nil {
				require.ErrorIs(t, err, core.ErrNotEnough)
				continue
			}
			finished++
			for _, element := range seen {
				require.True(t, m.has(reader, "k", element), "seed %d: a read misses %s", seed, element)
			}
			seen = seen[:0]
			for i := range 15 {
				if m.has(reader, "k", fmt.Sprint(i)) {
					seen = append(seen, fmt.Sprint(i))
				}
			}
		}
	}
	require.Greater(t, finished, short.Count(500), "most reads end")
}

// A write reaches one node, and nobody acknowledges it. A node that then reads it from a majority
// also stores it on a majority, so the next reader sees it too.
func TestAReadStoresWhatItReturns(t *testing.T) {
	m := newMesh(t, 6, 5)
	m.settle(5 * time.Second)
	isolate := func(n membership.Node, but ...membership.Node) {
		for _, o := range m.nodes {
			m.cut[[2]membership.Node{n, o}], m.cut[[2]membership.Node{o, n}] = !slices.Contains(but, o), !slices.Contains(but, o)
		}
	}
	a, b, c := m.nodes[0], m.nodes[1], m.nodes[2]
	isolate(a, b)
	isolate(b, a)
	write := m.put(a, "k", "x", core.Level{Majority: true})
	err, ok := m.await(a, write)
	require.True(t, ok)
	require.ErrorIs(t, err, core.ErrNotEnough)
	m.wire, m.cut = nil, map[[2]membership.Node]bool{}
	isolate(a)
	for _, reader := range []membership.Node{b, c} {
		read, out := m.cores[reader].Query(m.now, m.now.Add(time.Second), "k", core.Level{Majority: true})
		m.take(reader, out)
		m.take(reader, m.cores[reader].Flush(m.now))
		for err, ok = m.done[reader][read]; !ok; err, ok = m.done[reader][read] {
			m.now = m.now.Add(time.Millisecond) // no time for gossip
			f := m.wire[0]
			m.wire = m.wire[1:]
			if !m.cut[[2]membership.Node{f.from, f.to}] {
				m.take(f.to, m.cores[f.to].Step(m.now, f.from, f.msg))
			}
		}
		require.NoError(t, err)
		require.True(t, m.has(reader, "k", "x"), "%s reads it", reader.Addr)
		isolate(reader)
	}
}

func (m *mesh) await(n membership.Node, op uint64) (error, bool) {
	for end := m.now.Add(6 * time.Second); m.now.Before(end); m.step() {
		if err, ok := m.done[n][op]; ok {
			return err, true
		}
	}
	return nil, false
}

func TestALevelReportsHowManyNodesItNeedsAndDescribesItself(t *testing.T) {
	for _, c := range []struct {
		level   core.Level
		nodes   int
		want    int
		text    string
		isLocal bool
	}{
		{core.Level{}, 5, 1, "this node", true},
		{core.Level{Nodes: 3}, 5, 3, "3 nodes", false},
		{core.Level{Nodes: 3}, 2, 3, "3 nodes", false},
		{core.Level{Majority: true}, 1, 1, "a majority", false},
		{core.Level{Majority: true}, 4, 3, "a majority", false},
		{core.Level{Majority: true}, 5, 3, "a majority", false},
		{core.Level{Majority: true, Nodes: 1}, 5, 4, "a majority and 1 more", false},
		{core.Level{Majority: true, Nodes: 9}, 5, 5, "a majority and 9 more", false},
		{core.Level{All: true}, 5, 5, "all nodes", false},
		{core.Level{Majority: true, Min: 3}, 2, 2, "a majority, but at least 3 nodes if there are as many", false},
		{core.Level{Majority: true, Min: 3}, 3, 3, "a majority, but at least 3 nodes if there are as many", false},
		{core.Level{Majority: true, Min: 3}, 7, 4, "a majority, but at least 3 nodes if there are as many", false},
		{core.Level{Min: 2}, 1, 1, "this node, but at least 2 nodes if there are as many", false},
	} {
		require.Equal(t, c.want, c.level.Of(c.nodes), "%v of %d", c.level, c.nodes)
		require.Equal(t, c.text, c.level.String())
		require.Equal(t, c.isLocal, c.level.Local())
	}
}

func TestAWriteToMoreNodesThanExistFails(t *testing.T) {
	m := newMesh(t, 1, 2)
	op := m.put(m.nodes[0], "k", "x", core.Level{Nodes: 3})
	err, ok := m.await(m.nodes[0], op)
	require.True(t, ok)
	require.ErrorIs(t, err, core.ErrTooFewNodes)
	require.True(t, m.has(m.nodes[0], "k", "x"), "it was done here")
}

// A key that was deleted isn't brought back by a node that hadn't heard of it. It doesn't take up
// memory for the rest of the cluster's life, either: after a while it is forgotten, and can be used
// again.
func TestDeletedKeysDontStayForever(t *testing.T) {
	m := newMesh(t, 2, 3)
	m.put(m.nodes[0], "k", "x", core.Level{})
	m.settle(20 * time.Second)
	a, b := m.nodes[0], m.nodes[1]
	m.cut[[2]membership.Node{a, b}], m.cut[[2]membership.Node{m.nodes[2], b}] = true, true
	_, own, _ := m.cores[a].Get("k")
	_, ok, out, err := m.cores[a].Change(m.now, m.now, core.Item{Key: "k", Type: "set"}, own, core.Level{})
	require.NoError(t, err)
	require.True(t, ok)
	m.take(a, out)
	m.put(b, "k", "y", core.Level{})
	m.settle(20 * time.Second)
	m.cut = nil
	m.settle(20 * time.Second)
	for _, n := range m.nodes {
		item, own, ok := m.cores[n].Get("k")
		require.True(t, ok)
		require.Nil(t, item.Value)
		require.Empty(t, m.cores[n].Keys(""))
		_, _, _, err := m.cores[n].Change(m.now, m.now, core.Item{Key: "k", Type: "set", Value: crdt.Keyed{}}, own, core.Level{})
		require.ErrorIs(t, err, core.ErrDeleted)
	}
	m.wire, m.now = nil, m.now.Add(time.Hour)
	m.settle(20 * time.Second)
	for _, n := range m.nodes {
		_, _, ok := m.cores[n].Get("k")
		require.False(t, ok, "it is forgotten")
	}
}

// A node that was cut off hears of a deletion ten minutes after the others. So it also forgets it ten
// minutes later, and must not remind them meanwhile.
func TestADeletionIsForgottenOnce(t *testing.T) {
	m := newMesh(t, 4, 3)
	m.put(m.nodes[0], "k", "x", core.Level{})
	m.settle(20 * time.Second)
	a, b, c := m.nodes[0], m.nodes[1], m.nodes[2]
	m.cut[[2]membership.Node{a, c}], m.cut[[2]membership.Node{b, c}] = true, true
	_, own, _ := m.cores[a].Get("k")
	_, _, out, err := m.cores[a].Change(m.now, m.now, core.Item{Key: "k", Type: "set"}, own, core.Level{})
	require.NoError(t, err)
	m.take(a, out)
	deleted := m.now
	m.settle(20 * time.Second)
	m.wire, m.cut, m.now = nil, nil, deleted.Add(10*time.Minute)
	m.settle(20 * time.Second)
	for _, n := range m.nodes {
		item, _, ok := m.cores[n].Get("k")
		require.True(t, ok)
		require.Nil(t, item.Value)
	}
	for after := time.Hour; after < 2*time.Hour; after += 5 * time.Minute {
		m.now = deleted.Add(after)
		m.settle(30 * time.Second)
	}
	for _, n := range m.nodes {
		_, _, ok := m.cores[n].Get("k")
		require.False(t, ok, "%v still has it", n)
	}
}

// Two changes of a key fall into one interval, so they leave in one message. The other nodes get
// both from it, before nodes compare their data.
func TestNoDeltaIsLostWhenTwoAddsFallIntoOneInterval(t *testing.T) {
	m := newMesh(t, 13, 3)
	a := m.nodes[0]
	m.wire = nil
	m.change(a, "k", "x", core.Level{})
	m.change(a, "k", "y", core.Level{})
	m.take(a, m.cores[a].Flush(m.now))
	require.Len(t, m.wire, 2, "one message to each node")
	for _, f := range m.wire {
		m.take(f.to, m.cores[f.to].Step(m.now, a, f.msg))
		require.True(t, m.has(f.to, "k", "x"), "the first add")
		require.True(t, m.has(f.to, "k", "y"), "the second add")
	}
}

func TestOneKeyHasOneType(t *testing.T) {
	m := newMesh(t, 3, 2)
	m.put(m.nodes[0], "k", "x", core.Level{})
	out := m.cores[m.nodes[0]].Step(m.now, m.nodes[1], core.Changes{Items: []core.Item{{Key: "k", Type: "counter", Value: crdt.Counter{}}}})
	require.Len(t, out.Problems, 1)
	require.ErrorContains(t, out.Problems[0], "one type only")
}

// If a value changes between being read and being updated, the update detects that.
func TestAChangeBetweenReadAndUpdateIsDetected(t *testing.T) {
	m := newMesh(t, 4, 1)
	n := m.nodes[0]
	_, own, _ := m.cores[n].Get("k")
	m.put(n, "k", "x", core.Level{})
	_, ok, _, err := m.cores[n].Change(m.now, m.now, core.Item{Key: "k", Type: "set", Value: crdt.Keyed{}}, own, core.Level{})
	require.NoError(t, err)
	require.False(t, ok)
}

func TestMessagesComeBackEqual(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, core.RegisterTypes(reg))
	set, delta := crdt.Keyed{}.Put(1, "x", nil)
	items := []core.Item{{Key: "a", Type: "set", Value: set}, {Key: "b", Type: "set", Value: delta}, {Key: "c", Type: "gone"}}
	for _, msg := range []core.Message{
		core.Changes{Items: items}, core.Imports{Items: items}, core.Sums{Sums: []uint64{1, 2}}, core.Write{Request: 1, Items: items}, core.Written{Request: 2, Refused: []core.Refusal{{Key: "a", Why: "no"}}}, core.Read{Request: 3, Key: "a"},
		core.Found{Request: 4, Known: true, Item: items[0]}, core.Found{Request: 5}, core.Digests{Part: 1, Parts: 2, Keys: []core.Digest{{Key: "a", Sum: 7}}},
		core.Want{Keys: []string{"a", "b"}}, core.Pull{After: "a"}, core.Page{Items: items, More: true},
		core.Count{Replicas: []crdt.Replica{1, 2}, Members: 3}, core.Counted{Set: 4, Trace: 5}, core.Prune{Set: 6}, core.WantRetired{Set: 7}, core.Retired{Replicas: []crdt.Replica{8}},
	} {
		name, b, err := reg.Encode(codec.Scope{Registry: reg}, nil, msg)
		require.NoError(t, err)
		got, err := reg.Decode(codec.Scope{Registry: reg}, name, b)
		require.NoError(t, err)
		require.Equal(t, msg, got)
	}
}

// A node that isn't Up yet asks the others. It doesn't count itself, so it can't form a majority alone.
func TestAJoiningNodeDoesNotCountItself(t *testing.T) {
	m := newMesh(t, 8, 3)
	majority := core.Level{Majority: true}
	m.put(m.nodes[0], "k", "x", majority)
	m.settle(5 * time.Second)
	late := node(3)
	m.cores[late], m.done[late] = core.New(core.Config{
		Self: late, GossipEvery: 2 * time.Second, ResendEvery: 500 * time.Millisecond, DeletedFor: time.Hour, PruneAfter: time.Hour, Random: m.random,
		KeyBytes: 1 << 20, AllBytes: 4 << 20,
	}), map[uint64]error{}
	for _, level := range []core.Level{majority, {All: true}} {
		read, out := m.cores[late].Query(m.now, m.now.Add(time.Second), "k", level)
		m.take(late, out)
		require.NotContains(t, m.done[late], read, "it knows nobody")
		m.take(late, m.cores[late].Tick(m.now.Add(time.Second)))
		require.ErrorIs(t, m.done[late][read], core.ErrNotEnough)
	}

	for i, n := range m.nodes {
		others := slices.Delete(slices.Clone(m.nodes), i, i+1)
		m.take(n, m.cores[n].SetMembers(m.now, core.Members{Up: true, Peers: others, Weak: []membership.Node{late}}))
	}
	m.take(late, m.cores[late].SetMembers(m.now, core.Members{Peers: m.nodes}))
	m.nodes = append(m.nodes, late)
	read, out := m.cores[late].Query(m.now, m.now.Add(time.Second), "k", majority)
	m.take(late, out)
	err, ok := m.await(late, read)
	require.True(t, ok)
	require.NoError(t, err)
	require.True(t, m.has(late, "k", "x"))

	for _, members := range []core.Members{{Weak: []membership.Node{late}}, {Joining: []membership.Node{late}}} {
		members.Up = true
		m.take(m.nodes[0], m.cores[m.nodes[0]].SetMembers(m.now, members))
		m.wire = nil
		m.change(m.nodes[0], "k", "y", core.Level{})
		m.take(m.nodes[0], m.cores[m.nodes[0]].Flush(m.now))
		require.True(t, slices.ContainsFunc(m.wire, func(f flight) bool { return f.to == late }), "it gets changes at once")
	}
}

// Nodes that have just joined don't have the data yet, so they can't form a majority for a read.
func TestNodesThatHaveJustJoinedAreNoMajority(t *testing.T) {
	m := newMesh(t, 9, 1)
	old := m.nodes[0]
	m.put(old, "k", "x", core.Level{})
	m.lose = func(f flight) bool { return f.from == old || f.to == old }
	for i := range 4 {
		m.add(node(i + 1))
	}
	reader := m.nodes[1]
	read, out := m.cores[reader].Query(m.now, m.now.Add(5*time.Second), "k", core.Level{Majority: true})
	m.take(reader, out)
	err, ok := m.await(reader, read)
	require.True(t, ok)
	require.ErrorIs(t, err, core.ErrNotEnough)
}

// A majority must also include more than half of the nodes that aren't leaving.
func TestNodesThatLeaveAreNoMajority(t *testing.T) {
	m := newMesh(t, 10, 5)
	a, b, c := m.nodes[0], m.nodes[1], m.nodes[2]
	m.lose = func(f flight) bool {
		return !slices.Contains(m.nodes[:3], f.from) || !slices.Contains(m.nodes[:3], f.to)
	}
	write := func(leaving ...membership.Node) error {
		m.take(a, m.cores[a].SetMembers(m.now, core.Members{Up: true, Peers: m.nodes[1:], Leaving: leaving}))
		err, ok := m.await(a, m.put(a, "k", "x", core.Level{Majority: true}))
		require.True(t, ok)
		return err
	}
	require.NoError(t, write())
	require.ErrorIs(t, write(b), core.ErrNotEnough, "two of the four that stay")
	require.NoError(t, write(m.nodes[3]), "three of four")
	require.NoError(t, write(b, c, m.nodes[3], m.nodes[4]), "only one stays")
	require.NoError(t, write(m.nodes...), "all leave")
}

// A node acknowledges a write and is then removed. Its copy is lost, so the required number of other
// nodes must have the change.
func TestNodesThatHaveLeftDontCount(t *testing.T) {
	for _, level := range []core.Level{{Nodes: 3}, {Majority: true}, {Majority: true, Nodes: 1}, {All: true}} {
		m := newMesh(t, 13, 5)
		a, others := m.nodes[0], m.nodes[1:]
		op := m.change(a, "k", "x", level)
		writes := m.cores[a].Flush(m.now).Sends
		acknowledge := func(w core.Send) {
			m.take(a, m.cores[a].Step(m.now, w.To, m.cores[w.To].Step(m.now, a, w.Msg).Sends[0].Msg))
		}
		acknowledge(writes[0])
		m.take(a, m.cores[a].SetMembers(m.now, core.Members{Up: true, Peers: others[1:]}))
		for have := 1; have < level.Of(4); have++ {
			require.NotContains(t, m.done[a], op, "%v: %d of four have it", level, have)
			acknowledge(writes[have])
		}
		require.Contains(t, m.done[a], op, level)
		require.NoError(t, m.done[a][op])
	}
}

// Writes that are made at about the same time share a message and its answer. If another node
// refuses one of them, the others still succeed.
func TestWritesTravelTogether(t *testing.T) {
	m := newMesh(t, 11, 3)
	a, b := m.nodes[0], m.nodes[1]
	m.wire = nil
	clash := core.Item{Key: "k1", Type: "counter", Value: crdt.Counter{}}
	m.take(b, m.cores[b].Step(m.now, a, core.Changes{Items: []core.Item{clash}}))
	var ops []uint64
	for i := range 3 {
		ops = append(ops, m.change(a, fmt.Sprint("k", i), "x", core.Level{Majority: true}))
	}
	m.change(a, "k3", "x", core.Level{})
	m.take(a, m.cores[a].Flush(m.now))
	require.Len(t, m.wire, 2, "one message to each node")
	require.Len(t, m.wire[0].msg.(core.Write).Items, 4)
	out := m.cores[b].Step(m.now, a, m.wire[0].msg)
	require.Len(t, out.Sends, 1)
	m.take(a, m.cores[a].Step(m.now, b, out.Sends[0].Msg))
	require.NoError(t, m.done[a][ops[0]])
	require.ErrorContains(t, m.done[a][ops[1]], "one type only")
	require.NoError(t, m.done[a][ops[2]])
	require.Len(t, m.done[a], 3)
	m.wire = nil
	m.take(a, m.cores[a].Tick(m.now.Add(time.Second)))
	require.False(t, slices.ContainsFunc(m.wire, func(f flight) bool { _, ok := f.msg.(core.Write); return ok }), "nobody waits for it any more")
}

// Changes that are sent together must fit into one message. Durable keys are sent separately, so that
// other keys don't wait for the disks.
func TestMessagesAreLimited(t *testing.T) {
	m := newMesh(t, 12, 0)
	m.disks = map[membership.Node]*disk{node(0): newDisk()}
	m.add(node(0))
	m.add(node(1))
	a, b, large := m.nodes[0], m.nodes[1], strings.Repeat("x", 600<<10)
	for _, key := range []string{"a", "b", "c", "durable/a", "e"} {
		m.change(a, key, large, core.Level{All: true})
	}
	m.wire = nil
	m.take(a, m.cores[a].Flush(m.now))
	var together [][]string
	for _, f := range m.wire {
		require.Equal(t, b, f.to)
		var keys []string
		for _, i := range f.msg.(core.Write).Items {
			keys = append(keys, i.Key)
		}
		together = append(together, keys)
	}
	require.Equal(t, [][]string{{"a", "b"}, {"c"}, {"durable/a"}, {"e"}}, together)
}
