package ddata_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
)

func joinLater(c *clustertest.Config) { c.Seeds, c.JoinLater = nil, true }

func TestBeforeItJoinsANodeReadsOnlyWhatItHasLoaded(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		cfg := durable(&ddata.Memory{})
		update(t, startWith(t, w, cfg, "a:1")[0], "set", adding("eve"))
		n := startData(t, w.Open("b:1", joinLater), cfg)
		requireEve(t, ddata.Local, n)

		for _, name := range []string{"set/never-stored", "volatile"} {
			change(t, n, name, adding("pen")) // the node now has the key, but perhaps only a part of it
			began := time.Now()
			_, err := use[words](t, n, name).Get(t.Context(), ddata.Local)
			require.ErrorIs(t, err, ddata.ErrNotEnough)
			require.Zero(t, time.Since(began))
			set, err := use[words](t, n, name).Peek()
			require.NoError(t, err)
			require.True(t, set.Has("pen"))
		}

		go n.System().BeginStop("the test is over")
		for range use[words](t, n, "other").Changes(t.Context()) {
			t.Error("a node that has never joined has yielded a value")
		}
	})
}

// neverMissesEve reads on each node in every way until the read succeeds, which must find the element.
func neverMissesEve(t *testing.T, nodes ...*node) {
	var readers sync.WaitGroup
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, n := range nodes {
		key := use[words](t, n, "set")
		readers.Go(func() {
			for set := range key.Changes(ctx) {
				assert.True(t, set.Has("eve"), "the first value of Changes on %v", n.Self())
				return
			}
			t.Errorf("Changes has yielded nothing on %v", n.Self())
		})
		for _, level := range []ddata.Level{ddata.Local, {Nodes: 2}, ddata.Majority, ddata.All} {
			readers.Go(func() {
				set, err := key.Get(ctx, level)
				for ; err != nil && ctx.Err() == nil; set, err = key.Get(ctx, level) {
					time.Sleep(10 * time.Millisecond)
				}
				assert.NoError(t, err)
				assert.True(t, set.Has("eve"), "on %v at %v", n.Self(), level)
			})
		}
	}
	readers.Wait()
}

func TestNewNodesDoNotReadAnOldKeyAsEmpty(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		update(t, start(t, w, "a:1")[0], "set", adding("eve"))
		neverMissesEve(t, startData(t, w.Open("b:1"), ddata.Config{}), startData(t, w.Open("c:1"), ddata.Config{}))
	})
}

func TestALocalReadWaitsForTheCopyOrFails(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		update(t, start(t, w, "a:1")[0], "set", adding("eve"))
		b := w.Start("b:1")[0]
		w.Stall(b)
		n := startData(t, b, ddata.Config{Timeout: time.Second})
		_, err := hasEve(t, n, ddata.Local)
		require.ErrorContains(t, err, "hasn't copied the data yet")
		w.Heal(b)
		requireEve(t, ddata.Local, n)
	})
}

// openZone opens the nodes of a zone, which know the first node of each of the others.
func openZone(w *clustertest.World, zone string, size int, others ...string) (nodes []*cluster.Cluster) {
	for i := range size {
		nodes = append(nodes, w.Open(fmt.Sprintf("%s%d:1", zone, i), func(c *clustertest.Config) {
			c.Zone, c.Seeds = zone, []string{zone + "0:1"}
			for _, other := range others {
				c.OtherZones = append(c.OtherZones, other+"0:1")
			}
		}))
	}
	return nodes
}

func withData(t *testing.T, all []*cluster.Cluster) (nodes []*node) {
	for _, n := range all {
		nodes = append(nodes, startData(t, n, ddata.Config{}))
	}
	return nodes
}

func TestRestartedZonesWaitForTheDataOfAnother(t *testing.T) {
	for name, c := range map[string]struct {
		zones []string
		end   func(*clustertest.World, *cluster.Cluster)
	}{
		"one zone has stopped":   {[]string{"us"}, (*clustertest.World).Stop},
		"one zone has crashed":   {[]string{"us"}, (*clustertest.World).Crash},
		"two zones have stopped": {[]string{"us", "ap"}, (*clustertest.World).Stop},
	} {
		t.Run(name, func(t *testing.T) {
			clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
				eu := withData(t, openZone(w, "eu", 2, c.zones...))
				var old []*node
				for _, zone := range c.zones {
					old = append(old, withData(t, openZone(w, zone, 1, "eu"))...)
				}
				for i := range 1500 { // more than one page, with "set" on the last
					change(t, eu[0], fmt.Sprint("flag/", i), ddata.Flag.On)
				}
				update(t, eu[0], "set", adding("eve"))
				time.Sleep(30 * time.Second)
				for _, n := range old {
					c.end(w, n.Cluster)
				}
				var again []*node
				for _, zone := range c.zones {
					others := slices.DeleteFunc(append([]string{"eu"}, c.zones...), func(name string) bool { return name == zone })
					again = append(again, withData(t, openZone(w, zone, 3, others...))...)
				}
				neverMissesEve(t, again...)
			})
		})
	}
}

// countTwice creates a counter in a map and changes it, at the level Majority.
func countTwice(t *testing.T, n *node) {
	t.Helper()
	for range 2 {
		_, err := use[usage](t, n, "set/usage").Update(t.Context(), ddata.Majority, func(u usage) usage { return u.Add("ada", 1) })
		require.NoError(t, err)
	}
}

func TestCountingInARestartedZoneDoesNotWaitForTheCopy(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		withData(t, openZone(w, "eu", 1, "us"))
		old := withData(t, openZone(w, "us", 1, "eu"))[0]
		time.Sleep(30 * time.Second)
		w.Crash(old.Cluster)
		n := withData(t, openZone(w, "us", 1, "eu"))[0]
		w.Until("the node is Up", time.Minute, n.Up().IsOpen)
		countTwice(t, n)
		require.False(t, n.data.Ready())
	})
}

func TestANewZoneWaitsOnlyBrieflyIfNoZoneHasData(t *testing.T) {
	for name, other := range map[string]func(t *testing.T, w *clustertest.World){
		"the other is down":    func(*testing.T, *clustertest.World) {},
		"the other is new too": func(t *testing.T, w *clustertest.World) { withData(t, openZone(w, "eu", 2, "us")) },
		"the other has no distributed data": func(_ *testing.T, w *clustertest.World) {
			openZone(w, "eu", 7, "us")
			time.Sleep(10 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
				other(t, w)
				for _, n := range withData(t, openZone(w, "us", 2, "eu")) {
					w.Until("the node is Up", time.Minute, n.Up().IsOpen)
					w.Until("the node is ready", 4*time.Second, n.data.Ready)
				}
			})
		})
	}
}
