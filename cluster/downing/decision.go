package downing

import (
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/linkgraph"
)

// Verdict is the kind of a downing [Decision].
type Verdict uint8

// The kinds of downing decision.
const (
	// Nothing means that no member has to be downed.
	Nothing Verdict = iota
	// DownOthers means that the deciding node's side survives, and all other members are downed.
	DownOthers
	// DownOwn means that another side survives, and the deciding node is among the downed members.
	DownOwn
	// DownAll means that all members are downed, for example because no side can safely be chosen.
	DownAll
	// AskLease means that the deciding node must request the cluster's lease. Its side survives if
	// the lease is granted, and is downed otherwise.
	AskLease
	// FreeLease means that the node should release the cluster's lease, which it no longer needs.
	FreeLease
)

// String returns the verdict in words.
func (v Verdict) String() string {
	switch v {
	case Nothing:
		return "nothing"
	case DownOthers:
		return "down the others"
	case DownOwn:
		return "down the own side"
	case DownAll:
		return "down all"
	case AskLease:
		return "down the others if the lease is granted"
	case FreeLease:
		return "give the lease back"
	}
	return fmt.Sprintf("verdict %d", uint8(v))
}

// Decision specifies which members to declare dead. The zero Decision downs nobody. A node that
// carries out a decision also publishes it in its actor system, where actors can receive it with
// actor.Subscribe.
type Decision struct {
	Verdict Verdict
	// Down are the members to declare dead, ordered by node. None of them is already Down
	// or Exiting.
	Down []membership.Node
	// Otherwise are the members to declare dead if the lease isn't granted. It is only set
	// with AskLease.
	Otherwise []membership.Node
	// Why explains the decision in a few words, for logs.
	Why string
}

// String returns the decision as one line for logs.
func (d Decision) String() string {
	var names []string
	for _, n := range d.Down {
		names = append(names, n.Addr)
	}
	return fmt.Sprintf("%v [%s]: %s", d.Verdict, strings.Join(names, " "), d.Why)
}

// survive returns the decision that keeps each member i for which set[i] is true, and downs the
// rest.
func survive(g *linkgraph.Graph, set []bool, why string) Decision {
	d := Decision{Verdict: DownOwn, Why: why}
	for i, m := range g.Members {
		if m.Node == g.Self && set[i] {
			d.Verdict = DownOthers
		}
		if !set[i] {
			d.Down = append(d.Down, m.Node)
		}
	}
	return d
}

func downAll(g *linkgraph.Graph, why string) Decision {
	d := survive(g, make([]bool, len(g.Members)), why)
	d.Verdict = DownAll
	return d
}
