package remote

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/stopping/transit"
	"github.com/troupe-go/troupe/internal/wire"
)

// Offer implements [Remote.Offer].
func (r *endpoint) Offer(kind string, construct Constructor, opts ...actor.SpawnOption) error {
	if kind == "" || len(kind) > maxKind || construct == nil {
		return fmt.Errorf("offer %.40q: a name of 1 to %d bytes and a constructor are needed", kind, maxKind)
	}
	r.offers.mu.Lock()
	defer r.offers.mu.Unlock()
	if _, taken := r.offers.kinds[kind]; taken {
		return fmt.Errorf("offer %q: it is offered already", kind)
	}
	if r.offers.kinds == nil {
		parent, err := r.sys.Spawn(spawnedName, func() actor.Actor { return &spawner{offers: &r.offers} })
		if err != nil {
			return fmt.Errorf("offer %q: %w", kind, err)
		}
		_, _ = transit.AddStopTask(r.sys, actor.PhaseClusterExiting, "finish the work of spawned actors", func(ctx context.Context) error {
			return drainOwned(ctx, r.sys, parent, &r.lastMessages)
		}) // fails only if that shutdown phase has already begun
		r.offers.kinds = map[string]offer{}
	}
	r.offers.kinds[kind] = offer{construct, opts}
	return nil
}

// Spawn implements [Remote.Spawn].
func (r *endpoint) Spawn(ctx context.Context, addr string, req SpawnRequest) (actor.PID, error) {
	pid, err := actor.AskAs[actor.PID](ctx, r.sys.RefAt(addr, spawnedPath), any(req))
	switch {
	case errors.Is(err, actor.ErrTimeout) || errors.Is(err, context.DeadlineExceeded):
		return actor.PID{}, fmt.Errorf("spawn %s at %s: %w; that node must offer something and have this one's class in its Access.Spawn", wire.Excerpt(req.Kind), addr, err)
	case nothingOffered(err):
		return actor.PID{}, fmt.Errorf("spawn %s at %s: %w: nothing is offered there; see Remote.Offer", wire.Excerpt(req.Kind), addr, err)
	case err != nil:
		return actor.PID{}, fmt.Errorf("spawn %s at %s: %w", wire.Excerpt(req.Kind), addr, err)
	}
	return pid, nil
}

// nothingOffered reports whether err shows that the peer has no actor for handling spawn requests,
// which is the case until it calls Offer.
func nothingOffered(err error) bool {
	letter, ok := errors.AsType[*actor.DeadLetterError](err)
	return ok && letter.Reason == actor.DropStopped
}
