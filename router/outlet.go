package router

import (
	"context"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/forward"
	"github.com/troupe-go/troupe/internal/local/ref"
)

// outlets is the courier for the messages in the router actor's mailbox. The messages for a routee whose connection is
// full wait in an outlet, and the router actor serves the other routees meanwhile.
type outlets struct {
	router *routingRef
	all    []outlet
}

type outlet struct {
	routee actor.PID
	queue  *forward.Queue[ref.Envelope]
}

// maxOutlet is how many messages wait in an outlet before the router actor waits itself.
const maxOutlet = 100_000

// courier returns the courier for the messages in the router actor's mailbox.
func (a *routerActor) courier() courier {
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
	if o.find(to) != nil {
		return &actor.Latch{}, actor.ErrBackpressure // the router actor doesn't wait for the latch
	}
	return ref.Pass(to, e)
}

func (o *outlets) insist(to actor.PID, e ref.Envelope) error {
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
	_ = o.router.sys.Wait(context.Background(), queue.Barrier()) // the context never ends
}

// drain waits until all messages have left the outlets.
func (o *outlets) drain() {
	for _, out := range o.all {
		o.await(out.queue)
	}
}

// close makes dead letters of the messages in the outlets.
func (o *outlets) close() {
	for _, out := range o.all {
		out.queue.Close(actor.DropStopped)
	}
}

// followsOutlets reports whether a message to the router actor may end the use of a routee, or confirm that end. The
// messages that were routed before must be sent first.
func followsOutlets(msg any) bool {
	switch msg.(type) {
	case drainRequest, actor.PoisonPill, routeesPublished, GetRoutees, RemoveRoutee, AdjustPoolSize, actor.Terminated:
		return true
	}
	return false
}
