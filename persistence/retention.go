package persistence

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/internal/local/errclass"
	"github.com/troupe-go/troupe/internal/local/retention"
)

// deletion describes the removal of the entity's events up to a number. An entity that skips its recovery can't know what it has sent.
func (s *storage) deletion(to uint64, erases bool) retention.Deletion {
	return retention.Deletion{ID: s.cfg.ID, To: to, Erases: erases, HasSent: s.hasSent.Load() || s.cfg.SkipRecovery}
}

// whenRead calls remove, which carries out a deletion, once the readers that must see them have done so; see
// projection.HoldDeletions. If the readers are behind, whenRead returns nil, and remove runs later in the background.
// So c must be a copy, and remove must not refer to the actor, whose state would stay in memory.
func (c *settings) whenRead(l *idleTimeout, d retention.Deletion, remove func(*idleTimeout) error) error {
	sys := l.deadlines.sys
	gate, err := retention.Of(sys)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	d.Run = func() error {
		_, err := attempt(context.Background(), sys, c.writeTimeout(), func(l *idleTimeout) (any, error) { return nil, remove(l) })
		switch {
		case err == nil || errors.Is(err, ErrFenced) || errors.Is(err, ErrClosed): // the next owner takes over
		case d.Erases || errors.Is(err, errSilent) || errclass.Of(err).Temporary(): // a snapshot would hide an abandoned erasure
			return fmt.Errorf("the events of %q can't be deleted: %w", c.ID, err)
		default:
			sys.Log().Error().Str("id", c.ID).Err(err).Msg("a postponed deletion has failed; the next deletion of old events repeats it")
		}
		return nil
	}
	switch now, err := gate.Admit(l, d, c.writeTimeout()/2); {
	case err != nil:
		return fmt.Errorf("%w: %v", ErrUnavailable, err)
	case !now:
		return nil
	}
	l.progress()
	return remove(l)
}
