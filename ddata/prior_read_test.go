package ddata_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

// onAnOutdatedNode applies first on all nodes, and missed on a majority. The remaining node, which
// lacks that change, then applies last at the level Majority. The result is the value of all nodes.
func onAnOutdatedNode[T ddata.Type[T]](t *testing.T, first, missed, last func(T) T) (read T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := startWith(t, w, ddata.Config{GossipEvery: time.Hour}, "a:1", "b:1", "c:1")
		for _, n := range nodes {
			require.NoError(t, codec.Register[bits](n.System().Registry(), "test.Bits.v1"))
		}
		_, err := use[T](t, nodes[0], "k").Update(t.Context(), ddata.All, first)
		require.NoError(t, err)
		w.Stall(nodes[2].Cluster)
		_, err = use[T](t, nodes[0], "k").Update(t.Context(), ddata.Majority, missed)
		require.NoError(t, err)
		time.AfterFunc(time.Second, func() { w.Heal(nodes[2].Cluster) })
		_, err = use[T](t, nodes[2], "k").Update(t.Context(), ddata.Majority, last)
		require.NoError(t, err)
		read, err = use[T](t, nodes[0], "k").Get(t.Context(), ddata.All)
		require.NoError(t, err)
	})
	return read
}

func unchanged[T any](value T) T { return value }

func TestARemovalCancelsWhatAMajorityHasAcknowledged(t *testing.T) {
	type (
		texts  = ddata.LWWMap[string, string]
		sets   = ddata.ORMultiMap[string, string]
		counts = ddata.PNCounterMap[string]
		text   = ddata.LWWRegister[string]
	)
	for name, c := range map[string]struct{ first, last func(words) words }{
		"an unknown element":    {unchanged[words], func(s words) words { return s.Remove("bob").Add("ada") }},
		"an element added anew": {adding("bob"), func(s words) words { return s.Remove("bob").Add("ada") }},
		"an element if it is there": {unchanged[words], func(s words) words {
			if s.Has("bob") {
				s = s.Remove("bob")
			}
			return s.Add("ada")
		}},
		"all elements": {unchanged[words], func(s words) words {
			for e := range s.All() {
				s = s.Remove(e)
			}
			return s.Add("ada")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, []string{"ada"}, slices.Collect(onAnOutdatedNode(t, c.first, adding("bob"), c.last).All()))
		})
	}
	t.Run("a key that was set anew", func(t *testing.T) {
		put := func(m texts) texts { return m.Put("k", "v") }
		require.Zero(t, onAnOutdatedNode(t, put, put, func(m texts) texts { return m.Remove("k") }).Len())
	})
	t.Run("an element in a map", func(t *testing.T) {
		add := func(m sets) sets { return m.Add("k", "bob") }
		require.Zero(t, onAnOutdatedNode(t, add, add, func(m sets) sets { return m.Remove("k", "bob") }).Len())
	})
	t.Run("a set in a map", func(t *testing.T) {
		require.Zero(t, onAnOutdatedNode(t, func(m sets) sets { return m.Add("k", "ada") }, func(m sets) sets { return m.Add("k", "bob") },
			func(m sets) sets { return m.RemoveKey("k") }).Len())
	})
	t.Run("a counter in a map", func(t *testing.T) {
		add := func(m counts) counts { return m.Add("k", 1) }
		require.Zero(t, onAnOutdatedNode(t, add, add, func(m counts) counts { return m.Remove("k") }).Get("k"))
	})
	t.Run("a count", func(t *testing.T) {
		add := func(c ddata.PNCounter) ddata.PNCounter { return c.Add(1) }
		require.Zero(t, onAnOutdatedNode(t, add, add, func(c ddata.PNCounter) ddata.PNCounter { return c.Add(-c.Value()) }).Value())
	})
	for name, clear := range map[string]func(text) text{"Clear": text.Clear, "the zero value": func(text) text { return text{} }} {
		t.Run("a register, with "+name, func(t *testing.T) {
			// Each Set advances the timestamp, so the register is ahead of the clock.
			_, isSet := onAnOutdatedNode(t, unchanged[text], func(r text) text { return r.Set("a").Set("b").Set("c") }, clear).Get()
			require.False(t, isSet)
		})
	}
}

// changing returns a function that applies modify to one value of a map.
func changing[V ddata.Type[V]](modify func(V) V) func(ddata.ORMap[string, V]) ddata.ORMap[string, V] {
	return func(m ddata.ORMap[string, V]) ddata.ORMap[string, V] { return m.Update("k", modify) }
}

// afterAMissedRemoval applies first to a value in a map, removes that value, and lets a node that
// lacks the removal apply last.
func afterAMissedRemoval[V ddata.Type[V]](t *testing.T, first, last func(V) V) V {
	remove := func(m ddata.ORMap[string, V]) ddata.ORMap[string, V] { return m.Remove("k") }
	return onAnOutdatedNode(t, changing(first), remove, changing(last)).Get("k")
}

func counting(n int64) func(ddata.PNCounter) ddata.PNCounter {
	return func(c ddata.PNCounter) ddata.PNCounter { return c.Add(n) }
}

type bits uint8

func (b bits) Merge(other bits) bits { return b | other }

func TestAChangeOfAValueInAMapFollowsAnAcknowledgedRemoval(t *testing.T) {
	type (
		grown  = ddata.GSet[string]
		custom = ddata.Custom[bits]
	)
	grow := func(e string) func(grown) grown { return func(s grown) grown { return s.Add(e) } }
	merge := func(b bits) func(custom) custom { return func(c custom) custom { return c.Merge(b) } }

	t.Run("the removed value stays removed", func(t *testing.T) {
		assert.EqualValues(t, 1, afterAMissedRemoval(t, counting(100), counting(1)).Value())
		assert.Equal(t, []string{"bob"}, slices.Collect(afterAMissedRemoval(t, grow("ada"), grow("bob")).All()))
		assert.EqualValues(t, 2, afterAMissedRemoval(t, merge(1), merge(2)).Value())
		add := func(n int64) func(usage) usage { return func(u usage) usage { return u.Add("ada", n) } }
		assert.EqualValues(t, 1, afterAMissedRemoval(t, add(100), add(1)).Get("ada"))
	})
	t.Run("a change that repeats the removed one is made", func(t *testing.T) {
		assert.True(t, afterAMissedRemoval(t, ddata.Flag.On, ddata.Flag.On).IsOn())
		assert.True(t, afterAMissedRemoval(t, grow("ada"), grow("ada")).Has("ada"))
		assert.EqualValues(t, 1, afterAMissedRemoval(t, merge(1), merge(1)).Value())
	})
}

func TestANewCounterInAMapReplacesWhatAMajorityHasAcknowledged(t *testing.T) {
	replace := changing(func(ddata.PNCounter) ddata.PNCounter { return ddata.PNCounter{}.Add(5) })
	require.EqualValues(t, 5, onAnOutdatedNode(t, unchanged, changing(counting(100)), replace).Get("k").Value())
}

func TestOnlyAnUpdateThatDependsOnTheValueReadsFirst(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		key := use[words](t, start(t, w, "a:1", "b:1")[0], "k")
		calls := func(level ddata.Level, modify func(words) words) (n int) {
			_, err := key.Update(t.Context(), level, func(s words) words { n++; return modify(s) })
			require.NoError(t, err)
			return n
		}
		remove := func(s words) words { return s.Remove("pen") }
		require.Equal(t, 1, calls(ddata.Majority, adding("pen")))
		require.Equal(t, 2, calls(ddata.Majority, remove))
		require.Equal(t, 1, calls(ddata.Local, remove))
	})
}

func TestARemovalWhoseReadFailsIsMadeLocallyAndFailsInTime(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := startWith(t, w, ddata.Config{Timeout: time.Second}, "a:1", "b:1", "c:1")
		key := use[words](t, nodes[0], "k")
		update(t, nodes[0], "k", adding("pen"))
		w.Cut(nodes[0].Cluster)
		defer w.Heal(nodes[0].Cluster)
		for range 2 { // the second time, this node has nothing to remove
			began := time.Now()
			left, err := key.Update(context.Background(), ddata.Majority, func(s words) words { return s.Remove("pen") })
			require.ErrorIs(t, err, ddata.ErrNotEnough)
			require.Zero(t, left.Len())
			require.Less(t, time.Since(began), 1500*time.Millisecond)
		}
	})
}
