package gossip

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
)

// The seed may have formed a second cluster. Without further invitations, the two would never meet.
func TestASeedIsInvitedAgainAfterItsConnectionBroke(t *testing.T) {
	self, seed, now := membership.Node{Addr: "b:1", UID: 2}, membership.Node{Addr: "a:1", UID: 1}, time.Unix(1000, 0)
	c, err := New(membership.Config{Self: self, Cluster: "test", Seeds: []string{seed.Addr, self.Addr}, Rand: rand.New(rand.NewPCG(1, 1))})
	require.NoError(t, err)
	invited := func(in Input) (to []membership.Node) {
		for range 80 {
			now = now.Add(100 * time.Millisecond)
			for _, e := range append(c.Step(now, in), c.Step(now, Tick{})...) {
				if send, ok := e.(Send); ok {
					to = append(to, send.Message.(Invite).To)
				}
			}
		}
		return to
	}
	c.Step(now, JoinNode{Addr: self.Addr})
	c.Step(now, Met{Node: seed})
	c.Step(now, Lost{Addr: seed.Addr})
	require.Empty(t, invited(NoAnswer{Addr: seed.Addr, Refused: true}))
	require.Contains(t, invited(Tick{}), seed)
	c.Step(now, Met{Node: membership.Node{Addr: seed.Addr, UID: 3}})
	require.NotContains(t, invited(Tick{}), seed)
}
