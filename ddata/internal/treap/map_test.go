package treap_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata/internal/treap"
)

func keys(m treap.Map[int]) []string {
	var all []string
	for key := range m.All() {
		all = append(all, key)
	}
	return all
}

// The test makes the same random changes to a Map, a Mutable and a built-in map. Every earlier version
// of the Map must stay unchanged.
func TestATreapBehavesLikeAMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var m treap.Map[int]
	var mutable treap.Mutable[int]
	model := map[string]int{}
	type version struct {
		m     treap.Map[int]
		model map[string]int
	}
	var versions []version
	for step := range 5000 {
		key := fmt.Sprint(random.IntN(300))
		if random.IntN(3) == 0 {
			m = m.Delete(key)
			mutable.Delete(key)
			delete(model, key)
		} else {
			m = m.Set(key, step)
			mutable.Set(key, step)
			model[key] = step
		}
		require.Equal(t, len(model), m.Len())
		require.Equal(t, len(model), mutable.Len())
		if step%500 == 0 {
			require.Equal(t, model, maps.Collect(mutable.All()))
			versions = append(versions, version{m, maps.Clone(model)})
		}
	}
	for _, v := range versions {
		sorted := slices.Sorted(maps.Keys(v.model))
		require.Equal(t, sorted, keys(v.m))
		for _, first := range []string{"", "15", "150", "9999"} {
			var from []string
			for key := range v.m.From(first) {
				from = append(from, key)
			}
			at, _ := slices.BinarySearch(sorted, first)
			require.Equal(t, append([]string(nil), sorted[at:]...), from)
		}
		for key, want := range v.model {
			got, ok := v.m.Get(key)
			require.True(t, ok)
			require.Equal(t, want, got)
		}
	}
}

// The same keys produce the same tree, regardless of earlier operations.
func TestTheSameKeysGiveTheSameTree(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	var a, b treap.Map[int]
	for _, i := range random.Perm(200) {
		a = a.Set(fmt.Sprint(i), i)
	}
	for _, i := range random.Perm(300) {
		b = b.Set(fmt.Sprint(i), i)
	}
	for i := 200; i < 300; i++ {
		b = b.Delete(fmt.Sprint(i))
	}
	require.Equal(t, a, b)
}

func TestSetInAMapOf1000KeysAllocatesFewerThan30Times(t *testing.T) {
	var m treap.Map[int]
	for i := range 1000 {
		m = m.Set(fmt.Sprint(i), i)
	}
	require.Less(t, testing.AllocsPerRun(100, func() { m.Set("500", 1) }), 30.0)
}

func Example() {
	var none treap.Map[int]
	one := none.Set("b", 2)
	two := one.Set("a", 1)
	for key, value := range two.All() {
		fmt.Println(key, value)
	}
	fmt.Println(none.Len(), one.Len())
	// Output:
	// a 1
	// b 2
	// 0 1
}

// A Builder produces the same tree as inserting the keys one by one, in any order.
func TestABuilderProducesTheSameTreeAsSettingKeysOneByOne(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for n := range 200 {
		var pairs []string
		for range n {
			pairs = append(pairs, fmt.Sprint(random.IntN(1000)))
		}
		if n%3 > 0 {
			slices.Sort(pairs)
		}
		if n%3 == 1 {
			pairs = slices.Compact(pairs)
		}
		var one treap.Map[int]
		var all treap.Builder[int]
		for i, key := range pairs {
			one = one.Set(key, i)
			all.Set(key, i)
		}
		require.Equal(t, one, all.Map())
	}
}
