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

// askWhoDeduplicates finds out to which hosts commands may be sent again. Every release answers getCounts.
func (r *region) askWhoDeduplicates(ctx *actor.Context) {
	if r.host.Commands().HasID == nil {
		return
	}
	for _, peer := range r.host.Peers().ToAsk(ctx.Now(), r.config.RetryEvery) {
		actor.AskAsThen(ctx, r.regionAt(peer.Node), any(getCounts{}), func(c counts, err error) {
			if err == nil {
				peer.SetDeduplicates(c.Deduplicates)
				r.host.Review()
			}
		})
	}
}

// awaitsHeld reports whether a region that has handed over its shards still waits for a suspected host, or for its
// successor. The hand-over limits that wait. Nothing is held afterwards, because nobody would release it.
func (r *region) awaitsHeld() bool {
	if r.leaves.Waiting() && r.host.IsHolding() {
		return true
	}
	r.host.StopHolding()
	return false
}
