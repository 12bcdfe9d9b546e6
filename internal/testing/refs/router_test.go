package refs_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// Messages from other nodes reach a router through its actor, and so do those that are sent to its path.
func TestAFullConnectionDelaysOnlyItsOwnRoutees(t *testing.T) {
	const count = 200
	load := incompressible(10_000)
	simtest.Run(t, 1, func(w *simtest.World) {
		w.SetSwarm(simtest.Swarm{LatencyBase: time.Millisecond, Rate: slowLink})
		handled := map[string][]int{}
		nodes := w.Fleet(2, simtest.Clustered{
			Adjust: func(_ *simtest.Node, cfg *cluster.Config) {
				cfg.Remote.FrameMax, cfg.Remote.BufferMax = maxDepotFrame, 4*maxDepotFrame
			},
			Open: func(n *simtest.Node, cl *cluster.Cluster) error {
				return errOf(troupe.Attach(cl, troupe.Backend{}, troupe.Settings{}, func(node *troupe.Node) error {
					if err := node.Register(troupe.Named[Parcel]("test.Parcel.v1")); err != nil {
						return err
					}
					return errOf(actor.SpawnTyped(node.System(), "receiver", func() actor.Receiver[Parcel] {
						return parcelFunc(func(_ *actor.Context, m Parcel) { handled[n.Addr()] = append(handled[n.Addr()], m.N) })
					}))
				}))
			},
		})
		near, far := nodes[0], nodes[1]
		w.Until("all up", time.Minute, w.AllUp(near, far))
		sys := near.System()
		near.Do(func() {
			routees := router.RefsOf(sys.RefAt("", "/user/receiver"), sys.RefAt(far.Addr(), "/user/receiver"))
			require.NoError(t, errOf(router.Group(sys, "group", routees, router.FanOut{})))
		})
		w.Run(time.Second)
		near.Do(func() {
			group := sys.RefAt("", "/user/group")
			for i := range count {
				group.Tell(Parcel{N: i, Load: load})
			}
			group.Tell(actor.PoisonPill{})
		})
		w.Run(500 * time.Millisecond)
		require.Equal(t, count, len(handled[near.Addr()]))
		require.Less(t, len(handled[far.Addr()]), count/2, "the connection is full")
		w.Run(10 * time.Second)
		require.Equal(t, handled[near.Addr()], handled[far.Addr()])
	})
}
