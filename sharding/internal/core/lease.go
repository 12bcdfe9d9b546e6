package core

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/roster"
)

// With leases, every region has one that protects all its shards, in place of the margin.
// The leases of a type of entities are numbered from 0 without gaps; a region takes the first
// that is free. This keeps two regions from hosting the same shard, even if their nodes are in
// different clusters:
//
//   - A region hosts shards only while it has a lease. When that is lost, it stops them all.
//     Each time that it gets one is a new session, and a grant counts for one session only.
//   - A coordinator acts only during one session of its own node. Before it grants anything, it
//     reads all leases, and waits until their only owners are regions that have told it what
//     they host.
//   - So of two coordinators that don't know each other, the one whose node got its lease later
//     finds the other's, and waits.

// Leases is what a node knows about the leases of all regions from reading them again and
// again. The zero value has read none. It is not safe for concurrent use.
type Leases struct{ seen []seen }

// seen is a lease as it was last read.
type seen struct {
	lease.Record
	since  time.Time // when it was first read like this
	holder string    // its latest owner, also if it is free now
}

// Read takes all leases as they were just read. It returns the indexes of those that have run
// out: for a whole TTL, nobody has renewed them. The caller takes them from their owners, which
// fails if one was renewed after all.
func (l *Leases) Read(now time.Time, found []lease.Record) (over []int) {
	l.seen = append(l.seen, make([]seen, max(0, len(found)-len(l.seen)))...)
	for i, r := range found {
		if l.seen[i].Record != r {
			l.seen[i] = seen{r, now, cmp.Or(r.Owner, l.seen[i].holder)}
		}
		if r.Owner != "" && now.Sub(l.seen[i].since) >= r.TTL {
			over = append(over, i)
		}
	}
	return over
}

// Holders returns the latest owner of each lease, including those that have lost it.
func (l *Leases) Holders() (holders []string) {
	for _, s := range l.seen {
		if s.holder != "" {
			holders = append(holders, s.holder)
		}
	}
	return holders
}

// NextEnd returns the first time after now at which a lease runs out, unless it is renewed; zero if there is none.
func (l *Leases) NextEnd(now time.Time) (end time.Time) {
	for _, s := range l.seen {
		if at := s.since.Add(s.TTL); s.Owner != "" && at.After(now) && (end.IsZero() || at.Before(end)) {
			end = at
		}
	}
	return end
}

// ownerOf returns the node whose String is owner. If there can't be one, the address says who
// it is.
func ownerOf(owner string) Node {
	i := strings.LastIndexByte(owner, '#')
	if uid, err := strconv.ParseUint(owner[i+1:], 16, 64); i > 0 && err == nil {
		return Node{Addr: owner[:i], UID: uid}
	}
	return Node{Addr: owner}
}

// Owners takes the owners of all leases, as read from the store since begun.
func (c *Coordinator) Owners(now, begun time.Time, owners []string) {
	c.leasesAt = begun
	clear(c.owners)
	for _, o := range owners {
		c.owners[ownerOf(o)] = true
	}
	c.Tick(now)
}

// hasReleased reports whether a dead region can't host anything any more: its node has been out of the
// membership for the margin or, with leases, its own has run out. A process that has ended needs neither wait.
func (c *Coordinator) hasReleased(now time.Time, p *peer) bool {
	if c.isLeased(p.node) {
		expired := c.leasesAt.After(p.deadAt) && !c.owners[p.node]
		return dead(c.roster.Status(p.node)) && (expired || roster.HasEnded(c.roster, p.node))
	}
	return c.pastMargin(now, p.node)
}

// foreignOwners returns the owners of leases that haven't told this coordinator what they host.
func (c *Coordinator) foreignOwners() (nodes []Node) {
	for n := range c.owners { //det:ok sorted below
		if c.peers[n] == nil && !c.retiredNodes[n] && c.absent[n] == "" && !roster.HasEnded(c.roster, n) {
			nodes = append(nodes, n)
		}
	}
	slices.SortFunc(nodes, Node.Compare)
	return nodes
}

// Lease says that the region has got a lease, which begins a session with a number of its own,
// or with 0 that it has none any more. Then it stops its shards at once.
func (r *Region) Lease(now time.Time, session uint64) {
	r.session = session
	if session == 0 {
		for _, s := range slices.Sorted(maps.Keys(r.hosted)) {
			r.hosted[s].next, r.hosted[s].must = nil, true // all grants of the session are void
			r.hold(s, unknown)
			r.stop(s, Void)
		}
		r.hurryAll(Void)
	}
	if !r.ended {
		r.registerAt = now
		r.Tick(now)
	}
}
