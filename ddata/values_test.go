package ddata_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata"
)

// The types can be used without a cluster, to test functions that change them.
func TestValuesCanBeChangedAndReadWithoutACluster(t *testing.T) {
	var set ddata.ORSet[string]
	more := set.Add("b", "a", "b").Remove("c")
	require.Equal(t, []string{"a", "b"}, slices.Collect(more.All()))
	require.True(t, more.Has("a"))
	require.Zero(t, set.Len(), "a change returns another value")
	require.Equal(t, 1, more.Remove("a").Len())

	var grow ddata.GSet[int]
	require.Equal(t, 2, grow.Add(1, 2, 1).Len())
	require.True(t, grow.Add(7).Has(7))

	var flag ddata.Flag
	require.False(t, flag.IsOn())
	require.True(t, flag.On().On().IsOn())

	var n ddata.PNCounter
	require.EqualValues(t, -3, n.Add(2).Add(-5).Value())
	var g ddata.GCounter
	require.EqualValues(t, 5, g.Add(2).Add(3).Value())

	var r ddata.LWWRegister[string]
	_, ok := r.Get()
	require.False(t, ok)
	value, ok := r.Set("x").Set("y").Get()
	require.True(t, ok)
	require.Equal(t, "y", value)

	var m ddata.LWWMap[string, int]
	m = m.Put("a", 1).Put("b", 2).Put("a", 3).Remove("b")
	require.Equal(t, map[string]int{"a": 3}, maps.Collect(m.All()))
	_, ok = m.Get("b")
	require.False(t, ok)

	var counts ddata.PNCounterMap[string]
	counts = counts.Add("a", 2).Add("a", 3).Add("b", -1)
	require.Equal(t, map[string]int64{"a": 5, "b": -1}, maps.Collect(counts.All()))
	require.Zero(t, counts.Remove("a").Get("a"))

	var rooms ddata.ORMultiMap[string, string]
	rooms = rooms.Add("red", "ada", "bert").Add("re", "carl").Remove("red", "bert")
	require.Equal(t, []string{"ada"}, slices.Collect(rooms.Get("red")))
	require.True(t, rooms.Has("re", "carl"))
	require.Equal(t, 1, rooms.RemoveKey("red").Len())
}

// After the same changes, a nested ORMap holds the same entries as nested Go maps, even with empty,
// long or binary keys.
func TestANestedORMapMatchesPlainMapsAfterTheSameChanges(t *testing.T) {
	type inner = ddata.ORMap[string, ddata.ORSet[string]]
	random := rand.New(rand.NewPCG(1, 7))
	words := []string{"", "a", "ab", "\xff", "\xff\xff", "\x00", strings.Repeat("\xff", 255), strings.Repeat("x", 300)}
	word := func() string { return words[random.IntN(len(words))] }
	var m ddata.ORMap[string, inner]
	model := map[string]map[string]map[string]bool{}
	for range 400 {
		a, b, e := word(), word(), word()
		switch random.IntN(8) {
		case 0:
			m = m.Remove(a)
			delete(model, a)
		case 1:
			m = m.Update(a, func(m inner) inner { return m.Remove(b) })
			delete(model[a], b)
		case 2, 3:
			m = m.Update(a, func(m inner) inner {
				return m.Update(b, func(s ddata.ORSet[string]) ddata.ORSet[string] { return s.Remove(e) })
			})
			delete(model[a][b], e)
		default:
			m = m.Update(a, func(m inner) inner {
				return m.Update(b, func(s ddata.ORSet[string]) ddata.ORSet[string] { return s.Add(e) })
			})
			if model[a] == nil {
				model[a] = map[string]map[string]bool{}
			}
			if model[a][b] == nil {
				model[a][b] = map[string]bool{}
			}
			model[a][b][e] = true
		}
		if len(model[a][b]) == 0 {
			delete(model[a], b)
		}
		if len(model[a]) == 0 {
			delete(model, a)
		}
		require.Equal(t, len(model), m.Len())
		require.Equal(t, len(model[a]), m.Get(a).Len())
		require.Equal(t, model[a][b][e], m.Get(a).Get(b).Has(e))
		require.Equal(t, len(model[a][b]) > 0, m.Get(a).Has(b))
	}
	got := map[string]map[string]map[string]bool{}
	for a, m := range m.All() {
		got[a] = map[string]map[string]bool{}
		for b, s := range m.All() {
			got[a][b] = map[string]bool{}
			for e := range s.All() {
				got[a][b][e] = true
			}
		}
	}
	require.Equal(t, model, got)

	var visits ddata.ORMap[int, ddata.GCounter]
	for i := range 5 {
		visits = visits.Update(i%2, func(c ddata.GCounter) ddata.GCounter { return c.Add(3) })
	}
	require.Equal(t, "9 6", fmt.Sprint(visits.Get(0).Value(), visits.Get(1).Value()))
	require.False(t, visits.Remove(1).Has(1))
}

func TestASetYieldsItsChangesSinceAnEarlierValue(t *testing.T) {
	var empty ddata.ORSet[string]
	earlier := empty.Add("kept", "removed", "added again")
	later := earlier.Remove("removed", "added again").Add("added", "added again")
	require.Equal(t, map[string]bool{"added": true, "removed": false}, maps.Collect(later.Since(earlier)))
	require.Equal(t, map[string]bool{"kept": true, "removed": true, "added again": true}, maps.Collect(earlier.Since(empty)))
	require.Empty(t, maps.Collect(later.Since(later)))
}
