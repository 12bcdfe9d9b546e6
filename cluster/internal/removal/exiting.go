package removal

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// A downing strategy ignores Exiting members. But such a member may still run singletons, and if a
// partition begins just as it becomes Exiting, one side still knows it as Leaving. The two rules in
// this file make both sides act at the time at which the strategy would have decided.

// followExiting applies both rules, and sets g.exitingDue.
func (g *Guard) followExiting(now time.Time) {
	g.exitingDue = time.Time{}
	for _, m := range g.view.Members() {
		switch {
		case m.Status != membership.Exiting:
		case m.Node == g.Self:
			g.stopIfAbandoned(now)
		default:
			g.awaitExit(now, m)
		}
	}
}

// awaitExit treats the Exiting member m as downed once it has been unreachable for StableAfter.
// Until then it is retained, unless it is known to have stopped.
func (g *Guard) awaitExit(now time.Time, m membership.Member) {
	_, stopped := g.stopping[m.Node]
	since := g.brokenSince(func(l link) bool { return l.subject == m.Node })
	switch d := g.find(m.Node); {
	case d != nil && !stopped && since.IsZero(): // its links have recovered
		g.downed = slices.DeleteFunc(g.downed, func(o *downed) bool { return o == d })
	case d == nil && (stopped || g.isStable(now, since)):
		g.downed = append(g.downed, g.newDowned(now, m, g.view))
	}
}

// stopIfAbandoned makes this Exiting node share the fate of its side. Once a link has been broken
// for StableAfter, it keeps running only while it is in contact with an active member.
func (g *Guard) stopIfAbandoned(now time.Time) {
	// Any broken link counts, because this node may not monitor the members that its side has lost.
	// The exceptions are links to members that can't take over its work, which includes those whose
	// downing let this node become Exiting in the first place.
	matters := func(n membership.Node) bool {
		if d := g.find(n); d != nil && !d.afterOwnExit {
			return false
		}
		return n == g.Self || g.status(n) != membership.Exiting && !g.HasEnded(n)
	}
	since := g.brokenSince(func(l link) bool { return matters(l.observer) && matters(l.subject) })
	// Without active members this node leads, and removes the downed ones with their links. That is
	// no recovery: they may be running on the other side.
	if g.cutOffAt.IsZero() || counted(g.view) > 0 {
		g.cutOffAt = since
	}
	inContact := func(m membership.Member) bool {
		reach := g.view.Reachability()
		// In a large cluster most links aren't monitored, so the absence of a report isn't enough.
		return counts(m) && now.Sub(g.LastHeartbeat(m.Node)) < g.Pause &&
			reach.Status(g.Self, m.Node) == membership.Reachable && reach.Status(m.Node, g.Self) == membership.Reachable
	}
	if g.isStable(now, g.cutOffAt) && !slices.ContainsFunc(g.view.Members(), inContact) {
		g.effects = append(g.effects, Abandoned{})
	}
}

// isStable reports whether StableAfter has passed since the given time, which is zero if there is no
// fault. If that moment is still ahead, it asks for a tick then.
func (g *Guard) isStable(now, since time.Time) bool {
	if since.IsZero() {
		return false
	}
	due := since.Add(g.Timing.OrDefaults(counted(g.view) + 1).StableAfter)
	if now.Before(due) && (g.exitingDue.IsZero() || due.Before(g.exitingDue)) {
		g.exitingDue = due
	}
	return !now.Before(due)
}
