package clusterrouter

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/testkit"
)

// The reference scans all slots for each one that it selects.
func TestExcessSlotsAreTheNewestOnTheFullestNodes(t *testing.T) {
	random, routee := rand.New(rand.NewPCG(1, 2)), testkit.New(t).RefAt("", "/user/routee")
	for range 500 {
		d := &deployment{}
		for range random.IntN(20) {
			s := &slotState{node: membership.Node{UID: random.Uint64N(4)}}
			switch random.IntN(5) {
			case 0:
				s.failed = true
			case 1, 2, 3:
				s.routee = routee
			}
			d.slots = append(d.slots, s)
		}
		total, want, count := random.IntN(15), map[*slotState]bool{}, d.countByNode()
		for range d.usable() - total {
			var next *slotState
			for _, s := range d.slots {
				switch {
				case want[s] || s.failed:
				case next == nil, next.running() && !s.running(), next.running() == s.running() && count[s.node] >= count[next.node]:
					next = s
				}
			}
			want[next] = true
			count[next.node]--
		}
		require.Equal(t, want, d.excess(total))
	}
}
