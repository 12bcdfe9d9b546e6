package receptionist

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
)

type members struct {
	view         membership.View
	joined       bool
	all          map[uint64]directory.Member // members of all zones, even unreachable zones, by UID
	forDirectory directory.Members
	// exiting holds the UIDs of this zone's members that are exiting, and not unreachable. They
	// receive no more messages, but their actors may still publish.
	exiting map[uint64]bool
	// leaving holds the UIDs of the members of all zones that are leaving or exiting.
	leaving map[uint64]bool
	// ended is set once this node is no member any more. The other fields then keep their last
	// values.
	ended bool
}

func (r *replicator) membersOf(v membership.View) members {
	monitoredBy := r.cluster.Config().Heartbeat.MonitoredBy
	m := members{view: v, all: map[uint64]directory.Member{}, exiting: map[uint64]bool{}, leaving: map[uint64]bool{}, forDirectory: directory.Members{
		Zoned: v.Zone() != "" || len(v.Zones()) > 0, Nodes: map[uint64]directory.Member{}, Doubted: map[uint64]bool{},
	}}
	add := func(zone string, view membership.View, reachable bool, avoided suspicion.Set) {
		for _, n := range view.Members() {
			stays, answers := n.Status != membership.Exiting && n.Status != membership.Down, reachable && !avoided.Has(n.Node)
			if stays && !answers {
				m.forDirectory.Doubted[n.UID] = true
			}
			if n.Status == membership.Exiting && answers && zone == v.Zone() {
				m.exiting[n.UID] = true
			}
			if n.Status == membership.Leaving || n.Status == membership.Exiting {
				m.leaving[n.UID] = true
			}
			member := directory.Member{
				Node: directory.Node{Addr: n.Addr, UID: n.UID}, Zone: zone, NoReceptionist: r.lacksReceptionist(n.UID),
				Reachable: stays && answers,
			}
			m.all[n.UID] = member
			if reachable {
				m.forDirectory.Nodes[n.UID] = member
			}
		}
		if reachable {
			m.forDirectory.Zones = append(m.forDirectory.Zones, zone)
		}
	}
	add(v.Zone(), v, true, r.suspects.Avoided(v, monitoredBy))
	for _, z := range v.Zones() {
		add(z.Name, z.View(), !z.Unreachable, suspicion.AvoidedIn(z, monitoredBy))
	}
	_, m.joined = m.all[v.Self.UID]
	return m
}

// setMembers updates the replicator and the directory from the view v. It is called when the
// membership changes, and when a probe has found out whether a member runs the receptionist.
func (r *replicator) setMembers(ctx *actor.Context, v membership.View) {
	before := r.members
	if before.ended {
		return
	}
	// No zone stops being unreachable without this call, so it covers all streams opened meanwhile.
	for uid, member := range before.all { //det:ok a set
		if _, inReach := before.forDirectory.Nodes[uid]; !inReach && !member.NoReceptionist {
			r.dir.NoteCutOff(uid)
		} else if before.leaving[uid] && uid != r.self.UID {
			r.dir.NoteLeaving(uid)
		}
	}
	r.members = r.membersOf(v)
	if before.joined && !r.members.joined {
		// The view is empty now, but the program's actors have yet to stop. The directory needs the
		// last members to deliver what those actors still send, or to count it as lost.
		r.members = before
		r.members.joined, r.members.ended = false, true
		ctx.After(sealAfter, sealDue{})
		return
	}
	if was, now := before.forDirectory, r.members.forDirectory; was.Zoned != now.Zoned ||
		!slices.Equal(was.Zones, now.Zones) || !maps.Equal(was.Nodes, now.Nodes) || !maps.Equal(was.Doubted, now.Doubted) {
		r.dir.SetMembers(now)
	}
	r.advanceAll(ctx)
	r.planProbes(ctx)
	removed := false
	for uid, member := range before.all { //det:ok a set
		if _, stays := r.members.all[uid]; !stays && member.Zone == r.zone {
			r.absent[uid], removed = time.Time{}, true // no grace period
		}
	}
	if removed {
		r.cleanUp(ctx)
	}
}

// setSuspects makes subscriber groups and services avoid the nodes that don't answer, seconds before
// the failure detector reports those nodes as unreachable.
func (r *replicator) setSuspects(ctx *actor.Context, set suspicion.Set) {
	var nodes []directory.Node
	for _, n := range set {
		nodes = append(nodes, directory.Node{Addr: n.Addr, UID: n.UID})
	}
	r.dir.SetSuspects(nodes)
	r.suspects = set
	if len(r.members.view.Unreachable()) > 0 { // a suspicion confirms the reports of other members
		r.setMembers(ctx, r.members.view)
	}
}
