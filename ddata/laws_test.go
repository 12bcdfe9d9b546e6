package ddata_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/ddata/ddatatest"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// lawful checks a type of package ddata with ddatatest.Laws, as a user would check a custom type.
func lawful[T ddata.Type[T]](t *testing.T, change func(random *rand.Rand, replica int, value T) T) {
	t.Helper()
	t.Run(fmt.Sprintf("%T", *new(T)), func(t *testing.T) {
		reg := codec.NewRegistry()
		require.NoError(t, ddata.Register(reg))
		require.NoError(t, codec.Register[ddata.Replicated[T]](reg, "test.Replicated"))
		ddatatest.Laws(t, reg, func(random *rand.Rand, replica int, r ddata.Replicated[T]) (next, delta ddata.Replicated[T]) {
			return r.Change(reg, replica, func(value T) T { return change(random, replica, value) })
		})
	})
}

func TestBuiltInTypesObeyTheMergeLaws(t *testing.T) {
	short.Skip(t, "it searches many cases")
	word := func(random *rand.Rand) string { return fmt.Sprint(random.IntN(6)) }
	lawful(t, func(random *rand.Rand, _ int, c ddata.PNCounter) ddata.PNCounter { return c.Add(random.Int64N(9) - 4) })
	lawful(t, func(random *rand.Rand, _ int, c ddata.GCounter) ddata.GCounter { return c.Add(random.Uint32N(9)) })
	lawful(t, func(_ *rand.Rand, _ int, f ddata.Flag) ddata.Flag { return f.On() })
	lawful(t, func(random *rand.Rand, _ int, s ddata.GSet[string]) ddata.GSet[string] { return s.Add(word(random)) })
	lawful(t, func(random *rand.Rand, _ int, s ddata.ORSet[string]) ddata.ORSet[string] {
		if random.IntN(3) == 0 {
			return s.Remove(word(random), word(random))
		}
		return s.Add(word(random), word(random))
	})
	lawful(t, func(random *rand.Rand, _ int, r ddata.LWWRegister[string]) ddata.LWWRegister[string] {
		if random.IntN(5) == 0 {
			return r.Clear()
		}
		return r.Set(word(random))
	})
	lawful(t, func(random *rand.Rand, _ int, m ddata.LWWMap[string, string]) ddata.LWWMap[string, string] {
		if random.IntN(3) == 0 {
			return m.Remove(word(random))
		}
		return m.Put(word(random), word(random))
	})
	lawful(t, func(random *rand.Rand, _ int, m ddata.PNCounterMap[string]) ddata.PNCounterMap[string] {
		if random.IntN(3) == 0 {
			return m.Remove(word(random))
		}
		return m.Add(word(random), 1)
	})
	lawful(t, func(random *rand.Rand, _ int, m ddata.ORMultiMap[string, string]) ddata.ORMultiMap[string, string] {
		switch random.IntN(6) {
		case 0:
			return m.RemoveKey(word(random))
		case 1:
			return m.Remove(word(random), word(random))
		}
		return m.Add(word(random), word(random))
	})
	lawful(t, func(random *rand.Rand, replica int, m ddata.ORMap[string, version]) ddata.ORMap[string, version] {
		if random.IntN(4) == 0 {
			return m.Remove(word(random))
		}
		return m.Update(word(random), func(v version) version { return next(v, replica) })
	})
	lawful(t, func(_ *rand.Rand, replica int, v version) version { return next(v, replica) })
}

type version = ddata.Custom[ddata.VersionVector]

func next(v version, replica int) version { return v.Merge(v.Value().Next(fmt.Sprint(replica))) }

func TestBidsObeyTheMergeLaws(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, codec.Register[bid](reg, "auction.Bid.v1"))
	ddatatest.Laws(t, reg, func(random *rand.Rand, _ int, b bid) (next, delta bid) {
		delta = bid{1 + random.IntN(50), string(rune('a' + random.IntN(9)))}
		return b.Merge(delta), delta
	})
}

func TestVersionVectorsObeyTheMergeLawsAndTrackCausalOrder(t *testing.T) {
	reg := codec.NewRegistry()
	require.NoError(t, ddata.Register(reg))
	ddatatest.Laws(t, reg, func(_ *rand.Rand, replica int, v ddata.VersionVector) (next, delta ddata.VersionVector) {
		next = v.Next(fmt.Sprint(replica))
		return next, next
	})
	var none ddata.VersionVector
	first := none.Next("eu")
	here, there := first.Next("eu"), first.Next("us")
	require.True(t, here.Includes(first) && there.Includes(first) && here.Includes(here) && first.Includes(none))
	require.False(t, first.Includes(here) || here.Includes(there) || there.Includes(here) || none.Includes(first))
	both := here.Merge(there)
	require.True(t, both.Includes(here) && both.Includes(there))
	require.EqualValues(t, []uint64{2, 1, 0}, []uint64{both.Count("eu"), both.Count("us"), both.Count("ap")})
}

// members is a user-defined type that lists every name ever seen, in order.
type members struct{ Names []string }

func (m members) Merge(o members) members {
	all := slices.Concat(m.Names, o.Names)
	slices.Sort(all)
	return members{slices.Compact(all)}
}

func registerMembers(t *testing.T, reg *codec.Registry) {
	t.Helper()
	require.NoError(t, codec.Register[members](reg, "test.Members"))
}

// Nodes change a large value with small deltas at the same time. No change is lost, the traffic
// is that of the deltas, and few parts are left.
func TestACustomValueStaysInFewParts(t *testing.T) {
	reg := codec.NewRegistry()
	registerMembers(t, reg)
	type replica = ddata.Replicated[ddata.Custom[members]]
	size := func(r replica) int {
		b, err := r.AppendWire(codec.Scope{}, nil)
		require.NoError(t, err)
		return len(b)
	}
	replicas, sent, parts := make([]replica, 3), 0, 0
	const changes = 3000
	for i := range changes {
		me := i % len(replicas)
		next, delta := replicas[me].Change(reg, me+1, func(c ddata.Custom[members]) ddata.Custom[members] {
			c = c.Merge(members{[]string{fmt.Sprintf("member %05d", i)}})
			parts = max(parts, c.Parts())
			return c
		})
		replicas[me], sent = next, sent+size(delta)
		if i%7 == 0 {
			replicas[0] = replicas[0].Merge(replicas[1]).Merge(replicas[2])
			replicas[1], replicas[2] = replicas[0], replicas[0]
		}
	}
	all := replicas[0].Merge(replicas[1]).Merge(replicas[2])
	all.Change(reg, 1, func(c ddata.Custom[members]) ddata.Custom[members] {
		require.Len(t, c.Value().Names, changes)
		return c
	})
	t.Logf("%d bytes for each change of a value of %d bytes; at most %d parts", sent/changes, size(all), parts)
	require.Less(t, sent/changes, size(all)/20)
	require.Less(t, parts, 20)
}

func TestNodesShareATypeOfAProgram(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		nodes := start(t, w, "a:1", "b:1", "c:1")
		for _, n := range nodes[:2] { // c doesn't know the type
			registerMembers(t, n.System().Registry())
		}
		_, err := ddata.Use[ddata.Custom[members]](nodes[2].data, "members")
		require.ErrorContains(t, err, "registered")
		for i, n := range nodes[:2] {
			_, err := use[ddata.Custom[members]](t, n, "members").Update(t.Context(), ddata.All, func(c ddata.Custom[members]) ddata.Custom[members] {
				return c.Merge(members{[]string{fmt.Sprint(i)}})
			})
			require.NoError(t, err)
		}
		for _, n := range nodes[:2] {
			all, err := use[ddata.Custom[members]](t, n, "members").Get(t.Context(), ddata.Majority)
			require.NoError(t, err)
			require.Equal(t, []string{"0", "1"}, all.Value().Names)
		}
	})
}
