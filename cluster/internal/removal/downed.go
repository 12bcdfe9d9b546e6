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

	downAt      time.Time     // when this node first saw the member Down
	brokenAt    time.Time     // since when a link between the member and a survivor has been reported as broken
	stableAfter time.Duration // the wait of the downing strategy
	heardAt     time.Time     // the latest heartbeat of the member that a survivor has answered; zero: none
	awaited     []membership.Node
}

// newDowned begins to follow a member that has become Down since the view before.
func (g *Guard) newDowned(now time.Time, m membership.Member, before membership.View) *downed {
	d := &downed{node: m.Node, downAt: now, stableAfter: g.Timing.OrDefaults(counted(before)).StableAfter}
	for _, l := range g.broken {
		withSurvivor := l.observer == m.Node && g.status(l.subject) != membership.Down ||
			l.subject == m.Node && g.status(l.observer) != membership.Down
		if withSurvivor && (d.brokenAt.IsZero() || l.since.Before(d.brokenAt)) {
			d.brokenAt = l.since
		}
	}
	// A member that was never Up has hosted nothing. A member without a broken link learns of the decision.
	if m.UpNumber == 0 || d.brokenAt.IsZero() {
		d.phase = released
	}
	return d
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
	if d.heardAt.After(d.brokenAt.Add(-g.Pause)) {
		g.wait(now, d, d.heardAt.Add(g.Pause+d.stableAfter+g.Margin))
		return
	}
	d.phase, d.due = released, time.Time{} // all links broke together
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
