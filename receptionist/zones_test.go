package receptionist_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	local "github.com/troupe-go/troupe/actor/receptionist"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/testkit"
)

// places returns the nodes of the printers that a node uses, and those of each zone.
func places(t *testing.T, n *cluster.Cluster) string {
	t.Helper()
	l, err := printers.Find(context.Background(), n.System())
	require.NoError(t, err)
	text := ""
	for _, ref := range l.Refs {
		text += nodeOf(ref.Location().Addr, n)
	}
	for _, z := range l.Zones {
		text += " " + z.Name
		for _, ref := range z.Refs {
			text += ":" + nodeOf(ref.Location().Addr, n)
		}
	}
	return text
}

func nodeOf(addr string, here *cluster.Cluster) string {
	if addr == "" {
		addr = here.Self().Addr
	}
	return addr[:1]
}

// Services in the caller's own zone are preferred. Topics reach all zones that aren't cut off.
func TestServicesPreferTheCallersZoneAndTopicsReachAllZones(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		open := func(addr, zone, seed string) *cluster.Cluster {
			n := w.Open(addr, func(c *clustertest.Config) {
				c.Zone, c.OtherZones, c.Seeds = zone, []string{"a:1", "c:1"}, []string{seed}
			})
			require.NoError(t, receptionist.Start(n))
			return n
		}
		a, b, c := open("a:1", "eu", "a:1"), open("b:1", "eu", "a:1"), open("c:1", "", "c:1")
		w.AwaitUp(time.Minute, a, b)
		w.AwaitUp(time.Minute, c)
		register := func(n *cluster.Cluster) *testkit.Probe {
			p := testkit.NewProbe(t, n.System())
			require.NoError(t, printers.Register(n.System(), testkit.Ref[string](p)))
			require.NoError(t, news.Subscribe(n.System(), testkit.Ref[string](p)))
			return p
		}
		expect := func(at, want [3]string) {
			t.Helper()
			for i, n := range []*cluster.Cluster{a, b, c} {
				w.Until(fmt.Sprintf("%s uses %q, and not %q", at[i], want[i], places(t, n)), 30*time.Second, func() bool { return places(t, n) == want[i] })
			}
		}
		names := [3]string{"a", "b", "c"}
		far := register(c)
		expect(names, [3]string{"c :c", "c :c", "c :c"})
		near := register(b)
		expect(names, [3]string{"b eu:b :c", "b eu:b :c", "c :c eu:b"})
		require.NoError(t, news.Publish(a.System(), "to all"))
		near.Expect("to all")
		far.Expect("to all")

		w.Cut(c)
		expect(names, [3]string{"b eu:b", "b eu:b", "c :c"})
		near.Stop()
		expect(names, [3]string{"", "", "c :c"})
		w.Heal(c)
		expect(names, [3]string{"c :c", "c :c", "c :c"})
		keys, err := local.Services(context.Background(), a.System(), "", 10)
		require.NoError(t, err)
		require.Len(t, keys, 1)
		require.Len(t, keys[0].Refs, 1)
	})
}

func TestAGroupWithAllZonesIncludesRouteesOfOtherZones(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		open := func(addr, zone string) *cluster.Cluster {
			n := w.Open(addr, func(c *clustertest.Config) {
				c.Zone, c.OtherZones, c.Seeds = zone, []string{"a:1", "b:1"}, []string{addr}
			})
			require.NoError(t, receptionist.Start(n))
			w.AwaitUp(time.Minute, n)
			require.NoError(t, printers.Register(n.System(), testkit.Ref[string](testkit.NewProbe(t, n.System()))))
			return n
		}
		a := open("a:1", "eu")
		open("b:1", "us")
		w.Until("a knows the printers of both zones", time.Minute, func() bool { return places(t, a) == "a eu:a us:b" })

		for allZones, want := range map[bool][]string{false: {"a"}, true: {"a", "b"}} {
			source := router.Service[string]{System: a.System(), Key: printers, AllZones: allZones}
			group := testkit.Must(router.Group(a.System(), fmt.Sprint("group-", allZones), source, router.RoundRobin{}))
			synctest.Wait()
			var nodes []string
			for _, ref := range testkit.Must(actor.Ask(t.Context(), group, router.GetRoutees{})).Refs {
				nodes = append(nodes, nodeOf(ref.Location().Addr, a))
			}
			require.ElementsMatch(t, want, nodes)
		}
	})
}
