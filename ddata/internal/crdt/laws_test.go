package crdt_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/testing/bound"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// change is one random change, by the rules of a type.
type change func(random *rand.Rand, replica crdt.Replica, v crdt.Value) (next, delta crdt.Value)

var types = map[string]struct {
	zero   crdt.Value
	change change
}{
	"counter": {crdt.Counter{}, func(random *rand.Rand, me crdt.Replica, v crdt.Value) (crdt.Value, crdt.Value) {
		next, delta := v.(crdt.Counter).Add(me, random.Int64N(21)-10)
		return next, delta
	}},
	"register": {crdt.Register{}, func(random *rand.Rand, me crdt.Replica, v crdt.Value) (crdt.Value, crdt.Value) {
		next := v.(crdt.Register).Set(me, random.Int64N(5), fmt.Sprint(random.IntN(3)))
		next.Time = max(next.Time, v.(crdt.Register).Time+1)
		return next, next
	}},
	"growing set": {crdt.Grow{}, func(random *rand.Rand, _ crdt.Replica, v crdt.Value) (crdt.Value, crdt.Value) {
		next, delta := v.(crdt.Grow).Add(fmt.Sprint(random.IntN(30)))
		return next, delta
	}},
	"set": {crdt.Keyed{}, func(random *rand.Rand, me crdt.Replica, v crdt.Value) (crdt.Value, crdt.Value) {
		next, delta := v.(crdt.Keyed).Put(me, fmt.Sprint(random.IntN(8)), nil)
		if random.IntN(2) == 0 {
			next, delta = v.(crdt.Keyed).Remove(fmt.Sprint(random.IntN(8)))
		}
		return next, delta
	}},
	"map of counters": {crdt.Keyed{}, func(random *rand.Rand, me crdt.Replica, v crdt.Value) (crdt.Value, crdt.Value) {
		if random.IntN(3) == 0 {
			next, delta := v.(crdt.Keyed).Remove(fmt.Sprint(random.IntN(5)))
			return next, delta
		}
		return count(random, me, v)
	}},
	"map of counters that stay": {crdt.Keyed{}, count},
}

// count adds to a counter in a map.
func count(random *rand.Rand, me crdt.Replica, v crdt.Value) (crdt.Value, crdt.Value) {
	m, key := v.(crdt.Keyed), fmt.Sprint(random.IntN(5))
	was, ok, err := m.Get(key)
	if err != nil || !ok {
		was = crdt.Counter{}
	}
	count, _ := was.(crdt.Counter).Add(me, 1)
	next, delta := m.Put(me, key, count)
	return next, delta
}

func merge(t *testing.T, a, b crdt.Value) crdt.Value {
	t.Helper()
	m, err := a.Merge(b, nil)
	require.NoError(t, err)
	return m
}

func whole(t *testing.T, v crdt.Value) crdt.Value {
	t.Helper()
	w, err := crdt.Whole(v, nil)
	require.NoError(t, err)
	return w
}

func bytes(v crdt.Value) string { return string(crdt.Append(nil, v)) }

// Replicas change a value and send each other deltas, which are lost, duplicated and reordered. Now and
// then they send whole values. In the end each replica has received every change, in its own order, and
// all have the same value.
func TestReplicasConverge(t *testing.T) {
	for name, typ := range types {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(short.Count(150)) {
				random := rand.New(rand.NewPCG(seed, 1))
				values := make([]crdt.Value, 2+random.IntN(6))
				for i := range values {
					values[i] = typ.zero
				}
				var deltas []crdt.Value
				for range 60 {
					me := random.IntN(len(values))
					switch {
					case len(deltas) > 0 && random.IntN(3) == 0:
						values[me] = merge(t, values[me], deltas[random.IntN(len(deltas))])
					case random.IntN(10) == 0:
						values[me] = merge(t, values[me], values[random.IntN(len(values))])
					default:
						var delta crdt.Value
						values[me], delta = typ.change(random, crdt.Replica(me+1), values[me])
						deltas = append(deltas, delta)
					}
				}
				for i := range values { // deltas only, in any order, singly or merged into groups
					group := crdt.Value(nil)
					for _, at := range random.Perm(len(deltas)) {
						if group == nil {
							group = deltas[at]
						} else {
							group = merge(t, group, deltas[at])
						}
						if random.IntN(3) == 0 {
							values[i], group = merge(t, values[i], group), nil
						}
					}
					if group != nil {
						values[i] = merge(t, values[i], group)
					}
				}
				for _, v := range values {
					require.Equal(t, bytes(values[0]), bytes(v), "seed %d", seed)
					read, rest, err := crdt.Read(crdt.Append(nil, v))
					require.NoError(t, err)
					require.Empty(t, rest)
					require.Equal(t, bytes(v), bytes(read))
				}
			}
		})
	}
}

// Merge is commutative, associative and idempotent, for values and deltas in any mixture.
func TestMergeIsCommutativeAssociativeAndIdempotent(t *testing.T) {
	for name, typ := range types {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(short.Count(150)) {
				random := rand.New(rand.NewPCG(seed, 2))
				values := []crdt.Value{typ.zero, typ.zero, typ.zero}
				pool := []crdt.Value{}
				for range 25 {
					me := random.IntN(len(values))
					var delta crdt.Value
					values[me], delta = typ.change(random, crdt.Replica(me+1), values[me])
					if random.IntN(4) == 0 {
						values[me] = merge(t, values[me], values[random.IntN(len(values))])
					}
					pool = append(pool, values[me], delta)
				}
				for range 30 {
					a, b, c := pool[random.IntN(len(pool))], pool[random.IntN(len(pool))], pool[random.IntN(len(pool))]
					require.Equal(t, bytes(merge(t, a, b)), bytes(merge(t, b, a)), "seed %d: commutative", seed)
					require.Equal(t, bytes(merge(t, merge(t, a, b), c)), bytes(merge(t, a, merge(t, b, c))), "seed %d: associative", seed)
					require.Equal(t, bytes(a), bytes(merge(t, a, a)), "seed %d: idempotent", seed)
					ab := merge(t, whole(t, a), b)
					require.True(t, crdt.Same(ab, merge(t, ab, b)), "seed %d: nothing is new the second time", seed)
					if crdt.Same(whole(t, a), ab) {
						require.Equal(t, bytes(whole(t, a)), bytes(ab), "seed %d: it is the same", seed)
					}
				}
			}
		})
	}
}

// model is a simple second implementation of a set, which keeps the history of its changes.
type model struct {
	known map[int]bool // changes that it has heard of
}

type op struct {
	key  string
	put  bool
	seen map[int]bool // what its replica had heard of
}

// has reports whether some put of the key isn't followed by another change of the key.
func (m model) has(ops []op, key string) bool {
	for i := range ops {
		if !m.known[i] || !ops[i].put || ops[i].key != key {
			continue
		}
		gone := false
		for j := range ops {
			gone = gone || m.known[j] && ops[j].key == key && ops[j].seen[i]
		}
		if !gone {
			return true
		}
	}
	return false
}

// A set agrees with the model: an element that is added and removed at the same time stays, and
// removed elements don't come back.
func TestASetIsItsHistory(t *testing.T) {
	for seed := range uint64(short.Count(150)) {
		random := rand.New(rand.NewPCG(seed, 3))
		sets, models := make([]crdt.Keyed, 4), make([]model, 4)
		for i := range models {
			models[i].known = map[int]bool{}
		}
		var ops []op
		for range 50 {
			me, key := random.IntN(len(sets)), fmt.Sprint(random.IntN(4))
			from := random.IntN(len(sets))
			if random.IntN(3) == 0 {
				sets[me] = merge(t, sets[me], sets[from]).(crdt.Keyed)
				maps.Copy(models[me].known, models[from].known)
				continue
			}
			o := op{key: key, put: random.IntN(3) > 0, seen: maps.Clone(models[me].known)}
			if o.put {
				sets[me], _ = sets[me].Put(crdt.Replica(me+1), key, nil)
			} else {
				sets[me], _ = sets[me].Remove(key)
			}
			models[me].known[len(ops)] = true
			ops = append(ops, o)
			for i, s := range sets {
				for _, key := range []string{"0", "1", "2", "3"} {
					require.Equal(t, models[i].has(ops, key), s.Has(key), "seed %d: element %s", seed, key)
				}
			}
		}
	}
}

func TestTypesDontMix(t *testing.T) {
	for _, a := range slices.Sorted(maps.Keys(types)) {
		for _, b := range slices.Sorted(maps.Keys(types)) {
			_, err := types[a].zero.Merge(types[b].zero, nil)
			require.Equal(t, types[a].zero.Kind() == types[b].zero.Kind(), err == nil, "%s and %s", a, b)
		}
	}
}

func FuzzRead(f *testing.F) {
	random := rand.New(rand.NewPCG(1, 4))
	for _, name := range slices.Sorted(maps.Keys(types)) {
		v := types[name].zero
		for range 10 {
			var delta crdt.Value
			v, delta = types[name].change(random, 7, v)
			f.Add(crdt.Append(nil, v))
			f.Add(crdt.Append(nil, delta))
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var v crdt.Value
		var err error
		bound.Allocation(t, 500*len(b), func() { v, _, err = crdt.Read(b) }) // maps of values take more memory than their bytes
		if err != nil {
			return
		}
		again, _, err := crdt.Read(crdt.Append(nil, v))
		require.NoError(t, err)
		require.Equal(t, bytes(v), bytes(again))
	})
}
