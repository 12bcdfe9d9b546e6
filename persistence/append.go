package persistence

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/admission"
	"github.com/troupe-go/troupe/internal/local/access"
)

// append appends events and calls then with the result on a turn of the actor. Messages wait
// meanwhile. Pass the error to [inDoubtIfSilent].
func (s *storage) append(ctx *actor.Context, events []Event, then func(any, error)) {
	access.Turn(ctx).WaitsIn(admission.InJournal)
	journal, ok := s.cfg.Journal.(Submitter)
	if !ok {
		actor.Await(ctx, func(c context.Context) (any, error) { return s.appendAndWait(c, events) }, then)
		return
	}
	actor.AwaitCall(ctx, func(c context.Context, done func(any, error)) {
		limit := s.cfg.writeTimeout()
		timer := s.sys.Clock().AfterFunc(limit, func() { done(nil, silentFor(limit)) })
		submitted := journal.Submit(c, s.cfg.ID, s.cfg.Epoch, events, func(err error) {
			timer.Stop()
			done(nil, err)
		})
		if !submitted {
			timer.Stop()
			s.sys.Executor().Go(func() { done(s.appendAndWait(c, events)) })
		}
	}, then)
}

// appendAndWait blocks until events are stored, or the time for a write is over. It runs
// outside the actor's turns.
func (s *storage) appendAndWait(ctx context.Context, events []Event) (any, error) {
	return attempt(ctx, s.sys, s.cfg.writeTimeout(), func(l *idleTimeout) (any, error) {
		return nil, s.cfg.Journal.Append(l, s.cfg.ID, s.cfg.Epoch, events)
	})
}

// inDoubtIfSilent classifies the error of an append: a journal that hasn't answered may still store the events.
func inDoubtIfSilent(err error) error {
	if errors.Is(err, errSilent) {
		return fmt.Errorf("%w: %w", ErrInDoubt, err)
	}
	return err
}
