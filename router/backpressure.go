package router

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// sendPolicy sends messages to routees. Its implementations differ in how they handle backpressure
// from a routee, which depends on whose goroutine is routing.
type sendPolicy interface {
	// pass tries to send e to a routee. Under backpressure it sends nothing and returns a non-nil
	// retry latch.
	pass(to actor.PID, e ref.Envelope) (retry *actor.Latch, err error)
	// ensureSent sends a message for which pass has reported backpressure, by blocking or by
	// queueing the message.
	ensureSent(to actor.PID, e ref.Envelope) error
}

// bySender is the sendPolicy for routing on the sender's goroutine. If a message for a single
// routee meets backpressure, the retry latch is returned to the sender.
type bySender struct{}

func (bySender) pass(to actor.PID, e ref.Envelope) (*actor.Latch, error) { return ref.Pass(to, e) }

func (bySender) ensureSent(to actor.PID, e ref.Envelope) error { return ref.Tell(to, e) }

// byRouter is the sendPolicy of a router actor that hasn't published its routing table yet. The
// actor itself blocks under backpressure. byRouter also tracks progress, so that senders that are
// blocked on the router's full buffer keep waiting while earlier messages are being sent.
type byRouter struct {
	moved atomic.Uint64
	waits atomic.Bool
}

func (c *byRouter) pass(to actor.PID, e ref.Envelope) (*actor.Latch, error) {
	defer c.moved.Add(1)
	return ref.Pass(to, e)
}

func (c *byRouter) ensureSent(to actor.PID, e ref.Envelope) error {
	c.waits.Store(true)
	defer c.waits.Store(false)
	return ref.Tell(to, e)
}

// progress returns a counter that grows as long as the router actor is sending messages. It also
// grows while the actor is blocked by backpressure, because that wait has its own timeout.
func (c *byRouter) progress() uint64 {
	if c.waits.Load() {
		return c.moved.Add(1)
	}
	return c.moved.Load()
}

// toOne sends e to the routee picked. If that routee applies backpressure, the outcome depends on
// the routing logic. With a key-based or custom logic, the sender has to wait for that routee, even
// if others are free. With any other logic, e is diverted to a routee that is keeping up and has
// free capacity, and the sender waits only if there is none.
func (r *routingRef) toOne(t *table, picked actor.PID, e ref.Envelope, c sendPolicy) (retry *actor.Latch, err error) {
	congested := r.congested.Load()
	if congested {
		picked = r.preferReady(picked, t.spillTo)
	}
	retry, err = c.pass(picked, e)
	if retry != nil && len(t.spillTo) > 1 {
		retry, err = r.spill(t.spillTo, picked, retry, e, c)
	}
	if full := retry != nil; full != congested {
		r.congested.Store(full)
	}
	if _, senderRetries := c.(bySender); retry == nil || senderRetries {
		return retry, err
	}
	return nil, c.ensureSent(picked, e)
}

// preferReady replaces picked, the routee that the routing logic chose, if it is on another node
// that isn't accepting messages. It then returns the first of routees that is keeping up with its
// messages. If there is none, or picked needs no replacement, it returns picked.
//
// This matters when a sender is blocked by a slow routee, because each retry picks a routee anew.
// Without the replacement, some retry would pick a routee on a dead node, and the message would be
// lost.
func (r *routingRef) preferReady(picked actor.PID, routees []actor.PID) actor.PID {
	if picked.IsLocal() || r.isReady(picked) {
		return picked
	}
	if i := slices.IndexFunc(routees, r.isReady); i >= 0 {
		return routees[i]
	}
	return picked
}

// spill tries to divert e to another of routees, because the chosen routee, picked, has applied
// backpressure. full is the retry latch that picked returned. If no routee accepts e, spill returns
// a latch that opens when the sender should try again.
func (r *routingRef) spill(routees []actor.PID, picked actor.PID, full *actor.Latch, e ref.Envelope, c sendPolicy) (*actor.Latch, error) {
	choice := ref.Choice{
		Count: len(routees), First: r.random.IntN(len(routees)),
		IsReady: func(i int) bool { return routees[i] == picked || r.isReady(routees[i]) },
		Send: func(i int) (*actor.Latch, error) {
			if routees[i] == picked {
				return full, actor.ErrBackpressure
			}
			return c.pass(routees[i], e)
		},
	}
	if _, senderWaits := c.(bySender); senderWaits {
		return choice.SpillOrWait(r.sys.Clock(), full)
	}
	if sent, err := choice.Spill(); sent {
		return nil, err
	}
	return full, actor.ErrBackpressure
}

// spillTargets returns the candidates to which a message may be diverted when the picked routee
// applies backpressure. It returns nil for key-based and custom logics, whose choice is binding.
func spillTargets(picker Picker, candidates []actor.PID) []actor.PID {
	switch p := picker.(type) {
	case *roundRobin, randomPicker, smallest:
		return candidates
	case weightedPicker:
		var weighted []actor.PID
		start := 0.0
		for i, end := range p.limits {
			if end > start {
				weighted = append(weighted, candidates[i])
			}
			start = end
		}
		return weighted
	}
	return nil
}

// isReady reports whether routee is keeping up, so that messages may be diverted to it. Mailboxes
// apply no backpressure, so without this check a bulk send that has filled the connections would
// pile up in this node's memory. If routee is itself a local router, its shared queue or the
// mailboxes of its routees are checked too.
func (r *routingRef) isReady(routee actor.PID) bool {
	if !routee.IsLocal() {
		return r.runtime.Refs.IsReady(routee)
	}
	found, isRouter := r.routers.byPath.Load(routee.Path())
	if !isRouter {
		return r.runtime.Refs.IsReady(routee)
	}
	inner := found.(*routingRef)
	t := inner.table.Load()
	if t == nil || !r.runtime.Refs.IsReady(inner.actor) {
		return false
	}
	if t.dispatch == queued {
		return inner.queue.isEmpty()
	}
	return len(t.routees) > 0 && !slices.ContainsFunc(t.routees, func(routee actor.PID) bool { return !r.runtime.Refs.IsReady(routee) })
}

// routers is the system extension that maps the path of each running router to its routingRef.
type routers struct{ byPath sync.Map }

func routersOf(sys *actor.System) *routers {
	all, _ := actor.Extension(sys, func(*actor.System) (*routers, error) { return &routers{}, nil }) // creation can't fail
	return all
}
