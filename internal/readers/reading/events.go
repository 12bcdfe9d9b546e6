package reading

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/internal/readers/states"
)

// eventsPerTail is how many events a follower yields from one tail before it turns to the newest one. A
// slow follower would otherwise keep a large tail in memory, and yield all of it after a deletion.
const eventsPerTail = 512

// Events yields the events of an entity whose sequence numbers are greater than after, and then new
// events as they are stored. The sequence continues until the caller stops or an error occurs; the
// error is then yielded last.
func (t *Type) Events(ctx context.Context, entityID string, after uint64) iter.Seq2[states.Event, error] {
	return func(yield func(states.Event, error) bool) {
		cursor, err := t.newEventCursor(entityID)
		if err != nil {
			yield(states.Event{}, fmt.Errorf("follow the events of an entity of %q: %w", t.cfg.Name, err))
			return
		}
		f := eventFollower{of: t, id: entityID, cursor: cursor, at: states.Fingerprint{Seq: after}}
		if err := f.run(ctx, func(e states.Event) bool { return yield(e, nil) }); err != nil {
			yield(states.Event{}, fmt.Errorf("follow the events of %q: %w", t.persistenceID(entityID), err))
		}
	}
}

// eventFollower is the state of one loop over [Type.Events].
type eventFollower struct {
	of      *Type
	id      string
	cursor  states.Cursor
	at      states.Fingerprint // last stored event that was passed, which may be a bookkeeping record
	yielded uint64             // sequence number of the last yielded event
	outage  outage             // tracks the failures of this follower's own reads
}

// run passes events to yield. It returns nil if yield has returned false.
func (f *eventFollower) run(ctx context.Context, yield func(states.Event) bool) error {
	for {
		retry, err := f.follow(ctx, yield)
		if !retry {
			return err
		}
		_ = await.Sleep(ctx, f.of.sys, retryPause) // the next attempt notices if ctx is done
	}
}

// follow joins the followers of the entity's tail, and passes events to yield until something
// fails. It reports whether to try again. Each attempt joins anew, because that has the tail read
// again, and an outdated tail may have caused the failure.
func (f *eventFollower) follow(ctx context.Context, yield func(states.Event) bool) (retry bool, _ error) {
	all := &f.of.followers
	joined := all.add(ctx, followedKey{f.id, tailView}, nil)
	defer all.remove(joined)
	for hasMore := false; ; {
		tail, err := all.tailFor(joined, hasMore)
		if err != nil {
			return false, errors.Join(err, f.outage.cause)
		}
		part := tail.After(f.at, eventsPerTail)
		hasMore = part.End() != tail.End()
		for e, err := range f.cursor.EventsAfter(ctx, &f.at, part) {
			// The parts of a split event aren't interrupted: the caller would resume after their
			// shared number, and miss the rest.
			if ctx.Err() != nil && (err != nil || e.Seq != f.yielded) {
				return false, f.of.sys.Wait(ctx, &actor.Latch{}) // converts ctx's error in the same way as other waits
			}
			if err != nil {
				return f.failed(err)
			}
			f.yielded, f.outage = e.Seq, outage{}
			if !yield(e) {
				return false, nil
			}
		}
		f.outage = outage{}
	}
}

// tailFor returns the newest tail for f. Unless f has more to yield from the previous tail, it first waits
// for a change.
func (all *followers) tailFor(f *follower, hasMore bool) (states.Tail, error) {
	if !hasMore {
		latest, err := all.next(f)
		tail, _ := latest.Value.(states.Tail) // zero with an error
		return tail, err
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	return f.followedEntity.latest.Value.(states.Tail), nil
}

// failed notes that a read of this follower has failed with err. It reports whether to try again,
// and otherwise returns the error for the caller.
func (f *eventFollower) failed(err error) (retry bool, _ error) {
	switch life := f.of.cfg.Life; {
	case errors.Is(err, errclass.ErrPermanent) || f.outage.isTooLong(f.of.sys.Clock().Now(), err):
		return false, err
	case life.Err() != nil: // waiting for the store would delay the node's stop
		return false, errors.Join(context.Cause(life), err)
	}
	return true, nil
}
