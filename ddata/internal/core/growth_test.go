package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// Garbage between the entries would keep the heap in use at twice the size of the data.
func TestANewKeyLeavesNoGarbage(t *testing.T) {
	var items []core.Item
	for _, key := range numbers(2000) {
		items = append(items, core.Item{Key: key, Type: "register", Value: crdt.Register{Time: 1}})
	}
	allocs := testing.AllocsPerRun(1, func() {
		p := newPair(t, 0)
		p.join()
		p.cores[0].Step(p.now, node(1), core.Changes{Items: items})
		require.Equal(t, len(items), p.cores[0].Len())
	})
	require.Less(t, allocs/float64(len(items)), 4.0, "an entry, a node of the tree and a boxed value")
}

func TestAReadGetsOnlyValuesThatDiffer(t *testing.T) {
	p := newPair(t, 0)
	p.add(0, "k", core.Level{}, numbers(10)...)
	p.join()
	values := 0
	p.lose = func(m core.Message) bool {
		if found, ok := m.(core.Found); ok && found.Known {
			values++
		}
		return false
	}
	require.Equal(t, 10, p.read("k").Item.Value.(crdt.Keyed).Len())
	require.Zero(t, values)

	p.add(1, "k", core.Level{}, "lost")
	p.cores[1].Flush(p.now)
	require.Equal(t, 11, p.read("k").Item.Value.(crdt.Keyed).Len())
	require.Equal(t, 1, values)
}

func TestACoreIsIdleOnlyIfNothingIsDueBeforeGossip(t *testing.T) {
	p := newPair(t, 0)
	c := p.cores[0]
	require.False(t, p.cores[1].Idle(), "it must copy the data")
	p.join()
	p.run(time.Second)
	require.True(t, c.Idle())

	p.add(0, "k", core.Level{All: true}, "x")
	require.False(t, c.Idle(), "the write may have to be repeated")
	p.deliver(0, c.Flush(p.now))
	require.True(t, c.Idle())

	forgottenAt := func(key string, at time.Time) {
		c.Step(p.now, node(1), core.Changes{Items: []core.Item{{Key: key, Type: "set", Deleted: at.Add(-time.Hour).UnixNano()}}})
	}
	forgottenAt("late", c.NextGossip().Add(time.Minute))
	require.True(t, c.Idle())
	forgottenAt("soon", p.now.Add(200*time.Millisecond))
	require.False(t, c.Idle())
	p.run(300 * time.Millisecond)
	require.True(t, c.Idle())
}

func TestGreetingsAloneDontChangeWhoCounts(t *testing.T) {
	p := newPair(t, 0)
	p.add(0, "k", core.Level{}, "x")
	c, other := p.cores[0], []membership.Node{node(1)}
	c.SetMembers(p.now, core.Members{Up: true, Peers: other})
	require.False(t, c.SetGreetings(p.now, core.Members{Absent: other}, &core.Output{}), "that takes SetMembers")
	require.True(t, c.SetGreetings(p.now, core.Members{Greeted: other}, &core.Output{}))
	c.Query(p.now, p.now.Add(time.Second), "k", core.Level{All: true})
	sends := c.Flush(p.now).Sends
	require.Len(t, sends, 1)
	require.NotZero(t, sends[0].Msg.(core.Read).Fingerprint)
}

func TestALostRaceForARecordAllocatesOnlyForTheDifferences(t *testing.T) {
	m := newMesh(t, 1, 0)
	shared := newDisk()
	m.disks = map[membership.Node]*disk{node(0): shared, node(1): shared}
	m.add(node(0))
	m.add(node(1))
	var set crdt.Keyed
	for _, element := range numbers(5000) {
		set, _ = set.Put(1, element, nil)
	}
	store := func(n membership.Node, value crdt.Keyed) (conflicts int) {
		c := m.cores[n]
		_, own, _ := c.Get("durable/k")
		_, _, _, err := c.Change(m.now, m.now.Add(time.Minute), core.Item{Key: "durable/k", Type: "set", Value: value}, own, core.Level{})
		require.NoError(t, err)
		for batch := c.Save(m.now); batch != nil; batch = c.Save(m.now) {
			others := shared.save(batch)
			conflicts += len(others)
			c.Saved(m.now, others, nil)
		}
		require.NoError(t, c.Unsaved())
		return conflicts
	}
	store(node(0), set)
	first := shared.records["durable/k"].Revision
	require.Equal(t, 1, store(node(1), set))
	require.Equal(t, first, shared.records["durable/k"].Revision, "the same value isn't written again")

	conflicts := 0
	allocs := testing.AllocsPerRun(1, func() {
		for i := range 2 {
			var delta crdt.Keyed
			set, delta = set.Put(crdt.Replica(2+i), fmt.Sprint("new", set.Len()), nil)
			conflicts += store(node(i), delta)
		}
	})
	require.Equal(t, 3, conflicts)
	require.Less(t, allocs, 2000.0)
	m.restart(10)
	item, _, _ := m.cores[m.nodes[0]].Get("durable/k")
	require.Equal(t, 5004, item.Value.(crdt.Keyed).Len())
}
