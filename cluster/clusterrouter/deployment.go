package clusterrouter

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
)

const (
	// removalDelay is the time between removing a routee from the routing table and beginning to
	// stop it. Senders may still be using the previous table during that time.
	removalDelay = 100 * time.Millisecond
	// publishDelay is how long changes of individual routees are batched before they are published
	// to the router. Without it, starting a pool of thousands would build thousands of routing
	// tables.
	publishDelay = 10 * time.Millisecond
	// maxStartWait is how long a new pool waits for its remaining routees before it starts routing
	// to the first ones. If it started at once, a broadcast would reach only some routees, and most
	// keys would move to another routee a moment later.
	maxStartWait = 500 * time.Millisecond
)

// deployment is the actor that decides on which nodes the routees of a pool run. For each routee it
// has a child actor, a slot, that keeps the routee running.
type deployment struct {
	nodeSelector
	pool    *pool
	publish func([]actor.PID)

	nodes    []membership.Node // members that are eligible to run routees, oldest first
	slots    []*slotState
	refusing map[membership.Node]bool // nodes on which the last attempt to start a routee failed
	// retiring maps each routee that has been removed from the pool, but hasn't stopped yet, to its
	// node.
	retiring map[actor.PID]membership.Node
	// published is set once the router has received its first list of routees, or maxStartWait has
	// passed.
	published bool
	// publishPending is set while a timer is scheduled to pass the updated list of routees to the
	// router.
	publishPending bool
	// drained is the callback to run when all routees have stopped. It is nil until pool.Drain is
	// called.
	drained func()
}

// slotState is the deployment's record of one slot, the child actor that keeps one routee running.
type slotState struct {
	node membership.Node
	slot actor.PID
	// routee is the routee that this slot, a child actor of the deployment, keeps running. It is
	// zero while none is running.
	routee actor.PID
	failed bool // set if the last attempt to start the routee failed
}

func (s *slotState) running() bool { return !s.routee.IsZero() }

// Messages to the deployment actor.
type (
	// slotChanged reports that a slot's routee has started (routee is set), has stopped (routee is
	// zero), or couldn't be started (failed is set).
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
	d.follow(ctx, d.pool.cfg.Cluster)
	return nil
}

func (d *deployment) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case cluster.Change, suspicion.Set:
		if !d.changed(m) {
			return
		}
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

// checkDrained completes a pending Drain by calling d.drained, once all routees on reachable nodes
// have stopped.
func (d *deployment) checkDrained() {
	if d.drained == nil {
		return
	}
	avoided := d.avoided(d.view)
	for _, node := range d.retiring { //det:ok any of them prolongs the drain
		if !avoided.Has(node) {
			return
		}
	}
	d.drained()
	// Keep the field non-nil, because reconcile would otherwise start new routees.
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

// escalate is the supervision of slots: if a slot fails, the whole deployment fails, and restarts
// without routees. Restarting only the slot wouldn't work, because it would lose track of its
// routee.
var escalate = actor.Supervise{Decide: func(error) actor.Directive { return actor.Escalate }}

// reconcile adjusts the pool's slots, the child actors that each keep one routee running on one
// node. It removes the slots for which unwanted returns true, and then adds or removes slots to
// reach the requested number of routees.
//
// A slot that can't start its routee isn't counted, so slots on other nodes make up for it. The
// failing slot keeps retrying, and is removed once enough routees are running.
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

// grow adds up to n slots, which are child actors that each keep one routee running. Each new slot
// is assigned to the node with the fewest slots. Nodes on which the last start of a routee didn't
// fail are preferred.
func (d *deployment) grow(ctx *actor.Context, n int) {
	perNode, count := d.pool.cfg.PerNode, d.countByNode()
	for _, s := range d.slots {
		if s.failed {
			// Treat the node as full: it already has a slot that keeps retrying.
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

// removeSlots removes the slots (child actors that each keep one routee running) for which the
// given predicate returns true, and returns their number. Their routees stop after they have
// handled the messages in their mailboxes.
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

// usable returns the number of routees that are running or being started. It omits those whose last
// start failed.
func (d *deployment) usable() int { return d.count(func(s *slotState) bool { return !s.failed }) }

func (d *deployment) countByNode() map[membership.Node]int {
	count := make(map[membership.Node]int, len(d.nodes))
	for _, s := range d.slots {
		count[s.node]++
	}
	return count
}

// excess selects the slots (child actors that each keep one routee running) to remove, so that at
// most total routees are running or starting. It first picks slots without a running routee, and
// then the newest slots on the nodes with the most slots.
func (d *deployment) excess(total int) map[*slotState]bool {
	excess, count, surplus := map[*slotState]bool{}, d.countByNode(), d.usable()-total
	for _, running := range []bool{false, true} {
		if len(excess) >= surplus {
			break
		}
		indexes := map[membership.Node][]int{} // indexes of each node's candidates in d.slots, oldest first
		for at, s := range d.slots {
			if !s.failed && s.running() == running {
				indexes[s.node] = append(indexes[s.node], at)
			}
		}
		for len(excess) < surplus && len(indexes) > 0 {
			next, most := 0, 0
			for node, all := range indexes { //det:ok no two nodes have the same newest slot
				if newest := all[len(all)-1]; count[node] > most || count[node] == most && newest > next {
					next, most = newest, count[node]
				}
			}
			s := d.slots[next]
			excess[s] = true
			count[s.node]--
			indexes[s.node] = indexes[s.node][:len(indexes[s.node])-1]
			if len(indexes[s.node]) == 0 {
				delete(indexes, s.node)
			}
		}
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

// leastLoaded returns the node with the fewest routees according to count, or the first such node
// in a tie. ok is false if every node already has perNode routees.
func leastLoaded(nodes []membership.Node, count map[membership.Node]int, perNode int) (best membership.Node, ok bool) {
	fewest := perNode
	for _, n := range nodes {
		if count[n] < fewest {
			best, fewest, ok = n, count[n], true
		}
	}
	return best, ok
}

// publishRoutees passes the running routees to the router. If there are none yet, because they are
// starting or this node hasn't joined, it publishes nil, which makes the router buffer its
// messages. The first list may be delayed by up to maxStartWait.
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
