package router

import (
	"context"

	"github.com/troupe-go/troupe/actor"
)

type teller func(to actor.PID, msg any, from actor.PID) error

func tellFrom(to actor.PID, msg any, from actor.PID) error { return to.TellFrom(msg, from) }

func offer(to actor.PID, msg any, from actor.PID) error { return to.Offer(msg, from) }

// tellWaiting waits while the connection to the routee is full.
func tellWaiting(to actor.PID, msg any, from actor.PID) error {
	for {
		retry, err := actor.TellOrRetry(to, msg, from, false)
		if retry == nil {
			return err
		}
		_ = to.System().Wait(context.Background(), retry) // the context never ends
	}
}

// DeliverOrRetry is DeliverTraced for a sender that waits while a connection is full. A broadcast can't be repeated
// for some of the routees, so it waits here, unless atOnce forbids that.
func (r *routingRef) DeliverOrRetry(msg any, from actor.PID, trace actor.Trace, atOnce bool) (*actor.Latch, error) {
	if to, what, ok := r.Pick(msg); ok {
		return actor.TellOrRetry(to, actor.WithTrace(what, trace), from, atOnce)
	}
	if atOnce {
		return nil, r.DeliverAtOnce(msg, from, trace)
	}
	if isForRouter(msg) {
		return nil, r.DeliverTraced(msg, from, trace)
	}
	if r.check != nil {
		r.check(msg, from)
	}
	if t := r.table.Load(); t != nil {
		return nil, r.route(t, envelope{msg, from, trace}, tellWaiting)
	}
	return nil, r.buffer(envelope{msg, from, trace}, tellWaiting)
}
