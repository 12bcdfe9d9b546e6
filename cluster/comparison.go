package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/internal/ops/setting"
)

const (
	compareEvery = time.Second
	// differsFor is how long a difference between nodes must persist before it is reported. Brief
	// differences are normal, because a node starts its components one after another.
	differsFor = 3 * time.Second
	// vacantFor is how long a component must be without any possible host, for example because no
	// member has its role, before that is reported.
	vacantFor = 8 * time.Second
	maxPeers  = 64 // maximum number of peers whose declarations are stored
	maxNamed  = 3  // maximum number of nodes that one log message names
)

const (
	kindCluster = "cluster"
	kindDowning = "downing strategy"
)

// comparison finds the differences between this node's declarations and those
// of other nodes. It does no I/O; [comparer] drives it.
type comparison struct {
	self membership.Node
	// own describes how this node has configured each distributed component, such as a singleton.
	// It is sorted by kind and name.
	own    []clusteraccess.Declaration
	digest uint64
	view   membership.View
	// peers holds the members that have sent their component settings for comparison, sorted by
	// node.
	peers []comparedPeer
	// open holds the configuration differences between nodes that the last call of evaluate found.
	open []difference
	// dirty is set if the view or any declaration has changed since the last comparison.
	dirty bool
	// cursor is the index, in the view's members, of the member that was last chosen round-robin to
	// compare its settings with this node's.
	cursor int
}

// comparedPeer is a node that has sent its declarations.
type comparedPeer struct {
	node   membership.Node
	digest uint64 // hash of the peer's component settings, or 0 if unknown
	// knows is the hash of this node's component settings, as the peer last received them. If it is
	// outdated, this node sends the settings again.
	knows        uint64
	declarations []clusteraccess.Declaration
}

// difference is a configuration problem found by comparing nodes: a setting with different values,
// or a component that is missing on some or all nodes.
type difference struct {
	// about identifies the configuration difference from one comparison to the next. It names the
	// component and the aspect in which the nodes differ.
	about string
	text  string
	// wrong is true if this node is in the minority on a setting that must match, which makes the
	// node unready.
	wrong bool
	// absent is true if a component doesn't run where it should. The doctor reports this problem,
	// but the node stays ready.
	absent bool
	// after is how long this configuration difference between nodes must persist before it is
	// logged.
	after time.Duration
	since time.Time
	// told is true if this configuration difference between nodes has been logged with its current
	// description.
	told bool
}

func newComparison(self membership.Node) *comparison {
	return &comparison{self: self, digest: digestOf(nil)}
}

// declare adds a declaration of this node, or replaces the earlier one with the same kind
// and name.
func (a *comparison) declare(d clusteraccess.Declaration) error {
	i, ok := slices.BinarySearchFunc(a.own, d, compareDeclarations)
	switch {
	case ok:
		a.own[i] = d
	case len(a.own) >= maxDeclarations:
		return fmt.Errorf("%s is compared with no other node: %d declarations are allowed", titleOf(d), maxDeclarations)
	default:
		a.own = slices.Insert(a.own, i, d)
	}
	a.digest, a.dirty = digestOf(a.own), true
	return nil
}

// setView stores the current view, and discards the declarations of nodes that are no longer
// members.
func (a *comparison) setView(v membership.View) {
	a.view, a.dirty = v, true
	a.peers = slices.DeleteFunc(a.peers, func(p comparedPeer) bool { _, ok := v.Member(p.node); return !ok })
}

// due returns the nodes in neighbours to which this node must send its component settings (see
// [clusteraccess.Declaration]), because they haven't confirmed the current version yet.
func (a *comparison) due(neighbours []membership.Node) (tell []membership.Node) {
	for _, n := range neighbours {
		if p := a.peer(n); (p == nil || p.knows != a.digest) && len(tell) < maxPeers {
			tell = append(tell, n)
		}
	}
	return tell
}

// withNext returns neighbours plus one further member, chosen round-robin. A node monitors only
// nine neighbours by default, so the rotation is needed for every member to learn of every
// difference.
func (a *comparison) withNext(neighbours []membership.Node) []membership.Node {
	members := a.view.Members()
	if len(members) == 0 {
		return neighbours
	}
	a.cursor = (a.cursor + 1) % len(members)
	next := members[a.cursor].Node
	if next == a.self || slices.Contains(neighbours, next) {
		return neighbours
	}
	return append(slices.Clone(neighbours), next)
}

func (a *comparison) peer(n membership.Node) *comparedPeer {
	i, ok := slices.BinarySearchFunc(a.peers, n, func(p comparedPeer, n membership.Node) int { return p.node.Compare(n) })
	if !ok {
		return nil
	}
	return &a.peers[i]
}

// heard stores the declarations that another node has sent in m, and reports whether this node
// should reply with its own.
func (a *comparison) heard(m profile) bool {
	if _, member := a.view.Member(m.From); !member || m.From == a.self {
		return false
	}
	p := a.peer(m.From)
	if p == nil {
		if len(a.peers) >= maxPeers {
			return false
		}
		a.peers = append(a.peers, comparedPeer{node: m.From})
		slices.SortFunc(a.peers, func(x, y comparedPeer) int { return x.node.Compare(y.node) })
		p = a.peer(m.From)
	}
	news := p.digest != m.Digest
	p.digest, p.knows, p.declarations = m.Digest, m.Known, m.Declarations
	a.dirty = a.dirty || news
	return news || p.knows != a.digest
}

// profile returns the message that carries this node's declarations to the given node.
func (a *comparison) profile(to membership.Node) profile {
	m := profile{From: a.self, Digest: a.digest, Declarations: slices.Clone(a.own)}
	if p := a.peer(to); p != nil {
		m.Known = p.digest
	}
	return m
}

// evaluate updates the list of differences. It returns in differs those that have lasted long
// enough and haven't been reported yet, and in agrees those that were reported and have since been
// resolved.
func (a *comparison) evaluate(now time.Time) (differs, agrees []difference) {
	found := slices.Clone(a.open)
	if a.dirty {
		found, a.dirty = a.compare(), false
	}
	for i := range found {
		d := &found[i]
		d.since = now
		if at := slices.IndexFunc(a.open, func(o difference) bool { return o.about == d.about }); at >= 0 {
			o := a.open[at]
			d.since, d.told = o.since, o.told && o.text == d.text && o.absent == d.absent
		}
		if !d.told && !now.Before(d.since.Add(d.after)) {
			d.told = true
			differs = append(differs, *d)
		}
	}
	for _, o := range a.open {
		if o.told && !slices.ContainsFunc(found, func(d difference) bool { return d.about == o.about }) {
			agrees = append(agrees, o)
		}
	}
	a.open = found
	return differs, agrees
}

// faults describes the settings that differ from those on other nodes and make this node unready.
// It only includes differences that have lasted long enough to be logged.
func (a *comparison) faults() (texts []string) {
	for _, d := range a.open {
		if d.told && d.wrong {
			texts = append(texts, d.text)
		}
	}
	return texts
}

func (a *comparison) compare() (found []difference) {
	self := a.view.SelfMember()
	if !isUpOrWeaklyUp(self) {
		return nil
	}
	for _, d := range a.own {
		found = append(found, a.checkHosts(d)...)
		found = append(found, a.checkSettings(d, d.Must, true)...)
		found = append(found, a.checkSettings(d, d.Should, false)...)
		if d.Everywhere {
			found = append(found, a.missingElsewhere(d)...)
		}
	}
	return append(found, a.missingHere(self)...)
}

func isUpOrWeaklyUp(m membership.Member) bool {
	return m.Status.IsUp() || m.Status == membership.WeaklyUp
}

// checkHosts returns a difference if no member can run the component d, because none has its role
// or because all members with the role are proxies.
func (a *comparison) checkHosts(d clusteraccess.Declaration) []difference {
	hosts, proxies := 0, 0
	for _, m := range a.view.Members() {
		if !isUpOrWeaklyUp(m) || !m.HasRole(d.Role) {
			continue
		}
		hosts++
		if theirs, known := a.declaredBy(m.Node, d); known && theirs.Proxy {
			proxies++
		}
	}
	switch {
	case hosts == 0:
		nobody := "nobody runs it"
		if d.Kind == kindDowning {
			nobody = "no member counts in a downing decision, so a partition stops all nodes"
		}
		return []difference{{about: titleOf(d) + " hosts", after: vacantFor, text: fmt.Sprintf(
			"%s is for members with the role %q, which no member has: %s; correct the role, or start nodes with it", titleOf(d), d.Role, nobody)}}
	case hosts == proxies:
		return []difference{{about: titleOf(d) + " hosts", absent: true, after: vacantFor, text: fmt.Sprintf(
			"%s only sends, on all members that could run it: nobody runs it; start it on some of them without ProxyOnly", titleOf(d))}}
	}
	return nil
}

// declaredBy returns node n's declaration with the same kind and name as d, or false if none is
// known.
func (a *comparison) declaredBy(n membership.Node, d clusteraccess.Declaration) (clusteraccess.Declaration, bool) {
	if n == a.self {
		return find(a.own, d)
	}
	if p := a.peer(n); p != nil && p.digest != 0 {
		return find(p.declarations, d)
	}
	return clusteraccess.Declaration{}, false
}

// checkSettings returns a difference for each of the given settings of d that has another value on
// some peer. If must is true, being in the minority makes this node unready.
func (a *comparison) checkSettings(d clusteraccess.Declaration, settings []membership.Setting, must bool) (found []difference) {
	for _, s := range settings {
		votes := map[string][]membership.Node{s.Value: {a.self}}
		var odd []string
		here := s.Value // this node's value, in the form shown in the log message
		for _, p := range a.peers {
			other, ok := find(p.declarations, d)
			if !ok {
				continue
			}
			mine, theirs, ok := compared(d, other, s.Key)
			switch {
			case !ok:
			case setting.Same(s.Key, mine, theirs):
				votes[s.Value] = append(votes[s.Value], p.node)
			default:
				votes[theirs] = append(votes[theirs], p.node)
				here = mine
				odd = append(odd, fmt.Sprintf("%s on %s", setting.Show(theirs), p.node.Addr))
			}
		}
		if len(odd) > 0 {
			found = append(found, difference{about: titleOf(d) + " " + s.Key, wrong: must && !a.hasMajority(s.Value, votes), after: differsFor, text: fmt.Sprintf(
				"%s has different settings: %s is %s on this node (%s), and %s; give all nodes the same, and restart those that differ",
				titleOf(d), s.Key, setting.Show(here), a.self.Addr, some(odd))})
		}
	}
	return found
}

// hasMajority reports whether value is the most common value of a setting. votes maps each value to
// the nodes that use it. In a tie, the value of the oldest node wins.
func (a *comparison) hasMajority(value string, votes map[string][]membership.Node) bool {
	rank := func(nodes []membership.Node) (oldest membership.Member) {
		for i, n := range nodes {
			if m, _ := a.view.Member(n); i == 0 || m.Older(oldest) {
				oldest = m
			}
		}
		return oldest
	}
	mine := votes[value]
	for other, nodes := range votes { //det:ok only whether any of them is better is asked
		if other == value {
			continue
		}
		if c := cmp.Compare(len(nodes), len(mine)); c > 0 || c == 0 && rank(nodes).Older(rank(mine)) {
			return false
		}
	}
	return true
}

// missingElsewhere returns a difference if any peers have the role of the component d but haven't
// started it.
func (a *comparison) missingElsewhere(d clusteraccess.Declaration) []difference {
	var without []string
	for _, p := range a.peers {
		m, _ := a.view.Member(p.node)
		if _, ok := find(p.declarations, d); !ok && p.digest != 0 && isUpOrWeaklyUp(m) && m.HasRole(d.Role) {
			without = append(without, p.node.Addr)
		}
	}
	if len(without) == 0 {
		return nil
	}
	return []difference{{about: titleOf(d) + " elsewhere", after: differsFor, text: fmt.Sprintf("%s was started on this node (%s) and not on %s: start it under this name on all members%s",
		titleOf(d), a.self.Addr, some(without), withRole(d.Role))}}
}

// missingHere returns a difference for each component that peers have started, and that this node
// should have started too but hasn't.
func (a *comparison) missingHere(self membership.Member) (found []difference) {
	var missing []clusteraccess.Declaration
	for _, p := range a.peers {
		for _, d := range p.declarations {
			_, here := find(a.own, d)
			if _, seen := find(missing, d); d.Everywhere && !here && !seen && self.HasRole(d.Role) {
				missing = append(missing, d)
				slices.SortFunc(missing, compareDeclarations)
			}
		}
	}
	for _, d := range missing {
		var with []string
		var oldest membership.Member
		lacking, sameVersion := 1, true
		for _, p := range a.peers {
			m, _ := a.view.Member(p.node)
			sameVersion = sameVersion && m.AppVersion == self.AppVersion
			if _, ok := find(p.declarations, d); ok {
				if len(with) == 0 || m.Older(oldest) {
					oldest = m
				}
				with = append(with, p.node.Addr)
			} else if isUpOrWeaklyUp(m) && m.HasRole(d.Role) {
				lacking++
			}
		}
		most := len(with) > lacking || len(with) == lacking && oldest.Older(self)
		found = append(found, difference{about: titleOf(d) + " here", absent: sameVersion && most, after: differsFor, text: fmt.Sprintf(
			"%s was started on %s and not on this node (%s): start it under this name on all members%s",
			titleOf(d), some(with), a.self.Addr, withRole(d.Role))})
	}
	return found
}

func withRole(role string) string {
	if role == "" {
		return ""
	}
	return fmt.Sprintf(" with the role %q", role)
}

// some joins the first maxNamed strings with commas, and appends the number of omitted strings.
func some(all []string) string {
	if len(all) > maxNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(all[:maxNamed], ", "), len(all)-maxNamed)
	}
	return strings.Join(all, ", ")
}
