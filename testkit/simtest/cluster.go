package simtest

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
)

// relaunchDefault is how long it takes to restart the process of a clustered node that
// has exited.
const relaunchDefault = 2 * time.Second

// Clustered makes the program of a node that is a member of a cluster. It is an option of
// [World.Node]. A process that has left its cluster permanently exits, and is restarted
// after the node's [Relaunch], by default 2 s.
type Clustered struct {
	// Seeds are the names of the nodes to join through, the same for all.
	// Default: the node alone.
	Seeds []string
	// Roles are the roles of the node.
	Roles []string
	// Adjust, if not nil, changes the configuration before it is used.
	Adjust func(n *Node, cfg *cluster.Config)
	// Open, if not nil, is called as soon as the node has begun to join, Then when it is
	// Up. An error ends the process.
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
	cl, err := cluster.Open(sys, cfg)
	if err != nil {
		return err
	}
	p.cluster, p.config, p.remote = cl, cfg, cl.Remote()
	if err := n.w.Members().follow(n, cl); err != nil {
		return err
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
		p.Go(func() { // as a program does that waits for the end of its node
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
		return nil // the end of the system follows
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

// Members returns the oracle that follows the views of all [Clustered] nodes. It checks
// the world from the first call on.
func (w *World) Members() *Membership {
	if w.members == nil {
		w.members = NewMembership()
		w.members.downed = newDowned(w)
		w.Watch(w.members)
		w.Watch(w.members.downed)
		w.Watch(audited{})
	}
	return w.members
}

// follow feeds every view of a node to the oracle.
func (m *Membership) follow(n *Node, cl *cluster.Cluster) error {
	cl.Ended().Notify(func() { m.ended(n) })
	pid, err := n.System().Internal().Spawn("simtest-observer", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if c, ok := ctx.Message().(cluster.Change); ok {
				m.Saw(n, c.View)
			}
		})
	})
	if err == nil {
		cl.Subscribe(pid)
	}
	return err
}

// Fleet adds size nodes with the program c, named a, b, c and so on. Unless c names its seeds, all of the nodes are
// seeds. Fleet doesn't wait; see [World.AllUp]. While a failure is being shrunk, it may add fewer nodes.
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

// Join makes nodes that have no program members of one cluster, with each as a seed for
// all. It doesn't wait; see [World.AllUp].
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

// Down is the condition that a process is out of the cluster, in the view of all living
// nodes that were in one with it: the process that n had when Down was called.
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
