package sharding

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/sharding/internal/core"
)

// reviewHeld sends the requests again that are due, and looks for the next homes of shards whose host is in trouble. It is
// called at each tick.
func (r *region) reviewHeld(ctx *actor.Context, now time.Time) {
	r.askWhoDeduplicates(ctx)
	if !r.host.IsCalm(now) {
		r.core.Doubt(now, r.host.Review())
	}
}

// noteMembers forgets the hosts that are gone. A leave that waits for their successors has made progress.
func (r *region) noteMembers(v membership.View) {
	if r.host.Peers().Members(v) && r.host.IsHolding() {
		r.leaves.Moved()
	}
}

// learnHomes passes the coordinator's news to the core, and the epochs to the routes.
func (r *region) learnHomes(now time.Time, m core.Homes) {
	r.core.Receive(now, m)
	for _, h := range m.Homes {
		if h.Shard < r.core.Shards {
			r.host.NoteGrant(h.Shard, h.Node, h.Epoch)
		}
	}
}
