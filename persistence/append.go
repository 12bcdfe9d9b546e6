package persistence

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/loadshed"
	"github.com/troupe-go/troupe/internal/local/access"
)

// append appends events and calls then with the result on a turn of the actor. Messages wait
// meanwhile. Pass the error to [inDoubtIfSilent]. call is unused memory, which may be part of a larger object.
func (s *storage) append(ctx *actor.Context, call *submission, events []Event, then func(any, error)) {
	access.Turn(ctx).WaitsIn(loadshed.InJournal)
	journal, ok := s.cfg.Journal.(Submitter)
	if !ok {
		actor.Await(ctx, func(c context.Context) (any, error) { return s.appendAndWait(c, events) }, then)
		return
	}
	actor.AwaitCall(ctx, func(c context.Context, done func(any, error)) {
		call.store, call.done = s, done
		s.counts.deadlines.start(&call.limit, call, ctx.Now(), s.cfg.writeTimeout())
		if !journal.Submit(c, s.cfg.ID, s.cfg.Epoch, events, call.answer) {
			s.counts.deadlines.stop(&call.limit)
			s.sys.Executor().Go(func() { done(s.appendAndWait(c, events)) })
		}
	}, then)
}

// submission is an append that a [Submitter] hasn't answered yet.
type submission struct {
	store *storage
	limit deadline
	done  func(any, error) // only its first call counts
}

func (s *submission) answer(err error) {
	s.store.counts.deadlines.stop(&s.limit)
	s.done(nil, err)
}

func (s *submission) expire() { s.done(nil, silentFor(s.store.cfg.writeTimeout())) }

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
