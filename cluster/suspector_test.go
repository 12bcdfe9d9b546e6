package cluster_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/testkit"
)

func TestSuspicionBeginsAndEndsBeyondTheNeighbours(t *testing.T) {
	for title, fault := range map[string]func(*clustertest.World, ...*cluster.Cluster){
		"broken connections": (*clustertest.World).Cut,
		"silence":            (*clustertest.World).Stall,
	} {
		t.Run(title, func(t *testing.T) {
			clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
				w.Configure = func(c *clustertest.Config) { c.Heartbeat.MonitoredBy = 1 }
				nodes := w.Start("a:1", "b:1", "c:1", "d:1")
				victim, others := nodes[0], nodes[1:]
				allSuspect := func(want ...*cluster.Cluster) func() bool {
					return func() bool {
						return !slices.ContainsFunc(others, func(n *cluster.Cluster) bool {
							set := suspicion.Of(n.System()).Current()
							return len(set) != len(want) || len(want) > 0 && !set.Has(want[0].Self())
						})
					}
				}
				time.Sleep(time.Second) // virtual time: a round has seen the traffic of the start
				fault(w, victim)
				for _, n := range others {
					n.System().RefAt(victim.Self().Addr, "/user").Tell(actor.Identify{})
				}
				w.Until("all suspect the victim", 1200*time.Millisecond, allSuspect(victim))

				late := testkit.NewProbe(t, others[0].System())
				suspicion.Of(others[0].System()).Subscribe(late.PID())
				require.Equal(t, suspicion.Set{victim.Self()}, late.NextN(1)[0])

				w.Heal(victim)
				w.Until("nobody suspects the victim", 1500*time.Millisecond, allSuspect())
				require.Empty(t, late.NextN(1)[0])
			})
		})
	}
}
