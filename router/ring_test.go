package router

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/cespare/xxhash/v2"
	"github.com/stretchr/testify/require"
)

func newRing(names []string, virtual int) *ring {
	return (&ring{virtual: virtual, hash: xxhash.Sum64String}).with(names)
}

// sortedPoints builds all points of r from scratch. Routers of all releases must agree on this order.
func sortedPoints(r *ring) (points []point) {
	for i, name := range r.names {
		for v := range r.virtual {
			points = append(points, point{at: mix(r.hash(name) + uint64(v+1)*golden), node: i})
		}
	}
	slices.SortFunc(points, func(a, b point) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(r.names[a.node], r.names[b.node]), cmp.Compare(a.node, b.node))
	})
	return points
}

func TestAChangedRingEqualsOneThatIsBuiltAnew(t *testing.T) {
	for title, hash := range map[string]func(string) uint64{
		"distinct points":  xxhash.Sum64String,
		"colliding points": func(name string) uint64 { return xxhash.Sum64String(name) % 5 * golden },
	} {
		t.Run(title, func(t *testing.T) {
			random := rand.New(rand.NewPCG(7, 8))
			r := &ring{virtual: 3, hash: hash}
			for range 1000 {
				names := slices.DeleteFunc(slices.Clone(r.names), func(string) bool { return random.IntN(4) == 0 })
				for range random.IntN(5) {
					names = append(names, strconv.Itoa(random.IntN(12))) // some names occur twice
				}
				if random.IntN(2) == 0 {
					random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
				}
				next := r.with(names)
				require.True(t, slices.Equal(names, next.names))
				require.True(t, slices.Equal(sortedPoints(next), next.points), "from %q to %q", r.names, names)
				require.True(t, slices.Equal(sortedPoints(r), r.points), "senders may still use the old ring")
				r = next
			}
		})
	}
}

func TestARingComputesOnlyThePointsOfNewNames(t *testing.T) {
	hashes, names := 0, nodeNames(100)
	r := (&ring{virtual: 3, hash: func(name string) uint64 { hashes++; return xxhash.Sum64String(name) }}).with(names[:99])
	r.with(names[50:])
	require.Equal(t, 100, hashes)
}

func BenchmarkARouteeJoinsALargeRing(b *testing.B) {
	names := nodeNames(1000)
	r := newRing(names[1:], virtualNodesDefault)
	for b.Loop() {
		r.with(names)
	}
}
