package courier

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// storeTimeout limits one operation on the journal, which may consist of several calls.
const storeTimeout = 20 * time.Second

// store gives one instance of a courier access to the journal, with that instance's epoch. It is
// immutable.
type store struct {
	sys   *actor.System
	cfg   Config
	epoch actor.Epoch
}

// within runs work with a time limit. It converts a panic into an error, because the journal may be
// user code.
func (s store) within(ctx context.Context, limit time.Duration, work func(context.Context) error) (err error) {
	ctx, cancel := await.Limit(ctx, s.sys, limit)
	defer cancel()
	defer contain.PanicAs(&err)
	return work(ctx)
}

// timed wraps work so that it runs with the timeout storeTimeout. The result suits actor.Go and
// actor.Await.
func timed[R any](s store, work func(context.Context) (R, error)) func(context.Context) (R, error) {
	return func(ctx context.Context) (result R, err error) {
		err = s.within(ctx, storeTimeout, func(ctx context.Context) (err error) {
			result, err = work(ctx)
			return err
		})
		return result, err
	}
}

// maxCalls is the maximum number of calls that store.concurrently runs at a time.
const maxCalls = 64

// concurrently calls work for each index below count, and returns one of the errors.
func (s store) concurrently(ctx context.Context, count int, work func(ctx context.Context, i int) error) error {
	return await.Each(s.sys, count, maxCalls, func(i int) (err error) {
		defer contain.PanicAs(&err)
		return work(ctx, i)
	})
}

// append atomically stores payloads as events of the persistence id, numbered from last+1.
func (s store) append(ctx context.Context, id string, last uint64, payloads [][]byte) error {
	return s.appendEvents(ctx, id, s.events(last, payloads))
}

// appendInParts is like append, but splits payloads into several writes if the journal's limits
// require it. It isn't atomic: after an error, some leading payloads may be stored.
func (s store) appendInParts(ctx context.Context, id string, last uint64, payloads [][]byte) error {
	for events := s.events(last, payloads); ; {
		part := journals.FittingPrefix(s.cfg.Journal, id, events)
		if err := s.appendEvents(ctx, id, part); err != nil || len(part) == len(events) {
			return err
		}
		events = events[len(part):]
	}
}

func (s store) events(last uint64, payloads [][]byte) []persistence.Event {
	events, now := make([]persistence.Event, len(payloads)), s.sys.Clock().Now()
	for i, payload := range payloads {
		events[i] = persistence.Event{Seq: last + uint64(i) + 1, Name: journals.HandledName, Time: now, Payload: payload}
	}
	return events
}

func (s store) appendEvents(ctx context.Context, id string, events []persistence.Event) error {
	if err := s.cfg.Journal.Append(ctx, id, s.epoch, events); err != nil {
		return fmt.Errorf("append to %q: %w", id, err)
	}
	return nil
}

// verify checks that no newer courier has taken over. It makes an empty append to the ledger, which
// fails if this courier's epoch is fenced.
func (s store) verify(ctx context.Context) error {
	return s.append(ctx, outbox.ProgressID(s.cfg.Senders), 0, nil)
}
