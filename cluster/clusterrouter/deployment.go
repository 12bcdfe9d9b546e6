package clusterrouter

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
)

const (
	// removalDelay is how long a removed routee keeps running, to handle messages that senders
	// were about to send to it.
	removalDelay = 100 * time.Millisecond
	// publishDelay is how long changes of single routees are collected before the router is
	// told, so that a pool of thousands starts with a few new routing tables and not with
	// thousands.
	publishDelay = 10 * time.Millisecond
)

// deployment decides on which nodes the routees of a pool run. For each routee it has a
// child, a slot, that keeps the routee running.
type deployment struct {
	nodeSelector
	pool    *pool
	publish func([]actor.PID)

	nodes          []membership.Node // that may have routees
	slots          []*slotState
	published      bool // the router has been given routees
	publishPending bool // a publishDue is on its way
}

// slotState is a slot as seen by the deployment.
type slotState struct {
	node   membership.Node
	slot   actor.PID
	routee actor.PID // zero: not running
	tried  bool      // the slot has started a routee, or failed to
}

type (
	// running says that a slot's routee runs, or with a zero routee that it doesn't.
	running    struct{ slot, routee actor.PID }
	publishDue struct{}
	// adjust changes the number of routees.
	adjust  struct{ change int }
	stopDue struct{ slot actor.PID }
)

// PreStart subscribes to the cluster.
func (d *deployment) PreStart(ctx *actor.Context) error {
	self := ctx.Self()
	d.pool.deployment.Store(&self)
	d.pool.cfg.Cluster.Subscribe(self)
	return nil
}

// Receive implements actor.Actor.
func (d *deployment) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case cluster.Change:
		d.nodes = d.nodesIn(ctx, m.View)
		d.reconcile(ctx)
	case adjust:
		d.adjust(ctx, m.change)
	case noNodesDue:
		d.report(ctx, d.pool.cfg.Cluster)
	case running:
		for _, p := range d.slots {
			if p.slot == m.slot {
				p.routee, p.tried = m.routee, true
				d.publishSoon(ctx)
			}
		}
	case publishDue:
		d.publishPending = false
		d.publishRoutees()
	case stopDue:
		ctx.Stop(m.slot)
	default:
		ctx.Unhandled()
	}
}

// escalate makes a slot that fails take the deployment down with it. The deployment then
// starts again without routees: a restarted slot wouldn't know its old routee.
var escalate = actor.Supervise{Decide: func(error) actor.Directive { return actor.Escalate }}

// reconcile drops the slots on nodes that no longer qualify, and fills the remaining nodes.
func (d *deployment) reconcile(ctx *actor.Context) {
	d.drop(ctx, func(p *slotState) bool { return !slices.Contains(d.nodes, p.node) })
	count := d.count()
	for len(d.slots) < int(d.pool.total.Load()) {
		n, ok := leastLoaded(d.nodes, count, d.pool.cfg.PerNode)
		if !ok {
			return
		}
		slot, err := ctx.Spawn("", func() actor.Actor { return &slot{cfg: d.pool.cfg, node: n} }, escalate)
		if err != nil {
			ctx.Log().Error().Err(err).Msg("pool can't grow")
			return
		}
		count[n]++
		d.slots = append(d.slots, &slotState{node: n, slot: slot})
	}
}

// drop removes slots, and stops them soon.
func (d *deployment) drop(ctx *actor.Context, which func(*slotState) bool) {
	before := len(d.slots)
	d.slots = slices.DeleteFunc(d.slots, func(p *slotState) bool {
		gone := which(p)
		if gone {
			ctx.After(removalDelay, stopDue{p.slot})
		}
		return gone
	})
	if len(d.slots) < before || len(d.nodes) == 0 {
		d.publishRoutees()
	}
}

// count returns the number of slots on each node.
func (d *deployment) count() map[membership.Node]int {
	count := make(map[membership.Node]int, len(d.nodes))
	for _, p := range d.slots {
		count[p.node]++
	}
	return count
}

// adjust changes the number of routees. A pool that shrinks takes them from the nodes that
// have the most, the newest first.
func (d *deployment) adjust(ctx *actor.Context, change int) {
	change = min(max(change, -totalDefault), totalDefault)
	total := min(max(len(d.slots)+change, 1), totalDefault)
	d.pool.total.Store(int64(total))
	excess := map[*slotState]bool{}
	count := d.count()
	for len(d.slots)-len(excess) > total {
		var fullest *slotState
		for _, p := range d.slots {
			if !excess[p] && (fullest == nil || count[p.node] >= count[fullest.node]) {
				fullest = p
			}
		}
		excess[fullest] = true
		count[fullest.node]--
	}
	d.drop(ctx, func(p *slotState) bool { return excess[p] })
	d.reconcile(ctx)
	if len(d.slots) < total {
		ctx.Log().Warn().Str("router", d.name).Int("wanted", total).Int("routees", len(d.slots)).Int("nodes", len(d.nodes)).Int("per_node", d.pool.cfg.PerNode).
			Msg("the pool can't grow further: every node has as many routees as PerNode allows; raise PerNode, or start more nodes")
	}
}

// leastLoaded returns the node with the fewest routees, the first in case of a tie; false if
// all nodes are full.
func leastLoaded(nodes []membership.Node, count map[membership.Node]int, perNode int) (best membership.Node, ok bool) {
	fewest := perNode
	for _, n := range nodes {
		if count[n] < fewest {
			best, fewest, ok = n, count[n], true
		}
	}
	return best, ok
}

func (d *deployment) publishSoon(ctx *actor.Context) {
	if !d.publishPending {
		d.publishPending = true
		ctx.After(publishDelay, publishDue{})
	}
}

// publishRoutees publishes the running routees. At the start it waits for the first one, so that
// the router keeps its first messages, unless no routee can be started.
func (d *deployment) publishRoutees() {
	refs, starting := make([]actor.PID, 0, len(d.slots)), false
	for _, p := range d.slots {
		if !p.routee.IsZero() {
			refs = append(refs, p.routee)
		}
		starting = starting || !p.tried
	}
	if len(refs) == 0 && starting && !d.published {
		return
	}
	d.published = true
	d.publish(refs)
}
