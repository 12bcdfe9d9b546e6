package persistence

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/errclass"
	"github.com/troupe-go/troupe/internal/retention"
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
	switch now, err := gate.Admit(retention.Deletion{ID: c.ID, To: to, Erases: erases, Run: later}, c.writeTimeout()/2); {
	case err != nil:
		return fmt.Errorf("%w: %v", ErrUnavailable, err)
	case !now:
		return nil
	}
	l.progress()
	return remove(l)
}

// isErasing reports whether a deletion is postponed. A snapshot would then hide the deletion from a recovery, which must complete it.
func (a *eventSourced[S, C, E]) isErasing(sys *actor.System) bool {
	gate, err := retention.Of(sys)
	return err != nil || gate.IsErasing(a.cfg.ID)
}

// findHiddenDeletion looks for a deletion among the states before the last one. A node that had postponed the erasure may have ended.
func (a *eventSourced[S, C, E]) findHiddenDeletion(l *idleTimeout, highest uint64, r *recovered[S]) error {
	if gate, err := retention.Of(l.sys); err != nil || highest < 3 || !gate.Holds(a.cfg.ID) {
		return nil
	}
	preceded := false
	for e, err := range a.cfg.Journal.Replay(l, a.cfg.ID, 1, highest-1) {
		if errors.Is(err, ErrCorrupt) { // this actor doesn't need its earlier states
			break
		}
		if err != nil {
			return err
		}
		if e.Name == DeletedName && preceded {
			r.erase = e.Seq - 1
		}
		preceded = true
		l.progress()
	}
	return nil
}
