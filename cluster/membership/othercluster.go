package membership

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/gossip/memberdata"
)

// OtherCluster reports that this node has learned of another cluster with the same name. The two
// clusters never merge. Each runs its own instances of all singletons and entities, and the journal
// only accepts writes from the younger cluster. The event is published at most once per minute for
// each other cluster.
type OtherCluster struct {
	Name string
	// Node is a member of the other cluster that has the same name as this one.
	Node Node
	// Created is when the other cluster was formed, and Own when this one was, in Unix
	// nanoseconds. They are equal if both are parts of one cluster that have declared each
	// other dead.
	Created, Own int64
}

func (OtherCluster) event() {}

// String returns the event in words.
func (e OtherCluster) String() string {
	age := "younger"
	switch {
	case e.Own == e.Created:
		return fmt.Sprintf("there are two clusters named %q that were one: the two parts have declared each other dead, and %v belongs to the other; "+
			"they never merge, and singletons and entities run in both: stop all nodes of one of them, and start them when the other one can be reached", e.Name, e.Node)
	case e.Own < e.Created:
		age = "older"
	}
	return fmt.Sprintf("there are two clusters named %q: %v belongs to one that was formed %s, this node to the %s one, which was formed %s; "+
		"they never merge, and singletons and entities run in both: one of them stops itself; "+
		"if this message repeats, stop all nodes of one of them, and start them when the other one can be reached",
		e.Name, e.Node, memberdata.StampText(e.Created), age, memberdata.StampText(e.Own))
}
