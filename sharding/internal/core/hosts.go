package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// This file decides which regions may get shards, and which of those are preferred.

const (
	// rolloutPause is how long the versions have to stand still before the coordinator ignores them.
	rolloutPause = 2 * time.Minute
	// During a rollout, a host of the incoming version is preferred up to maxPreference times its share, and shards
	// move for balance only if a host has more than maxExcess times its share.
	maxPreference = 1.25
	maxExcess     = 1.5
	// unfitAfter is how long a host that has never been ready keeps its shards beside hosts that have.
	unfitAfter = 10 * time.Second
)

// Others tells a coordinator about the shards of the other types of entities.
type Others interface {
	// Shards returns how many shards of other types each host has.
	Shards(hosts []Host) []int
	// TakeTurn reports whether this coordinator may move a shard for the sake of the sum. The coordinators take turns,
	// or all would correct the same difference.
	TakeTurn(now time.Time) bool
}

// candidates returns the hosts that may be given shards. Unreachable hosts are only included if no host is
// reachable, and unproven hosts only if no other host is proven.
func (c *Coordinator) candidates() []Host {
	if !c.hostsStale {
		return c.hosts
	}
	c.hostsStale, c.hasOlderHosts = false, false
	c.compareJournals()
	var willing []*peer // oldest first
	for _, m := range c.roster.Hosts() {
		p := c.peers[m.Node]
		if p == nil || !p.registered {
			continue
		}
		p.version = m.AppVersion
		c.hasOlderHosts = c.hasOlderHosts || !p.byEntity
		if c.acceptsShards(p) && m.Status.IsUp() {
			willing = append(willing, p)
		}
	}
	reachable := preferring(willing, func(p *peer) bool { return !c.unreachable[p.node] })
	fit := preferring(reachable, func(p *peer) bool { return !p.neverReady || c.coldStart })
	for _, p := range c.order {
		p.host, p.passedOver = -1, false
	}
	for _, p := range reachable {
		p.passedOver = !slices.Contains(fit, p) && 2*len(fit) >= len(reachable)
	}
	if len(fit) > 0 {
		c.incoming = fit[len(fit)-1].version
	}
	c.hosts = c.hosts[:0]
	c.hostPeers = slices.SortedFunc(slices.Values(fit), func(a, b *peer) int { return a.node.Compare(b.node) })
	for i, p := range c.hostPeers {
		p.host = i
		c.hosts = append(c.hosts, Host{Node: p.node, Shards: c.countOf(p), Weight: max(1, int(p.weight))})
	}
	return c.hosts
}

// compareJournals marks the regions on which entities would lack their events. Of the hosts that report a journal, the
// oldest with shards has the right journal; if none has shards, the oldest.
func (c *Coordinator) compareJournals() {
	var reporting []*peer // oldest first
	for _, m := range c.roster.Hosts() {
		if p := c.peers[m.Node]; p != nil && p.journal != "" {
			reporting = append(reporting, p)
		}
	}
	if len(reporting) == 0 {
		return
	}
	reference := preferring(reporting, func(p *peer) bool { return len(p.shards) > 0 })[0]
	for _, p := range reporting {
		differs := p.journal != reference.journal
		if differs && !p.otherJournal {
			c.note(true, p.node, -1, "the region gets no shards: its entities have the journal %s, and those on %v have %s; give all nodes the same journal",
				p.journal, reference.node, reference.journal)
		}
		p.otherJournal = differs
	}
}

// preferring returns the regions that match, or all if none does.
func preferring(all []*peer, match func(*peer) bool) []*peer {
	some := slices.DeleteFunc(slices.Clone(all), func(p *peer) bool { return !match(p) })
	if len(some) == 0 {
		return all
	}
	return some
}

// acceptsShards reports whether a region wants shards, and may have some.
func (c *Coordinator) acceptsShards(p *peer) bool {
	return !p.proxy && !p.leaving && !p.draining && !p.otherJournal && (p.session != 0 || !c.Leased || c.Failover && !p.leased)
}

// UseOnly says that only the first n shards have entities, so the others don't count for the balance.
func (c *Coordinator) UseOnly(n uint32) {
	if c.used != n {
		c.used, c.hostsStale = n, true
	}
}

func (c *Coordinator) counts(id uint32) bool { return c.used == 0 || id < c.used }

func (c *Coordinator) countOf(p *peer) (n int) {
	if c.used == 0 {
		return len(p.shards)
	}
	for _, id := range p.shards {
		if c.counts(id) {
			n++
		}
	}
	return n
}

// Hosts returns the hosts that may be given shards, until the next call of any method.
func (c *Coordinator) Hosts() []Host { return c.candidates() }

// checkFitness ends the trust of a cold start, and times the hosts that are passed over. In a cold start, all hosts
// become ready a moment after they have registered, and the first of them must not get all shards.
func (c *Coordinator) checkFitness(now time.Time) {
	if c.coldStart && now.Sub(c.activeAt) >= c.Retry {
		c.coldStart, c.hostsStale = false, true
	}
	c.candidates()
	for _, p := range c.order {
		if !p.passedOver {
			p.fitAt = now
		}
	}
}

// isUnfit reports whether a host has to give up the shards that it has got while no host was ready.
func (c *Coordinator) isUnfit(now time.Time, p *peer) bool {
	return p.passedOver && now.Sub(p.fitAt) >= unfitAfter
}

// noteVersions finds out whether a rollout proceeds: a new version has appeared, or a host has gone while the
// hosts have several versions.
func (c *Coordinator) noteVersions(now time.Time) {
	before, versions := c.versions, map[Node]string{}
	known := map[string]bool{}
	for _, v := range before { //det:ok it fills a set
		known[v] = true
	}
	stayed, appeared := 0, false
	for _, m := range c.roster.Hosts() {
		if !m.Status.IsUp() {
			continue
		}
		versions[m.Node] = m.AppVersion
		appeared = appeared || !known[m.AppVersion]
		if _, was := before[m.Node]; was {
			stayed++
		}
	}
	c.versions = versions
	if appeared || stayed < len(before) {
		c.rolloutUntil = now.Add(rolloutPause)
	}
}

// withVersions returns the candidates, with those marked as outdated that a rollout is about to replace. The incoming
// version is that of the youngest host, so the mark is right in a rollback too, and for versions without an order.
func (c *Coordinator) withVersions(now time.Time) []Host {
	hosts := c.candidates()
	isOutdated := func(p *peer) bool {
		return p.version != c.incoming && membership.CompareVersions(p.version, c.incoming) != 0
	}
	if !now.Before(c.rolloutUntil) || !slices.ContainsFunc(c.hostPeers, isOutdated) {
		return hosts
	}
	hosts = slices.Clone(hosts)
	for i, p := range c.hostPeers {
		hosts[i].Outdated = isOutdated(p)
	}
	return hosts
}

// forAllocation returns the hosts for a shard without an owner. They have no marks once the hosts of the incoming
// version have enough shards.
func (c *Coordinator) forAllocation(now time.Time) []Host {
	hosts := c.withVersions(now)
	share := shareOf(hosts, 1)
	if slices.ContainsFunc(hosts, func(h Host) bool { return !h.Outdated && float64(h.Shards) < maxPreference*share*float64(h.weight()) }) {
		return hosts
	}
	return c.hosts
}

// forRebalance returns the hosts for a check of the balance. They have no marks if a host has too many shards.
func (c *Coordinator) forRebalance(now time.Time) []Host {
	hosts := c.withVersions(now)
	share := shareOf(hosts, 0)
	if slices.ContainsFunc(hosts, func(h Host) bool { return float64(h.Shards-1) >= maxExcess*share*float64(h.weight()) }) {
		return c.hosts
	}
	return hosts
}

// shareOf returns the fair number of shards for a weight of 1, if there were so many more shards.
func shareOf(hosts []Host, more int) float64 {
	shards, weight := more, 0
	for _, h := range hosts {
		shards += h.Shards
		weight += h.weight()
	}
	return float64(shards) / float64(max(1, weight))
}

// othersOn returns the shards of other types on each host, or nil if they are unknown.
func (c *Coordinator) othersOn(hosts []Host) []int {
	if c.Others == nil {
		return nil
	}
	return c.Others.Shards(hosts)
}
