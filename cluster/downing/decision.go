package downing

import (
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Verdict is the kind of a decision.
type Verdict uint8

// The verdicts.
const (
	// Nothing: no member has to go down.
	Nothing Verdict = iota
	// DownOthers: the deciding node's side survives, and all others are downed.
	DownOthers
	// DownOwn: another side survives, and the deciding node is among the downed.
	DownOwn
	// DownAll: no member survives, possibly because it can't be determined who should.
	DownAll
	// AskLease: the deciding node's side survives if it gets the cluster's lease, and goes
	// down otherwise.
	AskLease
	// FreeLease: the cluster's lease is no longer needed.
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

// Decision says which members to declare dead. The zero Decision names none. A node that carries
// one out publishes it in its system, for actor.Subscribe.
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

func (g *graph) survive(set []bool, why string) Decision {
	d := Decision{Verdict: DownOwn, Why: why}
	for i, m := range g.members {
		if m.Node == g.self && set[i] {
			d.Verdict = DownOthers
		}
		if !set[i] {
			d.Down = append(d.Down, m.Node)
		}
	}
	return d
}

func (g *graph) downAll(why string) Decision {
	d := g.survive(make([]bool, len(g.members)), why)
	d.Verdict = DownAll
	return d
}
