package components_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// withShardedDepots is withDepots without the singletons.
func withShardedDepots(t *testing.T, bytes int, test func(d *depots)) {
	for _, kind := range depotKinds {
		if !strings.Contains(kind.name, "singleton") {
			t.Run(kind.name, func(t *testing.T) { kind.run(t, bytes, 0, test) })
		}
	}
}

func (d *depots) stop(n *simtest.Node) (stopped simtest.Cond) {
	return d.spawn(n, func() { _ = d.systems[n].Stop(context.Background()) }) // the tests check the states instead
}

// Each transfer takes much longer than HandOffTimeout, and than the timeout of the shutdown's phase.
func TestAHostThatLeavesPassesOnTheWarmStatesThatItIsStillReceiving(t *testing.T) {
	for _, after := range []time.Duration{2 * time.Second, 25 * time.Second} {
		t.Run(after.String(), func(t *testing.T) {
			withShardedDepots(t, 2<<20, func(d *depots) {
				var nextStopped simtest.Cond
				d.replace(50<<10, func() {
					d.Run(after)
					d.add("third", "back")
					nextStopped = d.stop(d.next)
				})
				d.Until("the next host has stopped", 5*time.Minute, nextStopped)
				d.requireWarm()
			})
		})
	}
}

// The transfer takes longer than the budget of the host that receives it.
func TestAHostThatRunsOutOfTimeForWarmStatesStillHandlesTheirMessages(t *testing.T) {
	depotKinds[0].run(t, 2<<20, 0, func(d *depots) {
		d.limitRate(40 << 10)
		d.budget = 20 * time.Second
		d.next = d.add("next", "back")
		d.budget = 0
		d.Run(5 * time.Second) // the next host registers with the coordinator
		d.stopOld(func() {
			d.Run(2 * time.Second)
			answered := 0
			for i := range d.count {
				d.front.Go(func() {
					if _, err := actor.Call(actor.WithAskTimeout(context.Background(), time.Minute), d.ref(i), stock{}); err == nil {
						answered++
					}
				})
			}
			d.add("third", "back")
			d.Until("the next host has stopped", time.Minute, d.stop(d.next))
			require.Positive(d.T(), d.dropped(d.next)[warm.Incomplete], "the states were still arriving")
			require.Equal(d.T(), d.count, answered)
		})
	})
}

// The coordinator runs on the old host, so it also changes while the rebalance is under way.
func TestARebalanceKeepsTheWarmStatesThatAreStillArriving(t *testing.T) {
	kind := depotKind{"entities", 16, 0, shardedDepots(func(c *sharding.Config[stock], _ lease.Store) { c.Shards, c.RebalanceEvery = 8, 0 })}
	for _, after := range []time.Duration{0, time.Second, 2 * time.Second, 3 * time.Second} {
		t.Run(after.String(), func(t *testing.T) {
			kind.run(t, 4<<20, 0, func(d *depots) {
				d.replace(500<<10, func() {
					d.Run(after)
					d.add("third", "back")
				})
				d.requireWarm()
			})
		})
	}
}

// The entities start only for their buffered messages, whose work makes the shard stay after all.
func TestARebalanceThatIsCalledOffKeepsTheWarmStatesThatHaveJustArrived(t *testing.T) {
	kind := depotKind{"entities", 8, 0, shardedDepots(func(c *sharding.Config[stock], _ lease.Store) { c.RebalanceEvery, c.WholeShards = 0, true })}
	kind.run(t, 4<<20, 0, func(d *depots) {
		d.limitRate(500 << 10)
		d.next = d.add("next", "back")
		d.stopOld(func() {
			d.Run(time.Second)
			for i := range d.count {
				d.front.Go(func() { d.ref(i).Tell(stock{Work: 4 * time.Second}) })
			}
			d.add("third", "back")
		})
		d.Run(10 * time.Second)
		require.Contains(d.T(), d.log.String(), "the shard stays where it is")
		d.requireWarm()
	})
}

func TestWarmStatesThatExpireOnTheNextHostAreReported(t *testing.T) {
	kind := depotKind{"entities", 4, 0, shardedDepots(func(c *sharding.Config[stock], _ lease.Store) { c.PassivateAfter = time.Minute })}
	kind.run(t, 1000, 0, func(d *depots) {
		d.replace(0, func() {})
		d.Run(2 * time.Minute)
		require.Equal(d.T(), d.count, d.cold())
		require.Equal(d.T(), map[warm.Reason]int{warm.Unused: d.count}, d.dropped(d.next))
		require.Contains(d.T(), d.log.String(), "warm states have expired")
	})
}

func TestWarmStatesThatAnotherHostFailsToFetchAreALoss(t *testing.T) {
	depotKinds[0].run(t, 1000, 0, func(d *depots) {
		// This host is Up, but never takes a shard.
		d.start = shardedDepots(func(c *sharding.Config[stock], _ lease.Store) { c.Name = "other" })
		d.next = d.add("next", "back")
		d.stopOld(func() {})
		require.Equal(d.T(), map[warm.Reason]int{warm.Unclaimed: d.count}, d.dropped(d.old))
		require.Contains(d.T(), d.log.String(), "warm states are dropped")
	})
}

func TestHostsThatStopTogetherReportNoLoss(t *testing.T) {
	withShardedDepots(t, 1000, func(d *depots) {
		var nextStopped simtest.Cond
		d.replace(0, func() { nextStopped = d.stop(d.next) })
		d.Until("the next host has stopped", time.Minute, nextStopped)
		require.NotContains(d.T(), d.log.String(), "warm states are dropped")
	})
}

func TestWarmStatesMoveToAHostWithoutLargeMessages(t *testing.T) {
	for name, frameMax := range map[string]int{"default frames": 0, "small frames": 4 << 10} {
		t.Run(name, func(t *testing.T) {
			withDepots(t, 600<<10, 0, func(d *depots) {
				d.remote = remote.Config{LargeMax: -1, FrameMax: frameMax}
				d.replace(0, func() {})
				d.requireWarm()
			})
		})
	}
}
