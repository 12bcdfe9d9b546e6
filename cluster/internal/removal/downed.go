package removal

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
)

// phase is the progress of a downed member's removal on this node. It only moves forward.
type phase uint8

const (
	// following means that this node isn't the leader, so it tracks the downed member without
	// asking the survivors about it.
	following phase = iota
	// asking means that this node, as the leader, waits for the survivors to report when they last
	// had contact with the downed member.
	asking
	waiting  // the removal is delayed, because the member may still be running
	released // the downed member may be removed
)

// downed is a member that is Down and not removed yet, or an Exiting member that is treated alike.
type downed struct {
	node  membership.Node
	phase phase
	due   time.Time // deadline of the current phase, or zero if it has none

	// downAt is when this node saw the member become Down. It is zero if the member was already
	// Down when this node joined.
	downAt      time.Time
	brokenAt    time.Time     // when this node first saw one of the member's links broken
	stableAfter time.Duration // the downing strategy's StableAfter for this cluster size
	// indirectAt is the latest time at which another downed member may have answered this member's
	// heartbeats, or zero.
	indirectAt time.Time
	heardAt    time.Time // latest contact with the member that a survivor reported, or zero
	// afterOwnExit is true if this node was already Exiting when it saw the member become Down.
	afterOwnExit bool
	awaited      []membership.Node // the survivors that haven't answered yet
	overdue      bool              // true once the time for answering the first query has passed
	// convergedAt is when this node, while asking, first noticed that the cluster had converged.
	convergedAt time.Time
}

// newDowned returns the tracking state for the member m, which has just become Down. before is the
// previous view.
func (g *Guard) newDowned(now time.Time, m membership.Member, before membership.View) *downed {
	members := max(counted(before), counted(g.view)+1)
	d := &downed{node: m.Node, stableAfter: g.Timing.OrDefaults(members).StableAfter, indirectAt: g.indirectContact(m.Node)}
	d.afterOwnExit = before.SelfMember().Status == membership.Exiting
	if now.After(g.joinedAt) {
		d.downAt = now
	}
	d.brokenAt = g.brokenSince(func(l link) bool {
		return l.observer == m.Node && !g.explained(l, l.subject) || l.subject == m.Node && !g.explained(l, l.observer)
	})
	// No delay is needed for a member that was never Up, because it has hosted nothing, or for a
	// member without a broken link, because it will learn that it was downed.
	if m.UpNumber == 0 || d.brokenAt.IsZero() {
		d.phase = released
	}
	return d
}

// explained reports whether the failure of peer, which is one end of the link l, explains why l is
// broken: a survivor lost peer before, or at about the same time. Such a link says nothing about the
// member at its other end, which has merely noticed the same failure as everybody else.
func (g *Guard) explained(l link, peer membership.Node) bool {
	return slices.ContainsFunc(g.broken, func(o link) bool {
		return o.subject == peer && !o.since.After(l.since.Add(g.Skew)) && g.survives(o.observer)
	})
}

// survives reports whether n is an active member that no running member reports as unreachable.
func (g *Guard) survives(n membership.Node) bool {
	m, _ := g.view.Member(n)
	return counts(m) && len(g.view.AccusedBy(n)) == 0
}

// survivorsPrevail reports whether the strategy would keep the survivors in a partition between them
// and all other members, including the downed ones. A member that is cut off from the survivors then
// stops in time, whichever other members it still reaches.
func (g *Guard) survivorsPrevail() bool {
	if g.Strategy == nil || !g.survives(g.Self) {
		return false
	}
	members := slices.Clone(g.view.Members())
	var survivors, others []membership.Node
	for i, m := range members {
		if g.survives(m.Node) {
			survivors = append(survivors, m.Node)
			continue
		}
		others = append(others, m.Node)
		if m.Status == membership.Down {
			members[i].Status = membership.Up // as that member may still see itself
		}
	}
	var broken [][2]membership.Node
	for _, survivor := range survivors {
		for _, other := range others {
			broken = append(broken, [2]membership.Node{survivor, other})
		}
	}
	verdict := g.Strategy.Decide(membership.ViewOf(membership.Assemble(g.view.Created, members, broken...), g.Self)).Verdict
	// With a lease, the losing side learns its fate from the lease store, whatever its links do.
	return verdict == downing.DownOthers || verdict == downing.AskLease
}

// indirectContact estimates the last time at which the downed member n may have been in contact
// with another downed member. It returns the zero time if there can't have been such contact, or if
// the contact can't have kept n running for longer.
//
// Downed members can't be asked when they last answered a heartbeat from n. So each is assumed to
// have answered until the earlier of two times: its last heartbeat to this node, and the moment its
// link to n broke.
func (g *Guard) indirectContact(n membership.Node) (last time.Time) {
	for _, other := range g.view.Members() {
		if other.Status != membership.Down || other.Node == n {
			continue
		}
		at := g.LastHeartbeat(other.Node)
		for _, l := range []link{{observer: n, subject: other.Node}, {observer: other.Node, subject: n}} {
			i, broken := slices.BinarySearchFunc(g.broken, l, compareLinks)
			if broken && g.broken[i].since.Add(-g.Pause).Before(at) {
				at = g.broken[i].since.Add(-g.Pause)
			}
		}
		if at.After(last) {
			last = at
		}
	}
	if !last.IsZero() && g.survivorsPrevail() {
		return time.Time{}
	}
	return last
}

// counts reports whether a member takes part in downing decisions.
func counts(m membership.Member) bool { return m.Status.IsUp() || m.Status == membership.Leaving }

func counted(v membership.View) (n int) {
	for _, m := range v.Members() {
		if counts(m) {
			n++
		}
	}
	return n
}

// add records r, a survivor's report of its last contact with the downed member.
func (d *downed) add(now time.Time, r Report) {
	d.awaited = slices.DeleteFunc(d.awaited, func(n membership.Node) bool { return n == r.From })
	if at := now.Add(-r.Silence); r.Heard && at.After(d.heardAt) {
		d.heardAt = at
	}
}

// advance moves the removal of the downed member d forward as far as possible: it queries the
// survivors if this node is the leader, and then either allows the removal or sets the time for it.
func (g *Guard) advance(now time.Time, d *downed) {
	if d.phase == released {
		return
	}
	if at, confirmed := g.stopping[d.node]; confirmed {
		// The member has already begun to stop, so the part of the margin that covers a late
		// decision (Skew) isn't needed.
		g.wait(now, d, at.Add(g.Margin-g.Skew))
		return
	}
	if leader, ok := g.view.Leader(); d.phase == following && ok && leader.Node == g.Self {
		g.ask(now, d)
	}
	if d.phase == following || d.phase == asking && g.awaitReports(now, d) {
		return
	}
	// If nobody has heard from the member since its first link failed, all its links broke
	// together, and the normal removal margin is enough.
	if d.brokenAt.After(g.joinedAt) && !d.heardAt.After(d.brokenAt.Add(-g.Pause)) {
		d.phase, d.due = released, time.Time{}
		return
	}
	g.wait(now, d, d.heardAt.Add(g.Pause+d.stableAfter+g.Margin))
}

// ask asks all survivors when they last had contact with the downed member d. Only the answers of
// active members are awaited, because the other members may be about to stop.
func (g *Guard) ask(now time.Time, d *downed) {
	d.phase, d.due = asking, now.Add(g.AnswerWithin)
	d.add(now, g.report(now, d.node))
	for _, m := range g.view.Members() {
		if m.Node == g.Self || m.Node == d.node || m.Status == membership.Down {
			continue
		}
		g.send(m.Node, Query{g.Self, d.node})
		if counts(m) {
			d.awaited = append(d.awaited, m.Node)
		}
	}
}

// awaitReports reports whether the leader must keep waiting for answers about d, and sets d.due.
//
// A silent member may be cut off from the leader but in contact with d, so the query is repeated.
// Once the cluster has converged, that member knows of the downing. The leader then waits at most as
// long as if the member had reported a contact at that moment.
func (g *Guard) awaitReports(now time.Time, d *downed) bool {
	d.overdue = d.overdue || !now.Before(d.due)
	if d.overdue {
		d.awaited = slices.DeleteFunc(d.awaited, func(n membership.Node) bool {
			m, _ := g.view.Member(n)
			return !counts(m)
		})
	}
	if len(d.awaited) == 0 {
		return false
	}
	if now.Before(d.due) {
		return true
	}
	if d.convergedAt.IsZero() && g.Converged() {
		d.convergedAt = now
	}
	if !d.convergedAt.IsZero() && now.Sub(d.convergedAt) >= g.Pause+d.stableAfter+g.Margin {
		return false
	}
	for _, n := range d.awaited {
		g.send(n, Query{g.Self, d.node})
	}
	d.due = now.Add(g.AnswerWithin)
	return true
}

// wait delays the removal of d until stopped, the time by which the member must have stopped. It
// allows the removal at once if that time has passed or falls within the normal removal margin.
func (g *Guard) wait(now time.Time, d *downed, stopped time.Time) {
	if !now.Before(stopped) || !stopped.After(d.downAt.Add(g.Margin)) {
		d.phase, d.due = released, time.Time{}
		return
	}
	if d.phase == asking {
		g.effects = append(g.effects, Delayed{d.node, stopped})
	}
	d.phase, d.due = waiting, stopped
}
