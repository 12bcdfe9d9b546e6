package sharding

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
)

// A shard that has stopped leaves an offer on its host: its warm states and unhandled messages. This
// file decides whether another host may still use an offer, and whether there is such a host.

// reviewOffers stops reporting this node's offers if a host may have failed. That host could have run
// their shards unnoticed, and a new coordinator would then pass outdated states to the next one.
func (r *region) reviewOffers(now time.Time, v membership.View) {
	isHost := func(m membership.Member) bool { return m.HasRole(r.config.Role) && m.Status != membership.Exiting }
	isDownHost := func(m membership.Member) bool { return isHost(m) && m.Status == membership.Down }
	if (slices.ContainsFunc(v.Unreachable(), isHost) || slices.ContainsFunc(v.Members(), isDownHost)) && r.host.DoubtOffers() {
		r.core.RegisterSoon(now)
	}
}

func (r regionRef) IsLastHost() bool {
	// A node that has downed itself regards the other side of the partition as gone too.
	if cluster.ExitCode(r.cluster.Err()) == cluster.ExitDowned {
		return false
	}
	// A host that stops at the same time is still Up, but has promised not to accept shards.
	last, retired := r.coordination.lastMembers.Load(), r.coordination.retirees()
	return last == nil || !slices.ContainsFunc(last.Members(), func(m membership.Member) bool {
		return r.isOtherHost(m) && !slices.Contains(retired, m.Node)
	})
}
