package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/roster"
)

// Urgency says how soon the entities of a remnant have to stop.
type Urgency uint8

// The urgencies, in rising order.
const (
	// MayBlock lets the entities finish long work, because nothing forces the move.
	MayBlock Urgency = iota
	// Soon gives the entities the time of a hand-off.
	Soon
	// Forced stops the entities now. Their messages still follow them.
	Forced
	// Void stops the entities now and drops their messages, because they may soon start elsewhere.
	Void
)

// ShardLingers says that a stopping shard takes no more messages and starts no more entities, but some of its
// entities still run. The region gives up the shard, and keeps those entities as a remnant.
func (r *Region) ShardLingers(now time.Time, g Grant) {
	h := r.hosted[g.Shard]
	if h == nil || h.epoch != g.Epoch {
		return
	}
	r.lingerGroups[g] = MayBlock
	r.hurry(g, h.urgency)
	if h.must || r.leaving || r.draining || !r.byEntity {
		r.hurry(g, Soon)
	}
	r.ShardStopped(now, g.Shard)
}

// LingerGroupStopped says that no entity of a remnant runs any more, and that no message waits for those entities.
func (r *Region) LingerGroupStopped(now time.Time, g Grant) {
	delete(r.lingerGroups, g)
	r.registerAt = now
	r.Tick(now)
}

// LingerGroupCollected says that a remnant has released all its ids to the shard on this node.
func (r *Region) LingerGroupCollected(lingerGroup Home) {
	if h := r.hosted[lingerGroup.Shard]; h != nil {
		h.awaits = slices.DeleteFunc(h.awaits, func(other Home) bool { return other == lingerGroup })
	}
}

// LingerGroups returns the remnants on this node, sorted.
func (r *Region) LingerGroups() []Grant {
	return slices.SortedFunc(maps.Keys(r.lingerGroups), func(a, b Grant) int {
		return cmp.Or(cmp.Compare(a.Shard, b.Shard), a.Epoch.Compare(b.Epoch))
	})
}

func (r *Region) hasLingerGroup(g Grant) bool {
	_, has := r.lingerGroups[g]
	return has
}

func (r *Region) hurry(g Grant, to Urgency) {
	if r.lingerGroups[g] < to {
		r.lingerGroups[g] = to
		r.do(HurryLingerGroup{Grant: g, Urgency: to})
	}
}

func (r *Region) hurryAll(to Urgency) {
	for _, g := range r.LingerGroups() {
		r.hurry(g, to)
	}
}

// lingerGroupsOf returns the remnants that a shard has to await: those that its grant names, and those on this node. The
// coordinator may not have known the latter yet.
func (r *Region) lingerGroupsOf(m HostShard) []Home {
	all := slices.Clone(m.LingerGroups)
	for _, g := range r.LingerGroups() {
		if own := homeOf(r.Self, g); g.Shard == m.Grant.Shard && !slices.Contains(all, own) {
			all = append(all, own)
		}
	}
	return all
}

// awaited returns the remnants that the hosted shards await, by shard.
func (r *Region) awaited() (all []Home) {
	for _, h := range r.hosted { //det:ok sorted below
		all = append(all, h.awaits...)
	}
	slices.SortFunc(all, func(a, b Home) int { return cmp.Or(cmp.Compare(a.Shard, b.Shard), a.Epoch.Compare(b.Epoch)) })
	return all
}

// awaitsTheDead reports whether only the coordinator can end some wait for a remnant.
func (r *Region) awaitsTheDead() bool {
	return slices.ContainsFunc(r.awaited(), func(h Home) bool { return !serving(r.roster.Status(h.Node)) })
}

// lingerGroupOver frees the ids of a remnant.
func (r *Region) lingerGroupOver(over Home) {
	h := r.hosted[over.Shard]
	if h == nil || !slices.Contains(h.awaits, over) || over.Node == r.Self && r.hasLingerGroup(Grant{over.Shard, over.Epoch}) {
		return
	}
	r.LingerGroupCollected(over)
	r.do(ReleaseLingerGroup{LingerGroup: over})
}

// expireLingerGroups stands in for a coordinator of release 0.4, which declares no remnant over.
func (r *Region) expireLingerGroups(now time.Time) {
	if !r.registered || r.byEntity {
		return
	}
	r.hurryAll(Soon)
	for _, h := range r.awaited() {
		recent := slices.ContainsFunc(r.roster.Gone(now, r.Margin), func(g roster.Gone) bool { return g.Node == h.Node })
		if r.roster.Status(h.Node) == membership.Removed && r.roster.Knows(now, r.Margin) && !recent {
			r.lingerGroupOver(h)
		}
	}
}
