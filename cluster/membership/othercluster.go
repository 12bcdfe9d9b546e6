package membership

import (
	"cmp"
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
	// ByAge says that the other cluster is the older one by its age, although its stamp is later.
	ByAge bool
}

func (MetOtherCluster) message() {}

// AppendWire appends the wire form.
func (m MetOtherCluster) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = m.Node.Append(appendHeader(b, m.From, m.To, m.Created))
	b = wire.AppendBool(wire.AppendUint64(b, uint64(m.Theirs)), m.Yield)
	if m.ByAge { // release 0.3 ignores the field
		b = wire.AppendBool(b, true)
	}
	return b, nil
}

// DecodeWire reads the wire form.
func (m *MetOtherCluster) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.From, m.To, m.Created = readHeader(r)
	m.Node, m.Theirs, m.Yield = readNode(r), int64(r.Uint64()), r.Bool()
	m.ByAge = r.Err() == nil && r.Len() > 0 && r.Bool()
	return r.Err()
}

const (
	otherClusterEvery = time.Minute // the minimum time between two reports about the same cluster
	otherClustersMax  = 8
	// rivalFor is how long an older cluster must stay in contact before an established cluster gives way. A
	// node that has woken from a pause speaks for a cluster that may have ended; downing stops it sooner.
	rivalFor = 30 * time.Second
	// rivalGapMax is the silence after which contact with a cluster counts as new.
	rivalGapMax = 2 * otherClusterEvery
	// splitAfter is how long a removed node may take to notice its removal.
	splitAfter = time.Minute
)

// Always is the value of YieldFor for a cluster that gives way at once, whatever its age.
const Always = time.Duration(1<<63 - 1)

// otherCluster is a known cluster with the same name as this one.
type otherCluster struct {
	created int64
	told    time.Time
	since   time.Time // of the first contact
	latest  time.Time // contact
}

// contact handles a node that belongs to another cluster with the same name. The two
// clusters never merge, and each has its own singletons and entities, so every member must
// hear of it.
func (c *Core) contact(other Node, created int64, age time.Duration) {
	if created == c.state.Created {
		return
	}
	news := c.learnOtherCluster(other, created)
	if !c.state.has(other) { // a node admitted both here and there doesn't speak for the other cluster
		c.invite(other) // this tells the other cluster too
		if c.gives(created, age) {
			c.tellOtherCluster(c.others(), other, created, true)
			c.yield(other, created)
			return
		}
	}
	if news {
		c.spreadOtherCluster(other, created)
	}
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
	if m.Yield && (m.Theirs < c.state.Created || m.ByAge) {
		c.yield(m.Node, m.Theirs)
	}
}

// learnOtherCluster reports another cluster to the owner, at most once every
// otherClusterEvery. It returns whether it did.
func (c *Core) learnOtherCluster(other Node, created int64) bool {
	known := otherCluster{created: created, since: c.now}
	if i := c.otherClusterAt(created); i >= 0 {
		if c.now.Sub(c.otherClusters[i].latest) > rivalGapMax {
			c.otherClusters[i].since = c.now
		}
		c.otherClusters[i].latest = c.now
		if known = c.otherClusters[i]; c.now.Before(known.told.Add(otherClusterEvery)) {
			return false
		}
		c.otherClusters = slices.Delete(c.otherClusters, i, i+1)
	} else if len(c.otherClusters) >= otherClustersMax {
		c.otherClusters = slices.Delete(c.otherClusters, 0, 1)
	}
	known.told, known.latest = c.now, c.now
	c.otherClusters = append(c.otherClusters, known)
	c.out = append(c.out, Changed{c.shown, []Event{OtherCluster{
		Name: c.cfg.Cluster, Node: other, Created: created, Own: c.state.Created,
	}}})
	return true
}

func (c *Core) otherClusterAt(created int64) int {
	return slices.IndexFunc(c.otherClusters, func(o otherCluster) bool { return o.created == created })
}

// gives reports whether this cluster must give way to the known cluster with a creation stamp and an age.
func (c *Core) gives(created int64, age time.Duration) bool {
	if c.cfg.YieldFor < 0 || !c.isYounger(created, age) {
		return false
	}
	own := cmp.Or(c.age(), time.Duration(c.now.UnixNano()-c.state.Created))
	return own < c.cfg.YieldFor || c.now.Sub(c.otherClusters[c.otherClusterAt(created)].since) >= rivalFor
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
		c.send(n, MetOtherCluster{c.me.Node, n, c.state.Created, other, created, yield, yield && created > c.state.Created})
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
		"they never merge, and what may exist only once exists in both: the younger one stops itself; "+
		"if this message repeats, stop all nodes of one of them, and start them when the other one can be reached",
		e.Name, e.Node, stampText(e.Created), age, stampText(e.Own))
}
