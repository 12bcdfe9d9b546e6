package router

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/ref"
)

// courier takes messages to routees. Couriers differ in what they do when the way to a routee is full.
type courier interface {
	// pass sends a message, or returns a latch if the way is full.
	pass(to actor.PID, e ref.Envelope) (retry *actor.Latch, err error)
	// insist makes sure that a routee gets a message for which pass has returned a latch.
	insist(to actor.PID, e ref.Envelope) error
}

// bySender is the courier on a sender's goroutine. The sender gets the latch, if the message is for one routee.
type bySender struct{}

func (bySender) pass(to actor.PID, e ref.Envelope) (*actor.Latch, error) { return ref.Pass(to, e) }

func (bySender) insist(to actor.PID, e ref.Envelope) error { return ref.Tell(to, e) }

// byRouter is the courier of a router actor that waits itself, because it hasn't opened its ref yet. It tells the senders
// that wait for the ref's buffer that earlier messages move.
type byRouter struct {
	moved atomic.Uint64
	waits atomic.Bool
}

func (c *byRouter) pass(to actor.PID, e ref.Envelope) (*actor.Latch, error) {
	defer c.moved.Add(1)
	return ref.Pass(to, e)
}

func (c *byRouter) insist(to actor.PID, e ref.Envelope) error {
	c.waits.Store(true)
	defer c.waits.Store(false)
	return ref.Tell(to, e)
}

// progress changes while messages move. It also changes while the router actor waits for the way to a routee, which has a
// timeout of its own.
func (c *byRouter) progress() uint64 {
	if c.waits.Load() {
		return c.moved.Add(1)
	}
	return c.moved.Load()
}

// toOne sends a message to the picked routee. If that routee is full and the logic permits it, another routee gets the
// message. The sender waits only if no routee has room.
func (r *routingRef) toOne(t *table, picked actor.PID, e ref.Envelope, c courier) (retry *actor.Latch, err error) {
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
	return nil, c.insist(picked, e)
}

// preferReady replaces a routee whose node takes no messages with a ready routee, if there is one. Each retry of a waiting sender
// picks a routee anew, so messages that wait for a slow routee would otherwise end as dead letters of a dead routee.
func (r *routingRef) preferReady(picked actor.PID, routees []actor.PID) actor.PID {
	if picked.IsLocal() || r.isReady(picked) {
		return picked
	}
	if i := slices.IndexFunc(routees, r.isReady); i >= 0 {
		return routees[i]
	}
	return picked
}

func (r *routingRef) spill(routees []actor.PID, picked actor.PID, full *actor.Latch, e ref.Envelope, c courier) (*actor.Latch, error) {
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

// spillTargets returns the candidates among which a logic is free to choose. Keys and custom logics permit no other routee.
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

// isReady reports whether a routee keeps up. A mailbox has no back-pressure, so an import would otherwise move from the
// full connections to the memory of this node. For a pool of this node, the mailboxes of its routees decide.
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

// routers is the extension that has the running routers of a system.
type routers struct{ byPath sync.Map }

func routersOf(sys *actor.System) *routers {
	all, _ := actor.Extension(sys, func(*actor.System) (*routers, error) { return &routers{}, nil }) // creation can't fail
	return all
}
