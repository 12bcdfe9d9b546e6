package core

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/clustered/roster"
)

// When leases are configured, each region holds one lease that protects all its shards, and
// replaces the removal margin. The leases of an entity type are numbered from 0 without gaps, and a
// region acquires the first free one. These rules prevent two regions from hosting the same shard,
// even if their nodes are in different clusters:
//
//   - A region hosts shards only while it holds a lease, and stops them all when it loses the
//     lease. Each acquisition begins a new session, and a grant is valid for only one session.
//   - A coordinator acts only during one session of its own node. Before it grants anything, it
//     reads all leases, and waits until every lease holder has reported its shards.
//   - So if two coordinators don't know of each other, the one whose node acquired its lease later
//     finds the other's lease, and waits.

// Leases detects expired leases by comparing successive reads of all regions' leases. The zero
// value is ready to use. It is not safe for concurrent use.
type Leases struct{ seen []seen }

// seen is a lease as it was last read.
type seen struct {
	lease.Record
	since  time.Time // when the lease was first read with its current record
	holder string    // latest holder of the lease, even if the lease is free now
}

// Read records found, the result of reading all leases. It returns the indexes of the expired
// leases: those whose record hasn't changed for a whole TTL. The caller should free them with a
// compare-and-swap, which fails if a lease has been renewed in the meantime.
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

// NextEnd returns the earliest time after now at which a lease will expire unless it is renewed, or
// zero if there is no such lease.
func (l *Leases) NextEnd(now time.Time) (end time.Time) {
	for _, s := range l.seen {
		if at := s.since.Add(s.TTL); s.Owner != "" && at.After(now) && (end.IsZero() || at.Before(end)) {
			end = at
		}
	}
	return end
}

// ownerOf parses the owner of a lease, which is normally the String of a node. If owner has another
// format, the result has the whole string as its address.
func ownerOf(owner string) Node {
	i := strings.LastIndexByte(owner, '#')
	if uid, err := strconv.ParseUint(owner[i+1:], 16, 64); i > 0 && err == nil {
		return Node{Addr: owner[:i], UID: uid}
	}
	return Node{Addr: owner}
}

// Owners updates the coordinator with the current holders of all leases. begun is the time at which
// the read of the store began.
func (c *Coordinator) Owners(now, begun time.Time, owners []string) {
	c.leasesAt = begun
	clear(c.owners)
	for _, o := range owners {
		c.owners[ownerOf(o)] = true
	}
	c.Tick(now)
}

// hasReleased reports whether the dead region p has certainly stopped its shards: its lease has
// expired or, if it has no lease, the removal margin has passed. With proof that its process has
// exited, neither wait is needed.
func (c *Coordinator) hasReleased(now time.Time, p *peer) bool {
	if c.isLeased(p.node) {
		expired := c.leasesAt.After(p.deadAt) && !c.owners[p.node]
		return dead(c.roster.Status(p.node)) && (expired || roster.HasEnded(c.roster, p.node))
	}
	return c.pastMargin(now, p.node)
}

// foreignOwners returns the nodes that hold a lease but haven't reported their shards to this
// coordinator.
func (c *Coordinator) foreignOwners() (nodes []Node) {
	for n := range c.owners { //det:ok sorted below
		if c.peers[n] == nil && !c.retiredNodes[n] && c.absent[n] == "" && !roster.HasEnded(c.roster, n) {
			nodes = append(nodes, n)
		}
	}
	slices.SortFunc(nodes, Node.Compare)
	return nodes
}

// Lease notifies the region that it has acquired or lost its lease. session is a new number for
// each acquisition, or 0 if the lease is lost. After a loss, the region stops its shards
// immediately.
func (r *Region) Lease(now time.Time, session uint64) {
	r.session = session
	if session == 0 {
		for _, s := range slices.Sorted(maps.Keys(r.hosted)) {
			r.hosted[s].next, r.hosted[s].must = nil, true // grants don't outlive the lease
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
