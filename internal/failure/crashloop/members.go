package crashloop

import (
	"maps"
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip"
)

// shortList is the largest number of items blamed for a crash that every member reports to the
// others. Only the oldest members report a longer list.
const shortList = 64

// MembersChanged applies a change of membership. The work that crashed members had in progress is
// blamed, and thus delayed. The cluster calls it before it notifies its subscribers, because those
// begin to take over the work at once.
func (g *Guard) MembersChanged(v membership.View, events []membership.Event) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.reporter.IsZero() {
		return
	}
	for _, e := range events {
		n, crashed := crashedMember(e, g.view)
		if !crashed || n == v.Self {
			continue
		}
		news := g.ledger.crashed(g.sys.Clock().Now(), n)
		g.judgeAllUnanswered(g.sys.Clock().Now())
		// A member that is distant or has just joined may have missed the announcements. A long list
		// comes only from the oldest nodes, so that the traffic stays bounded in a large cluster.
		if len(news) <= shortList || slices.Contains(gossip.Observers(v, ""), v.Self) {
			g.shareBlame(news)
		}
	}
	maps.DeleteFunc(g.ledger.members, func(n membership.Node, _ *announcements) bool {
		_, isMember := v.Member(n)
		return !isMember
	})
	g.view = v
	g.updateSilent()
}

// crashedMember returns the member that e concerns, and reports whether e shows that it was downed
// or removed without leaving gracefully. before is the view before the event.
func crashedMember(e membership.Event, before membership.View) (_ membership.Node, crashed bool) {
	switch e := e.(type) {
	case membership.MemberDowned:
		m, _ := before.Member(e.Member.Node)
		return e.Member.Node, m.Status != membership.Exiting // a quick restart downs a member that has exited
	case membership.MemberRemoved: // gossip may skip the status Down
		return e.Member.Node, e.Before < membership.Leaving
	}
	return membership.Node{}, false
}

// SetSuspects records which nodes don't answer at the moment. The caller must not change the slice.
func (g *Guard) SetSuspects(suspects []membership.Node) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.reporter.IsZero() && !slices.Equal(suspects, g.suspects) {
		g.suspects = suspects
		g.updateSilent()
	}
}

// updateSilent records the currently suspected members in g.ledger, which tracks the work that may
// have caused a crash. It omits leaving members, whose connections close too: otherwise each
// rolling update would count as a crash. The caller holds the lock.
func (g *Guard) updateSilent() {
	g.ledger.setSilent(g.sys.Clock().Now(), slices.DeleteFunc(slices.Clone(g.suspects), func(n membership.Node) bool {
		m, isMember := g.view.Member(n)
		return !isMember || m.Status >= membership.Leaving
	}))
	if wasActive := g.Active(); g.updateActive() || wasActive {
		g.notify(reportNow{})
	}
}

// updateActive switches crash-loop protection on or off, and reports whether it is on. It is on
// while a member is suspected or has crashed recently, or a work item is blamed for a crash. When
// it is off, the work that this node has announced is marked as finished. The caller must hold
// g.mu.
func (g *Guard) updateActive() bool {
	active := g.ledger.onAlert(g.sys.Clock().Now()) || len(g.ledger.blamed) > 0
	g.active.Store(active)
	// The guard is no longer active, so close the remaining attempts. Otherwise a later, unrelated
	// crash would be blamed on them.
	for !active && g.byAge.Len() > 0 {
		g.end(g.byAge.Front().Value.(*Attempt))
	}
	return active
}
