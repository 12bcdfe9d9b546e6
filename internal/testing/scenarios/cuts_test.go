package scenarios_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// These scenarios cut the network at awkward moments. The world checks throughout that a downed
// process has stopped before its work starts elsewhere (invariant SB-5).

// sometimesCutAtChange adds partitions during joins and leaves to half of the worlds.
func sometimesCutAtChange(w *simtest.World, s simtest.Swarm) simtest.Swarm {
	if w.Rand("cut at a change").IntN(2) == 0 {
		s.CutAtChange = 25 * time.Second
	}
	return s
}

// withStrategy returns the program of nodes that use a downing strategy.
func withStrategy(s downing.Strategy) simtest.Clustered {
	return simtest.Clustered{Adjust: func(_ *simtest.Node, cfg *cluster.Config) { cfg.Downing = s }}
}

// activeIn returns the nodes that are Up in the cluster with the creation stamp created.
func activeIn(created int64, nodes []*simtest.Node) []*simtest.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *simtest.Node) bool {
		if !n.Alive() || n.Cluster() == nil {
			return true
		}
		v := n.Cluster().State()
		return v.Created != created || !v.SelfMember().Status.IsUp()
	})
}

// exitsSlowly keeps a leaving node Exiting for a while, as the hand-over of a singleton does.
func exitsSlowly(n *simtest.Node, cl *cluster.Cluster) error {
	sys := n.System()
	return sys.OnStop(actor.PhaseClusterExiting, "hand over", func(ctx context.Context) error {
		await.Within(ctx, sys, cl.Ended(), 9*time.Second)
		return nil
	})
}

func TestAPartitionAtAJoinOrLeaveKeepsAtMostOneSide(t *testing.T) {
	short.Skip(t, "it searches many cases")
	for name, strategy := range map[string]downing.Strategy{
		"KeepMajority": downing.KeepMajority{}, "LeaseMajority": downing.LeaseMajority{},
		"KeepOldest": downing.KeepOldest{}, "StaticQuorum": downing.StaticQuorum{Size: 3},
	} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 8, func(w *simtest.World) {
				r := w.Rand("schedule")
				program := withStrategy(strategy)
				program.Open = exitsSlowly
				all := fleet(w, 2+r.IntN(4), program)
				w.Until("all up", time.Minute, w.AllUp(all...))
				w.Run(3 * time.Second)
				created, nodes := all[0].Cluster().State().Created, shuffled(w, all)
				at := 1 + r.IntN(len(all)-1)
				steps := []membership.Status{membership.Leaving, membership.Exiting, membership.Joining, membership.Up}
				step, changing := steps[r.IntN(len(steps))], r.Perm(len(all))[:1+r.IntN(min(2, len(all)-1))]
				first := all[changing[0]].Cluster().Self()
				for _, i := range changing {
					sys := all[i].System()
					all[i].Go(func() { sys.BeginStop("it was asked to leave") })
				}
				w.Until("a node sees the change", time.Minute, simtest.That(func() bool {
					return slices.ContainsFunc(all, func(n *simtest.Node) bool {
						v, _ := w.Members().View(n)
						m, known := v.At(first.Addr)
						return known && m.Status >= step && (m.Node == first) == (step > membership.Up)
					})
				}))
				w.Run(time.Duration(r.IntN(2)*r.IntN(1000)) * time.Microsecond)
				over := []time.Duration{time.Microsecond, time.Microsecond, 3 * time.Millisecond, 6 * time.Second}[r.IntN(4)]
				w.Swizzle(over, nodes[:at], nodes[at:])
				w.Run(35 * time.Second)
				left, right := activeIn(created, nodes[:at]), activeIn(created, nodes[at:])
				require.False(w.T(), len(left) > 0 && len(right) > 0, "both sides go on: %v | %v", left, right)
				if _, leased := strategy.(downing.LeaseMajority); leased {
					require.NotEmpty(w.T(), append(left, right...), "no side goes on, although the lease store works")
				}
				w.Heal()
				w.Until("all up again", 2*time.Minute, w.AllUp(all...))
			})
		})
	}
}

// The links between two sides break one after another. In half of the worlds, links within the
// sides keep breaking too, each of which postpones that side's decision. In a quarter, the database
// fails meanwhile.
func TestGradualCutsKeepAtMostOneSide(t *testing.T) {
	short.Skip(t, "it searches many cases")
	for name, strategy := range map[string]downing.Strategy{"KeepMajority": downing.KeepMajority{}, "LeaseMajority": downing.LeaseMajority{}} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, 4, func(w *simtest.World) {
				r := w.Rand("schedule")
				all := fleet(w, 3+r.IntN(5), withStrategy(strategy))
				w.Until("all up", time.Minute, w.AllUp(all...))
				w.Run(3 * time.Second)
				nodes, at := shuffled(w, all), 1+r.IntN(len(all)-1)
				w.Swizzle(time.Duration(1+r.IntN(15_000))*time.Millisecond, nodes[:at], nodes[at:])
				if r.IntN(4) == 0 {
					w.Run(time.Duration(r.IntN(15_000)) * time.Millisecond)
					w.Outage(time.Duration(1+r.IntN(20_000)) * time.Millisecond)
				}
				for range 6 * r.IntN(2) {
					w.Run(time.Duration(2000+r.IntN(2500)) * time.Millisecond)
					pair := r.Perm(len(all))
					w.Partition(w.Side(all[pair[0]]), w.Side(all[pair[1]]))
				}
				w.Run(40 * time.Second)
				left, right := alive(nodes[:at]), alive(nodes[at:])
				require.False(w.T(), len(left) > 0 && len(right) > 0, "both sides go on: %v | %v", left, right)
				w.Heal()
				w.Until("all up again", 2*time.Minute, w.AllUp(all...))
			})
		})
	}
}
