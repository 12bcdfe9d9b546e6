package receptionist

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata"
)

// unknownNodeGrace is how long the data of a node stays if this node has never seen it as a member.
// Its data can arrive before the news that it has joined.
const unknownNodeGrace = time.Minute

// cleanUp deletes from the distributed data the registrations of nodes that aren't members. Lookups
// already ignore those registrations.
//
// It considers only nodes of this zone, and of zones that no longer exist. This node learns late of
// joins in other zones, so an unknown node there may be a new member whose registrations are valid.
func (r *replicator) cleanUp(ctx *actor.Context) {
	if !r.members.joined {
		return
	}
	now, absent := ctx.System().Clock().Now(), map[uint64]time.Time{}
	for uid, p := range r.peers { //det:ok a set
		_, member := r.members.all[uid]
		if _, zoneExists := r.members.view.InZone(p.zone); member || p.zone != r.zone && zoneExists {
			continue
		}
		since, known := r.absent[uid]
		if !known {
			since = now
		}
		absent[uid] = since
	}
	r.absent = absent
	if len(absent) == 0 || !r.isCleaner() {
		return
	}
	for _, uid := range slices.Sorted(maps.Keys(absent)) {
		if now.Sub(absent[uid]) >= unknownNodeGrace {
			r.deleteChunks(ctx, uid)
		}
	}
}

// isCleaner reports whether this node is responsible for deleting the registrations of former
// members. That is the reachable node of the zone with the lowest address among those that run the
// receptionist. The leader can't be used, because it may be a lighthouse without a receptionist.
func (r *replicator) isCleaner() bool {
	for uid := range r.peers { //det:ok only whether there is one counts
		if m := r.members.all[uid]; m.Reachable && m.Zone == r.zone && m.Compare(r.self) < 0 {
			return false
		}
	}
	return true
}

func (r *replicator) deleteChunks(ctx *actor.Context, uid uint64) {
	for _, name := range slices.Sorted(maps.Keys(r.peers[uid].chunks)) {
		key, err := ddata.Use[elements](r.data, name)
		if err == nil {
			err = key.Delete(context.Background(), ddata.Local)
		}
		r.logUnshared(ctx, name, err)
	}
}
