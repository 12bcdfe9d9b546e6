package simtest

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/clustered/owner"
)

// relaunchDefault is how long it takes to restart the process of a clustered node that
// has exited.
const relaunchDefault = 2 * time.Second

// Clustered is an option of [World.Node] that makes the node run a cluster member. When the member
// has left the cluster permanently, its process exits, and is restarted after the node's [Relaunch]
// delay, by default 2 s.
type Clustered struct {
	// Seeds lists the names of the seed nodes. Use the same list for all nodes. Default: the node
	// forms a cluster alone.
	Seeds []string
	// Roles are the roles of the node.
	Roles []string
	// Adjust, if not nil, changes the configuration before it is used. The strategy LeaseMajority
	// uses the world's database, unless Adjust sets Lease.Store. So does discovery through the
	// database, with which Seeds can be empty.
	Adjust func(n *Node, cfg *cluster.Config)
	// Open and Then are optional callbacks. Open is called as soon as the node has begun to join,
	// and Then is called when the node is Up. If either returns an error, the process exits.
	Open, Then func(n *Node, cl *cluster.Cluster) error
}

func (c Clustered) applyNode(n *Node) {
	n.boot = c.boot
	n.relaunch = cmp.Or(n.relaunch, relaunchDefault)
}

func (c Clustered) boot(n *Node) error {
	p := n.running()
	sys := n.System()
	cfg := cluster.Config{Listen: n.addr, Roles: c.Roles}
	for _, name := range c.Seeds {
		cfg.Seeds = append(cfg.Seeds, name+port)
	}
	cfg.Remote.Transport = n.Transport()
	cfg.ProofOfDeath = p.rand("proof of death").Float64() < n.w.swarm.ProofOfDeath
	if c.Adjust != nil {
		c.Adjust(n, &cfg)
	}
	cfg.Remote.Connections = cmp.Or(cfg.Remote.Connections, n.w.swarm.Connections)
	p.watchRoll(cfg)
	if p.roll != nil {
		cfg.Membership.CreatedAfter = max(cfg.Membership.CreatedAfter, n.w.disk.stamps[p.roll.Owner])
	}
	owner.SetJournalLeases(sys, n.Store().Leases())
	cl, err := cluster.Open(sys, cfg)
	if err != nil {
		return err
	}
	p.cluster, p.config, p.remote = cl, cfg, cl.Remote()
	if err := n.w.Members().follow(n, cl); err != nil {
		return err
	}
	n.w.Members().downed.watchOwners(p)
	if p.roll != nil {
		if err := n.w.Members().followRoll(p); err != nil {
			return err
		}
	}
	if m := n.w.majority; m != nil {
		if err := m.follow(p); err != nil {
			return err
		}
	}
	if cfg.ProofOfDeath {
		if err := n.w.checkProofs(p); err != nil {
			return err
		}
	}
	sys.Stopped().Notify(func() { n.exit(p, fmt.Sprintf("its system has stopped: %v", cl.Err())) })
	cl.Ended().Notify(func() {
		n.w.noteEnd(p)
		p.Go(func() { // a real program also stops when its membership ends
			err := sys.Stop(context.Background())
			if !sys.Stopped().IsOpen() {
				n.exit(p, fmt.Sprintf("its system doesn't stop: %v", err))
			}
		})
	})
	if c.Open != nil {
		if err := c.Open(n, cl); err != nil {
			return err
		}
	}
	var settled actor.Latch
	cl.Up().Notify(func() { settled.Open() })
	cl.Ended().Notify(func() { settled.Open() })
	p.Wait(&settled)
	if !cl.Up().IsOpen() {
		return nil // the Ended callback above stops the system
	}
	if c.Then != nil {
		return c.Then(n, cl)
	}
	return nil
}

// Cluster returns the cluster handle of the node's current process, or nil if it has
// none.
func (n *Node) Cluster() *cluster.Cluster {
	if n.proc == nil {
		return nil
	}
	return n.proc.cluster
}

// Members returns the checker that tracks the views of all [Clustered] nodes. The first call
// creates it and adds it to the world.
func (w *World) Members() *Membership {
	if w.members == nil {
		w.members = newMembership()
		w.members.downed = newDownedChecker(w)
		w.Watch(w.members)
		w.Watch(w.members.downed)
		w.Watch(audited{})
	}
	return w.members
}

// follow subscribes to cl, and passes each new view of n to the checker.
func (m *Membership) follow(n *Node, cl *cluster.Cluster) error {
	cl.Ended().Notify(func() { m.ended(n) })
	pid, err := access.Spawner(n.System()).Spawn("simtest-observer", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if c, ok := ctx.Message().(cluster.Change); ok {
				m.saw(n, c.View)
			}
		})
	})
	if err == nil {
		cl.Subscribe(pid)
	}
	return err
}

// Fleet adds size nodes with the program c, named a, b, c and so on. Unless c names its seeds, all
// of the nodes are seeds. Fleet doesn't wait; see [World.AllUp]. While a failure is being shrunk,
// it may add fewer nodes.
func (w *World) Fleet(size int, c Clustered) []*Node {
	w.t.Helper()
	if size < 1 {
		w.fail(fmt.Sprintf("Fleet needs at least 1 node, not %d", size))
	}
	var names []string
	for i := range w.Size("nodes", size) {
		name := string(rune('a' + i%26))
		if i >= 26 {
			name += fmt.Sprint(i / 26)
		}
		names = append(names, name)
	}
	if c.Seeds == nil {
		c.Seeds = names
	}
	var nodes []*Node
	for _, name := range names {
		nodes = append(nodes, w.Node(name, c))
	}
	return nodes
}

// Join starts a cluster member on each of the given nodes, which must not have a program yet. All
// of them are seed nodes. Join doesn't wait for the cluster to form; see [World.AllUp].
func (w *World) Join(nodes ...*Node) {
	w.t.Helper()
	var seeds []string
	for _, n := range nodes {
		seeds = append(seeds, n.name)
	}
	for _, n := range nodes {
		if n.boot != nil {
			w.fail(fmt.Sprintf("node %v has a program already", n))
		}
		Clustered{Seeds: seeds}.applyNode(n)
		if p := n.proc; p != nil {
			n.begin(p)
		}
	}
}

// AllUp is the condition that the nodes, and no others, form one cluster, are all Up, and
// agree on that.
func (w *World) AllUp(nodes ...*Node) Cond { return w.Members().Settled(nodes...) }

// Down returns a condition that holds when every other running node sees the process of n as Down,
// or doesn't list it as a member. It refers to the process that n runs when Down is called, even if
// n restarts later.
func (w *World) Down(n *Node) Cond {
	self := membership.Node{Addr: n.addr, UID: n.UID()}
	return func() string {
		for _, o := range w.nodes {
			v, ok := w.Members().View(o)
			if !ok || o == n {
				continue
			}
			if m, ok := v.Member(self); ok && m.Status != membership.Down {
				return fmt.Sprintf("%v still sees %v", o, m)
			}
		}
		return ""
	}
}
