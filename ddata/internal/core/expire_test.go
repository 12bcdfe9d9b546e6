package core_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

// Nodes set keys of a cache, while messages are lost, doubled and late. All end up with the keys that
// were set last, and later with none. Other keys stay.
func TestKeysExpire(t *testing.T) {
	for seed := range uint64(20) {
		m := newMesh(t, seed, 0)
		m.expire = []core.Expiry{{Prefix: "c/", After: time.Minute, KeysMax: 10}, {Prefix: "d/", KeysMax: 1}}
		for i := range 3 {
			m.add(node(i))
		}
		m.loss = m.random.IntN(40)
		set := func(key string) {
			n := m.nodes[m.random.IntN(len(m.nodes))]
			_, own, _ := m.cores[n].Get(key)
			value := crdt.Register{}.Set(crdt.Replica(n.UID), m.now.UnixNano(), key)
			_, ok, out, err := m.cores[n].Change(m.now, m.now, core.Item{Key: key, Type: "r", Value: value}, own, core.Level{})
			require.NoError(t, err)
			require.True(t, ok)
			m.take(n, out)
		}
		set("keep")
		for i := range 50 {
			set(fmt.Sprintf("c/%02d", i))
			m.settle(time.Duration(m.random.IntN(3)) * 100 * time.Millisecond)
			m.now = m.now.Add(time.Millisecond)
			for _, n := range m.nodes {
				require.LessOrEqual(t, len(m.cores[n].Keys("c/")), 12, "seed %d", seed)
			}
		}
		m.loss = 0
		m.settle(20 * time.Second)
		for _, n := range m.nodes {
			require.Equal(t, []string{"c/40", "c/41", "c/42", "c/43", "c/44", "c/45", "c/46", "c/47", "c/48", "c/49"}, m.cores[n].Keys("c/"), "seed %d", seed)
		}
		m.settle(time.Minute)
		for _, n := range m.nodes {
			require.Equal(t, []string{"keep"}, m.cores[n].Keys(""), "seed %d", seed)
		}
		set("c/40")
		m.settle(20 * time.Second)
		for _, n := range m.nodes {
			require.Equal(t, []string{"c/40", "keep"}, m.cores[n].Keys(""), "it can be used again")
		}
	}
}

// A node that has been out of contact for a while sends keys that the others have already forgotten.
func TestForgottenKeysDontComeBack(t *testing.T) {
	m := newMesh(t, 1, 0)
	m.expire = []core.Expiry{{Prefix: "c/", After: time.Minute, KeysMax: 2}}
	m.add(node(0))
	m.add(node(1))
	now, n := m.now, m.nodes[0]
	send := func(key string, age time.Duration) {
		value := crdt.Register{}.Set(9, now.Add(-age).UnixNano(), key)
		m.take(n, m.cores[n].Step(now, m.nodes[1], core.Changes{Items: []core.Item{{Key: key, Type: "r", Value: value}}}))
	}
	send("c/old", time.Minute)
	require.Empty(t, m.cores[n].Keys(""))
	for i, key := range []string{"c/1", "c/2", "c/3", "c/4"} {
		send(key, time.Duration(30-i)*time.Second)
	}
	require.Equal(t, []string{"c/3", "c/4"}, m.cores[n].Keys(""))
	send("c/1", 30*time.Second)
	require.Equal(t, []string{"c/3", "c/4"}, m.cores[n].Keys(""), "there is no room for it")
}

// Keys that expire while no node runs are removed from the store.
func TestStoredKeysExpire(t *testing.T) {
	m := newMesh(t, 1, 0)
	d := newDisk()
	m.disks = map[membership.Node]*disk{node(0): d}
	m.expire = []core.Expiry{{Prefix: "durable/", After: time.Minute}}
	m.add(node(0))
	n := m.nodes[0]
	value := crdt.Register{}.Set(9, m.now.UnixNano(), "x")
	_, _, out, err := m.cores[n].Change(m.now, m.now.Add(time.Second), core.Item{Key: "durable/k", Type: "r", Value: value}, 0, core.Level{})
	require.NoError(t, err)
	m.take(n, out)
	m.settle(5 * time.Second)
	require.Len(t, d.records, 1)
	m.now = m.now.Add(time.Minute)
	m.restart(1)
	require.Empty(t, m.cores[m.nodes[0]].Keys(""))
	m.settle(30 * time.Second)
	require.Len(t, d.records, 1, "this node may be the one with the wrong settings")
	m.settle(40 * time.Second)
	require.Empty(t, d.records)
}

// Keys are set, cleared and deleted at random. The reference sorts all keys to find those that stay.
func TestTheOldestKeysOfEachQuotaAreRemoved(t *testing.T) {
	const keysMax, after = 20, 2 * time.Minute
	for seed := range uint64(5) {
		m := newMesh(t, seed, 0)
		m.expire = []core.Expiry{{Prefix: "c/", After: after, KeysMax: keysMax}}
		m.add(node(0))
		n, want := m.nodes[0], map[string]crdt.Register{}
		for range 300 {
			key := fmt.Sprintf("c/%02d", m.random.IntN(90))
			// Times collide, and are in any order.
			at := max(m.now.Add(-time.Duration(m.random.IntN(3))*5*time.Second).Truncate(5*time.Second).UnixNano(), want[key].Time+1)
			item := core.Item{Key: key, Type: "r", Value: crdt.Register{}.Set(1, at, "x")}
			switch m.random.IntN(20) {
			case 0:
				item.Value = nil
			case 1, 2, 3, 4, 5, 6:
				item.Value = want[key].Clear(at)
			}
			_, own, _ := m.cores[n].Get(key)
			_, ok, out, err := m.cores[n].Change(m.now, m.now, item, own, core.Level{})
			if !ok || err != nil {
				require.ErrorIs(t, err, core.ErrDeleted)
				continue
			}
			m.take(n, out)
			delete(want, key)
			if item.Value != nil {
				want[key] = item.Value.(crdt.Register)
			}
			m.now = m.cores[n].NextGossip()
			m.take(n, m.cores[n].Tick(m.now))

			newestFirst := slices.SortedFunc(maps.Keys(want), func(a, b string) int {
				return cmp.Or(cmp.Compare(want[b].Time, want[a].Time), cmp.Compare(b, a))
			})
			kept := map[bool]int{}
			for _, key := range newestFirst {
				r := want[key]
				kept[r.ClearedUnset()]++
				if kept[r.ClearedUnset()] > keysMax || r.Time <= m.now.Add(-after).UnixNano() {
					delete(want, key)
				}
			}
			require.ElementsMatch(t, slices.Collect(maps.Keys(want)), m.cores[n].Keys("c/"), "seed %d", seed)
		}
	}
}
