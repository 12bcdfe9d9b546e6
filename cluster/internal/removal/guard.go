package removal

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
)

// Settings configures a [Guard]. Its durations determine how soon a member that is cut off stops
// itself.
type Settings struct {
	Self membership.Node
	// Pause is the silence that the failure detector tolerates. Timing specifies how long the
	// downing strategy then waits before it decides.
	Pause  time.Duration
	Timing downing.Timing
	// Strategy, if not nil, is the downing strategy. It shows whether the downed members must stop
	// even if they still reach each other.
	Strategy downing.Strategy
	// Skew is how much later than the survivors the losing side of a clean partition may decide.
	// Margin is the default removal margin, which is at least Skew.
	Skew, Margin time.Duration
	// AnswerWithin is how long the leader waits for the members to report their last contact with a
	// downed member, before it asks again.
	AnswerWithin time.Duration
	// Converged reports whether the cluster has converged. That can change without a [ViewChanged].
	Converged func() bool
	// LastHeartbeat returns when this node last answered a heartbeat from the given member, or the
	// zero time if it never has.
	LastHeartbeat func(membership.Node) time.Time
	// HasEnded reports whether the process of a member is known to have exited.
	HasEnded func(membership.Node) bool
}

// Input is an event for [Guard.Step]: a [Query], a [Report], or one of the types below.
type Input interface{ input() }

type (
	// ViewChanged passes this node's current view to the guard.
	ViewChanged struct{ View membership.View }
	// Stopped reports that the member Node is known to have stopped.
	Stopped struct{ Node membership.Node }
	// Tick lets the guard handle expired deadlines. Pass it at the time that [Guard.Next] returns.
	Tick struct{}
)

func (Query) input()       {}
func (Report) input()      {}
func (ViewChanged) input() {}
func (Stopped) input()     {}
func (Tick) input()        {}

// Effect is an action that the owner of a [Guard] must carry out.
type Effect interface{ effect() }

type (
	// Send tells the caller to send Message, a [Query] or [Report] about a downed member, to the
	// member To.
	Send struct {
		To      membership.Node
		Message Input
	}
	// Retain lists all members that this node must not remove yet, even if they are Down. It
	// replaces the previous list.
	Retain struct{ Nodes []membership.Node }
	// Delayed reports that the removal of Node is postponed to the time Until. The owner only logs
	// it.
	Delayed struct {
		Node  membership.Node
		Until time.Time
	}
	// Abandoned tells the owner to down this node, which is Exiting and has lost all active members.
	Abandoned struct{}
)

func (Send) effect()      {}
func (Retain) effect()    {}
func (Delayed) effect()   {}
func (Abandoned) effect() {}

// Guard decides on one node when downed members may be removed. Only the leader removes members,
// but every node tracks the broken links, because any node may become the leader. A Guard is not
// safe for concurrent use.
type Guard struct {
	Settings
	view membership.View
	// joinedAt is when this node received its first view. Links that were broken in that view may
	// have broken at any earlier time.
	joinedAt time.Time
	broken   []link                        // currently broken links, sorted by observer and then subject
	downed   []*downed                     // the members of the view that are Down, or Exiting and lost
	stopping map[membership.Node]time.Time // when each member was confirmed to be stopping
	// exitingDue is the next deadline that concerns an Exiting member, or zero.
	exitingDue time.Time
	cutOffAt   time.Time // since when this node, while Exiting, has seen a broken link, or zero
	retained   []membership.Node
	effects    []Effect
}

// link records that the member observer can't reach the member subject, and since when this node
// has known that.
type link struct {
	observer, subject membership.Node
	since             time.Time
}

// New returns a guard that has seen no view yet.
func New(s Settings) *Guard { return &Guard{Settings: s, stopping: map[membership.Node]time.Time{}} }

// Step handles one input, and returns the effects to carry out.
func (g *Guard) Step(now time.Time, in Input) []Effect {
	g.expireConfirmations(now)
	switch in := in.(type) {
	case ViewChanged:
		g.setView(now, in.View)
	case Query:
		if _, member := g.view.Member(in.From); member {
			g.send(in.From, g.report(now, in.Subject))
		}
	case Report:
		g.receive(now, in)
	case Stopped:
		g.confirm(now, in.Node)
	}
	g.followExiting(now)
	for _, d := range g.downed {
		g.advance(now, d)
	}
	g.retain()
	effects := g.effects
	g.effects = nil
	return effects
}

// Next returns when a [Tick] is due. The zero time means never.
func (g *Guard) Next() (next time.Time) {
	next = g.exitingDue
	for _, d := range g.downed {
		if !d.due.IsZero() && (next.IsZero() || d.due.Before(next)) {
			next = d.due
		}
	}
	return next
}

func (g *Guard) send(to membership.Node, m Input) { g.effects = append(g.effects, Send{to, m}) }

func (g *Guard) setView(now time.Time, v membership.View) {
	before := g.view
	g.view = v
	if len(before.Members()) == 0 {
		g.joinedAt = now
	}
	g.followLinks(now)
	g.downed = slices.DeleteFunc(g.downed, func(d *downed) bool { return g.status(d.node) == membership.Removed })
	for n := range g.stopping { //det:ok what is deleted doesn't depend on the order
		if g.status(n) == membership.Removed {
			delete(g.stopping, n)
		}
	}
	for _, m := range v.Members() {
		if m.Status == membership.Down && g.find(m.Node) == nil {
			g.downed = append(g.downed, g.newDowned(now, m, before))
		}
	}
}

// followLinks updates g.broken from the current view, and keeps the time at which each broken link
// was first seen. A new record with the status Terminated is ignored: its subject has either
// stopped, or will itself report the observer as unreachable.
func (g *Guard) followLinks(now time.Time) {
	var broken []link
	for _, r := range g.view.Reachability().Records() {
		l := link{r.Observer, r.Subject, now}
		i, known := slices.BinarySearchFunc(g.broken, l, compareLinks)
		switch {
		case known:
			broken = append(broken, g.broken[i])
		case r.Status == membership.Unreachable:
			broken = append(broken, l)
		}
	}
	g.broken = broken
}

// brokenSince returns when this node saw the first of the broken links that match, or the zero time.
func (g *Guard) brokenSince(match func(link) bool) (first time.Time) {
	for _, l := range g.broken {
		if (first.IsZero() || l.since.Before(first)) && match(l) {
			first = l.since
		}
	}
	return first
}

func compareLinks(a, b link) int {
	if a.observer != b.observer {
		return a.observer.Compare(b.observer)
	}
	return a.subject.Compare(b.subject)
}

func (g *Guard) status(n membership.Node) membership.Status {
	m, _ := g.view.Member(n)
	return m.Status
}

func (g *Guard) find(n membership.Node) *downed {
	i := slices.IndexFunc(g.downed, func(d *downed) bool { return d.node == n })
	if i < 0 {
		return nil
	}
	return g.downed[i]
}

// report returns a [Report] of this node's last contact with subject, and of whether subject is
// known to be stopping.
func (g *Guard) report(now time.Time, subject membership.Node) Report {
	r := Report{From: g.Self, Subject: subject}
	_, r.Stopping = g.stopping[subject]
	at := g.LastHeartbeat(subject)
	if d := g.find(subject); d != nil && d.indirectAt.After(at) {
		at = d.indirectAt
	}
	if !at.IsZero() {
		r.Heard, r.Silence = true, max(now.Sub(at), 0)
	}
	return r
}

func (g *Guard) receive(now time.Time, r Report) {
	if g.status(r.From) == membership.Removed {
		return
	}
	if r.Stopping {
		g.confirm(now, r.Subject)
	}
	if d := g.find(r.Subject); d != nil {
		d.add(now, r)
	}
}

// confirm records that the member n is stopping or has stopped, and informs the leader.
func (g *Guard) confirm(now time.Time, n membership.Node) {
	if _, known := g.stopping[n]; known || g.status(n) == membership.Removed {
		return
	}
	g.stopping[n] = now
	if leader, ok := g.view.Leader(); ok && leader.Node != g.Self && leader.Node != n && g.status(n) != membership.Exiting {
		g.send(leader.Node, g.report(now, n))
	}
}

// expireConfirmations forgets that a member is stopping if it still isn't Down long afterwards. The
// confirmation may stem from a false proof of death, and must not shorten a later removal. If it was
// true, the member has by now been silent for long enough to be removed without it.
func (g *Guard) expireConfirmations(now time.Time) {
	maps.DeleteFunc(g.stopping, func(n membership.Node, at time.Time) bool {
		return g.find(n) == nil && now.Sub(at) > g.Pause+g.Timing.OrDefaults(counted(g.view)).StableAfter
	})
}

// retain emits a [Retain] effect if the set of members that the leader must not remove from the
// cluster has changed. The set includes even members that aren't Down yet. Adding a member only
// when it is downed would be too late: the leader can learn of the downing and remove the member in
// a single step, before the guard sees the change.
func (g *Guard) retain() {
	var nodes []membership.Node
	for _, m := range g.view.Members() {
		if d := g.find(m.Node); d == nil || d.phase != released {
			nodes = append(nodes, m.Node)
		}
	}
	if !slices.Equal(nodes, g.retained) {
		g.retained = nodes
		g.effects = append(g.effects, Retain{nodes})
	}
}
