package membership

import (
	"cmp"
	"slices"
)

// MonitoredBy is the default number of members that monitor each member.
const MonitoredBy = 9

// HeartbeatTargets returns the members to which v.Self sends heartbeats.
//
// Members form a ring in the order of their UIDs. UIDs are random, so neighbours on the ring are
// rarely in the same rack. The result contains the next n reachable members after v.Self. It also
// contains any unreachable members among the first n successors, so that their recovery is noticed
// even if half the ring has failed.
func HeartbeatTargets(v View, n int) []Node {
	ring := make([]Node, 0, len(v.members))
	for _, m := range v.members {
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
	var out []Node
	for counted := 0; counted < n && len(others) > 0; others = others[1:] {
		reachable := v.reach.Worst(others[0]) == Reachable
		if reachable {
			counted++
		}
		if reachable || len(out) < n {
			out = append(out, others[0])
		}
	}
	return out
}

func compareRing(a, b Node) int { return cmp.Or(cmp.Compare(a.UID, b.UID), a.Compare(b)) }
