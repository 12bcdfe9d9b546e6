package roster

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// rememberFor is how long a host that is gone is remembered at most. Margins are a few
// seconds; this only limits memory.
const rememberFor = 15 * time.Minute

// Gone is a host that is no longer a member.
type Gone struct {
	// Member is the host as last seen.
	membership.Member
	// Since is the time since which the host counts as gone.
	Since time.Time
}

// Roster follows the hosts of one role. Make one with [New]. It is not safe
// for concurrent use.
type Roster struct {
	role   string
	self   membership.Node
	joined time.Time // zero: this node was never a member
	whole  bool      // this node has seen every member that became Up before it
	upTo   uint64

	selfMember membership.Member
	present    map[membership.Node]membership.Status
	hosts      []membership.Member
	downSince  map[membership.Node]time.Time
	gone       []Gone
	isEnded    func(membership.Node) bool // nil: no process is known to have ended
}

// New returns an empty roster of the members with the role, as seen by self. The role ""
// means all members.
func New(role string, self membership.Node) *Roster {
	return &Roster{
		role: role, self: self,
		present:   map[membership.Node]membership.Status{},
		downSince: map[membership.Node]time.Time{},
	}
}

// SetEnded gives a roster the function that says whether the process of a node is proven to have ended. Such a
// host needs no margin.
func SetEnded(r *Roster, isEnded func(membership.Node) bool) { r.isEnded = isEnded }

// HasEnded reports whether the process of a node is proven to have ended.
func HasEnded(r *Roster, n membership.Node) bool { return r.isEnded != nil && r.isEnded(n) }

// Clone returns a roster that shares nothing with r, so that a reader can keep one while
// the other is updated.
func (r *Roster) Clone() *Roster {
	c := *r
	c.present, c.downSince = maps.Clone(r.present), maps.Clone(r.downSince)
	c.gone = slices.Clone(r.gone)
	return &c
}

// Update takes the current members of the cluster, in any order. It doesn't keep the
// slice.
func (r *Roster) Update(now time.Time, members []membership.Member) {
	before := r.hosts
	clear(r.present)
	r.hosts = make([]membership.Member, 0, len(before)+1)
	r.selfMember = membership.Member{}
	for _, m := range members {
		if m.Status == membership.Removed {
			continue
		}
		r.present[m.Node] = m.Status
		r.upTo = max(r.upTo, m.UpNumber)
		if m.Node == r.self {
			r.selfMember = m
			if r.joined.IsZero() {
				r.joined = now
			}
		}
		if m.UpNumber == 0 || !m.HasRole(r.role) {
			continue // never Up, so it has hosted nothing
		}
		r.hosts = append(r.hosts, m)
		if _, known := r.downSince[m.Node]; !known && m.Status == membership.Down {
			r.downSince[m.Node] = now
		}
	}
	slices.SortFunc(r.hosts, membership.CompareAge)
	r.whole = r.whole || r.selfMember.UpNumber > 0 && olderThan(members, r.selfMember) == r.selfMember.UpNumber-1
	r.recordGone(now, before)
}

// olderThan counts the members that became Up before m.
func olderThan(members []membership.Member, m membership.Member) (n uint64) {
	for _, o := range members {
		if o.UpNumber > 0 && o.UpNumber < m.UpNumber {
			n++
		}
	}
	return n
}

// recordGone remembers the hosts that have disappeared, and forgets those that disappeared long
// ago.
func (r *Roster) recordGone(now time.Time, before []membership.Member) {
	for _, m := range before {
		if _, here := r.present[m.Node]; here {
			continue
		}
		since, down := r.downSince[m.Node]
		if !down {
			since = now
		}
		delete(r.downSince, m.Node)
		r.gone = append(r.gone, Gone{Member: m, Since: since})
	}
	r.gone = slices.DeleteFunc(r.gone, func(g Gone) bool { return now.Sub(g.Since) > rememberFor })
	slices.SortFunc(r.gone, func(a, b Gone) int { return membership.CompareAge(a.Member, b.Member) })
}

// Role returns the role of the roster's hosts.
func (r *Roster) Role() string { return r.role }

// Self returns this node as a member. Its status is Removed if it isn't one.
func (r *Roster) Self() membership.Member { return r.selfMember }

// SelfEnded reports whether this node was a member and is now Down or removed. It must
// then do nothing more.
func (r *Roster) SelfEnded() bool {
	return !r.joined.IsZero() && (r.selfMember.Status == membership.Removed || r.selfMember.Status == membership.Down)
}

// Knows reports whether this node knows every host that has gone within the last margin.
// A host may have gone just before this node joined. This node can rule that out if it
// has seen a member for every up-number below its own, as in a cluster that has just
// formed; otherwise, only after it has been a member for the margin.
func (r *Roster) Knows(now time.Time, margin time.Duration) bool {
	return r.whole || !r.joined.IsZero() && now.Sub(r.joined) >= margin
}

// UpTo returns the largest up-number seen, which tells how current this node's knowledge
// is: of two nodes, the one with the larger value knows every host that the other can
// know.
func (r *Roster) UpTo() uint64 { return r.upTo }

// Status returns the status of a node, whatever its roles: Removed if it isn't a member.
func (r *Roster) Status(n membership.Node) membership.Status { return r.present[n] }

// Present returns the nodes of all members that aren't Down, whatever their roles,
// sorted.
func (r *Roster) Present() []membership.Node {
	nodes := make([]membership.Node, 0, len(r.present))
	for n, s := range r.present {
		if s != membership.Down {
			nodes = append(nodes, n)
		}
	}
	slices.SortFunc(nodes, membership.Node.Compare)
	return nodes
}

// Hosts returns the members with the role that are or were Up, oldest first, including
// those that are Down. The caller must not change the slice.
func (r *Roster) Hosts() []membership.Member { return r.hosts }

// Host returns the host that runs on n; false if there is none.
func (r *Roster) Host(n membership.Node) (membership.Member, bool) {
	for _, m := range r.hosts {
		if m.Node == n {
			return m, true
		}
	}
	return membership.Member{}, false
}

// Oldest returns the oldest host that is Up; false if there is none.
func (r *Roster) Oldest() (membership.Member, bool) {
	for _, m := range r.hosts {
		if m.Status.IsUp() {
			return m, true
		}
	}
	return membership.Member{}, false
}

// Candidates returns the hosts that may be running a singleton: from the oldest up to and
// including the first that is Up. The hosts before that one are leaving and may still run
// it.
func (r *Roster) Candidates() []membership.Node {
	var nodes []membership.Node
	for _, m := range r.hosts {
		if m.Status == membership.Down {
			continue
		}
		nodes = append(nodes, m.Node)
		if m.Status.IsUp() {
			break
		}
	}
	return nodes
}

// Gone returns the hosts that have gone within the last margin and may still be running, oldest first.
func (r *Roster) Gone(now time.Time, margin time.Duration) []Gone {
	var fresh []Gone
	for _, g := range r.gone {
		if now.Sub(g.Since) < margin && !HasEnded(r, g.Node) {
			fresh = append(fresh, g)
		}
	}
	return fresh
}
