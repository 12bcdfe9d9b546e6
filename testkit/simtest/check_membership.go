package simtest

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/gossip"
)

// Membership is a [Checker] for the nodes' views of the cluster. It checks these invariants:
//
//	MB-1  in each node's views, a member's status makes only the allowed transitions,
//	      and never returns to an earlier status
//	MB-3  an incarnation has the same up-number in all views, past and present, and
//	      no two incarnations in one cluster ever share an up-number
//	MB-4  a removed member never reappears
//	MB-5  merging views is commutative and idempotent (checked for a sample)
//	MB-6  the set of nodes that have seen the state, the reachability records and the
//	      vector clock contain only members
//	MB-7  the encoded size of a view is bounded by its numbers of members, reachability
//	      records and tombstones (checked for a sample)
//	MB-9  a process belongs to at most one cluster during its life
//	MB-11 a node of a service with a store forms a second cluster only if no member can
//	      answer through the database; an Exiting member that has handed over all its
//	      work doesn't count
//
// [World.Members] returns the checker, which receives every view of every [Clustered] node.
type Membership struct {
	views    map[*process]*viewHistory
	clusters map[int64]bool
	owners   map[upNumberKey]membership.Node
	ages     map[lifetime]uint64
	last     membership.View // the latest view of any process
	count    int             // number of views checked so far, used for sampling
	downed   *downedChecker  // checker of downed processes; set only by World.Members
	// onStatus, if set, is called when a process that is already a member sees a new member, or a
	// member's new status.
	onStatus func(membership.Member)
	err      error
}

// upNumberKey is a map key that identifies an up-number within one cluster. The cluster is
// identified by its creation stamp.
type upNumberKey struct {
	created int64
	number  uint64
}

type lifetime struct {
	created int64
	node    membership.Node
}

// everyNth is the sampling interval of the expensive membership checks: they run on one view out of
// this many.
const everyNth = 32

// viewHistory summarises the membership views that one process has had so far.
type viewHistory struct {
	view   membership.View
	begun  bool
	latest map[membership.Node]membership.Status
	gone   map[membership.Node]bool
	// ended is the virtual time at which the process learned that it is no longer a member, or 0 if
	// it hasn't.
	ended time.Duration
}

// newMembership returns an empty [Membership] checker.
func newMembership() *Membership {
	return &Membership{
		views:    map[*process]*viewHistory{},
		clusters: map[int64]bool{},
		owners:   map[upNumberKey]membership.Node{},
		ages:     map[lifetime]uint64{},
	}
}

// Name implements Checker.
func (m *Membership) Name() string { return "MB" }

// Check implements Checker.
func (m *Membership) Check(*World) error { return m.err }

// saw records and checks v, a new view of the current process of n.
func (m *Membership) saw(n *Node, v membership.View) {
	if m.err != nil || v.State.IsZero() {
		return
	}
	p := n.running()
	w := m.views[p]
	if w == nil {
		w = &viewHistory{latest: map[membership.Node]membership.Status{}, gone: map[membership.Node]bool{}}
		m.views[p] = w
		if p.roll != nil {
			p.roll.ableSince = n.w.Elapsed()
		}
	}
	if m.downed != nil {
		m.downed.saw(p, w.latest, v)
	}
	checks := []func(*viewHistory, membership.View) error{m.oneCluster, m.statuses, m.numbers, m.relations, m.sample}
	if w.begun && sameMembers(w.view, v) {
		checks = []func(*viewHistory, membership.View) error{m.oneCluster, m.relations, m.sample}
	}
	for _, check := range checks {
		if err := check(w, v); err != nil {
			m.err = violation([]string{"membership."}, "view of %s: %v", n.name, err)
			return
		}
	}
	w.view, w.begun, m.last = v, true, v
	m.clusters[v.Created] = true
}

// sameMembers reports whether two views of one process share their member list, which is
// immutable. Most views differ only in which members have seen them.
func sameMembers(a, b membership.View) bool {
	x, y := a.Members(), b.Members()
	return len(x) == len(y) && len(x) > 0 && &x[0] == &y[0]
}

// ended records that the current process of n has learned that it is no longer a cluster member.
func (m *Membership) ended(n *Node) {
	if w := m.views[n.running()]; w != nil && w.ended == 0 {
		w.ended = max(1, n.w.Elapsed())
	}
}

func (m *Membership) oneCluster(w *viewHistory, v membership.View) error {
	if w.begun && w.view.Created != v.Created {
		return fmt.Errorf("MB-9: it was in cluster %d and is now in %d", w.view.Created, v.Created)
	}
	return nil
}

func (m *Membership) statuses(w *viewHistory, v membership.View) error {
	present := map[membership.Node]bool{}
	for _, member := range v.Members() {
		present[member.Node] = true
		if w.gone[member.Node] {
			return fmt.Errorf("MB-4: %v is back after it was removed", member)
		}
		before, known := w.latest[member.Node]
		if known && !reachable(before, member.Status) {
			return fmt.Errorf("MB-1: %v went from %v to %v", member.Node, before, member.Status)
		}
		w.latest[member.Node] = member.Status
		if m.onStatus != nil && w.begun && before != member.Status {
			m.onStatus(member)
		}
	}
	for n := range w.latest {
		if !present[n] {
			w.gone[n] = true
		}
	}
	return nil
}

// reachable reports whether zero or more allowed transitions lead from the first member status to
// the second.
func reachable(from, to membership.Status) bool {
	if from == to {
		return true
	}
	for s := membership.Joining; s <= membership.Down; s++ {
		if from.CanBecome(s) && s > from && reachable(s, to) {
			return true
		}
	}
	return false
}

// numbers checks that the up-numbers in v are unique, and agree with all earlier views (MB-3). This
// must hold even if a leader is cut off or dies, because a leader announces each number to all
// members before it assigns the number.
func (m *Membership) numbers(_ *viewHistory, v membership.View) error {
	for _, member := range v.Members() {
		n := member.UpNumber
		if n == 0 {
			if member.Status == membership.Up {
				return fmt.Errorf("MB-3: %v has no up-number", member)
			}
			continue
		}
		life, number := lifetime{v.Created, member.Node}, upNumberKey{v.Created, n}
		if known, ok := m.ages[life]; ok && known != n {
			return fmt.Errorf("MB-3: %v has up-number %d, and %d in another view", member, n, known)
		}
		if owner, ok := m.owners[number]; ok && owner != member.Node {
			return fmt.Errorf("MB-3: %v and %v both have up-number %d", member, owner, n)
		}
		m.ages[life], m.owners[number] = n, member.Node
	}
	return nil
}

// sample checks the encoded size (MB-7) and the merge properties (MB-5) of one view in everyNth.
// These checks are too expensive to run on every view.
func (m *Membership) sample(_ *viewHistory, v membership.View) error {
	m.count++
	if m.count%everyNth != 0 {
		return nil
	}
	state, last := gossip.StateOf(v.State), gossip.StateOf(m.last.State)
	body := stateBytes(state)
	// A member has an address, eleven numbers and roles; a record four numbers.
	if most := 64 + 128*len(v.Members()) + 16*len(v.Reachability().Records()) + 64*len(state.Tombstones()) + 70*len(v.Roles()); len(body) > most {
		return fmt.Errorf("MB-7: %d bytes for %d members, at most %d are accounted for", len(body), len(v.Members()), most)
	}
	if m.last.Created != v.Created {
		return nil
	}
	merged := gossip.Merge(state, last)
	if !bytes.Equal(stateBytes(merged), stateBytes(gossip.Merge(last, state))) {
		return fmt.Errorf("MB-5: the order of the merge matters for %v and %v", v.Members(), m.last.Members())
	}
	if !bytes.Equal(stateBytes(gossip.Merge(merged, state)), stateBytes(merged)) {
		return fmt.Errorf("MB-5: a view merged twice adds to %v", v.Members())
	}
	return nil
}

func stateBytes(s gossip.State) []byte {
	b, err := gossip.Gossip{State: s}.AppendWire(codec.Scope{}, nil)
	if err != nil {
		return nil
	}
	return b
}

func (m *Membership) relations(_ *viewHistory, v membership.View) error {
	for _, n := range v.SeenBy() {
		if _, ok := v.Member(n); !ok {
			return fmt.Errorf("MB-6: %v has seen the state and is no member", n)
		}
	}
	if clock := gossip.StateOf(v.State).Clock(); len(v.Members()) < clock.Len() {
		return fmt.Errorf("MB-6: a clock of %d nodes for %d members", clock.Len(), len(v.Members()))
	}
	for _, r := range v.Reachability().Records() {
		_, observer := v.Member(r.Observer)
		_, subject := v.Member(r.Subject)
		if !observer || !subject {
			return fmt.Errorf("MB-6: record of %v about %v, who are not both members", r.Observer, r.Subject)
		}
	}
	return nil
}

// out reports whether p has learned that it is no longer a cluster member.
func (m *Membership) out(p *process) bool { return m.views[p] != nil && m.views[p].ended > 0 }

// wasUp reports whether a process knows that it is, or once was, Up.
func (m *Membership) wasUp(p *process) bool {
	return m.views[p] != nil && m.views[p].view.SelfMember().UpNumber > 0
}

// View returns the last view of the node's current process.
func (m *Membership) View(n *Node) (membership.View, bool) {
	if n.proc == nil || m.views[n.proc] == nil {
		return membership.View{}, false
	}
	return m.views[n.proc].view, true
}

// EndedFor returns how long the current process of n has known that it is out of the
// cluster; 0 means that it doesn't know.
func (m *Membership) EndedFor(n *Node) time.Duration {
	if n.proc == nil || m.views[n.proc] == nil || m.views[n.proc].ended == 0 {
		return 0
	}
	return max(1, n.w.Elapsed()-m.views[n.proc].ended)
}

// Settled is the condition that the given nodes, and no others, are in one cluster, are
// all Up, have the same view of the members, and have converged.
func (m *Membership) Settled(nodes ...*Node) Cond {
	return func() string {
		var first membership.View
		for i, n := range nodes {
			v, ok := m.View(n)
			if !ok {
				return fmt.Sprintf("%v is in no cluster", n)
			}
			if i == 0 {
				first = v
			}
			if pending := settled(n, v, first, len(nodes)); pending != "" {
				return pending
			}
		}
		return ""
	}
}

func settled(n *Node, v, first membership.View, size int) string {
	switch members := v.Members(); {
	case v.Created != first.Created:
		return fmt.Sprintf("%v is in another cluster", n)
	case len(members) != size:
		return fmt.Sprintf("%v sees %d members: %v", n, len(members), members)
	case !slices.EqualFunc(members, first.Members(), func(a, b membership.Member) bool {
		return a.Node == b.Node && a.Status == b.Status && a.UpNumber == b.UpNumber
	}):
		return fmt.Sprintf("%v sees %v, not %v", n, members, first.Members())
	case !v.Converged():
		return fmt.Sprintf("%v is not converged: %v, seen by %v, unreachable %v", n, members, v.SeenBy(), v.Unreachable())
	}
	for _, member := range v.Members() {
		if !member.Status.IsUp() {
			return fmt.Sprintf("%v sees %v", n, member)
		}
	}
	if v.SelfMember().UID != n.UID() {
		return fmt.Sprintf("%v is not a member as the process that it is", n)
	}
	return ""
}

// Clusters returns the creation stamps of all clusters ever seen, oldest first.
func (m *Membership) Clusters() []int64 { return slices.Sorted(maps.Keys(m.clusters)) }
