package router

import (
	"context"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// outlets is the sendPolicy for messages that the router actor routes from its mailbox. If the
// connection to a routee is full, the messages for that routee wait in a queue of their own, its
// outlet, so that the actor can keep serving the other routees.
type outlets struct {
	router *routingRef
	all    []outlet
}

type outlet struct {
	routee actor.PID
	queue  *forward.Queue[ref.Envelope]
}

// maxOutlet is how many messages may be queued for one congested routee before the router actor
// itself blocks.
const maxOutlet = 100_000

// sendPolicy returns the policy for sending the messages from the router actor's mailbox to
// routees.
func (a *routerActor) sendPolicy() sendPolicy {
	if !a.open { // senders that get the table later must not overtake these messages
		return &a.ref.starter
	}
	return &a.outlets
}

// find returns the queue of a routee, or nil if no message waits for the routee.
func (o *outlets) find(routee actor.PID) *forward.Queue[ref.Envelope] {
	o.all = slices.DeleteFunc(o.all, func(out outlet) bool { return out.queue.Len() == 0 })
	if i := slices.IndexFunc(o.all, func(out outlet) bool { return out.routee == routee }); i >= 0 {
		return o.all[i].queue
	}
	return nil
}

func (o *outlets) pass(to actor.PID, e ref.Envelope) (*actor.Latch, error) {
	// Earlier messages for this routee are queued, and e must not overtake them.
	if o.find(to) != nil {
		return &actor.Latch{}, actor.ErrBackpressure // the router actor doesn't wait for the latch
	}
	return ref.Pass(to, e)
}

func (o *outlets) ensureSent(to actor.PID, e ref.Envelope) error {
	queue := o.find(to)
	isNew := queue == nil
	if isNew {
		queue = o.add(to)
	}
	if _, _, fits := queue.TryPush(e, false); !fits {
		o.await(queue)
		return ref.Tell(to, e)
	}
	if isNew {
		queue.Open(func(e ref.Envelope, _ bool) (*actor.Latch, error) { return ref.Pass(to, e) })
	} else if !queue.IsPaced() { // the queue has just become empty
		queue.Flush()
	}
	return nil
}

func (o *outlets) add(routee actor.PID) (queue *forward.Queue[ref.Envelope]) {
	sys := o.router.sys
	queue = forward.New(forward.Config[ref.Envelope]{
		System: sys, Max: maxOutlet, Drop: o.router.refuse,
		Resume: func() { sys.Executor().Go(func() { queue.Flush() }) }, // an entity's mailbox may block
	})
	o.all = append(o.all, outlet{routee, queue})
	return queue
}

func (o *outlets) await(queue *forward.Queue[ref.Envelope]) {
	// Can't fail: the context is never cancelled.
	_ = o.router.sys.Wait(context.Background(), queue.Barrier())
}

// drain blocks until all messages that are queued for congested routees have been sent.
func (o *outlets) drain() {
	for _, out := range o.all {
		o.await(out.queue)
	}
}

// close drops the messages that are queued for congested routees, as dead letters.
func (o *outlets) close() {
	for _, out := range o.all {
		out.queue.Close(actor.DropStopped)
	}
}

// followsOutlets reports whether the router actor must send all messages queued for congested
// routees before it handles msg. That applies to any message that may remove a routee, or whose
// reply confirms a removal.
func followsOutlets(msg any) bool {
	switch msg.(type) {
	case drainRequest, actor.PoisonPill, routeesPublished, GetRoutees, RemoveRoutee, AdjustPoolSize, actor.Terminated:
		return true
	}
	return false
}
