package crdt_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/wire"
)

// scramble makes some changes of a map of counters.
func scramble(random *rand.Rand, k crdt.Keyed, me crdt.Replica, changes int) crdt.Keyed {
	for range changes {
		key := fmt.Sprint(random.IntN(600))
		if random.IntN(3) == 0 {
			k, _ = k.Remove(key)
		} else {
			count, _ := crdt.Counter{}.Add(me, random.Int64N(9))
			k, _ = k.Put(me, key, count)
		}
	}
	return k
}

func apply(t *testing.T, v, delta crdt.Value, p *crdt.RetiredSets) crdt.Value {
	if delta == nil {
		return v
	}
	merged, err := v.Merge(delta, p)
	require.NoError(t, err)
	return merged
}

// reconcile lets two values take turns, and returns all deltas that were made.
func reconcile(t *testing.T, values *[2]crdt.Value, p *crdt.RetiredSets) (deltas []crdt.Value) {
	summary := crdt.Summarize(values[0])
	for turn := 0; turn < 2 || !summary.Empty(); turn++ {
		require.Less(t, turn, 10)
		r := wire.NewReader(summary.Append(nil))
		summary = crdt.ReadSummary(r)
		require.NoError(t, r.Done())
		own, other := &values[1-turn%2], &values[turn%2]
		next, ok := crdt.Reconcile(*own, summary, p)
		require.True(t, ok)
		if k, keyed := (*own).(crdt.Keyed); keyed && turn < 2 {
			unseen, ok := k.Unseen(summary.Seen, crdt.Keyed{}, 1<<20)
			require.True(t, ok)
			*other, deltas = apply(t, *other, unseen, p), append(deltas, unseen)
		}
		*own, *other, summary = apply(t, *own, next.Own, p), apply(t, *other, next.Theirs, p), next.Reply
		deltas = append(deltas, next.Own, next.Theirs)
	}
	return deltas
}

func TestReconcilingEqualsMerging(t *testing.T) {
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 7))
		some := func() int { return random.IntN(1 << random.IntN(11)) }
		base := scramble(random, crdt.Keyed{}, 1, 4*some())
		a, b := scramble(random, base, 1, some()), scramble(random, base, 2, some())
		want, values := apply(t, a, b, nil), [2]crdt.Value{a, b}
		var third crdt.Value = crdt.Keyed{}
		for _, delta := range reconcile(t, &values, nil) {
			if random.IntN(2) == 0 {
				third = apply(t, third, delta, nil)
			}
		}
		require.Equal(t, [2]string{bytes(want), bytes(want)}, [2]string{bytes(values[0]), bytes(values[1])}, "seed %d", seed)
		require.Equal(t, bytes(want), bytes(apply(t, third, want, nil)), "seed %d: the deltas remove nothing on other replicas", seed)

		delta, ok := a.After(base, 1<<20)
		require.True(t, ok)
		require.Equal(t, bytes(a), bytes(apply(t, base, delta, nil)), "seed %d", seed)
		later := scramble(random, a, 1, some())
		next, _ := later.After(a, 1<<20)
		both := later.Restate([]crdt.Keyed{delta, next})
		require.Equal(t, [2]string{bytes(later), bytes(later)}, [2]string{bytes(apply(t, base, both, nil)), bytes(apply(t, a, both, nil))}, "seed %d", seed)

		var sets [2]crdt.Grow
		for i, k := range []crdt.Keyed{a, b} {
			for key := range k.All() {
				sets[i], _ = sets[i].Add(key)
			}
		}
		want, values = apply(t, sets[0], sets[1], nil), [2]crdt.Value{sets[0], sets[1]}
		reconcile(t, &values, nil)
		require.Equal(t, [2]string{bytes(want), bytes(want)}, [2]string{bytes(values[0]), bytes(values[1])}, "seed %d", seed)
	}
}

func TestOnlyValuesThatArePrunedAlikeAreReconciled(t *testing.T) {
	var p crdt.RetiredSets
	set, full := p.Add([]crdt.Replica{1}), scramble(rand.New(rand.NewPCG(1, 7)), crdt.Keyed{}, 1, 100)
	count, _ := crdt.Counter{}.Add(1, 5)
	later, delta := full.Put(2, "late", count)
	pruned, err := crdt.Prune(full, set, &p)
	require.NoError(t, err)
	_, ok := crdt.Reconcile(pruned, crdt.Summarize(full), &p)
	require.False(t, ok)

	want, err := crdt.Prune(later, set, &p)
	require.NoError(t, err)
	missed := apply(t, pruned, delta, &p) // the delta was in flight during the pruning
	require.NotEqual(t, bytes(want), bytes(missed))
	values := [2]crdt.Value{missed, want}
	reconcile(t, &values, &p)
	values[0], values[1] = values[1], values[0]
	reconcile(t, &values, &p)
	require.Equal(t, [2]string{bytes(want), bytes(want)}, [2]string{bytes(values[0]), bytes(values[1])})
}

func TestADifferenceAboveTheLimitIsRefused(t *testing.T) {
	k := scramble(rand.New(rand.NewPCG(1, 7)), crdt.Keyed{}, 1, 100)
	_, ok := k.After(crdt.Keyed{}, 10)
	require.False(t, ok)
	_, ok = k.Unseen(crdt.Context{}, crdt.Keyed{}, 10)
	require.False(t, ok)
}
