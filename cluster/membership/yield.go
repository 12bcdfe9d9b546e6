package membership

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

const (
	// rivalFor is how long a verdict must last before an established cluster gives way. A node that has woken
	// from a pause speaks for a cluster that may have ended; downing stops that node sooner. The delay also
	// keeps two clusters whose sizes change from both giving way.
	rivalFor = 30 * time.Second
	// pollFor is how long a poll waits for silent members and for the journal.
	pollFor = 2 * time.Second
	// refusedFor is the pause after a poll has shown that the other cluster would refuse a member.
	refusedFor = time.Minute
)

// Always is the value of YieldFor for a cluster that gives way at once, whatever its age.
const Always = time.Duration(1<<63 - 1)

// verdict says why this cluster must give way to another cluster.
type verdict uint8

const (
	stays   verdict = iota
	fenced          // the journal has seen a newer cluster
	smaller         // see isMuchSmaller
	younger
)

// journal is what this node knows of the cluster's journal.
type journal struct {
	stamp  int64     // of the newest cluster that the journal has seen
	readAt time.Time // zero: this node has no journal
}

// poll collects the settings of the members and of the other cluster, before this cluster ends. The question
// is an [InitJoin], which every release answers.
type poll struct {
	rival   Invite // zero if this node's own journal has fenced the cluster
	since   time.Time
	awaited []Node
	own     [][]Setting   // of this node and the members that have answered
	theirs  []InitJoinAck // of the other cluster
	leave   bool          // this node has been asked to leave meanwhile

	journalKey string // the setting of a journal that was ahead of the cluster at its first reading; may be ""
	olderUser  Node   // an older member that has that setting; may be zero
}

// size returns the number of members that work and are reachable, and at least 1.
func (c *Core) size() (n int) {
	v := c.View()
	for i, m := range v.members {
		if m.works() && v.reaches(i) {
			n++
		}
	}
	return max(n, 1)
}

// isMuchSmaller reports whether a cluster has at most half the members of another, and at least two fewer.
func isMuchSmaller(size, other int) bool { return 2*size <= other && size+2 <= other }

// compare returns the verdict on this cluster. The sender of the invitation gets the opposite verdict from the
// same facts. Release 0.4 sends no size and decides by age, so sizes don't count against such a cluster.
func (c *Core) compare(m Invite) verdict {
	switch {
	case c.cfg.YieldFor < 0:
		return stays
	case m.Stamp > c.state.Created:
		return fenced
	case c.journal.stamp > m.Created:
		return stays
	case m.Size > 0 && isMuchSmaller(c.size(), m.Size):
		return smaller
	case m.Size > 0 && isMuchSmaller(m.Size, c.size()):
		return stays
	case c.isYounger(m.Created, m.Age):
		return younger
	}
	return stays
}

// gives reports whether this cluster must now give way to the known cluster of an invitation.
func (c *Core) gives(m Invite) bool {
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

// judge handles an invitation from another cluster.
func (c *Core) judge(m Invite) {
	other := &c.otherClusters[c.otherClusterAt(m.Created)]
	other.heardFrom(m.From)
	if c.gives(m) && c.poll == nil && !c.now.Before(other.refusedUntil) {
		c.startPoll(m, other.contacts)
	}
}

// journalRead ends the cluster if the journal has fenced it.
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

func (c *Core) startPoll(rival Invite, contacts []Node) {
	leave := c.poll != nil && c.poll.leave
	c.poll = &poll{rival: rival, since: c.now, awaited: slices.Clone(contacts), own: [][]Setting{c.cfg.Settings}, leave: leave}
	for _, m := range c.state.members {
		if m.Node != c.me.Node && m.Status < Exiting {
			c.poll.awaited = append(c.poll.awaited, m.Node)
		}
	}
	for _, n := range c.poll.awaited {
		c.ask(n)
	}
}

// polled takes an answer to the poll.
func (c *Core) polled(m InitJoinAck) {
	p := c.poll
	if p == nil || !slices.Contains(p.awaited, m.From) {
		return
	}
	p.awaited = slices.DeleteFunc(p.awaited, func(n Node) bool { return n == m.From })
	member, isMember := c.state.Member(m.From)
	if !isMember {
		p.theirs = append(p.theirs, m)
		return
	}
	p.own = append(p.own, m.Settings)
	if valueOf(m.Settings, p.journalKey) != "" && member.Status.IsUp() && member.Older(c.View().SelfMember()) {
		p.olderUser = m.From
	}
}

// concludePoll ends the poll once all have answered. A node with a journal also waits for the next reading of the
// stamp, because this cluster may have fenced the other one since the last reading.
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

// endFenced ends the cluster, unless this node's journal may not be the journal of the other members.
func (c *Core) endFenced(p *poll) {
	if why := c.conflict(c.cfg.Settings, p.own); why != "" {
		c.warn("this node's journal has seen a newer cluster, but the other members go on, because their settings differ: %s", why)
		return
	}
	if !p.olderUser.IsZero() { // if the two have one journal, that member ends the cluster after its next reading
		c.warn("this node's journal has seen a newer cluster, but may be a copy of the journal of %v, so the other members go on", p.olderUser)
		return
	}
	c.yield(c.me.Node, c.journal.stamp, fmt.Sprintf("the journal of %v has seen a cluster that was formed %s, and refuses the writes of this one, which was formed %s: "+
		"after a restart, this node joins the newer cluster, or a new one", c.me.Node, stampText(c.journal.stamp), stampText(c.state.Created)))
}

// giveWay ends the cluster if the verdict still holds, and the other cluster would admit all members.
func (c *Core) giveWay(p *poll) {
	m, at := p.rival, c.otherClusterAt(p.rival.Created)
	v := c.compare(m)
	if v == stays || at < 0 || len(p.theirs) == 0 {
		return
	}
	// A cluster with other settings may have another journal, whose stamp says nothing about this cluster.
	if why := c.refusal(p); why != "" && (c.cfg.Compatibility == Enforce || v == fenced) {
		c.otherClusters[at].refusedUntil = c.now.Add(refusedFor)
		c.warn("this cluster doesn't give way to the cluster of %v, which would refuse its nodes: %s; "+
			"stop one of the two clusters, or give them different names", m.From, why)
		return
	}
	c.yield(m.From, m.Created, c.explain(v, m))
}

// explain returns a verdict in words.
func (c *Core) explain(v verdict, m Invite) string {
	other := fmt.Sprintf("%v belongs to a cluster named %q", m.From, c.cfg.Cluster)
	switch v {
	case fenced:
		return other + " whose journal refuses the writes of this one: after a restart, this node joins that cluster"
	case smaller:
		return fmt.Sprintf("%s that has %d members, this one has %d: after a restart, this node joins the larger one", other, m.Size, c.size())
	}
	return fmt.Sprintf("%s that was formed %s, this one was formed %s: after a restart, this node joins the older one",
		other, stampText(m.Created), stampText(c.state.Created))
}

// refusal returns why the other cluster would refuse a member of this cluster, or "".
func (c *Core) refusal(p *poll) string {
	for _, ack := range p.theirs {
		if ack.Clash != "" && !c.cfg.onlySpelling(ack) {
			return ack.Clash
		}
		if why := c.conflict(ack.Settings, p.own); why != "" {
			return why
		}
	}
	return ""
}

// conflict describes the first conflict between the settings of a cluster and those of any of the nodes, or returns "".
func (c *Core) conflict(cluster []Setting, nodes [][]Setting) string {
	for _, settings := range nodes {
		if why := c.cfg.settingConflict(cluster, settings); why != "" {
			return why
		}
	}
	return ""
}

// yield ends every member of this cluster.
func (c *Core) yield(other Node, created int64, why string) {
	for _, n := range c.others() {
		c.send(n, MetOtherCluster{
			From: c.me.Node, To: n, Created: c.state.Created, Node: other, Theirs: created,
			Yield: true, ByAge: created > c.state.Created, Why: why,
		})
	}
	c.end(Superseded, why)
}
