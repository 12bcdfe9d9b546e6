package removal

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// phase is how far the removal of a downed member has come on this node. Phases only advance.
type phase uint8

const (
	following phase = iota // another node is the leader
	asking                 // this node waits for reports
	waiting                // the member may still be running
	released               // the member may be removed
)

// downed is a member that is Down and not removed yet.
type downed struct {
	node  membership.Node
	phase phase
	due   time.Time // when the phase ends; zero: not by time

	downAt      time.Time     // when this node saw the member become Down; zero: before this node joined
	brokenAt    time.Time     // since when this node has known of a broken link of the member
	stableAfter time.Duration // the wait of the downing strategy
	indirectAt  time.Time     // this node's latest contact through another downed member; zero: none
	heardAt     time.Time     // the latest contact that a survivor has reported; zero: none
	awaited     []membership.Node
}

// newDowned begins to follow a member that has become Down since the view before.
func (g *Guard) newDowned(now time.Time, m membership.Member, before membership.View) *downed {
	members := max(counted(before), counted(g.view)+1)
	d := &downed{node: m.Node, stableAfter: g.Timing.OrDefaults(members).StableAfter, indirectAt: g.indirectContact(m.Node)}
	if now.After(g.joinedAt) {
		d.downAt = now
	}
	for _, l := range g.broken {
		if (l.observer == m.Node || l.subject == m.Node) && (d.brokenAt.IsZero() || l.since.Before(d.brokenAt)) {
			d.brokenAt = l.since
		}
	}
	// A member that was never Up has hosted nothing. A member without a broken link learns of the decision.
	if m.UpNumber == 0 || d.brokenAt.IsZero() {
		d.phase = released
	}
	return d
}

// indirectContact returns until when a downed member may have been answered by another one; zero: never. Downed members
// can't be asked, so each counts as a contact until its last heartbeat to this node, or until the link between the two broke.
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

// add takes a report about the member.
func (d *downed) add(now time.Time, r Report) {
	d.awaited = slices.DeleteFunc(d.awaited, func(n membership.Node) bool { return n == r.From })
	if at := now.Add(-r.Silence); r.Heard && at.After(d.heardAt) {
		d.heardAt = at
	}
}

// advance moves a downed member through all phases whose conditions are met.
func (g *Guard) advance(now time.Time, d *downed) {
	if d.phase == released {
		return
	}
	if at, confirmed := g.stopping[d.node]; confirmed {
		g.wait(now, d, at.Add(g.Margin-g.Skew)) // the rest of the margin is the time for stopping
		return
	}
	if leader, ok := g.view.Leader(); d.phase == following && ok && leader.Node == g.Self {
		g.ask(now, d)
	}
	if d.phase == following || d.phase == asking && len(d.awaited) > 0 && now.Before(d.due) {
		return
	}
	if d.brokenAt.After(g.joinedAt) && !d.heardAt.After(d.brokenAt.Add(-g.Pause)) { // all links broke together
		d.phase, d.due = released, time.Time{}
		return
	}
	g.wait(now, d, d.heardAt.Add(g.Pause+d.stableAfter+g.Margin))
}

// ask sends a query to all survivors. Only the members that count are awaited: the others may be about to end.
func (g *Guard) ask(now time.Time, d *downed) {
	d.phase, d.due = asking, now.Add(g.AnswerWithin)
	d.add(now, g.report(now, d.node))
	for _, m := range g.view.Members() {
		if m.Node == g.Self || m.Status == membership.Down {
			continue
		}
		g.send(m.Node, Query{g.Self, d.node})
		if counts(m) {
			d.awaited = append(d.awaited, m.Node)
		}
	}
}

// wait releases a member at the time when it has stopped, or at once if the removal margin covers that time.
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
