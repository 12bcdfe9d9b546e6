package gossip

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// MetOtherCluster tells a member that the sender has heard of another cluster with the
// same name.
type MetOtherCluster struct {
	From, To membership.Node
	Created  int64
	// Node belongs to the other cluster, and Theirs is the creation stamp of that cluster.
	Node   membership.Node
	Theirs int64
	// Yield is true if the receiver's cluster must shut down in favour of the other cluster.
	Yield bool
	// ByAge is true if the receiver's cluster must shut down even though the other cluster has the
	// later creation stamp. Without ByAge, the receiver ignores Yield in that case.
	ByAge bool
	// Why is the human-readable reason why the cluster must shut down. It is set only with Yield.
	Why string
}

func (MetOtherCluster) message() {}

// AppendWire appends the wire form.
func (m MetOtherCluster) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = m.Node.Append(appendHeader(b, m.From, m.To, m.Created))
	b = wire.AppendBool(wire.AppendUint64(b, uint64(m.Theirs)), m.Yield)
	if m.ByAge || m.Why != "" {
		b = wire.AppendBool(b, m.ByAge)
	}
	if m.Why != "" {
		b = wire.AppendString(b, m.Why)
	}
	return b, nil
}

// DecodeWire reads the wire form.
func (m *MetOtherCluster) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.From, m.To, m.Created = readHeader(r)
	m.Node, m.Theirs, m.Yield = readNode(r), int64(r.Uint64()), r.Bool()
	m.ByAge = r.Err() == nil && r.Len() > 0 && r.Bool()
	m.Why = ""
	if r.Err() == nil && r.Len() > 0 {
		m.Why = r.String()
	}
	return r.Err()
}

const (
	otherClusterEvery = time.Minute // the minimum time between two reports about the same cluster
	maxOtherClusters  = 8
	// maxContacts limits the members of another cluster that are asked whether they would admit
	// this node.
	maxContacts = 8
	// maxRivalGap is the longest gap in the contact with another cluster of the same name that
	// still counts as continuous contact. A longer gap restarts the delay (rivalFor) before this
	// cluster shuts down in favour of the other.
	maxRivalGap = 2 * otherClusterEvery
	// splitAfter is how long a removed node may take to notice its removal. If it is still running
	// after that time, the cluster is assumed to have split in two.
	splitAfter = time.Minute
)

// otherCluster is a known cluster with the same name as this one.
type otherCluster struct {
	created int64
	// told is when the last [membership.OtherCluster] event about the other cluster was emitted.
	told   time.Time
	latest time.Time // time of the latest contact with the other cluster
	// losing is the time since which every comparison of the two clusters has found that this
	// cluster should shut down. It is zero if the last comparison didn't.
	losing time.Time
	// refusedUntil is the time until which the other cluster is assumed to refuse this cluster's
	// nodes.
	refusedUntil time.Time
	contacts     []membership.Node // the other cluster's members that have sent an Invite, newest last
}

func (o *otherCluster) heardFrom(n membership.Node) {
	o.contacts = append(slices.DeleteFunc(o.contacts, func(old membership.Node) bool { return old.Addr == n.Addr }), n)
	o.contacts = o.contacts[max(len(o.contacts)-maxContacts, 0):]
}

// contact handles a message from a node of another cluster with the same name. other is that node,
// and created is its cluster's creation stamp. The two clusters never merge, and each runs its own
// singletons and entities, so all members are informed.
func (c *Core) contact(other membership.Node, created int64) {
	if created == c.state.Created {
		return
	}
	news := c.learnOtherCluster(other, created)
	// The other cluster replies with its own Invite, whose age, size and stamp determine which
	// cluster shuts down. Invite the node even if this cluster has admitted it: it may have missed
	// its Welcome, and be the only member of the other cluster.
	c.invite(other)
	if news {
		c.spreadOtherCluster(other, created)
	}
}

// split handles contact with a running node, other, that this cluster has removed. If the removal
// was more than splitAfter ago, split reports a second cluster: the two sides of a partition have
// downed each other, and both have kept running.
func (c *Core) split(other membership.Node) {
	at := slices.IndexFunc(c.state.tombs, func(t Tombstone) bool { return t.Node == other })
	if at >= 0 && c.now.Sub(time.Unix(0, c.state.tombs[at].At)) > splitAfter && c.learnOtherCluster(other, c.state.Created) {
		c.spreadOtherCluster(other, c.state.Created)
	}
}

// spreadOtherCluster tells all members about another cluster, through the leader.
func (c *Core) spreadOtherCluster(other membership.Node, created int64) {
	if leader, ok := c.current().Leader(); ok && leader.Node != c.me.Node {
		c.tellOtherCluster([]membership.Node{leader.Node}, other, created) // the leader tells the others
		return
	}
	c.tellOtherCluster(c.others(), other, created)
}

// receiveMetOtherCluster handles a member's report that another cluster has the same name. It
// records that cluster, and the leader passes the news on to the other members. If the report
// requires this cluster to shut down in favour of the other, this node shuts down as [membership.Superseded].
func (c *Core) receiveMetOtherCluster(m MetOtherCluster) {
	if !c.isForUs(m.From, m.To, m.Created) || !c.state.has(m.From) {
		return
	}
	// A sender that names itself has only found the other cluster's stamp in its journal. That
	// cluster may no longer exist, so don't report it.
	if m.Node != m.From {
		news := c.learnOtherCluster(m.Node, m.Theirs)
		if leader, ok := c.current().Leader(); news && ok && leader.Node == c.me.Node && !m.Yield {
			c.tellOtherCluster(slices.DeleteFunc(c.others(), func(n membership.Node) bool { return n == m.From }), m.Node, m.Theirs)
		}
	}
	if m.Yield && (m.Theirs < c.state.Created || m.ByAge) {
		c.end(membership.Superseded, m.Why)
	}
}

// learnOtherCluster records contact with the node other, whose cluster has the stamp created. It
// emits an [membership.OtherCluster] event at most once per otherClusterEvery for that cluster, and reports
// whether it has emitted one.
func (c *Core) learnOtherCluster(other membership.Node, created int64) bool {
	known := otherCluster{created: created}
	if i := c.otherClusterAt(created); i >= 0 {
		if c.now.Sub(c.otherClusters[i].latest) > maxRivalGap {
			c.otherClusters[i].losing = time.Time{}
		}
		c.otherClusters[i].latest = c.now
		known = c.otherClusters[i]
		if c.now.Before(known.told.Add(otherClusterEvery)) {
			return false
		}
		c.otherClusters = slices.Delete(c.otherClusters, i, i+1)
	} else if len(c.otherClusters) >= maxOtherClusters {
		c.otherClusters = slices.Delete(c.otherClusters, 0, 1)
	}
	known.told, known.latest = c.now, c.now
	c.otherClusters = append(c.otherClusters, known)
	c.out = append(c.out, Changed{c.shown.View, []membership.Event{membership.OtherCluster{
		Name: c.cfg.Cluster, Node: other, Created: created, Own: c.state.Created,
	}}})
	return true
}

func (c *Core) otherClusterAt(created int64) int {
	return slices.IndexFunc(c.otherClusters, func(o otherCluster) bool { return o.created == created })
}

func (c *Core) others() []membership.Node {
	var all []membership.Node
	for _, m := range c.state.members {
		if m.Node != c.me.Node && m.Status != membership.Down {
			all = append(all, m.Node)
		}
	}
	return all
}

func (c *Core) tellOtherCluster(to []membership.Node, other membership.Node, created int64) {
	for _, n := range to {
		c.send(n, MetOtherCluster{From: c.me.Node, To: n, Created: c.state.Created, Node: other, Theirs: created})
	}
}
