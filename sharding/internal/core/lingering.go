package core

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Urgency specifies how soon the entities of a linger group or a stopping shard must stop.
type Urgency uint8

// The urgencies, in rising order.
const (
	// Unhurried is the lowest urgency: the move is voluntary, so the entities may finish
	// long-running work.
	Unhurried Urgency = iota
	// Soon gives the entities the hand-off timeout to finish their work.
	Soon
	// Forced stops the entities immediately. Their unhandled messages are still forwarded to the
	// next host.
	Forced
	// Void stops the entities immediately and drops their messages, because the grant is no longer
	// valid and the entities may soon start elsewhere.
	Void
)

// ShardLingers notifies the region that the stopping shard in g no longer accepts messages or
// starts entities, but some of its entities are still running. The region gives up the shard, and
// keeps those entities as a linger group.
func (r *Region) ShardLingers(now time.Time, g Grant) {
	h := r.hosted[g.Shard]
	if h == nil || h.epoch != g.Epoch {
		return
	}
	r.lingerGroups[g] = Unhurried
	r.hurry(g, h.urgency)
	if h.must || r.leaving || r.draining {
		r.hurry(g, Soon)
	}
	r.ShardStopped(now, g.Shard)
}

// LingerGroupStopped notifies the region that all entities of the local linger group g have
// stopped, and that no messages are waiting for them.
func (r *Region) LingerGroupStopped(now time.Time, g Grant) {
	delete(r.lingerGroups, g)
	r.registerAt = now
	r.Tick(now)
}

// LingerGroupCollected notifies the region that lingerGroup has released all its entities to the
// shard on this node, so the shard no longer waits for it.
func (r *Region) LingerGroupCollected(lingerGroup Home) {
	if h := r.hosted[lingerGroup.Shard]; h != nil {
		h.awaits = slices.DeleteFunc(h.awaits, func(other Home) bool { return other == lingerGroup })
	}
}

// LingerGroups returns the linger groups on this node, sorted by shard and epoch.
func (r *Region) LingerGroups() []Grant {
	return slices.SortedFunc(maps.Keys(r.lingerGroups), func(a, b Grant) int {
		return cmp.Or(cmp.Compare(a.Shard, b.Shard), a.Epoch.Compare(b.Epoch))
	})
}

func (r *Region) hasLingerGroup(g Grant) bool {
	_, has := r.lingerGroups[g]
	return has
}

// hurry raises the urgency with which the local linger group g must stop. It never lowers it.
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

// lingerGroupsOf returns the linger groups that the shard granted by m must wait for: those listed
// in m, and those on this node, which the coordinator may not have known yet.
func (r *Region) lingerGroupsOf(m HostShard) []Home {
	all := slices.Clone(m.LingerGroups)
	for _, g := range r.LingerGroups() {
		if own := homeOf(r.Self, g); g.Shard == m.Grant.Shard && !slices.Contains(all, own) {
			all = append(all, own)
		}
	}
	return all
}

// awaited returns the linger groups that this region's shards are waiting for, sorted by shard and
// epoch.
func (r *Region) awaited() (all []Home) {
	for _, h := range r.hosted { //det:ok sorted below
		all = append(all, h.awaits...)
	}
	slices.SortFunc(all, func(a, b Home) int { return cmp.Or(cmp.Compare(a.Shard, b.Shard), a.Epoch.Compare(b.Epoch)) })
	return all
}

// awaitsDeadHost reports whether a hosted shard is waiting for a linger group on a node that is
// Exiting, Down or removed. Only the coordinator can end such a wait.
func (r *Region) awaitsDeadHost() bool {
	return slices.ContainsFunc(r.awaited(), func(h Home) bool { return !serving(r.roster.Status(h.Node)) })
}

// lingerGroupOver stops waiting for a linger group that has finished, and allows the hosted shard
// to start that group's entities.
func (r *Region) lingerGroupOver(over Home) {
	h := r.hosted[over.Shard]
	if h == nil || !slices.Contains(h.awaits, over) || over.Node == r.Self && r.hasLingerGroup(Grant{over.Shard, over.Epoch}) {
		return
	}
	r.LingerGroupCollected(over)
	r.do(ReleaseLingerGroup{LingerGroup: over})
}
