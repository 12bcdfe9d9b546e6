package core_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// pair is two cores with a network that delivers at once and in order.
type pair struct {
	t        *testing.T
	now      time.Time
	cores    [2]*core.Core
	lose     func(core.Message) bool
	done     map[uint64]core.Result // results of the first core's operations
	problems []error
}

func newCore(i, itemBytes int) *core.Core { return newCoreWith(i, itemBytes, itemBytes) }

func newCoreWith(i, itemBytes, valueBytes int) *core.Core {
	return core.New(core.Config{
		Self: node(i), GossipEvery: 2 * time.Second, ResendEvery: 500 * time.Millisecond, DeletedFor: time.Hour, PruneAfter: time.Hour,
		KeyBytes: 1 << 20, AllBytes: 1 << 30, ItemBytes: itemBytes, ValueBytes: valueBytes, Random: rand.New(rand.NewPCG(1, uint64(i))),
	})
}

func newPair(t *testing.T, itemBytes int) *pair {
	p := &pair{t: t, now: time.Unix(1e6, 0), done: map[uint64]core.Result{}}
	for i := range p.cores {
		p.cores[i] = newCore(i, itemBytes)
	}
	p.cores[0].SetMembers(p.now, core.Members{Up: true})
	return p
}

// join lets the second core copy the data of the first.
func (p *pair) join() {
	for i, c := range p.cores {
		other := []membership.Node{node(1 - i)}
		p.deliver(i, c.SetMembers(p.now, core.Members{Up: true, Peers: other, Greeted: other}))
	}
}

func (p *pair) deliver(from int, out core.Output) {
	p.problems = append(p.problems, out.Problems...)
	for _, r := range out.Done {
		if from == 0 {
			p.done[r.Op] = r
		}
	}
	for _, s := range out.Sends {
		if p.lose == nil || !p.lose(s.Msg) {
			p.deliver(1-from, p.cores[1-from].Step(p.now, node(from), s.Msg))
		}
	}
}

func (p *pair) run(d time.Duration) {
	for end := p.now.Add(d); p.now.Before(end); p.now = p.now.Add(100 * time.Millisecond) {
		for i, c := range p.cores {
			p.deliver(i, c.Tick(p.now))
			p.deliver(i, c.Flush(p.now))
		}
	}
}

// add adds elements to a set on a core. The delta isn't sent yet.
func (p *pair) add(on int, key string, level core.Level, elements ...string) uint64 {
	item, own, _ := p.cores[on].Get(key)
	base, _ := item.Value.(crdt.Keyed)
	set, me := base, crdt.Replica(node(on).UID)
	for _, e := range elements {
		set, _ = set.Put(me, e, nil)
	}
	op, _, out, err := p.cores[on].Change(p.now, p.now.Add(5*time.Second), core.Item{Key: key, Type: "set", Value: set.Since(base, me)}, own, level)
	require.NoError(p.t, err)
	p.deliver(on, out)
	return op
}

func (p *pair) count(on int, key string) int {
	item, _, _ := p.cores[on].Get(key)
	set, _ := item.Value.(crdt.Keyed)
	return set.Len()
}

// read reads from both cores.
func (p *pair) read(key string) core.Result {
	op, out := p.cores[0].Query(p.now, p.now.Add(time.Second), key, core.Level{All: true})
	p.deliver(0, out)
	p.deliver(0, p.cores[0].Flush(p.now))
	if _, ok := p.done[op]; !ok {
		p.run(2 * time.Second)
	}
	require.Contains(p.t, p.done, op)
	return p.done[op]
}

func numbers(n int) (all []string) {
	for i := range n {
		all = append(all, fmt.Sprint(i))
	}
	return all
}

func TestAnOversizedKeyHarmsOnlyItself(t *testing.T) {
	p := newPair(t, 1000)
	for _, key := range []string{"a", "z"} {
		p.add(0, key, core.Level{}, "x")
	}
	p.add(0, "m", core.Level{}, numbers(100)...)
	p.join()
	require.True(t, p.cores[1].Ready())
	require.Equal(t, []string{"a", "z"}, p.cores[1].Keys(""))
	require.Len(t, p.problems, 1)
	require.ErrorContains(t, p.problems[0], `"m" is too large`)
	require.Error(t, p.cores[1].Incomplete("m"))
	require.ErrorContains(t, p.read("m").Err, "divide the value", "the second node doesn't answer that there is no such key")

	all := core.Level{All: true}
	// Each change of "n" fits, but their combined delta, which also lists the removed elements, wouldn't.
	// So they are sent in several messages.
	before, large := p.add(0, "a", all, "y"), p.add(0, "n", all, "x")
	for i := range 4 {
		element := strings.Repeat(fmt.Sprint(i), 300)
		p.add(0, "n", core.Level{}, element)
		require.NoError(t, p.change(0, "n", func(set crdt.Keyed) crdt.Keyed { return without(set, element) }))
	}
	after := p.add(0, "z", all, "y")
	p.deliver(0, p.cores[0].Flush(p.now))
	for _, op := range []uint64{before, large, after} {
		require.Contains(t, p.done, op)
		require.NoError(t, p.done[op].Err)
	}
	require.Equal(t, 1, p.count(1, "n"))

	p.add(0, "z", core.Level{}, "lost")
	p.cores[0].Flush(p.now)
	p.run(5 * time.Second)
	require.Equal(t, 3, p.count(1, "z"), "gossip repairs the keys after it")
}

func TestLargeValuesTravelOnlyIfTheyKeepDiffering(t *testing.T) {
	p := newPair(t, 0)
	p.add(0, "k", core.Level{}, numbers(1000)...)
	p.join()
	whole := 0
	p.lose = func(m core.Message) bool {
		var items []core.Item
		switch m := m.(type) {
		case core.Changes:
			items = m.Items
		case core.Write:
			items = m.Items
		case core.Found:
			items = []core.Item{m.Item}
		}
		if len(items) > 0 && crdt.IsLarge(items[0].Value) {
			whole++
		}
		return false
	}
	for i := range 2 { // at both comparisons a delta is in flight
		p.add(0, "k", core.Level{}, fmt.Sprint("new", i))
		p.deliver(0, p.cores[0].Tick(p.now))
		require.Equal(t, 1001+i, p.read("k").Item.Value.(crdt.Keyed).Len())
		p.run(2 * time.Second)
	}
	require.Zero(t, whole)

	p.add(1, "k", core.Level{}, "lost")
	p.cores[1].Flush(p.now)
	require.True(t, p.read("k").Item.Value.(crdt.Keyed).Has("lost"))

	p.add(0, "k", core.Level{}, "lost too")
	p.cores[0].Flush(p.now)
	for i := range 40 {
		p.add(i%2, "k", core.Level{}, fmt.Sprint("busy", i))
		p.run(200 * time.Millisecond)
	}
	require.Equal(t, 1044, p.count(1, "k"), "a value that keeps changing is repaired too")
}

func TestAHandOverSurvivesLostMessages(t *testing.T) {
	for seed := range uint64(10) {
		p, random := newPair(t, 0), rand.New(rand.NewPCG(seed, 1))
		p.join()
		for _, key := range numbers(5) {
			p.add(0, key, core.Level{}, strings.Repeat("x", 400<<10)) // several messages
		}
		p.cores[0].Flush(p.now)
		p.lose = func(m core.Message) bool {
			_, gossip := m.(core.Changes)
			return gossip || random.IntN(3) == 0
		}
		op, out := p.cores[0].HandOver(p.now, p.now.Add(time.Minute))
		for p.deliver(0, out); p.done[op].Op == 0; {
			p.run(time.Second)
		}
		require.NoError(t, p.done[op].Err)
		require.Equal(t, numbers(5), p.cores[1].Keys(""))

		p.lose = func(core.Message) bool { return true }
		op, _ = p.cores[0].HandOver(p.now, p.now.Add(time.Second))
		p.run(2 * time.Second)
		require.ErrorContains(t, p.done[op].Err, "n1:1 hasn't confirmed")
	}
}

// The clock of the second node is behind, so it still has the tombstone when the first node uses the key again.
func TestAWriteAfterAnExpiredDeletionStays(t *testing.T) {
	p := newPair(t, 0)
	p.join()
	deleted := func(ago time.Duration) core.Message {
		return core.Changes{Items: []core.Item{{Key: "k", Type: "set", Deleted: p.now.Add(-ago).UnixNano()}}}
	}
	p.cores[0].Step(p.now, node(1), deleted(time.Hour))
	p.cores[1].Step(p.now, node(0), deleted(59*time.Minute))
	require.Equal(t, [2]int{0, 1}, [2]int{p.cores[0].Len(), p.cores[1].Len()})
	p.add(0, "k", core.Level{}, "new")
	p.cores[0].Flush(p.now)
	p.run(10 * time.Second)
	require.Equal(t, [2]int{1, 1}, [2]int{p.count(0, "k"), p.count(1, "k")})
}

func TestManyKeysAreComparedByTheirSum(t *testing.T) {
	p := newPair(t, 0)
	for _, key := range numbers(100) {
		p.add(0, key, core.Level{}, "x")
	}
	p.join()
	p.lose = func(m core.Message) bool {
		d, ok := m.(core.Digests)
		require.True(t, ok && len(d.Keys) == 0, "nothing differs: %+v", m)
		return false
	}
	p.run(5 * time.Second)
	p.lose = nil
	for i, c := range p.cores {
		p.add(i, fmt.Sprint("new", i), core.Level{}, "lost")
		p.add(i, "7", core.Level{}, fmt.Sprint("lost", i))
		c.Flush(p.now)
	}
	p.run(2 * time.Second)
	for i, c := range p.cores {
		require.Equal(t, [2]int{102, 3}, [2]int{c.Len(), p.count(i, "7")})
	}
}
