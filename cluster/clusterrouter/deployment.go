package clusterrouter

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
)

const (
	// removalDelay is the time between the removal of a routee and the beginning of its stop,
	// because senders may still be using the previous table.
	removalDelay = 100 * time.Millisecond
	// publishDelay is how long changes of single routees are collected before the router is
	// told, so that a pool of thousands starts with a few new routing tables and not with
	// thousands.
	publishDelay = 10 * time.Millisecond
	// maxStartWait is how long the first routees wait for the others. A pool that began with some
	// of its routees would broadcast to those only, and move most keys a moment later.
	maxStartWait = 500 * time.Millisecond
)

// deployment decides on which nodes the routees of a pool run. For each routee it has a
// child, a slot, that keeps the routee running.
type deployment struct {
	nodeSelector
	pool    *pool
	publish func([]actor.PID)

	nodes          []membership.Node // that may have routees
	slots          []*slotState
	refusing       map[membership.Node]bool      // nodes on which the last start has failed
	retiring       map[actor.PID]membership.Node // removed routees that haven't ended
	published      bool                          // the router has been given routees, or told that there are none
	publishPending bool                          // a publishDue is on its way
	drained        func()                        // nil unless the pool drains
}

// slotState is a slot as seen by the deployment.
type slotState struct {
	node   membership.Node
	slot   actor.PID
	routee actor.PID // zero: not running
	failed bool      // the last start has failed
}

func (s *slotState) running() bool { return !s.routee.IsZero() }

// Messages of a deployment.
type (
	// slotChanged says that a slot's routee runs, has stopped (a zero routee), or can't be started.
	slotChanged struct {
		slot, routee actor.PID
		failed       bool
	}
	publishDue   struct{}
	startOverdue struct{}
	adjust       struct{ change int }
	remove       struct{ routee actor.PID }
	drain        struct{ done func() }
	retireDue    struct{ slot actor.PID }
)

func (d *deployment) PreStart(ctx *actor.Context) error {
	d.refusing, d.retiring = map[membership.Node]bool{}, map[actor.PID]membership.Node{}
	d.pool.cfg.Cluster.Subscribe(ctx.Self())
	return nil
}

func (d *deployment) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case cluster.Change:
		d.changed(m)
		d.nodes = d.inZone(d.view)
		maps.DeleteFunc(d.refusing, func(n membership.Node, _ bool) bool { return !slices.Contains(d.nodes, n) })
		d.reconcile(ctx, func(s *slotState) bool { return !slices.Contains(d.nodes, s.node) })
	case adjust:
		d.adjust(ctx, m.change)
	case remove:
		if slices.ContainsFunc(d.slots, func(s *slotState) bool { return s.routee == m.routee }) {
			d.pool.total.Store(int64(d.usable() - 1))
			d.reconcile(ctx, func(s *slotState) bool { return s.routee == m.routee })
		}
	case drain:
		d.drained = m.done
		d.reconcile(ctx, func(*slotState) bool { return true })
	case noNodesDue:
		why := d.why()
		if len(d.nodes) > 0 {
			why = fmt.Sprintf("no member can start a routee of kind %q; offer it with Remote.Offer, and allow Access.Spawn", d.pool.cfg.Kind)
		}
		d.warn(ctx, why, d.published)
	case slotChanged:
		d.slotChanged(ctx, m)
	case publishDue:
		d.publishPending = false
		d.publishRoutees(ctx)
	case startOverdue:
		d.published = true
		d.publishRoutees(ctx)
	case retireDue:
		ctx.Tell(m.slot, retire{})
	case actor.Terminated:
		delete(d.retiring, m.Ref)
	default:
		ctx.Unhandled()
	}
	d.setEmpty(ctx, len(d.nodes) == 0 || len(d.slots) > 0 && !slices.ContainsFunc(d.slots, func(s *slotState) bool { return !s.failed }))
	d.checkDrained()
}

// checkDrained ends a drain when the routees that can be reached have ended.
func (d *deployment) checkDrained() {
	if d.drained == nil {
		return
	}
	for _, node := range d.retiring { //det:ok any of them prolongs the drain
		if !isUnreachable(d.view.Unreachable(), node) {
			return
		}
	}
	d.drained()
	d.drained = func() {}
}

func (d *deployment) slotChanged(ctx *actor.Context, m slotChanged) {
	at := slices.IndexFunc(d.slots, func(s *slotState) bool { return s.slot == m.slot })
	if at < 0 {
		return
	}
	s := d.slots[at]
	s.routee, s.failed = m.routee, m.failed
	wasRefusing := d.refusing[s.node]
	if s.failed {
		d.refusing[s.node] = true
	} else if s.running() {
		delete(d.refusing, s.node)
	}
	if wasRefusing || len(d.refusing) > 0 {
		d.reconcile(ctx, func(*slotState) bool { return false })
	}
	if !d.publishPending {
		d.publishPending = true
		ctx.After(publishDelay, publishDue{})
	}
}

// escalate makes a slot that fails take the deployment down with it. The deployment then
// starts again without routees: a restarted slot wouldn't know its old routee.
var escalate = actor.Supervise{Decide: func(error) actor.Directive { return actor.Escalate }}

// reconcile removes the unwanted slots, and brings the others to the total. A slot that can't start
// its routee doesn't count, so a node that doesn't offer the routees takes nothing from the
// others. Such a slot keeps trying until enough routees run.
func (d *deployment) reconcile(ctx *actor.Context, unwanted func(*slotState) bool) {
	removed := d.removeSlots(ctx, unwanted)
	total := int(d.pool.total.Load())
	excess := d.excess(total)
	complete := d.count(func(s *slotState) bool { return s.running() && !excess[s] }) >= total
	removed += d.removeSlots(ctx, func(s *slotState) bool { return excess[s] || complete && s.failed })
	if d.drained != nil {
		return
	}
	if !d.shuttingDown() {
		d.grow(ctx, total-d.usable())
	}
	if removed > 0 || len(d.slots) == 0 || !d.published {
		d.publishRoutees(ctx)
	}
}

// grow adds up to n slots, each on the node that has the fewest.
func (d *deployment) grow(ctx *actor.Context, n int) {
	perNode, count := d.pool.cfg.PerNode, d.countByNode()
	for _, s := range d.slots {
		if s.failed {
			count[s.node] = max(count[s.node], perNode)
		}
	}
	willing := slices.DeleteFunc(slices.Clone(d.nodes), func(n membership.Node) bool { return d.refusing[n] })
	for range n {
		node, ok := leastLoaded(willing, count, perNode)
		if !ok {
			if node, ok = leastLoaded(d.nodes, count, perNode); !ok {
				return
			}
		}
		slot, err := ctx.Spawn("", func() actor.Actor { return &slot{cfg: d.pool.cfg, node: node} }, escalate)
		if err != nil {
			ctx.Log().Error().Err(err).Msg("pool can't grow")
			return
		}
		count[node]++
		d.slots = append(d.slots, &slotState{node: node, slot: slot})
	}
}

// removeSlots removes slots, lets their routees finish their mailboxes, and returns their number.
func (d *deployment) removeSlots(ctx *actor.Context, which func(*slotState) bool) int {
	before := len(d.slots)
	d.slots = slices.DeleteFunc(d.slots, func(s *slotState) bool {
		if !which(s) {
			return false
		}
		if s.running() {
			d.retiring[s.routee] = s.node
			ctx.Watch(s.routee)
		}
		ctx.After(removalDelay, retireDue{s.slot})
		return true
	})
	return before - len(d.slots)
}

func (d *deployment) count(which func(*slotState) bool) (n int) {
	for _, s := range d.slots {
		if which(s) {
			n++
		}
	}
	return n
}

// usable returns the number of slots that run a routee or are starting one.
func (d *deployment) usable() int { return d.count(func(s *slotState) bool { return !s.failed }) }

func (d *deployment) countByNode() map[membership.Node]int {
	count := make(map[membership.Node]int, len(d.nodes))
	for _, s := range d.slots {
		count[s.node]++
	}
	return count
}

// excess returns the usable slots beyond the total: first those without a routee, then those of the
// nodes that have the most, the newest first.
func (d *deployment) excess(total int) map[*slotState]bool {
	excess, count := map[*slotState]bool{}, d.countByNode()
	for range d.usable() - total {
		var next *slotState
		for _, s := range d.slots {
			switch {
			case excess[s] || s.failed:
			case next == nil, next.running() && !s.running(), next.running() == s.running() && count[s.node] >= count[next.node]:
				next = s
			}
		}
		excess[next] = true
		count[next.node]--
	}
	return excess
}

func (d *deployment) adjust(ctx *actor.Context, change int) {
	change = min(max(change, -totalDefault), totalDefault)
	total := min(max(d.usable()+change, 1), totalDefault)
	d.pool.total.Store(int64(total))
	d.reconcile(ctx, func(*slotState) bool { return false })
	if d.usable() < total {
		ctx.Log().Warn().Str("router", d.name).Int("wanted", total).Int("routees", d.usable()).Int("nodes", len(d.nodes)).Int("per_node", d.pool.cfg.PerNode).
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

// publishRoutees publishes the running routees. If there is none but one is starting, it publishes
// nil, which makes the router keep its messages.
func (d *deployment) publishRoutees(ctx *actor.Context) {
	refs := make([]actor.PID, 0, len(d.slots))
	for _, s := range d.slots {
		if s.running() {
			refs = append(refs, s.routee)
		}
	}
	starting := d.usable() > len(refs)
	switch {
	case len(refs) == 0 && (starting || d.incomplete()):
		d.publish(nil)
	case starting && !d.published:
		if !ctx.HasTimer(startOverdue{}) {
			ctx.AfterKey(startOverdue{}, maxStartWait, startOverdue{})
		}
	default:
		d.published = true
		ctx.CancelKey(startOverdue{})
		d.publish(refs)
	}
}
