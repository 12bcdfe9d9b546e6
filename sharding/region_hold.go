package sharding

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/sharding/internal/core"
)

// reviewHeld resends the repeatable requests that a failed host didn't answer, and asks the
// coordinator for the new homes of shards whose host is suspected or has failed. It is called at
// each tick.
func (r *region) reviewHeld(ctx *actor.Context, now time.Time) {
	r.askWhoDeduplicates(ctx)
	if !r.host.IsCalm(now) {
		r.core.RefreshHomes(now, r.host.Review())
	}
}

// noteMembers forgets the hosts that are Down or removed in v.
//
// A leaving node may still be holding back messages for a suspected host. While it does, forgetting
// a host counts as progress of the shutdown, and so extends the shutdown's timeout.
func (r *region) noteMembers(v membership.View) {
	if r.host.Peers().Members(v) && r.host.IsHolding() {
		r.leaves.Moved()
	}
}

// learnHomes updates this node's routing with the shard locations that the coordinator has
// announced in m, and records the epoch of each shard's grant.
func (r *region) learnHomes(now time.Time, m core.Homes) {
	r.core.Receive(now, m)
	for _, h := range m.Homes {
		if h.Shard < r.core.Shards {
			r.host.NoteGrant(h.Shard, h.Node, h.Epoch)
			r.host.NoteHost(h.Shard, h.Epoch)
		}
	}
}
