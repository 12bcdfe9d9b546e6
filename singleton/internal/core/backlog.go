package core

import (
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// KeepBacklog notifies the core that this node has buffered messages for an instance that should
// start here. If the node leaves first, it hands them over before it sends [HandOverDone], so that
// later messages can't overtake them.
func (c *Core) KeepBacklog() { c.backlog = true }

// Ended reports whether this node will neither run an instance nor begin another [Transfer].
func (c *Core) Ended() bool {
	return c.phase == phaseHandingOver || c.phase == phaseStopping || c.phase == phaseEnded
}

// IsGone reports whether n is Down or removed.
func (c *Core) IsGone(n membership.Node) bool { return isGone(c.Roster.Status(n)) }

// owesHandOver reports whether this node must hand messages over when it leaves, although it runs
// no instance. Either it has a backlog, or proxies on other nodes still send to it, as they do
// while a failed instance waits for its restart.
func (c *Core) owesHandOver() bool {
	servesProxies := len(c.informedProxies) > 0 && (c.phase == phaseOldest || c.phase == phaseWasOldest)
	hasBacklog := c.backlog && c.proxy.host == membership.Node{} && !c.Ended()
	return (servesProxies || hasBacklog) && !c.Roster.SelfEnded()
}

// Outlook returns where this node's backlog can go. to is the current successor of its [Transfer].
func (c *Core) Outlook(now time.Time, to membership.Node) Outlook {
	o := Outlook{Gone: c.IsGone(to)}
	o.Wait, _ = c.olderHosts(now)
	// If an instance already runs elsewhere, the proxy can deliver the messages.
	if next, _, ok := c.Successor(); ok && c.proxy.host == (membership.Node{}) {
		o.Next = next
	}
	return o
}

// Vacated notifies the core that host runs no instance any more. The proxy normally knows that from
// a [Pause], but that message may be lost or late.
func (c *Core) Vacated(now time.Time, host membership.Node) {
	if c.proxy.host == host {
		c.forgetLocation(now)
	}
}
