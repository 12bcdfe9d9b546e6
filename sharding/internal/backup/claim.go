package backup

import (
	"cmp"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

func (n *Node) start(e Start) {
	o := &owner{Grant: e.Grant, dirty: map[string]Change{}, lingering: map[actor.Epoch]*lingerGroup{}, waiting: []membership.Node{n.self}}
	for _, epoch := range e.Lingering {
		o.lingering[epoch] = &lingerGroup{}
	}
	for _, p := range n.peers {
		if !p.isGone() && (p.support == With || p.support == Absent) {
			o.waiting = append(o.waiting, p.Node)
		}
	}
	n.owners[o.Grant], n.ownerOrder = o, append(n.ownerOrder, o)
	n.askWaiting(o)
}

// endClaim chooses the states from which the shard continues, and begins its first term.
func (n *Node) endClaim(o *owner) {
	// If a host was downed after its answer, the former owner may have continued without it.
	o.answers = slices.DeleteFunc(o.answers, func(a received) bool { return n.isDowned(a.from) })
	var known Term
	for _, a := range o.answers {
		if known.compare(a.Other) < 0 {
			known = a.Other
		}
		if a.Full && len(a.Hosts) == 0 {
			o.unwitnessed = append(o.unwitnessed, a.from)
		}
	}
	var best Message
	for _, a := range o.answers {
		isNewer := cmp.Or(a.CopyOf.compare(best.CopyOf), cmp.Compare(a.Seq, best.Seq)) > 0
		if a.Full && isNewer && a.CopyOf.compare(known) >= 0 && o.isWitnessed(a) && n.rulesOut(a.Strangers) {
			best = a.Message
		}
	}
	if n.isMixed() {
		best = Message{}
	} else if !best.Full && known != (Term{}) {
		n.do(Effect{Action: Lost, Grant: o.Grant})
	}
	o.answers, o.source, o.sourceSeq = nil, best.CopyOf, best.Seq
	n.setStates(o, tableOf(best.Changes))
	n.do(Effect{Action: Restored, Grant: o.Grant})
	n.beginTerm(o, n.willing())
	early := o.early
	o.early = nil
	for _, m := range early {
		n.acceptLate(m.from, &m.Message)
	}
}

// isWitnessed reports whether the answers would reveal a term that outdates the copy in a.
func (o *owner) isWitnessed(a received) bool {
	return len(a.Hosts) == 0 || slices.ContainsFunc(o.answers, func(w received) bool { return slices.Contains(a.Hosts, w.from) })
}

// rulesOut reports whether this host knows that none of the strangers of another host has run a shard
// without backups. Its claim has just probed those that are strangers here too.
func (n *Node) rulesOut(strangers []membership.Node) bool {
	return !slices.ContainsFunc(strangers, func(node membership.Node) bool {
		p := n.peer(node)
		return node != n.self && (p == nil || p.isStranger() && p.isOnItsWayOut())
	})
}
