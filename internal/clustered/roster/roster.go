package roster

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// rememberFor is how long a removed host is remembered. It only bounds memory use, since removal
// margins last just a few seconds.
const rememberFor = 15 * time.Minute

// Gone is a host that is no longer a member.
type Gone struct {
	// Member is the removed host's entry in the last view that contained it.
	membership.Member
	// Since is the time from which the host's removal margin is measured: when it was first seen
	// Down or, failing that, first found missing.
	Since time.Time
}

// Roster tracks the current and recently removed hosts of one role. Create one with [New]. It is
// not safe for concurrent use.
type Roster struct {
	role   string
	self   membership.Node
	joined time.Time // when this node became a member, or zero if it never has
	whole  bool      // whether this node has seen every member that became Up before it
	upTo   uint64

	selfMember membership.Member
	present    map[membership.Node]membership.Status
	hosts      []membership.Member
	downSince  map[membership.Node]time.Time
	gone       []Gone
	isEnded    func(membership.Node) bool // reports whether a node has proof of death; may be nil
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

// SetEnded sets the function with which r checks whether there is proof of death for a node. The
// removal margin doesn't apply to such a host.
func SetEnded(r *Roster, isEnded func(membership.Node) bool) { r.isEnded = isEnded }

// HasEnded reports whether there is proof of death for the node n.
func HasEnded(r *Roster, n membership.Node) bool { return r.isEnded != nil && r.isEnded(n) }

// Clone returns an independent copy of r, which a reader can keep while r is updated.
func (r *Roster) Clone() *Roster {
	c := *r
	c.present, c.downSince = maps.Clone(r.present), maps.Clone(r.downSince)
	c.gone = slices.Clone(r.gone)
	return &c
}

// Update brings the roster up to date with members, the current members of the cluster in any
// order. It doesn't retain the slice.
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

// recordGone records as removed each host in before, the previous list of hosts, that is no longer
// a member. It also discards the records that are older than rememberFor.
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

// Knows reports whether the roster is certain to include every host that was removed from the
// cluster during the last margin. A node that has just joined may never have seen such a host. The
// result is true in either of two cases:
//
//   - This node has been a member for at least margin.
//   - This node has seen a member for every up-number below its own, so it can't have missed an
//     older member. That is usual in a newly formed cluster.
func (r *Roster) Knows(now time.Time, margin time.Duration) bool {
	return r.whole || !r.joined.IsZero() && now.Sub(r.joined) >= margin
}

// UpTo returns the largest up-number that this node has seen. It indicates how current the roster
// is: a node with a larger value has learned of all hosts that a node with a smaller value can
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

// Host returns the member n if it is one of the roster's hosts, and false otherwise.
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

// Gone returns the removed hosts that may still be running, oldest first: those for which margin
// hasn't elapsed at now, and for which there is no proof of death.
func (r *Roster) Gone(now time.Time, margin time.Duration) []Gone {
	var fresh []Gone
	for _, g := range r.gone {
		if now.Sub(g.Since) < margin && !HasEnded(r, g.Node) {
			fresh = append(fresh, g)
		}
	}
	return fresh
}
