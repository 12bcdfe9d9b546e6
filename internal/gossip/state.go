package gossip

import (
	"cmp"
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
)

// State is the membership data that the members of a cluster gossip: the members, their
// reachability, and recent removals. Its exported methods don't modify it. States form a lattice:
// [Merge] combines any two states of one cluster into the least state that contains both, so the
// order and number of merges don't matter.
//
// The zero State means no cluster.
type State struct {
	// Created is when the first node formed the cluster, in Unix nanoseconds. The part
	// below a microsecond is random, so that no two clusters share a stamp. States with
	// different stamps belong to different clusters and must not be merged. 0 means no
	// cluster.
	Created int64
	// LastUp is the largest up-number that has ever been assigned or reserved in this cluster.
	LastUp uint64
	// Horizon is the time, in Unix nanoseconds, up to which tombstones have been cleared.
	Horizon int64
	// Closing is true if the whole cluster is about to shut down. No node is then admitted or
	// becomes Up, and no shards or singletons move. It is never reset.
	Closing bool

	members []Member          // all members, sorted by node
	seen    []membership.Node // members that have seen exactly this state (the seen table), sorted
	reach   Reachability
	clock   VClock
	tombs   []Tombstone // tombstones of removed members, sorted by node
}

// Tombstone records the removal of an incarnation, so that old gossip can't bring it back.
type Tombstone struct {
	Node membership.Node
	// At is when the leader removed the node, in Unix nanoseconds.
	At int64

	// number is the removed member's up-number. If given is false, the number was only reserved for
	// the member, and isn't known to have been assigned.
	number uint64
	given  bool
}

// upNumberOf returns m's up-number and true if m has been assigned one. Otherwise it returns the
// number that is reserved for m, and false.
func upNumberOf(m Member) (number uint64, given bool) {
	if m.UpNumber > 0 {
		return m.UpNumber, true
	}
	return m.promised, false
}

func mergeTombstones(a, b Tombstone) Tombstone {
	a.At = max(a.At, b.At)
	return a.withUpNumber(b.number, b.given)
}

// withUpNumber returns t merged with another node's information about the removed member's up-number.
// An assigned number (given is true) takes precedence over a reserved one.
func (t Tombstone) withUpNumber(number uint64, given bool) Tombstone {
	switch {
	case given && (!t.given || number < t.number):
		t.number, t.given = number, true
	case !given && !t.given:
		t.number = max(t.number, number)
	}
	return t
}

func compareTombstones(a, b Tombstone) int { return a.Node.Compare(b.Node) }

// IsZero reports whether s is the zero State, which means no cluster.
func (s State) IsZero() bool { return s.Created == 0 }

// Member returns the member with exactly this incarnation.
func (s State) Member(n membership.Node) (Member, bool) {
	i, ok := s.find(n)
	if !ok {
		return Member{}, false
	}
	return s.members[i], true
}

// At returns the member at addr, as [membership.State.At] does.
func (s State) At(addr string) (Member, bool) {
	var found Member
	for _, m := range s.members {
		if m.Addr == addr && (found.IsZero() || found.Status == membership.Down) {
			found = m
		}
	}
	return found, !found.IsZero()
}

// Seen reports whether the member n is known to have seen exactly this version of the state.
func (s State) Seen(n membership.Node) bool {
	_, ok := slices.BinarySearchFunc(s.seen, n, compareNodes)
	return ok
}

func (s State) seenByAll() bool { return len(s.seen) == len(s.members) }

// Clock returns the state's vector clock, which counts the changes made by each member.
func (s State) Clock() VClock { return s.clock }

// Tombstones returns the tombstones, ordered by node. The caller must not change the
// slice.
func (s State) Tombstones() []Tombstone { return s.tombs }

// Roles returns the roles of all members, sorted and without duplicates.
func (s State) Roles() []string {
	var out []string
	for _, m := range s.members {
		out = append(out, m.Roles...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Buried reports whether n was removed and still has a tombstone.
func (s State) Buried(n membership.Node) bool {
	_, ok := slices.BinarySearchFunc(s.tombs, Tombstone{Node: n}, compareTombstones)
	return ok
}

func (s State) has(n membership.Node) bool {
	_, ok := s.find(n)
	return ok
}

func (s State) find(n membership.Node) (int, bool) {
	return slices.BinarySearchFunc(s.members, n, func(m Member, n membership.Node) int { return m.Node.Compare(n) })
}

// Merge returns the least state that contains both a and b, which must be zero or belong to the
// same cluster. The result counts as seen only by the members that have seen an input equal to it.
// Merge is commutative, associative and idempotent on the states that the protocol produces,
// including their seen tables.
func Merge(a, b State) State {
	if a.IsZero() {
		return b
	}
	if b.IsZero() {
		return a
	}
	out := State{Created: min(a.Created, b.Created), LastUp: max(a.LastUp, b.LastUp), Horizon: max(a.Horizon, b.Horizon), Closing: a.Closing || b.Closing}
	out.tombs = slices.DeleteFunc(mergeSorted(a.tombs, b.tombs, compareTombstones, mergeTombstones),
		func(t Tombstone) bool { return t.At <= out.Horizon })
	out.members = slices.DeleteFunc(mergeSorted(a.members, b.members,
		func(x, y Member) int { return x.Node.Compare(y.Node) }, joinMember), out.recordRemoved)
	out.forgetPromisers()
	out.reach = a.reach.Merge(b.reach).Keep(out.has)
	out.clock = a.clock.Merge(b.clock).Keep(out.has)
	// Keep the slices of an equal state, so that Diff sees at once that nothing changed.
	if out.equalValue(b) {
		out = b
	}
	if out.equalValue(a) {
		seen := out.seen
		out = a
		out.seen = mergeSorted(seen, a.seen, compareNodes, keepFirst)
	}
	return out
}

// recordRemoved reports whether s has a tombstone for m. If so, it merges m's up-number into that
// tombstone, in place.
func (s State) recordRemoved(m Member) bool {
	i, ok := slices.BinarySearchFunc(s.tombs, Tombstone{Node: m.Node}, compareTombstones)
	if ok {
		s.tombs[i] = s.tombs[i].withUpNumber(upNumberOf(m))
	}
	return ok
}

// forgetPromisers clears each member's promisedBy field if the node that reserved its up-number is
// no longer a member.
func (s *State) forgetPromisers() {
	gone := func(m Member) bool { return !m.promisedBy.IsZero() && !s.has(m.promisedBy) }
	if !slices.ContainsFunc(s.members, gone) {
		return
	}
	s.members = slices.Clone(s.members)
	for i, m := range s.members {
		if gone(m) {
			s.members[i].promisedBy = membership.Node{}
		}
	}
}

func keepFirst(a, _ membership.Node) membership.Node { return a }

// equalValue reports whether s and o are equal, ignoring which members have seen them.
func (s State) equalValue(o State) bool {
	return s.Created == o.Created && s.LastUp == o.LastUp && s.Horizon == o.Horizon && s.Closing == o.Closing &&
		slices.EqualFunc(s.members, o.members, sameMember) &&
		s.reach.equal(o.reach) &&
		slices.Equal(s.clock.entries, o.clock.entries) &&
		slices.Equal(s.tombs, o.tombs)
}

func (s State) equal(o State) bool { return s.equalValue(o) && slices.Equal(s.seen, o.seen) }

// formed returns the state of a new cluster whose only member is self.
func formed(self Member, created int64) State {
	self.Status, self.promised = membership.Joining, 1
	return State{Created: created, LastUp: 1, members: []Member{self}}.changedBy(self.Node)
}

// changedBy returns s after a change by self: self's clock entry grows by one, and only
// self has seen the result.
func (s State) changedBy(self membership.Node) State {
	if s.has(self) {
		s.clock = s.clock.Bump(self)
		s.seen = []membership.Node{self}
		return s
	}
	s.seen = nil
	return s
}

func (s State) seenBy(n membership.Node) State {
	if !s.has(n) || s.Seen(n) {
		return s
	}
	s.seen = mergeSorted(s.seen, []membership.Node{n}, compareNodes, keepFirst)
	return s
}

// with returns s with m added, or replaced if the node is already a member.
func (s State) with(m Member) State {
	s.members = mergeSorted(s.members, []Member{m},
		func(x, y Member) int { return x.Node.Compare(y.Node) },
		func(_, y Member) Member { return y })
	s.LastUp = max(s.LastUp, m.UpNumber, m.promised)
	return s
}

// without returns s without n, and with a tombstone for it.
func (s State) without(n membership.Node, at int64) State {
	// A tombstone dated at or before the horizon would be cleared by the next merge.
	at = max(at, s.Horizon+1)
	m, _ := s.Member(n)
	number, given := upNumberOf(m)
	s.tombs = mergeSorted(s.tombs, []Tombstone{{n, at, number, given}}, compareTombstones, func(a, _ Tombstone) Tombstone { return a })
	s.members = slices.DeleteFunc(slices.Clone(s.members), func(m Member) bool { return m.Node == n })
	s.forgetPromisers()
	s.seen = slices.DeleteFunc(slices.Clone(s.seen), func(o membership.Node) bool { return o == n })
	s.reach = s.reach.Keep(s.has)
	s.clock = s.clock.Keep(s.has)
	return s
}

// declaredDead returns s with the member n marked as Down and reported as Terminated. The parameter
// by is the reporting member.
func (s State) declaredDead(by, n membership.Node) State {
	m, _ := s.Member(n)
	return s.withReach(s.reach.Change(by, n, membership.Terminated)).apply(by, []Change{{Node: n, From: m.Status, To: membership.Down}}, 0)
}

func (s State) withReach(r Reachability) State {
	s.reach = r
	return s
}

// cleared returns s without the tombstones dated at or before horizon, and advances s.Horizon to
// that time.
func (s State) cleared(horizon int64) State {
	s.Horizon = max(s.Horizon, horizon)
	s.tombs = slices.DeleteFunc(slices.Clone(s.tombs), func(t Tombstone) bool { return t.At <= s.Horizon })
	return s
}

// overflow returns the time up to which tombstones must be cleared to leave at most limit
// of them, or 0 if there are no more than that.
func (s State) overflow(limit int) int64 {
	if len(s.tombs) <= limit {
		return 0
	}
	stamps := make([]int64, 0, len(s.tombs))
	for _, t := range s.tombs {
		stamps = append(stamps, t.At)
	}
	slices.SortFunc(stamps, cmp.Compare[int64])
	return stamps[len(stamps)-limit-1]
}

// unseen returns s with n removed from the set of members that have seen it.
func (s State) unseen(n membership.Node) State {
	s.seen = slices.DeleteFunc(slices.Clone(s.seen), func(o membership.Node) bool { return o == n })
	return s
}

// Assemble builds a state that all its members have seen, for tests and benchmarks.
func Assemble(created int64, members []Member) State {
	s := State{Created: created}
	for _, m := range members {
		s = s.with(m)
	}
	for _, m := range members {
		s = s.seenBy(m.Node)
	}
	return s
}
