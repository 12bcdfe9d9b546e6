package clusterrouter

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/membership"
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
		{"the own zone comes first", view(membership.Up, false), true, []string{"e:1"}},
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
