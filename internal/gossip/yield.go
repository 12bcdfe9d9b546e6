package gossip

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip/memberdata"
)

const (
	// rivalFor is how long an established cluster must keep losing the comparison with another
	// cluster of the same name before it shuts down. The other cluster may no longer exist, apart
	// from one node that has woken from a pause; such a node downs itself within this time. The
	// delay also keeps two clusters whose sizes are changing from both shutting down.
	rivalFor = 30 * time.Second
	// pollFor is the longest time that a [poll], the last check before a cluster shuts down in
	// favour of another, waits for answers and for a fresh journal stamp.
	pollFor = 2 * time.Second
	// refusedFor is how long this cluster waits before it again considers shutting down in favour
	// of another cluster that would have refused one of its members.
	refusedFor = time.Minute
)

// verdict is the result of comparing this cluster with another of the same name. It is either
// stays, or the reason why this cluster must shut down.
type verdict uint8

const (
	stays   verdict = iota
	fenced          // the journal holds a newer cluster's stamp, so it refuses this cluster's writes
	smaller         // this cluster has far fewer members than the other; see isMuchSmaller
	younger
)

// journal holds the result of the [JournalRead] inputs so far, which shows whether a newer cluster
// has used this node's journal.
type journal struct {
	stamp  int64     // newest cluster creation stamp found in the journal
	readAt time.Time // when the journal's stamp was last read, or zero without a journal
}

// poll is the last check before this cluster shuts down in favour of another. It collects the
// settings of both clusters' members, to verify that they are compatible. It requests them with
// [InitJoin], which every release answers.
type poll struct {
	// rival is the invitation from another cluster of the same name that made this node check
	// whether its own cluster must shut down. It is zero if the check began because this node's
	// journal has fenced the cluster.
	rival   Invite
	since   time.Time
	awaited []membership.Node
	// own holds the settings of this node, and of each member of its cluster that has answered the
	// request for them.
	own [][]membership.Setting
	// theirs holds the settings reported by members of the other cluster of the same name, which
	// show whether they would admit this cluster's nodes.
	theirs []InitJoinAck
	// leave is set if this node was asked to leave while it was checking whether its cluster must
	// shut down in favour of another. The node leaves after that check.
	leave bool

	// journalKey is the key of the setting that identifies the journal. It is only set if this
	// node's very first read of the journal found a newer cluster's stamp.
	journalKey string
	// olderUser is a member that is older than this node and also uses a journal, or zero. If there
	// is one, this node leaves it to that member to decide whether a newer cluster has fenced this
	// one.
	olderUser membership.Node
}

// size returns the number of active, reachable members, but at least 1.
func (c *Core) size() (n int) {
	v := c.current()
	for i, m := range v.members {
		if m.isActive() && v.reaches(i) {
			n++
		}
	}
	return max(n, 1)
}

// isMuchSmaller reports whether a cluster has at most half the members of another, and at least two
// fewer.
func isMuchSmaller(size, other int) bool { return 2*size <= other && size+2 <= other }

// compare decides whether this cluster should shut down in favour of the cluster that sent m, and
// why. The other cluster reaches the opposite conclusion from the same data.
func (c *Core) compare(m Invite) verdict {
	switch {
	case c.cfg.YieldFor < 0:
		return stays
	case m.Stamp > c.state.Created:
		return fenced
	case c.journal.stamp > m.Created:
		return stays
	case isMuchSmaller(c.size(), m.Size):
		return smaller
	case isMuchSmaller(m.Size, c.size()):
		return stays
	case c.isYounger(m.Created, m.Age):
		return younger
	}
	return stays
}

// mustYield reports whether it is time for this cluster to shut down in favour of the cluster that
// sent m. Unless this cluster is fenced or newly formed, it must have lost every comparison for
// rivalFor. The other cluster must already be in c.otherClusters.
func (c *Core) mustYield(m Invite) bool {
	other, v := &c.otherClusters[c.otherClusterAt(m.Created)], c.compare(m)
	if v == stays {
		other.losing = time.Time{}
		return false
	}
	if other.losing.IsZero() {
		other.losing = c.now
	}
	isNew := cmp.Or(c.age(), time.Duration(c.now.UnixNano()-c.state.Created)) < c.cfg.YieldFor
	return v == fenced || isNew && c.isYounger(m.Created, m.Age) || c.now.Sub(other.losing) >= rivalFor
}

// judge handles an invitation from another cluster of the same name. If this cluster should shut
// down in favour of the other, it starts a [poll] as the last check.
func (c *Core) judge(m Invite) {
	other := &c.otherClusters[c.otherClusterAt(m.Created)]
	other.heardFrom(m.From)
	if c.mustYield(m) && c.poll == nil && !c.now.Before(other.refusedUntil) {
		c.startPoll(m, other.contacts)
	}
}

// journalRead records the stamp that was read from the journal. If the stamp shows that a newer
// cluster has fenced this one, it starts a [poll], after which this cluster may shut down.
func (c *Core) journalRead(in JournalRead) {
	known := c.journal
	c.journal = journal{max(in.Stamp, known.stamp), c.now}
	if !c.joined() || in.Stamp <= max(c.state.Created, known.stamp) || c.cfg.YieldFor < 0 || len(c.others()) == 0 {
		return
	}
	c.startPoll(Invite{}, nil)
	if known.readAt.IsZero() {
		c.poll.journalKey = in.Setting
	}
}

func (c *Core) startPoll(rival Invite, contacts []membership.Node) {
	leave := c.poll != nil && c.poll.leave
	c.poll = &poll{rival: rival, since: c.now, awaited: slices.Clone(contacts), own: [][]membership.Setting{c.cfg.Settings}, leave: leave}
	for _, m := range c.state.members {
		if m.Node != c.me.Node && m.Status < membership.Exiting {
			c.poll.awaited = append(c.poll.awaited, m.Node)
		}
	}
	for _, n := range c.poll.awaited {
		c.ask(n)
	}
}

// polled records the settings that a node reports in m, for the check of whether this cluster must
// shut down in favour of another (see [poll]). It ignores m unless that check is waiting for m's
// sender.
func (c *Core) polled(m InitJoinAck) {
	p := c.poll
	if p == nil || !slices.Contains(p.awaited, m.From) {
		return
	}
	p.awaited = slices.DeleteFunc(p.awaited, func(n membership.Node) bool { return n == m.From })
	member, isMember := c.state.Member(m.From)
	if !isMember {
		p.theirs = append(p.theirs, m)
		return
	}
	p.own = append(p.own, m.Settings)
	if valueOf(m.Settings, p.journalKey) != "" && member.Status.IsUp() && member.Older(c.current().SelfMember()) {
		p.olderUser = m.From
	}
}

// concludePoll finishes the running [poll] once all nodes have answered or pollFor has passed, and
// decides whether this cluster shuts down. A node with a journal also waits for a fresh read of the
// journal's stamp, because this cluster may have fenced the other one since the last read.
func (c *Core) concludePoll() {
	p := c.poll
	if p == nil || c.ended {
		return
	}
	stale := !c.journal.readAt.IsZero() && c.journal.readAt.Before(p.since)
	if (len(p.awaited) > 0 || stale) && c.now.Before(p.since.Add(pollFor)) {
		return
	}
	c.poll = nil
	if p.rival.From.IsZero() {
		c.endFenced(p)
	} else {
		c.giveWay(p)
	}
	if p.leave && !c.ended {
		c.leave(c.me.Addr)
	}
}

// endFenced shuts the cluster down because a newer cluster has used this node's journal, which
// therefore refuses this cluster's writes. p holds the other members' answers to a request for
// their settings. If those suggest that the members use a different journal, the fault may be
// limited to this node, so endFenced logs a warning and keeps the cluster running.
func (c *Core) endFenced(p *poll) {
	if why := c.conflict(c.cfg.Settings, p.own); why != "" {
		c.warn("this node's journal has seen a newer cluster, but the other members go on, because their settings differ: %s", why)
		return
	}
	// If both nodes share one journal, the older member shuts the cluster down after its own next
	// read.
	if !p.olderUser.IsZero() {
		c.warn("this node's journal has seen a newer cluster, but may be a copy of the journal of %v, so the other members go on", p.olderUser)
		return
	}
	c.yield(c.me.Node, c.journal.stamp, fmt.Sprintf("the journal of %v has seen a cluster that was formed %s, and refuses the writes of this one, which was formed %s: "+
		"after a restart, this node joins the newer cluster, or a new one", c.me.Node, memberdata.StampText(c.journal.stamp), memberdata.StampText(c.state.Created)))
}

// giveWay shuts this cluster down so that its nodes can join another cluster, whose invitation is
// p.rival. It first checks two conditions, and keeps the cluster running if either fails:
// [Core.compare] must still prefer the other cluster, and the other cluster's settings must allow
// all members of this one to join.
func (c *Core) giveWay(p *poll) {
	m, at := p.rival, c.otherClusterAt(p.rival.Created)
	v := c.compare(m)
	if v == stays || at < 0 || len(p.theirs) == 0 {
		return
	}
	// If the other cluster's settings differ, it may use a different journal, whose stamp is no
	// evidence that this cluster is fenced.
	if why := c.refusal(p); why != "" && (c.cfg.Compatibility == membership.Enforce || v == fenced) {
		c.otherClusters[at].refusedUntil = c.now.Add(refusedFor)
		c.warn("this cluster doesn't give way to the cluster of %v, which would refuse its nodes: %s; "+
			"stop one of the two clusters, or give them different names", m.From, why)
		return
	}
	c.yield(m.From, m.Created, c.explain(v, m))
}

// explain returns the message that tells operators why this cluster shuts down in favour of the
// cluster that sent m.
func (c *Core) explain(v verdict, m Invite) string {
	other := fmt.Sprintf("%v belongs to a cluster named %q", m.From, c.cfg.Cluster)
	switch v {
	case fenced:
		return other + " whose journal refuses the writes of this one: after a restart, this node joins that cluster"
	case smaller:
		return fmt.Sprintf("%s that has %d members, this one has %d: after a restart, this node joins the larger one", other, m.Size, c.size())
	}
	return fmt.Sprintf("%s that was formed %s, this one was formed %s: after a restart, this node joins the older one",
		other, memberdata.StampText(m.Created), memberdata.StampText(c.state.Created))
}

// refusal returns why the other cluster would refuse a member of this cluster, or "".
func (c *Core) refusal(p *poll) string {
	for _, ack := range p.theirs {
		if ack.Clash != "" {
			return ack.Clash
		}
		if why := c.conflict(ack.Settings, p.own); why != "" {
			return why
		}
	}
	return ""
}

// conflict describes the first conflict between the settings of a cluster and those of any of the
// nodes, or returns "".
func (c *Core) conflict(cluster []membership.Setting, nodes [][]membership.Setting) string {
	for _, settings := range nodes {
		if why := settingConflict(c.cfg, cluster, settings); why != "" {
			return why
		}
	}
	return ""
}

// yield tells all members to shut down in favour of the cluster with the stamp created, and then
// shuts this node down as [membership.Superseded].
func (c *Core) yield(other membership.Node, created int64, why string) {
	for _, n := range c.others() {
		c.send(n, MetOtherCluster{
			From: c.me.Node, To: n, Created: c.state.Created, Node: other, Theirs: created,
			Yield: true, ByAge: created > c.state.Created, Why: why,
		})
	}
	c.end(membership.Superseded, why)
}
