package persistence

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/load/loadshed"
)

// append writes events to the journal asynchronously, and calls then with the result on a turn of
// the actor. The actor handles no messages meanwhile. The callback should pass its error to
// [inDoubtIfTimedOut].
//
// call is a zero submission that the caller provides, so that it can be part of a larger
// allocation.
func (s *storage) append(ctx *actor.Context, call *submission, events []Event, then func(any, error)) {
	access.Turn(ctx).WaitsIn(loadshed.InJournal)
	journal, ok := s.cfg.Journal.(Submitter)
	if !ok {
		actor.Await(ctx, func(c context.Context) (any, error) { return s.appendAndWait(c, events) }, then)
		return
	}
	actor.AwaitCall(ctx, func(c context.Context, done func(any, error)) {
		call.store, call.done = s, done
		// Start the deadline first: the journal may call back, and stop the deadline, before Submit
		// returns.
		s.stripe().deadlines.start(&call.limit, call, ctx.Now(), s.cfg.writeTimeout())
		if !journal.Submit(c, s.cfg.ID, s.cfg.Epoch, events, call.answer) {
			s.stripe().deadlines.stop(&call.limit)
			s.sys.Executor().Go(func() { done(s.appendAndWait(c, events)) })
		}
	}, then)
}

// submission is an append that a [Submitter] hasn't answered yet.
type submission struct {
	store *storage
	limit deadline
	done  func(any, error) // reports the append's result or timeout; later calls are ignored
}

func (s *submission) answer(err error) {
	s.store.stripe().deadlines.stop(&s.limit)
	s.done(nil, err)
}

func (s *submission) expire() { s.done(nil, storeTimeoutAfter(s.store.cfg.writeTimeout())) }

// appendAndWait appends events, and blocks until the journal answers or the write timeout expires.
// It runs outside the actor's turns.
func (s *storage) appendAndWait(ctx context.Context, events []Event) (any, error) {
	return attempt(ctx, &s.stripe().deadlines, s.cfg.writeTimeout(), func(l *idleTimeout) (any, error) {
		return nil, s.cfg.Journal.Append(l, s.cfg.ID, s.cfg.Epoch, events)
	})
}

// inDoubtIfTimedOut wraps err in [ErrInDoubt] if it is the timeout of an append, because the journal
// may still store the events. It returns other errors unchanged.
func inDoubtIfTimedOut(err error) error {
	if errors.Is(err, errStoreTimeout) {
		return fmt.Errorf("%w: %w", ErrInDoubt, err)
	}
	return err
}
