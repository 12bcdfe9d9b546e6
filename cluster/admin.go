package cluster

import (
	"fmt"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Unreachable is a member that other members can't reach, together with those members.
type Unreachable struct {
	Member membership.Member
	// By lists the members that report it as unreachable, sorted by node; at least one.
	// Members that are Down don't count.
	By []membership.Node
	// Terminated says that the member will never be heard from again, whatever happens to
	// the network: another process has its address, or it was quarantined.
	Terminated bool
}

// Members returns all members sorted by node, as this node sees them; none before it has
// joined and after it has ended. The caller must not change the slice.
func (c *Cluster) Members() []membership.Member { return c.State().Members() }

// Leader returns the member that acts for the cluster, as this node sees it; false if
// there is none.
func (c *Cluster) Leader() (membership.Member, bool) { return c.State().Leader() }

// RoleLeader returns the first reachable member with the role; false if there is none.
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

// Status returns this node's status: Removed before it has joined and after it has ended.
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

// Join joins through the member at addr, and keeps asking until that member lets this
// node in. With this node's own address it forms a cluster. It is for nodes with
// [Config.JoinLater]; once a node has joined, it does nothing.
func (c *Cluster) Join(addr string) error {
	if err := membership.ValidAddr(addr); err != nil {
		return fmt.Errorf("join: %w", err)
	}
	c.daemon.Tell(membership.JoinNode{Addr: canonicalAddr(addr)})
	return nil
}

// JoinSeeds joins through addrs instead of [Config.Seeds], with the same meaning. A
// second call with the same seeds changes nothing, and once a node has joined, JoinSeeds
// does nothing.
func (c *Cluster) JoinSeeds(addrs ...string) error {
	addrs = canonicalAddrs(addrs)
	if err := membership.ValidSeeds(addrs); err != nil {
		return fmt.Errorf("join: %w", err)
	}
	c.daemon.Tell(membership.JoinSeeds{Addrs: addrs})
	return nil
}

// SetAppVersion replaces [Config.AppVersion]. It is for nodes with [Config.JoinLater]
// that learn their version only after they have started. Once a node has begun to join,
// it does nothing.
func (c *Cluster) SetAppVersion(v string) error {
	if err := membership.ValidVersion(v); err != nil {
		return fmt.Errorf("set version of the application: %w", err)
	}
	c.daemon.Tell(membership.SetVersion{AppVersion: v})
	return nil
}

// AddSetting adds a setting to [membership.Config].Settings, or replaces the one with its key. It is for
// nodes with [Config.JoinLater] that learn a setting only after they have started; nodes that have joined
// each other aren't compared again. A setting beyond the limits of that field is logged and left out.
func (c *Cluster) AddSetting(s membership.Setting) { c.daemon.Tell(membership.AddSetting{Setting: s}) }

// Down declares the member at addr permanently dead. Use it for a node that is known to be
// dead when no downing strategy says so; a node that is in fact alive stops itself when
// it hears of it. Down returns [ErrNoMember] if no member has the address.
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

// ForgetZone declares all members of another zone permanently dead, after they have crashed. All
// nodes of all zones then no longer wait for the zone: watchers of its actors get their Terminated
// some seconds later, and distributed data stops keeping things for it. It returns an error if this
// node can reach the zone, or doesn't know it. Members that are in fact alive are refused by the
// other zones until they are restarted.
func (c *Cluster) ForgetZone(name string) error { return c.submit(ForgetZone{Zone: name}) }

// submit sends a command to this node's own daemon.
func (c *Cluster) submit(o Command) error {
	if err := o.check(c.State()); err != nil {
		return err
	}
	c.daemon.Tell(o)
	return nil
}
