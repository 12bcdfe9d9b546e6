package persistence

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
)

// append appends events and calls then with the result on a turn of the actor. Messages wait
// meanwhile.
func (a *eventSourced[S, C, E]) append(ctx *actor.Context, events []Event, then func(error)) {
	sys := ctx.System()
	ended := func(_ any, err error) {
		if errors.Is(err, errSilent) {
			err = fmt.Errorf("%w: %w", ErrInDoubt, err)
		}
		if err == nil && len(events) > 0 {
			countsOf(sys).wrote(len(events), ctx.Now().Sub(events[0].Time))
		}
		then(err)
	}
	journal, ok := a.cfg.Journal.(Submitter)
	if !ok {
		actor.Await(ctx, func(c context.Context) (any, error) { return a.wait(c, sys, events) }, ended)
		return
	}
	actor.AwaitCall(ctx, func(c context.Context, done func(any, error)) {
		limit := a.cfg.writeTimeout()
		timer := sys.Clock().AfterFunc(limit, func() { done(nil, silentFor(limit)) })
		if !journal.Submit(c, a.cfg.ID, a.cfg.Epoch, events, func(err error) { timer.Stop(); done(nil, err) }) {
			timer.Stop()
			sys.Executor().Go(func() { done(a.wait(c, sys, events)) })
		}
	}, ended)
}

// wait appends events and blocks until they are stored, or the time for a write is over. It runs
// outside the actor's turns.
func (a *eventSourced[S, C, E]) wait(ctx context.Context, sys *actor.System, events []Event) (any, error) {
	return attempt(ctx, sys, a.cfg.writeTimeout(), func(l *idleTimeout) (any, error) {
		return nil, a.cfg.Journal.Append(l, a.cfg.ID, a.cfg.Epoch, events)
	})
}
