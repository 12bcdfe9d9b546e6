package gossip

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// pendingJoin is a node that asked to join while an older incarnation had its address.
type pendingJoin struct {
	join  Join
	until time.Time
}

const (
	// maxPending limits the nodes that wait for the removal of an older incarnation.
	maxPending = 64
	// pendingFor is how long a join request that waits for the removal of an older incarnation is
	// kept, unless the node repeats it.
	pendingFor = 10 * time.Second
)

// receiveJoin handles a join request. If the request is acceptable, it admits the sender, either at
// once or after an older incarnation at the same address has been removed.
func (c *Core) receiveJoin(m Join) {
	if !c.joined() || !c.mayAdmit() || m.From.Addr == c.me.Addr {
		return
	}
	if c.state.Closing && !c.state.has(m.From) {
		c.warn("%v wants to join: the cluster is about to be shut down and takes nobody in", m.From)
		return
	}
	if m.Cluster != c.cfg.Cluster {
		c.warn("%v wants to join cluster %q, this is %q", m.From, m.Cluster, c.cfg.Cluster)
		return
	}
	if c.state.Buried(m.From) {
		c.send(m.From, Farewell{c.me.Node, m.From, c.state.Created})
		return
	}
	old, ok := c.state.At(m.From.Addr)
	switch {
	case c.state.has(m.From): // the Welcome was lost
		c.send(m.From, Welcome{c.me.Node, m.From, c.state, c.age()})
	case !ok:
		c.admit(m)
	default:
		c.replace(old, m)
	}
}

// deferred handles the join request of a node that hasn't passed the admission check yet. It only
// marks an older incarnation at the node's address as terminated.
func (c *Core) deferred(m Join) {
	if !c.representsCluster() || m.Cluster != c.cfg.Cluster || m.From.Addr == c.me.Addr || c.state.Buried(m.From) {
		return
	}
	if old, ok := c.state.At(m.From.Addr); ok && !c.state.has(m.From) && c.mayReplace() {
		c.markTerminated(old)
	}
}

// mayAdmit reports whether this node may let other nodes join, which it may unless it is Down or
// Exiting.
//
// An Exiting member no longer reserves up-numbers for joining nodes. Suppose that it admitted two
// nodes when no active member was left. Each could believe that it is the only member, and both
// would assign themselves the same up-number.
func (c *Core) mayAdmit() bool {
	self := c.current().SelfMember().Status
	return self != membership.Down && self != membership.Exiting
}

func (c *Core) admit(m Join) {
	c.change(c.current().admitted(Member{Node: m.From, Roles: m.Roles, AppVersion: m.AppVersion}))
	if !c.ended {
		c.send(m.From, Welcome{c.me.Node, m.From, c.state, c.age()})
	}
}

// replace handles the join request m from a new incarnation at the address of the member old. The
// request shows that old's process has exited, so replace marks old as terminated, and queues m
// until old has been removed.
func (c *Core) replace(old Member, m Join) {
	if !c.mayReplace() {
		return
	}
	i := slices.IndexFunc(c.pending, func(p pendingJoin) bool { return p.join.From.Addr == m.From.Addr })
	if i >= 0 {
		c.pending = slices.Delete(c.pending, i, i+1)
	}
	if len(c.pending) < maxPending {
		c.pending = append(c.pending, pendingJoin{m, c.now.Add(pendingFor)})
	}
	c.markTerminated(old)
}

// markTerminated records in the membership state that the process of the member old has exited. It
// also downs that member, unless it is Exiting.
func (c *Core) markTerminated(old Member) {
	if next := c.state.withTerminated(c.me.Node, old); !next.equalValue(c.state) {
		c.change(next)
	}
}

// mayReplace reports whether this node may mark a member as terminated when a new process at that
// member's address asks to join. It may if it is an active member that has been Up, or if the
// cluster has no active members.
//
// A node that isn't active may have an outdated view, because convergence doesn't wait for it. It
// may therefore not know that the old member has already left gracefully. The view of a node that
// began to leave before it was Up may be just as old. If it let new processes replace the members
// that it remembers, they could assign up-numbers that are already in use.
func (c *Core) mayReplace() bool {
	self, _ := c.state.Member(c.me.Node)
	return self.isActive() && self.UpNumber > 0 || !slices.ContainsFunc(c.state.members, Member.isActive)
}

// withTerminated returns s with a record by self that the process of m has exited. m also becomes
// Down, unless it is Exiting. An Exiting member has left gracefully, so it keeps its status until
// the leader removes it.
func (s State) withTerminated(self membership.Node, m Member) State {
	if m.Status == membership.Exiting {
		return s.withReach(s.reach.Change(self, m.Node, membership.Terminated))
	}
	return s.declaredDead(self, m.Node)
}

// admitPending admits the nodes that were waiting for the removal of an older incarnation, once
// their address is free. It drops the requests that have expired or that this node may no longer
// grant; their senders will ask other members.
func (c *Core) admitPending() {
	waiting := c.pending
	c.pending = nil
	for _, p := range waiting {
		_, taken := c.state.At(p.join.From.Addr)
		switch {
		case c.now.After(p.until) || c.ended || !c.mayAdmit() || c.state.Closing || c.state.Buried(p.join.From):
		case taken:
			c.pending = append(c.pending, p)
		default:
			c.admit(p.join)
			c.lead()
		}
	}
}

func (c *Core) leave(addr string) {
	if !c.joined() {
		if addr == c.me.Addr {
			c.end(membership.Left, "it had not joined")
		}
		return
	}
	// Leave only after the poll. It may require the whole cluster to shut down, and the members
	// would ignore that message from a node that has left.
	if addr == c.me.Addr && c.poll != nil {
		c.poll.leave = true
		return
	}
	m, ok := c.state.At(addr)
	if ok && m.Status.CanBecome(membership.Leaving) {
		c.change(c.state.apply(c.me.Node, []Change{{m.Node, m.Status, membership.Leaving, 0}}, 0))
	}
}

// prepareShutdown announces that the whole cluster is about to shut down, and moves all Up
// members to PreparingForShutdown. Once every member has seen that, the leader makes them
// ReadyForShutdown.
func (c *Core) prepareShutdown() {
	if !c.joined() || c.state.Closing {
		return
	}
	next := c.state
	next.Closing = true
	for _, m := range next.members {
		if m.Status == membership.Up {
			next = next.apply(c.me.Node, []Change{{m.Node, membership.Up, membership.PreparingForShutdown, 0}}, 0)
		}
	}
	c.change(next)
}

// exitCompleted handles [ExitDone]: it asks the leader to remove this node, and starts the
// ExitTimeout.
func (c *Core) exitCompleted() {
	if c.exit != exitRunning {
		return
	}
	c.exit = exitDone
	c.exitUntil = c.now.Add(c.cfg.ExitTimeout)
	c.confirm(c.me.Node)
	c.confirmExit()
}

// confirm records that the member n has finished exiting. From then on, n is ignored for
// convergence and can't be the leader.
func (c *Core) confirm(n membership.Node) {
	if !slices.Contains(c.confirmed, n) && c.state.has(n) {
		c.confirmed, c.view = mergeSorted(c.confirmed, []membership.Node{n}, compareNodes, keepFirst), nil
	}
}

// confirmExit tells the leader, and the member that would succeed it as leader, that this node can
// be removed.
func (c *Core) confirmExit() {
	view := c.current()
	for range 2 {
		leader, ok := view.Leader()
		if !ok {
			return
		}
		c.send(leader.Node, ExitingConfirmed{c.me.Node, leader.Node, c.state.Created})
		view = newView(c.state, view.Self, mergeSorted(view.confirmed, []membership.Node{leader.Node}, compareNodes, keepFirst), view)
	}
}

func (c *Core) receiveExitingConfirmed(m ExitingConfirmed) {
	if member, _ := c.state.Member(m.From); member.Status == membership.Exiting {
		c.confirm(m.From)
	}
}

// finishExit shuts the core down after this node has finished exiting, if no member is left to
// remove it or ExitTimeout has passed. After a timeout, the other members will find the node
// unreachable and Exiting, and remove it without downing it.
func (c *Core) finishExit() {
	if c.exit != exitDone || c.ended {
		return
	}
	_, ok := c.current().Leader()
	if !ok || !c.now.Before(c.exitUntil) {
		c.end(membership.Left, "")
	}
}
