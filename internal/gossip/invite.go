package gossip

import (
	"math"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// Invite announces the sender's cluster to a non-member. A receiver that is still looking for a
// cluster tries to join it. A receiver in another cluster of the same name learns that there are
// two.
type Invite struct {
	From, To membership.Node
	Cluster  string
	Created  int64
	// Age is the time since the cluster was formed; 0 if the sender doesn't know it.
	Age time.Duration
	// Size is the number of active, reachable members in the sender's cluster. It is at least 1.
	Size int
	// Stamp is the creation stamp of the newest cluster that the sender's journal has seen; 0
	// without a journal.
	Stamp int64
}

func (Invite) message() {}

// AppendWire appends the wire form.
func (m Invite) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendString(appendHeader(b, m.From, m.To, m.Created), m.Cluster)
	b = wire.AppendUvarint(wire.AppendUvarint(b, uint64(max(m.Age, 0))), uint64(m.Size))
	return wire.AppendUint64(b, uint64(m.Stamp)), nil
}

// DecodeWire reads the wire form.
func (m *Invite) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.From, m.To, m.Created = readHeader(r)
	m.Cluster, m.Age = readName(r), readAge(r)
	m.Size, m.Stamp = int(min(r.Uvarint(), math.MaxInt32/2)), int64(r.Uint64())
	return r.Err()
}

const (
	inviteEvery = 5 * time.Second // the minimum time between two invitations to the same incarnation
	maxInvited  = 128
	// firstSeedProbeEvery is the average interval at which the cluster as a whole probes the first
	// seed's address while that seed isn't a member. It is much shorter than ListenFor, because a
	// restarted first seed must learn of the cluster before it forms another.
	firstSeedProbeEvery = 50 * time.Millisecond
	// otherSeedProbeEvery is the average interval at which the cluster probes a missing seed other
	// than the first. Those seeds never form a cluster, so finding them is less urgent.
	otherSeedProbeEvery = time.Second
	// lostFor is how long a seed that is still a member is probed after a connection to it was lost
	// or refused. The seed may be restarting.
	lostFor = 2 * time.Second
	// recheckAfter is the delay before the address of a seed other than the first is probed again,
	// after a probe has found a removed node that is still running.
	recheckAfter = 10 * time.Second
)

// invitedNode records when a node was last sent an [Invite], in order to limit the rate of
// invitations.
type invitedNode struct {
	node membership.Node
	at   time.Time
}

// watched is the probing state for one seed address. Members probe seeds that are missing from the
// cluster, and invite the nodes that they find.
type watched struct {
	addr string
	due  time.Time       // when to probe the seed's address next
	met  membership.Node // non-member that was found at the seed's address, or zero
	// disconnected is the former value of met, after the connection to that node has broken. The node
	// may still be running, and reaching a known node again isn't reported as [Met].
	disconnected membership.Node
	// lost is set when the connection to the seed node breaks. Until this time the seed is probed
	// even if it is still a reachable member, because it may be restarting.
	lost time.Time
}

// watchSeeds initializes the list of seed addresses that this member probes whenever they are
// missing from the cluster.
func (c *Core) watchSeeds() {
	c.watch = nil
	for _, addr := range c.cfg.Seeds {
		if addr != c.me.Addr {
			c.watch = append(c.watch, watched{addr: addr})
		}
	}
}

// representsCluster reports whether this node may invite non-members on behalf of its cluster. It
// must be a member that is neither Down nor Exiting, and the cluster must not be shutting down.
func (c *Core) representsCluster() bool {
	if !c.joined() || c.ended || c.state.Closing {
		return false
	}
	self := c.current().SelfMember().Status
	return self != membership.Down && self != membership.Exiting
}

// met handles a new connection to n. If n isn't a member but has the address of a seed or of a
// member, it is invited to join, because it may be about to form another cluster.
func (c *Core) met(n membership.Node) {
	if !c.representsCluster() {
		c.recordSeedAnswer(n.Addr, "is connected but hasn't answered yet")
		return
	}
	w := c.watchedAt(n.Addr)
	if _, ok := c.state.At(n.Addr); !ok && w == nil {
		return
	}
	if w != nil {
		w.lost, w.disconnected = time.Time{}, membership.Node{}
	}
	switch {
	case c.state.Buried(n):
		c.rejectRemoved(n)
	case !c.state.has(n):
		if w != nil {
			w.met, w.due = n, c.now.Add(inviteEvery)
		}
		c.invite(n)
	}
}

// discovered handles a node n that looks for a cluster, or may belong to another cluster with the
// same name as this one. If this node may invite others, it invites n, unless n has been removed.
// That includes a member, which may have missed its Welcome.
func (c *Core) discovered(n membership.Node) {
	switch {
	case !c.representsCluster():
	case c.state.Buried(n):
		c.rejectRemoved(n)
	default:
		// Discovery sets the pace here. An earlier invitation may have arrived before n began to join.
		c.invited = slices.DeleteFunc(c.invited, func(i invitedNode) bool { return i.node == n })
		c.invite(n)
	}
}

// lost handles a lost connection to addr. If addr belongs to a seed, it is probed for a while,
// because the seed may be restarting.
func (c *Core) lost(addr string) {
	if w := c.watchedAt(addr); w != nil {
		if !w.met.IsZero() {
			w.disconnected, w.met, w.due = w.met, membership.Node{}, c.now
		}
		w.lost = c.now.Add(lostFor)
	}
}

func (c *Core) watchedAt(addr string) *watched {
	if i := slices.IndexFunc(c.watch, func(w watched) bool { return w.addr == addr }); i >= 0 {
		return &c.watch[i]
	}
	return nil
}

// rejectRemoved handles contact with a running node n that this cluster has removed, or that has
// removed this node. The two will never communicate again, so it postpones the next probe of n's
// address, and checks whether the cluster has split in two.
//
// The probes of the first seed continue at their normal rate. A removed node is usually about to be
// restarted, and the next process at that address forms a cluster unless it is invited in time.
func (c *Core) rejectRemoved(n membership.Node) {
	if w := c.watchedAt(n.Addr); w != nil && n.Addr != c.cfg.Seeds[0] {
		w.due = c.now.Add(recheckAfter)
	}
	c.split(n)
}

// invite tells a node about this cluster, at most once every inviteEvery.
func (c *Core) invite(n membership.Node) {
	if n.Addr == c.me.Addr || n.UID == 0 {
		return
	}
	i := slices.IndexFunc(c.invited, func(i invitedNode) bool { return i.node.Addr == n.Addr })
	switch {
	case i < 0 && len(c.invited) >= maxInvited:
		c.invited = append(c.invited[:0], c.invited[1:]...)
		c.invited = append(c.invited, invitedNode{n, c.now})
	case i < 0:
		c.invited = append(c.invited, invitedNode{n, c.now})
	case c.invited[i].node == n && c.now.Before(c.invited[i].at.Add(inviteEvery)):
		return
	default:
		c.invited[i] = invitedNode{n, c.now}
	}
	c.send(n, Invite{c.me.Node, n, c.cfg.Cluster, c.state.Created, c.age(), c.size(), c.journal.stamp})
}

func (c *Core) receiveInvite(m Invite) {
	switch {
	case m.To != c.me.Node || m.Cluster != c.cfg.Cluster:
	case c.joined():
		c.contact(m.From, m.Created)
		// A node that both clusters have admitted doesn't represent the other cluster.
		if m.Created != c.state.Created && !c.state.has(m.From) {
			c.judge(m)
		}
	default: // even before this node begins to join, because a member doesn't repeat its invitation soon
		c.invitedBy(m.From)
	}
}

// probeSeeds probes the seeds that aren't members or can't be reached. The interval is multiplied
// by the number of members, so that the total rate of probes doesn't grow with the cluster.
func (c *Core) probeSeeds() {
	if !c.representsCluster() {
		return
	}
	for i := range c.watch {
		w := &c.watch[i]
		if m, member := c.state.At(w.addr); member && !c.now.Before(w.lost) && c.state.reach.Worst(m.Node) == membership.Reachable {
			w.due, w.met, w.disconnected = time.Time{}, membership.Node{}, membership.Node{}
			continue
		}
		if c.now.Before(w.due) {
			continue
		}
		if n := w.disconnected; !c.now.Before(w.lost) && !c.state.has(n) && !c.state.Buried(n) {
			c.invite(n) // no probe has failed lately, and none has found another process
		}
		every := otherSeedProbeEvery
		switch {
		case !w.met.IsZero():
			every = inviteEvery
			c.invite(w.met)
		case w.addr == c.cfg.Seeds[0]:
			every = firstSeedProbeEvery
		}
		every *= time.Duration(len(c.state.members))
		w.due = c.now.Add(every/2 + time.Duration(c.cfg.Rand.Int64N(int64(every))))
		c.out = append(c.out, Look{w.addr})
	}
}

// nextSeedProbe returns when the next probe of a missing seed is due, or the zero time if none is.
func (c *Core) nextSeedProbe() (next time.Time) {
	if !c.representsCluster() {
		return next
	}
	for _, w := range c.watch {
		next = earliest(next, w.due)
	}
	return next
}
