package persistence

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/errclass"
	"github.com/troupe-go/troupe/internal/local/retention"
)

// whenRead calls remove, which deletes the events up to a number, once the readers that must see them have done so; see
// projection.HoldDeletions. If the readers are behind, whenRead returns nil, and remove runs later in the background.
// remove must not refer to the actor, whose state would stay in memory.
func (c Config[S]) whenRead(l *idleTimeout, to uint64, erases bool, remove func(*idleTimeout) error) error {
	sys := l.sys
	gate, err := retention.Of(sys)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	later := func() error {
		_, err := attempt(context.Background(), sys, c.writeTimeout(), func(l *idleTimeout) (any, error) { return nil, remove(l) })
		switch {
		case err == nil || errors.Is(err, ErrFenced) || errors.Is(err, ErrClosed): // the next owner takes over
		case erases || errors.Is(err, errSilent) || errclass.Of(err).Temporary(): // a snapshot would hide an abandoned erasure
			return fmt.Errorf("the events of %q can't be deleted: %w", c.ID, err)
		default:
			sys.Log().Error().Str("id", c.ID).Err(err).Msg("a postponed deletion has failed; the next deletion of old events repeats it")
		}
		return nil
	}
	switch now, err := gate.Admit(l, retention.Deletion{ID: c.ID, To: to, Erases: erases, Run: later}, c.writeTimeout()/2); {
	case err != nil:
		return fmt.Errorf("%w: %v", ErrUnavailable, err)
	case !now:
		return nil
	}
	l.progress()
	return remove(l)
}

// erasingTo returns the last event of a postponed erasure, or 0. No later write may hide that erasure from a recovery, which must complete it.
func (a *eventSourced[S, C, E]) erasingTo(sys *actor.System) uint64 {
	gate, err := retention.Of(sys)
	if err != nil { // the system has stopped, so it is unknown whether the erasure has ended
		return a.erased
	}
	return gate.ErasingTo(a.cfg.ID)
}

// completeErasure deletes what a recovery has found before a deletion. A ledger knows the deletions that release 0.3 has hidden.
func (a *eventSourced[S, C, E]) completeErasure(l *idleTimeout, r *recovered[S]) error {
	if gate, err := retention.Of(l.sys); err == nil {
		r.erase = max(r.erase, gate.Owed(a.cfg.ID))
	}
	if r.erase == 0 || a.cfg.RecoverTo > 0 {
		return nil
	}
	l.progress()
	return a.eraseTo(l, r.erase)
}
