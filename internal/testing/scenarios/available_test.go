package scenarios_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// plainMajority is KeepMajority without the resolver's refinements, which it applies only to the
// strategies that it knows.
type plainMajority struct{ downing.KeepMajority }

func downByPlainMajority(_ *simtest.Node, cfg *cluster.Config) { cfg.Downing = plainMajority{} }

type visit struct{ actor.Returns[bool] }

type door struct{}

func (door) Receive(ctx *actor.Context, v visit) { actor.Reply(ctx, v, true) }

// underLoad runs faults on seven nodes with entities, during 40 s of requests that aren't repeated.
func underLoad(w *simtest.World, faults func(nodes []*simtest.Node)) {
	doors := map[*simtest.Node]*sharding.Sharding[visit]{}
	all := fleet(w, 7, simtest.Clustered{Open: func(n *simtest.Node, cl *cluster.Cluster) (err error) {
		if err = codec.Register[visit](n.System().Registry(), "test.Visit"); err == nil {
			doors[n], err = sharding.Start(cl, sharding.Config[visit]{
				Name: "door", Shards: 28, New: func(*sharding.Entity) actor.Receiver[visit] { return door{} },
			})
		}
		return err
	}})
	w.Until("all up", time.Minute, w.AllUp(all...))
	w.Run(5 * time.Second)
	done := w.Load(simtest.Load{For: 40 * time.Second, Clients: 100}, func(c *simtest.Client) {
		c.Attempts = 1
		_, _ = simtest.Call(c, fmt.Sprint(c.Rand().IntN(100)), func(ctx context.Context, n *simtest.Node, id string) (bool, error) {
			return actor.Ask(ctx, doors[n].Ref(id), visit{})
		})
	})
	w.Run(5 * time.Second)
	faults(shuffled(w, all))
	w.Until("the load has ended", time.Minute, done)
	w.Heal()
	for _, n := range all {
		w.Restart(n)
	}
	w.Until("all up again", 2*time.Minute, w.AllUp(all...))
}

// SB-6: one or two faults stop only the nodes that they hit. docs/concepts/split-brain.md quotes the figures that
// this test logs.
func TestFaultsStopOnlyTheNodesThatTheyHit(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	const pause = 4500 * time.Millisecond
	for title, faults := range map[string]func(w *simtest.World, n []*simtest.Node){
		"crash":       func(w *simtest.World, n []*simtest.Node) { w.PowerOff(n[0]) },
		"pause":       func(w *simtest.World, n []*simtest.Node) { w.Pause(n[0], pause) },
		"broken link": func(w *simtest.World, n []*simtest.Node) { w.Partition(n[:1], n[1:2]) },
		"two crashes": func(w *simtest.World, n []*simtest.Node) {
			w.PowerOff(n[0])
			w.Run(3 * time.Second)
			w.PowerOff(n[1])
		},
		"crash and pause": func(w *simtest.World, n []*simtest.Node) {
			w.PowerOff(n[0])
			w.Run(2*time.Second + time.Duration(w.Rand("gap").Int64N(int64(3*time.Second))))
			w.Pause(n[1], pause)
		},
		"crash and repeated pauses": func(w *simtest.World, n []*simtest.Node) {
			w.PowerOff(n[0])
			for range 5 {
				w.Pause(n[1], pause)
				w.Run(pause + time.Second)
			}
		},
	} {
		t.Run(title, func(t *testing.T) {
			simtest.Run(t, 1, func(w *simtest.World) {
				w.RequireMajority()
				var spared []*simtest.Node
				underLoad(w, func(nodes []*simtest.Node) {
					spared = nodes[2:]
					faults(w, nodes)
				})
				require.True(w.T(), same(spared))
				require.Greater(w.T(), 2*w.Availability().Answered, w.Availability().Requests)
			})
		})
	}
}

// A plain majority breaks SB-6, and stops healthy nodes.
func TestTheOracleOfAvailabilityNoticesANeedlessOutage(t *testing.T) {
	play := func(check bool) (figures simtest.Availability, _ error) {
		err := simtest.Measure(1, func(w *simtest.World) {
			if check {
				w.RequireMajority()
			}
			nodes := fleet(w, 5, simtest.Clustered{Adjust: downByPlainMajority})
			w.Until("all up", time.Minute, w.AllUp(nodes...))
			w.Run(5 * time.Second)
			w.PowerOff(nodes[4])
			w.Run(4 * time.Second)
			w.Pause(nodes[3], 4500*time.Millisecond)
			w.Run(20 * time.Second)
			figures = w.Availability()
			w.Restart(nodes[4])
			w.Until("all up again", 2*time.Minute, w.AllUp(nodes...))
		})
		return figures, err
	}
	_, err := play(true)
	require.ErrorContains(t, err, "SB-6")
	figures, err := play(false)
	require.NoError(t, err)
	require.Equal(t, 3, figures.HealthyStopped)
}
