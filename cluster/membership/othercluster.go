package membership

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// MetOtherCluster tells a member that the sender has heard of another cluster with the
// same name.
type MetOtherCluster struct {
	From, To Node
	Created  int64
	// Node belongs to the other cluster, and Theirs is the creation stamp of that cluster.
	Node   Node
	Theirs int64
	// Yield says that the receiver's cluster is the younger one and must shut down.
	Yield bool
}

func (MetOtherCluster) message() {}

// AppendWire appends the wire form.
func (m MetOtherCluster) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = m.Node.Append(appendHeader(b, m.From, m.To, m.Created))
	return wire.AppendBool(wire.AppendUint64(b, uint64(m.Theirs)), m.Yield), nil
}

// DecodeWire reads the wire form.
func (m *MetOtherCluster) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.From, m.To, m.Created = readHeader(r)
	m.Node, m.Theirs, m.Yield = readNode(r), int64(r.Uint64()), r.Bool()
	return r.Err()
}

const (
	otherClusterEvery = time.Minute // the minimum time between two reports about the same cluster
	otherClustersMax  = 8
	// splitAfter is how long a removed node may take to notice its removal.
	splitAfter = time.Minute
)

// Always is the value of YieldFor for a cluster that gives way whatever its age.
const Always = time.Duration(1<<63 - 1)

// otherCluster is a known cluster with the same name as this one.
type otherCluster struct {
	created int64
	told    time.Time
}

// contact handles a node that belongs to another cluster with the same name. The two
// clusters never merge, and each has its own singletons and entities, so every member must
// hear of it.
func (c *Core) contact(other Node, created int64) {
	if created == c.state.Created || !c.learnOtherCluster(other, created) {
		return
	}
	if !c.state.has(other) { // a node admitted both here and there doesn't speak for the other cluster
		c.invite(other) // this tells the other cluster too
		if c.gives(created) {
			c.tellOtherCluster(c.others(), other, created, true)
			c.yield(other, created)
			return
		}
	}
	c.spreadOtherCluster(other, created)
}

// split handles contact with a node that was removed here long ago. It shows that the two
// sides of a partition have declared each other dead and carried on.
func (c *Core) split(other Node) {
	at := slices.IndexFunc(c.state.tombs, func(t Tombstone) bool { return t.Node == other })
	if at >= 0 && c.now.Sub(time.Unix(0, c.state.tombs[at].At)) > splitAfter && c.learnOtherCluster(other, c.state.Created) {
		c.spreadOtherCluster(other, c.state.Created)
	}
}

// spreadOtherCluster tells all members about another cluster, through the leader.
func (c *Core) spreadOtherCluster(other Node, created int64) {
	if leader, ok := c.View().Leader(); ok && leader.Node != c.me.Node {
		c.tellOtherCluster([]Node{leader.Node}, other, created, false) // the leader tells the others
		return
	}
	c.tellOtherCluster(c.others(), other, created, false)
}

// receiveMetOtherCluster handles a member's report about another cluster.
func (c *Core) receiveMetOtherCluster(m MetOtherCluster) {
	if !c.isForUs(m.From, m.To, m.Created) || !c.state.has(m.From) {
		return
	}
	news := c.learnOtherCluster(m.Node, m.Theirs)
	if leader, ok := c.View().Leader(); news && ok && leader.Node == c.me.Node && !m.Yield {
		c.tellOtherCluster(slices.DeleteFunc(c.others(), func(n Node) bool { return n == m.From }), m.Node, m.Theirs, false)
	}
	if m.Yield && m.Theirs < c.state.Created {
		c.yield(m.Node, m.Theirs)
	}
}

// learnOtherCluster reports another cluster to the owner, at most once every
// otherClusterEvery. It returns whether it did.
func (c *Core) learnOtherCluster(other Node, created int64) bool {
	i := slices.IndexFunc(c.otherClusters, func(r otherCluster) bool { return r.created == created })
	switch {
	case i >= 0 && c.now.Before(c.otherClusters[i].told.Add(otherClusterEvery)):
		return false
	case i >= 0:
		c.otherClusters = slices.Delete(c.otherClusters, i, i+1)
	case len(c.otherClusters) >= otherClustersMax:
		c.otherClusters = slices.Delete(c.otherClusters, 0, 1)
	}
	c.otherClusters = append(c.otherClusters, otherCluster{created, c.now})
	c.out = append(c.out, Changed{c.shown, []Event{OtherCluster{
		Name: c.cfg.Cluster, Node: other, Created: created, Own: c.state.Created,
	}}})
	return true
}

// gives reports whether this cluster must give way to the one with the given creation
// stamp.
func (c *Core) gives(created int64) bool {
	if created > c.state.Created || c.cfg.YieldFor < 0 {
		return false
	}
	return c.cfg.YieldFor == Always || c.now.UnixNano()-c.state.Created < int64(c.cfg.YieldFor)
}

func (c *Core) yield(other Node, created int64) {
	c.end(Superseded, fmt.Sprintf("%v belongs to a cluster named %q that was formed %s, this one was formed %s: after a restart, this node joins the older one",
		other, c.cfg.Cluster, stampText(created), stampText(c.state.Created)))
}

func (c *Core) others() []Node {
	var all []Node
	for _, m := range c.state.members {
		if m.Node != c.me.Node && m.Status != Down {
			all = append(all, m.Node)
		}
	}
	return all
}

func (c *Core) tellOtherCluster(to []Node, other Node, created int64, yield bool) {
	for _, n := range to {
		c.send(n, MetOtherCluster{c.me.Node, n, c.state.Created, other, created, yield})
	}
}

func stampText(created int64) string {
	return time.Unix(0, created).UTC().Format("2006-01-02 15:04:05.000 UTC")
}

// OtherCluster says that this node has heard of another cluster with the same name. The
// two never merge: each has its own singletons and hosts all entities, and the journal
// only accepts writes from the younger one. There is at most one such event per minute for
// each cluster.
type OtherCluster struct {
	Name string
	// Node belongs to the other cluster.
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
			"they never merge, and what may exist only once exists in both: stop all nodes of one of them, and start them when the other one can be reached", e.Name, e.Node)
	case e.Own < e.Created:
		age = "older"
	}
	return fmt.Sprintf("there are two clusters named %q: %v belongs to one that was formed %s, this node to the %s one, which was formed %s; "+
		"they never merge, and what may exist only once exists in both: stop all nodes of one of them, and start them when the other one can be reached",
		e.Name, e.Node, stampText(e.Created), age, stampText(e.Own))
}
