package clusterrouter

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/router"
)

func TestNodesOfOtherZonesTakeOver(t *testing.T) {
	state := func(status membership.Status, addrs ...string) membership.State {
		var all []membership.Member
		for i, a := range addrs {
			all = append(all, membership.Member{Node: membership.Node{Addr: a, UID: 1}, Status: status, UpNumber: uint64(i + 1)})
		}
		return membership.Assemble(1, all)
	}
	view := func(own membership.Status, usLost bool) membership.View {
		return membership.ViewOf(state(own, "e:1"), membership.Node{Addr: "e:1", UID: 1}).WithZones("eu", []membership.Zone{
			{Name: "ap", State: state(membership.Up, "a:1")}, {Name: "us", State: state(membership.Up, "u:1", "t:1"), Unreachable: usLost},
		})
	}
	for _, c := range []struct {
		title string
		view  membership.View
		other bool
		want  []string
	}{
		{"the local zone comes first", view(membership.Up, false), true, []string{"e:1"}},
		{"nobody is left in it", view(membership.Leaving, false), true, []string{"a:1", "u:1", "t:1"}},
		{"and one of the others is cut off", view(membership.Leaving, true), true, []string{"a:1"}},
		{"other zones aren't wanted", view(membership.Leaving, false), false, nil},
	} {
		t.Run(c.title, func(t *testing.T) {
			var got []string
			l := &lookup{nodeSelector: nodeSelector{filter: filter{otherZones: c.other}, view: c.view}}
			for _, n := range l.candidates() {
				got = append(got, n.Addr)
			}
			require.Equal(t, c.want, got)
		})
	}
}

// The router's zone has only the router's node, and the other zone has a lighthouse.
func TestAGroupReachesTheRouteesOfAnotherZoneFromItsStart(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		j := &jobs{}
		us := func(c *clustertest.Config) { c.Zone, c.Seeds = "us", []string{"lighthouse:1"} }
		w.Open("lighthouse:1", us)
		j.openWorker(t, w, "back:1", us)
		w.AwaitUp(10 * time.Second)
		front := w.Open("front:1", func(c *clustertest.Config) {
			c.Zone, c.Seeds, c.OtherZones = "eu", []string{"front:1"}, []string{"lighthouse:1"}
		})
		group, err := Group(front.System(), "group", GroupConfig{Cluster: front, Paths: []string{"/user/w1"}, OtherZones: true}, router.RoundRobin{})
		require.NoError(t, err)
		f := fixture{j, t, w, front, group}
		f.tell(10, 0)
		f.awaitDone(10)

		_, err = front.System().Spawn("w1", j.newWorker)
		require.NoError(t, err)
		time.Sleep(3 * time.Second)
		require.Len(t, f.routees(), 1)
		require.True(t, f.routees()[0].IsLocal(), "the local zone takes over again")
	})
}
