package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// This file decides which regions may be granted shards, and which of them are preferred.

const (
	// rolloutPause is how long after its last observed step a rolling update is considered to be
	// over. Placement then ignores the hosts' application versions.
	rolloutPause = 2 * time.Minute
	// During a rolling update, a host with the new version is preferred until it has maxPreference
	// times its fair share of the shards. Rebalancing is suspended unless a host has more than
	// maxExcess times its share.
	maxPreference = 1.25
	maxExcess     = 1.5
	// unfitAfter is how long a host that has never been ready keeps its shards, once at least half
	// of the hosts have been ready.
	unfitAfter = 10 * time.Second
)

// Others gives a coordinator the shard counts of the other entity types, so that it can balance the
// total per host.
type Others interface {
	// Shards returns how many shards of other types each host has.
	Shards(hosts []Host) []int
	// TakeTurn reports whether this coordinator may now move a shard to balance the totals of all
	// types. The coordinators take turns, because otherwise all of them would correct the same
	// imbalance.
	TakeTurn(now time.Time) bool
}

// candidates returns the hosts that may be granted shards, sorted by node. It applies two filters
// in order, but skips a filter that would leave no host:
//
//   - It drops unreachable hosts.
//   - It drops hosts that have never been ready. This filter is off during a cold start of the
//     cluster.
//
// The result is cached. Recomputing it also updates c.hostPeers, and each peer's fields host and
// passedOver. Some callers call candidates only to refresh those fields.
func (c *Coordinator) candidates() []Host {
	if !c.hostsStale {
		return c.hosts
	}
	c.hostsStale = false
	c.compareJournals()
	var willing []*peer // oldest first
	for _, m := range c.roster.Hosts() {
		p := c.peers[m.Node]
		if p == nil || !p.registered {
			continue
		}
		p.version = m.AppVersion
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

// compareJournals marks the regions that use the wrong journal, where entities wouldn't find their
// events. Among the hosts that report a journal, the reference is the oldest that has shards, or
// the oldest if none has shards.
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
			c.warn(p.node, -1, "the region gets no shards: its entities have the journal %s, and those on %v have %s; give all nodes the same journal",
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

// acceptsShards reports whether region p is eligible for new shards: it isn't a proxy, leaving or
// draining, uses the right journal, and holds a lease if it needs one.
func (c *Coordinator) acceptsShards(p *peer) bool {
	return !p.proxy && !p.leaving && !p.draining && !p.otherJournal && (p.session != 0 || !c.Leased || c.Failover && !p.leased)
}

// UseOnly declares that only the first n shards have entities, so that balancing ignores the
// others. If n is 0, all shards count.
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

// Hosts returns the hosts that may be granted shards. The slice is valid only until the next call
// of any method of c.
func (c *Coordinator) Hosts() []Host { return c.candidates() }

// checkFitness tracks how long each host has been skipped for never having been ready. It also ends
// the cold start, the short period after activation in which readiness is ignored. When a whole
// cluster starts, all hosts become ready shortly after they register, and without that period the
// first of them would receive all shards.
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

// isUnfit reports whether region p must give up its shards. It must if its node has never been
// ready although at least half of the reachable hosts have, and that situation has lasted for
// unfitAfter.
func (c *Coordinator) isUnfit(now time.Time, p *peer) bool {
	return p.passedOver && now.Sub(p.fitAt) >= unfitAfter
}

// noteVersions records the hosts' application versions. If a new version has appeared or a host is
// no longer Up, it assumes that a rolling update is in progress for the next rolloutPause. That
// affects placement only while the hosts' versions differ.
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

// withVersions returns the candidate hosts, with Outdated set for those that a rolling update is
// about to replace. The target version is taken from the youngest host instead of being the
// highest, so this also works for rollbacks and for versions that can't be ordered.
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

// forAllocation returns the candidate hosts for a shard without an owner. During a rolling update,
// hosts with the old version are marked Outdated, unless all hosts with the new version already
// have maxPreference times their share.
func (c *Coordinator) forAllocation(now time.Time) []Host {
	hosts := c.withVersions(now)
	share := shareOf(hosts, 1)
	if slices.ContainsFunc(hosts, func(h Host) bool { return !h.Outdated && float64(h.Shards) < maxPreference*share*float64(h.weight()) }) {
		return hosts
	}
	return c.hosts
}

// forRebalance returns the candidate hosts for a rebalance. During a rolling update, hosts with the
// old version are marked Outdated, which suspends rebalancing, unless some host has more than
// maxExcess times its share.
func (c *Coordinator) forRebalance(now time.Time) []Host {
	hosts := c.withVersions(now)
	share := shareOf(hosts, 0)
	if slices.ContainsFunc(hosts, func(h Host) bool { return float64(h.Shards-1) >= maxExcess*share*float64(h.weight()) }) {
		return c.hosts
	}
	return hosts
}

// shareOf returns the fair number of shards per unit of weight: the hosts' shards plus more,
// divided by the hosts' total weight.
func shareOf(hosts []Host, more int) float64 {
	shards, weight := more, 0
	for _, h := range hosts {
		shards += h.Shards
		weight += h.weight()
	}
	return float64(shards) / float64(max(1, weight))
}

// othersOn returns the number of shards of other entity types on each of hosts, or nil if the
// numbers are unknown.
func (c *Coordinator) othersOn(hosts []Host) []int {
	if c.Others == nil {
		return nil
	}
	return c.Others.Shards(hosts)
}
