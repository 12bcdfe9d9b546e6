package gossip

import (
	"cmp"
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
)

// MonitoredBy is the default number of members that monitor each member.
const MonitoredBy = 9

// HeartbeatTargets returns the members to which v.Self sends heartbeats.
//
// Members form a ring in the order of their UIDs. UIDs are random, so neighbours on the ring are
// rarely in the same rack. The result contains the next n reachable members after v.Self. It also
// contains any unreachable members among the first n successors, so that their recovery is noticed
// even if half the ring has failed.
func HeartbeatTargets(v membership.View, n int) []membership.Node {
	ring := make([]membership.Node, 0, len(v.Members()))
	for _, m := range v.Members() {
		ring = append(ring, m.Node)
	}
	slices.SortFunc(ring, compareRing)
	at := slices.Index(ring, v.Self)
	if at < 0 || len(ring) == 1 {
		return nil
	}
	others := slices.Concat(ring[at+1:], ring[:at])
	if n >= len(others) {
		return others
	}
	var out []membership.Node
	for counted := 0; counted < n && len(others) > 0; others = others[1:] {
		reachable := v.Reachability().Worst(others[0]) == membership.Reachable
		if reachable {
			counted++
		}
		if reachable || len(out) < n {
			out = append(out, others[0])
		}
	}
	return out
}

func compareRing(a, b membership.Node) int { return cmp.Or(cmp.Compare(a.UID, b.UID), a.Compare(b)) }
