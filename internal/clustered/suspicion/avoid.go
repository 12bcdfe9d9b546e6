package suspicion

import (
	"cmp"
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip"
)

// Avoided returns the members of v to which this node shouldn't send work that any member could do.
// s holds the members that this node doesn't reach itself. monitoredBy is the number of monitors of
// each member, or 0 for the default.
//
// The result is a subset of v.Unreachable(). A report by another member may only describe that
// member's own link, and a member that returns from a partition brings outdated reports about all
// others. Such a report therefore counts only if this node doesn't reach the member either, if most
// of the member's monitors agree, or if the member is known to have terminated.
func (s Set) Avoided(v membership.View, monitoredBy int) (avoided Set) {
	for _, m := range v.Unreachable() {
		reporters := v.AccusedBy(m.Node)
		monitors := min(cmp.Or(monitoredBy, gossip.MonitoredBy), len(v.Members())-1)
		if s.Has(m.Node) || slices.Contains(reporters, v.Self) || len(reporters) > max(1, monitors/2) ||
			v.Reachability().Worst(m.Node) == membership.Terminated {
			avoided = append(avoided, m.Node)
		}
	}
	return avoided
}

// AvoidedIn is like [Set.Avoided] for the members of another zone, which are never suspected. The
// zone's CutOff lists those that this node doesn't reach.
func AvoidedIn(z membership.Zone, monitoredBy int) Set {
	return Set(z.CutOff).Avoided(z.View(), monitoredBy)
}
