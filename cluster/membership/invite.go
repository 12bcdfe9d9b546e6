package membership

import (
	"math"
	"slices"
	"time"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// Invite says that the sender is in a cluster. It invites a node that is looking for one,
// and alerts a node that is in another one.
type Invite struct {
	From, To Node
	Cluster  string
	Created  int64
	// Age is the time since the cluster was formed; 0 if the sender doesn't know it.
	Age time.Duration
	// Size is the number of members that work and are reachable. Release 0.4 sends neither Size nor Stamp.
	Size int
	// Stamp is the creation stamp of the newest cluster that the sender's journal has seen; 0 without a journal.
	Stamp int64
}

func (Invite) message() {}

// AppendWire appends the wire form.
func (m Invite) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendString(appendHeader(b, m.From, m.To, m.Created), m.Cluster)
	if m.Size <= 0 {
		return appendAge(b, m.Age), nil
	}
	b = wire.AppendUvarint(wire.AppendUvarint(b, uint64(max(m.Age, 0))), uint64(m.Size))
	return wire.AppendUint64(b, uint64(m.Stamp)), nil
}

// DecodeWire reads the wire form.
func (m *Invite) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.From, m.To, m.Created = readHeader(r)
	m.Cluster, m.Age = readName(r), readAge(r)
	m.Size, m.Stamp = 0, 0
	if r.Err() == nil && r.Len() > 0 {
		m.Size, m.Stamp = int(min(r.Uvarint(), math.MaxInt32/2)), int64(r.Uint64())
	}
	return r.Err()
}

const (
	inviteEvery = 5 * time.Second // the minimum time between two invitations to the same incarnation
	maxInvited  = 128
	// lookEvery is the time between two checks of the first seed's address, by the cluster
	// as a whole, while that seed isn't a member. It is much shorter than ListenFor: a
	// restarted first seed must hear of the cluster before it forms another.
	lookEvery = 50 * time.Millisecond
	// lookSeldom is the same for the other seeds, which never form a cluster.
	lookSeldom = time.Second
	// lostFor is how long the address of a seed is checked, although it is a member, after
	// a connection to it was lost or refused.
	lostFor = 2 * time.Second
	// recheckAfter is the pause before the next check of a node that was removed but still
	// runs.
	recheckAfter = 10 * time.Second
)

// invitedNode is an incarnation that was told about this cluster.
type invitedNode struct {
	node Node
	at   time.Time
}

// watched is the address of a seed, which should be a member of this cluster.
type watched struct {
	addr string
	due  time.Time // time of the next check
	met  Node      // the node at the address, if it isn't a member
	lost time.Time // until then it is checked although it is a member
}

// watchSeeds starts to watch the addresses of the other seeds.
func (c *Core) watchSeeds() {
	c.watch = nil
	for _, addr := range c.cfg.Seeds {
		if addr != c.me.Addr {
			c.watch = append(c.watch, watched{addr: addr})
		}
	}
}

// hosts reports whether this node may speak for its cluster to nodes outside it.
func (c *Core) hosts() bool {
	if !c.joined() || c.ended || c.state.Closing {
		return false
	}
	self := c.View().SelfMember().Status
	return self != Down && self != Exiting
}

// met handles an answer from the incarnation at an address. If it isn't a member but has
// the address of a seed or a member, it is invited: it may be about to form another
// cluster.
func (c *Core) met(n Node) {
	if !c.hosts() {
		c.heardOf(n.Addr, "is there and has said nothing yet")
		return
	}
	w := c.watchedAt(n.Addr)
	if _, ok := c.state.At(n.Addr); !ok && w == nil {
		return
	}
	if w != nil {
		w.lost = time.Time{}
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

// discovered handles a node that may belong to another cluster of this name.
func (c *Core) discovered(n Node) {
	switch {
	case !c.hosts() || c.state.has(n):
	case c.state.Buried(n):
		c.rejectRemoved(n)
	default:
		c.invite(n)
	}
}

// lost handles a lost connection. If the node is a seed, it may be restarting.
func (c *Core) lost(addr string) {
	if w := c.watchedAt(addr); w != nil {
		if !w.met.IsZero() {
			w.met, w.due = Node{}, c.now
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

// rejectRemoved handles contact with a node that was removed but still runs, or that has
// removed this one. The two will never talk to each other again.
func (c *Core) rejectRemoved(n Node) {
	if w := c.watchedAt(n.Addr); w != nil {
		w.due = c.now.Add(recheckAfter)
	}
	c.split(n)
}

// invite tells a node about this cluster, at most once every inviteEvery.
func (c *Core) invite(n Node) {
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
		if m.Created != c.state.Created && !c.state.has(m.From) { // a node admitted both here and there doesn't speak for the other cluster
			c.judge(m)
		}
	case c.seeding.phase == joinAsking:
		c.invitedBy(m.From)
	}
}

// look checks seeds that aren't members of this cluster or can't be connected to. Members
// share the work: together they check as often as a single node would.
func (c *Core) look() {
	if !c.hosts() {
		return
	}
	for i := range c.watch {
		w := &c.watch[i]
		if m, member := c.state.At(w.addr); member && !c.now.Before(w.lost) && c.state.reach.Worst(m.Node) == Reachable {
			w.due, w.met = time.Time{}, Node{}
			continue
		}
		if c.now.Before(w.due) {
			continue
		}
		every := lookSeldom
		switch {
		case !w.met.IsZero():
			every = inviteEvery
			c.invite(w.met)
		case w.addr == c.cfg.Seeds[0]:
			every = lookEvery
		}
		every *= time.Duration(len(c.state.members))
		w.due = c.now.Add(every/2 + time.Duration(c.cfg.Rand.Int64N(int64(every))))
		c.out = append(c.out, Look{w.addr})
	}
}

// nextLook returns when the next check is due.
func (c *Core) nextLook() (next time.Time) {
	if !c.hosts() {
		return next
	}
	for _, w := range c.watch {
		next = earliest(next, w.due)
	}
	return next
}
