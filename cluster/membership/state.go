package membership

import (
	"slices"

	"github.com/troupe-go/troupe/internal/gossip/memberdata"
)

// State describes the members of a cluster and their reachability at one moment. It is read-only.
// The zero State means no cluster.
type State struct {
	// Created is when the first node formed the cluster, in Unix nanoseconds. The part below a
	// microsecond is random, so that no two clusters share a stamp. 0 means no cluster.
	Created int64
	// Closing is true if the whole cluster is about to shut down. No node is then admitted or
	// becomes Up, and no shards or singletons move. It is never reset.
	Closing bool

	sealed
}

type (
	lists  = memberdata.Lists[Node, Member, Record, ReachStatus]
	sealed = memberdata.Sealed[lists]
)

func (s *State) lists() *lists { return memberdata.Open(&s.sealed) }

// Assemble builds a state for a test, such as that of a downing strategy. Each pair in unreachable
// is an observer and a subject that it reports as unreachable. Pairs with a node that isn't a member
// are ignored. All members have seen the state. See also [ViewOf].
func Assemble(created int64, members []Member, unreachable ...[2]Node) State {
	s := State{Created: created}
	l := s.lists()
	for _, m := range members {
		if i, listed := s.find(m.Node); listed {
			l.Members[i] = m
		} else {
			l.Members, l.Seen = slices.Insert(l.Members, i, m), slices.Insert(l.Seen, i, m.Node)
		}
	}
	for _, p := range unreachable {
		if s.Seen(p[0]) && s.Seen(p[1]) {
			l.Records = append(l.Records, Record{Observer: p[0], Subject: p[1], Status: Unreachable, Version: 1})
		}
	}
	slices.SortFunc(l.Records, compareRecords)
	l.Records = slices.Compact(l.Records)
	for i := 1; i < len(l.Records); i++ {
		if before := l.Records[i-1]; before.Observer == l.Records[i].Observer {
			l.Records[i].Version = before.Version + 1
		}
	}
	return s
}

// IsZero reports whether s is the zero State, which means no cluster.
func (s State) IsZero() bool { return s.Created == 0 }

// Members returns all members, ordered by node. The caller must not change the slice.
func (s State) Members() []Member { return s.lists().Members }

// Member returns the member with exactly this incarnation.
func (s State) Member(n Node) (Member, bool) {
	i, ok := s.find(n)
	if !ok {
		return Member{}, false
	}
	return s.Members()[i], true
}

func (s *State) find(n Node) (int, bool) {
	return slices.BinarySearchFunc(s.Members(), n, func(m Member, n Node) int { return m.Node.Compare(n) })
}

// At returns the member at addr, whatever its incarnation, or false if there is none. If several
// incarnations were admitted concurrently, it prefers one that isn't Down.
func (s State) At(addr string) (Member, bool) {
	var found Member
	for _, m := range s.Members() {
		if m.Addr == addr && (found.IsZero() || found.Status == Down) {
			found = m
		}
	}
	return found, !found.IsZero()
}

// Seen reports whether the member n is known to have seen exactly this version of the state.
func (s State) Seen(n Node) bool {
	_, ok := slices.BinarySearchFunc(s.SeenBy(), n, Node.Compare)
	return ok
}

// SeenBy returns the members that are known to have seen exactly this version of the state, ordered
// by node. The caller must not change the slice.
func (s State) SeenBy() []Node { return s.lists().Seen }

// Reachability returns which members report which others as unreachable.
func (s State) Reachability() Reachability { return Reachability{s.lists().Records} }

// Roles returns the roles of all members, sorted and without duplicates.
func (s State) Roles() []string {
	var out []string
	for _, m := range s.Members() {
		out = append(out, m.Roles...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}
