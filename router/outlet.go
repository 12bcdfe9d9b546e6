package router

import (
	"context"
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// outlet has the messages that the router actor has routed to a routee whose connection is full. Meanwhile the
// router actor serves the other routees.
type outlet struct {
	routee actor.PID
	queue  []buffered
}

// outletMax is how many messages wait in an outlet before the router actor waits itself.
const outletMax = 100_000

// forwarder returns the teller for the messages in the router actor's mailbox.
func (a *routerActor) forwarder(ctx *actor.Context) teller {
	if !a.open { // senders that get the table later must not overtake these messages
		return tellWaiting
	}
	return func(to actor.PID, msg any, from actor.PID) error {
		i := slices.IndexFunc(a.outlets, func(o *outlet) bool { return o.routee == to })
		if i < 0 {
			retry, err := actor.TellOrRetry(to, msg, from, false)
			if retry == nil {
				return err
			}
			i, a.outlets = len(a.outlets), append(a.outlets, &outlet{routee: to})
			a.flushAfter(ctx, retry, a.outlets[i])
		}
		o := a.outlets[i]
		if len(o.queue) < outletMax && a.ref.enqueue(&o.queue, envelope{msg: msg, from: from}) {
			return nil
		}
		o.empty(tellWaiting)
		return tellWaiting(to, msg, from)
	}
}

// flushAfter sends as much of an outlet as the connection takes, whenever it has room.
func (a *routerActor) flushAfter(ctx *actor.Context, room *actor.Latch, o *outlet) {
	sys := ctx.System()
	actor.Go(ctx, func(ctx context.Context) (struct{}, error) { return struct{}{}, sys.Wait(ctx, room) }, func(struct{}, error) {
		for ; len(o.queue) > 0; o.pop() {
			if retry, _ := actor.TellOrRetry(o.routee, o.queue[0].msg, o.queue[0].from, false); retry != nil { // a drop is counted
				a.flushAfter(ctx, retry, o)
				return
			}
		}
		a.outlets = slices.DeleteFunc(a.outlets, func(other *outlet) bool { return other == o })
	})
}

// emptyOutlets passes the messages of all outlets to tell.
func (a *routerActor) emptyOutlets(tell teller) {
	for _, o := range a.outlets {
		o.empty(tell)
	}
}

func (o *outlet) empty(tell teller) {
	for ; len(o.queue) > 0; o.pop() {
		_ = tell(o.routee, o.queue[0].msg, o.queue[0].from) // a drop is counted
	}
}

func (o *outlet) pop() {
	o.queue[0].charge.Release()
	o.queue[0], o.queue = buffered{}, o.queue[1:]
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
