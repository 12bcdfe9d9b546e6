package cluster

import (
	"fmt"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/gossip/memberdata"
)

// Unreachable describes an unreachable member, and lists the members that can't reach it.
type Unreachable struct {
	Member membership.Member
	// By lists the members that report Member as unreachable, sorted by node. It has at least one
	// entry. Reports by members that are Down are ignored.
	By []membership.Node
	// Terminated is true if the member can never become reachable again, because another process
	// has taken over its address or because it was quarantined.
	Terminated bool
}

// Members returns all members in this node's view, sorted by node. The result is empty before this
// node has joined and after its membership has ended. The caller must not change the slice.
func (c *Cluster) Members() []membership.Member { return c.State().Members() }

// Leader returns the leader in this node's view, or false if there is none.
func (c *Cluster) Leader() (membership.Member, bool) { return c.State().Leader() }

// RoleLeader is like [Cluster.Leader], but chooses only among the members that have the role. It
// returns false if none of them is eligible.
func (c *Cluster) RoleLeader(role string) (membership.Member, bool) {
	return c.State().RoleLeader(role)
}

// Unreachable returns the members that at least one other member can't reach. This node
// itself may be among them.
func (c *Cluster) Unreachable() []Unreachable {
	v := c.State()
	var out []Unreachable
	for _, m := range v.Members() {
		if by := v.AccusedBy(m.Node); len(by) > 0 {
			out = append(out, Unreachable{m, by, v.Reachability().Worst(m.Node) == membership.Terminated})
		}
	}
	return out
}

// Status returns this node's membership status. The status is Removed before the node has joined
// and after its membership has ended.
func (c *Cluster) Status() membership.Status { return c.State().SelfMember().Status }

// IsSingleMember reports whether this node is the only member of its cluster.
func (c *Cluster) IsSingleMember() bool {
	v := c.State()
	return len(v.Members()) == 1 && v.SelfMember().Status != membership.Removed
}

// IsAvailable reports whether this node is a member, isn't Down, and isn't reported as
// unreachable by any other member.
func (c *Cluster) IsAvailable() bool {
	v := c.State()
	status := v.SelfMember().Status
	return status != membership.Removed && status != membership.Down && len(v.AccusedBy(c.self)) == 0
}

// Join asks the member at addr to admit this node, and keeps asking in the background until the
// node is admitted. If addr is this node's own address, the node forms a new cluster. Join is
// intended for nodes with [Config.JoinLater], and does nothing once the node has joined.
//
// A node that package troupe has started with a store first asks the database whether a cluster is
// running, and doesn't form another while one is.
func (c *Cluster) Join(addr string) error {
	if err := memberdata.ValidAddr(addr); err != nil {
		return fmt.Errorf("join: %w", err)
	}
	c.daemon.Tell(gossip.JoinNode{Addr: canonicalAddr(addr)})
	return nil
}

// JoinSeeds starts to join a cluster, using addrs in place of [Config.Seeds]. It does nothing if
// the node has already joined, or is already joining through the same seeds.
func (c *Cluster) JoinSeeds(addrs ...string) error {
	addrs = canonicalAddrs(addrs)
	if err := gossip.ValidSeeds(addrs); err != nil {
		return fmt.Errorf("join: %w", err)
	}
	c.daemon.Tell(gossip.JoinSeeds{Addrs: addrs})
	return nil
}

// SetAppVersion replaces [Config.AppVersion]. It is for nodes with [Config.JoinLater]
// that learn their version only after they have started. Once a node has begun to join,
// it does nothing.
func (c *Cluster) SetAppVersion(v string) error {
	if err := memberdata.ValidVersion(v); err != nil {
		return fmt.Errorf("set version of the application: %w", err)
	}
	c.daemon.Tell(gossip.SetVersion{AppVersion: v})
	return nil
}

// Down declares the member at addr permanently dead. Use it when you know that a node is dead and
// the downing strategy doesn't down it. If the node is in fact alive, it stops itself when it
// learns that it was downed. Down returns [ErrNoMember] if no member has the address.
func (c *Cluster) Down(addr string) error { return c.submit(DownMember{Addr: canonicalAddr(addr)}) }

// RequestLeave asks the member at addr to leave, as if it had called [Cluster.Leave]
// itself. It returns [ErrNoMember] if no member has the address.
func (c *Cluster) RequestLeave(addr string) error {
	return c.submit(LeaveMember{Addr: canonicalAddr(addr)})
}

// PrepareForShutdown tells all members that the whole cluster is about to be shut down.
// From then on no node is let in or becomes Up, and neither shards nor singletons move.
// When all members are [membership.ReadyForShutdown], their processes can be stopped in
// any order. It can't be undone.
func (c *Cluster) PrepareForShutdown() error { return c.submit(PrepareShutdown{}) }

// ForgetZone declares all members of the named zone permanently dead. Call it in another zone after
// the named zone has crashed. The nodes of all zones then stop waiting for that zone: watchers of
// its actors receive Terminated some seconds later, and distributed data stops retaining data for
// it. Members that are in fact alive are refused by the other zones until they are restarted.
//
// ForgetZone returns an error if the zone is unknown or still reachable.
func (c *Cluster) ForgetZone(name string) error { return c.submit(ForgetZone{Zone: name}) }

// submit validates the command o against the current view, and sends it to this node's daemon.
func (c *Cluster) submit(o Command) error {
	if err := o.check(c.State()); err != nil {
		return err
	}
	c.daemon.Tell(o)
	return nil
}
