package ddata_test

import (
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/testkit"
)

// startOn starts the data on a node that runs already.
func startOn(t *testing.T, cl *cluster.Cluster, cfg ddata.Config) *node {
	t.Helper()
	data, err := ddata.Start(cl, cfg)
	require.NoError(t, err)
	return &node{cl, data}
}

// inZone starts a node of a zone and waits until it is up. It doesn't start the data.
func inZone(w *clustertest.World, addr, zone, seed, other string) *cluster.Cluster {
	cl := w.Open(addr, func(c *clustertest.Config) { c.Zone, c.Seeds, c.OtherZones = zone, []string{seed}, []string{other} })
	w.Until(addr+" is up", time.Minute, func() bool { return cl.Status() == membership.Up })
	return cl
}

type words = ddata.ORSet[string]

func adding(word string) func(words) words { return func(s words) words { return s.Add(word) } }

func TestMembersWithoutTheDataDontCount(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		logs := testkit.NewLogs(t)
		lighthouse := w.Open("a:1", func(c *clustertest.Config) { c.System.Logger = logs.Logger() })
		w.Start("b:1")
		cfg := ddata.Config{GossipEvery: 500 * time.Millisecond, PruneAfter: 5 * time.Second}
		nodes := startWith(t, w, cfg, "c:1", "d:1")
		update(t, nodes[1], "words", adding("pen"))
		require.True(t, local[words](t, nodes[0], "words").Has("pen"))
		require.Equal(t, 2, nodes[0].data.Replicas())
		time.Sleep(5 * time.Second)
		require.NoError(t, lighthouse.Ready())
		require.Zero(t, logs.Count(testkit.LogPattern{Level: zerolog.WarnLevel})+logs.Count(testkit.LogPattern{Level: zerolog.ErrorLevel}))

		w.Stop(nodes[1].Cluster)
		w.Until("the node that has left is pruned", time.Minute, func() bool { return len(nodes[0].data.Traces("words")) == 0 })
		w.Cut(lighthouse)
		update(t, nodes[0], "words", adding("ink")) // an absent member stays absent while it is silent
		w.Heal(lighthouse)

		late := startOn(t, lighthouse, cfg)
		w.Until("it has the data", time.Minute, late.data.Ready)
		update(t, nodes[0], "words", adding("cap"))
		require.Equal(t, 3, local[words](t, late, "words").Len())
	})
}

// Two of three members start the data while the third, which has been a majority by itself, is cut off.
func TestNewReplicasAreNoMajorityWithoutAnOldOne(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		all := w.Start("a:1", "b:1", "c:1")
		old := startOn(t, all[0], ddata.Config{})
		update(t, old, "words", adding("pen"))
		w.Stall(old.Cluster)
		key := use[words](t, startOn(t, all[1], ddata.Config{Timeout: time.Second}), "words")
		startOn(t, all[2], ddata.Config{})
		_, err := key.Update(t.Context(), ddata.Majority, adding("ink"))
		require.ErrorIs(t, err, ddata.ErrNotEnough)
		_, err = key.Get(t.Context(), ddata.Majority)
		require.ErrorContains(t, err, "no answer from a:1")
		w.Heal(old.Cluster)
		s, err := key.Get(t.Context(), ddata.Majority)
		require.NoError(t, err)
		require.True(t, s.Has("pen"))
	})
}

// A member starts the data late, and can't reach a node that takes it for absent.
func TestNodesHearOfALateReplicaFromOthers(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		cl := w.Start("c:1")[0]
		nodes := start(t, w, "a:1", "b:1")
		update(t, nodes[0], "words", adding("pen"))
		update(t, nodes[1], "words", adding("ink"))
		w.Net.Stall("a:1", "c:1")
		startOn(t, cl, ddata.Config{})
		w.Until("a counts three", 500*time.Millisecond, func() bool { return nodes[0].data.Replicas() == 3 })
		w.Net.Heal("a:1", "c:1")
	})
}

func TestZonesExchangeDataBesideLighthousesAndToTheEnd(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		inZone(w, "e:1", "eu", "e:1", "u:1")
		inZone(w, "u:1", "us", "u:1", "e:1")
		eu := startOn(t, inZone(w, "e:2", "eu", "e:1", "u:1"), ddata.Config{})
		us := startOn(t, inZone(w, "u:2", "us", "u:1", "e:1"), ddata.Config{})
		time.Sleep(10 * time.Second)
		update(t, us, "words", adding("pen"))
		w.Until("the change is exported", 300*time.Millisecond, func() bool { return local[words](t, eu, "words").Has("pen") })
		update(t, us, "words", adding("ink"))
		w.Stop(us.Cluster)
		require.True(t, local[words](t, eu, "words").Has("ink"), "the zone's last replica has handed over")
	})
}

func TestStartNeedsTheRole(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		_, err := ddata.Start(w.Open("a:1"), ddata.Config{Role: "shop"})
		require.ErrorContains(t, err, `for nodes with the role "shop"`)
	})
}

func TestTheFirstNodeOfAZoneIsReadyWithTheDataOfTheOthers(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		cfg := ddata.Config{GossipEvery: time.Hour}
		eu := startOn(t, inZone(w, "e:1", "eu", "e:1", "u:1"), cfg)
		update(t, eu, "words", adding("pen"))
		w.Until("it doesn't wait long for a zone that isn't there", 3*time.Second, eu.data.Ready)
		us := startOn(t, inZone(w, "u:1", "us", "u:1", "e:1"), cfg)
		w.Until("it is ready", 5*time.Second, us.data.Ready)
		require.True(t, local[words](t, us, "words").Has("pen"))
	})
}

func TestANodeThatCantCopyTheDataIsntReady(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		w.Configure = func(c *clustertest.Config) { c.Downing = downing.Off{} }
		old := start(t, w, "a:1")[0]
		cl := w.Start("b:1")[0]
		w.Stall(old.Cluster)
		n := startOn(t, cl, ddata.Config{})
		w.Until("it says so", 20*time.Second, func() bool { return n.Ready() != nil })
		require.ErrorContains(t, n.Ready(), "hasn't copied the data")
		w.Heal(old.Cluster)
		w.Until("it is ready again", time.Minute, func() bool { return n.Ready() == nil && n.data.Ready() })
	})
}
