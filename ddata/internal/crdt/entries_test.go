package crdt_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/wire"
)

// The value that is given as a model never changes the result, also if the input is damaged.
func TestReadLikeEqualsRead(t *testing.T) {
	for name, typ := range types {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(500) {
				random := rand.New(rand.NewPCG(seed, 2))
				changed := func(v crdt.Value, replica crdt.Replica, most int) crdt.Value {
					for range random.IntN(most) {
						v, _ = typ.change(random, replica, v)
					}
					return v
				}
				common := changed(typ.zero, 1, 40)
				like, input := changed(common, 2, 5), crdt.Append(nil, changed(common, 3, 5))
				if seed%2 == 0 {
					input[random.IntN(len(input))] += byte(1 + random.IntN(5))
				}
				plain, sharing := wire.NewReader(input), wire.NewReader(input)
				want, got := crdt.ReadFrom(plain), crdt.ReadLike(sharing, like)
				require.Equal(t, plain.Done() == nil, sharing.Done() == nil, "seed %d", seed)
				if plain.Done() == nil {
					require.Equal(t, bytes(want), bytes(got), "seed %d", seed)
					require.True(t, crdt.Equal(want, got), "seed %d", seed)
					require.Equal(t, bytes(like) == bytes(got), crdt.Equal(like, got), "seed %d", seed)
				}
				if seed%2 == 1 {
					require.Equal(t, bytes(merge(t, like, want)), bytes(merge(t, like, got)), "seed %d", seed)
				}
			}
		})
	}
}

func TestReadLikeAllocatesOnlyForTheDifferences(t *testing.T) {
	var set crdt.Keyed
	var grow crdt.Grow
	for i := range 5000 {
		set, _ = set.Put(1, fmt.Sprint(i), nil)
		grow, _ = grow.Add(fmt.Sprint(i))
	}
	otherSet, _ := set.Remove("17")
	otherSet, _ = otherSet.Put(2, "3x", nil)
	otherGrow, _ := grow.Add("3x")
	for _, pair := range [][2]crdt.Value{{set, otherSet}, {grow, otherGrow}} {
		input := crdt.Append(nil, pair[1])
		require.Less(t, testing.AllocsPerRun(1, func() { merge(t, pair[0], crdt.ReadLike(wire.NewReader(input), pair[0])) }), 500.0)
	}
}

func TestTheLengthOfASubMapIsTheNumberOfItsKeys(t *testing.T) {
	letters := []string{"", "\x00", "a", "b", "\xfe", "\xff"}
	var all crdt.Keyed
	var keys []string
	for i := range 6 * 6 * 6 {
		keys = append(keys, letters[i%6]+letters[i/6%6]+letters[i/36])
		if i%5 != 0 {
			all, _ = all.Put(1, keys[i], nil)
		}
	}
	for _, prefix := range keys {
		require.Len(t, slices.Collect(all.Within(prefix).All()), all.Within(prefix).Len(), "prefix %q", prefix)
	}
}
