package crdt_test

import (
	"encoding/hex"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata/internal/crdt"
)

func countOf(t *testing.T, k crdt.Keyed, key string) crdt.Counter {
	value, _, err := k.Get(key)
	require.NoError(t, err)
	c, _ := value.(crdt.Counter)
	return c
}

// Three replicas remove keys, add to them, restart from snapshots and merge at random, but only
// the first adds amounts other than 0. Whatever it wrote last must be the count once all have
// merged, although the writes of the others carry its earlier totals.
func TestTheLatestShareOfACounterSurvivesRemovals(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 1))
		var replicas [3]crdt.Keyed
		merge := func(to, from int) {
			sent, _, err := crdt.Read(crdt.Append(nil, replicas[from]))
			require.NoError(t, err)
			merged, err := replicas[to].Merge(sent, nil)
			require.NoError(t, err)
			replicas[to] = merged.(crdt.Keyed)
		}
		add := func(at int, key string, n int64) {
			next, _ := countOf(t, replicas[at], key).Add(crdt.Replica(at+1), n)
			replicas[at], _ = replicas[at].Put(crdt.Replica(at+1), key, next)
		}
		for range 40 {
			at, key := random.IntN(3), string(rune('a'+random.IntN(2)))
			switch random.IntN(6) {
			case 0:
				replicas[at], _ = replicas[at].Remove(key)
			case 1:
				snapshot, _, err := crdt.Read(crdt.Append(nil, crdt.WithFloor(replicas[at])))
				require.NoError(t, err)
				restored := crdt.RestoreFloor(snapshot).(crdt.Keyed)
				require.Equal(t, replicas[at].Append(nil), restored.Append(nil))
				replicas[at] = restored
			case 2:
				add(0, key, random.Int64N(200)-50)
			case 3:
				add(at, key, 0)
			default:
				merge(at, random.IntN(3))
			}
		}
		add(0, "a", 7)
		want := countOf(t, replicas[0], "a").Count()
		merge(0, 1)
		merge(0, 2)
		require.Equal(t, want, countOf(t, replicas[0], "a").Count(), "seed %d", seed)
	}
}

func TestRemovalsDoNotInflateTheTotalsOfCounters(t *testing.T) {
	var k crdt.Keyed
	for range 1000 {
		for _, key := range []string{"kept", "reset"} {
			next, _ := countOf(t, k, key).Add(1, 1000)
			k, _ = k.Put(1, key, next)
		}
		k, _ = k.Remove("reset")
	}
	require.EqualValues(t, 1_000_000, countOf(t, k, "kept").Count())
	require.LessOrEqual(t, len(countOf(t, k, "kept").Append(nil)), 16, "each total fits into three bytes")
}

// Commit 44445f1fe wrote this snapshot, after replica 1 had counted 100 and removed the key.
func TestAStoredSnapshotKeepsItsFloor(t *testing.T) {
	snapshot, err := hex.DecodeString("040002000000000000000101ffffffffffffffff64000000")
	require.NoError(t, err)
	value, _, err := crdt.Read(snapshot)
	require.NoError(t, err)
	before, _ := crdt.Counter{}.Add(1, 100)
	after, _ := crdt.Counter{}.Add(1, 20)
	k, _ := crdt.RestoreFloor(value).(crdt.Keyed).Put(1, "a", after)
	merged, err := countOf(t, k, "a").Merge(before, nil)
	require.NoError(t, err)
	require.EqualValues(t, 20, merged.(crdt.Counter).Count())
}
