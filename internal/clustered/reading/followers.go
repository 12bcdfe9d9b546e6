package reading

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/await"
	"github.com/troupe-go/troupe/internal/local/errclass"
	"github.com/troupe-go/troupe/internal/local/states"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// readersMax is how many entities of a type are read at the same time.
	readersMax = 8
	// eventsPerRead is about how many events of a search for changes cost the store as much as one read of an entity.
	eventsPerRead = 32
	// searchEventsMax limits the events, and so the memory, of one search.
	searchEventsMax = 8192
	// searchPause is the time between two searches, in which changes accumulate.
	searchPause = 10 * time.Millisecond
	// All views are refreshed every sweepEvery, or every sweepPerView for each view if that is longer. So followers also advance if the
	// search misses their events, as behind a journal that changes ids.
	sweepEvery, sweepPerView = 5 * time.Second, 10 * time.Millisecond
	// retryPause is the time from a failed search or read to the next attempt.
	retryPause = 500 * time.Millisecond
	// outageMax is how long followers wait for a store that keeps failing.
	outageMax = time.Minute
)

// followers has the followers of one type on a node. While there are any, one goroutine searches the journal for changes, and makes
// the views of the changed entities due. Up to readersMax goroutines refresh the due views, and wake their followers.
type followers struct {
	of *Type

	mu        sync.Mutex
	views     map[string]*view // by the id of the entity
	due       []*view          // each view at most once
	readers   int
	searching bool
	closed    error
}

// view is the state of one followed entity.
type view struct {
	id     string
	cursor states.Cursor // belongs to the refresh in progress

	// The mutex of followers guards the rest.
	followers list.List    // of *follower
	requested uint64       // counts the requests for a refresh
	joined    uint64       // the request of the newest follower
	served    uint64       // the requests that preceded the read of latest
	latest    states.State // never changed in place
	outage    outage
	err       error // ends all followers
}

// follower is one iteration of [Type.Follow].
type follower struct {
	view    *view
	element *list.Element
	request uint64       // which the first state must serve
	seqMin  uint64       // of the next state
	wake    *actor.Latch // nil unless the follower waits
}

// hasNews reports whether the view has a state that the follower needs. The caller holds the mutex of followers.
func (f *follower) hasNews() bool { return f.view.served >= f.request && f.view.latest.Seq >= f.seqMin }

// outage is a run of failures.
type outage struct {
	since time.Time
	cause error // nil: the last attempt has succeeded
}

// isTooLong notes the result of an attempt, and reports whether all attempts have failed for outageMax.
func (o *outage) isTooLong(now time.Time, err error) bool {
	if o.cause == nil {
		o.since = now
	}
	o.cause = err
	return err != nil && now.Sub(o.since) >= outageMax
}

// Follow yields the current state of an entity, and then later states. It ends only with an error, which is the last pair.
func (t *Type) Follow(ctx context.Context, entityID string) iter.Seq2[states.State, error] {
	return func(yield func(states.State, error) bool) {
		f := t.followers.add(entityID)
		defer t.followers.remove(f)
		for {
			state, err := t.followers.next(ctx, f)
			if err != nil {
				yield(states.State{}, fmt.Errorf("follow %q: %w", t.persistenceID(entityID), err))
				return
			}
			state, _ = t.detach(state)
			if !yield(state, nil) {
				return
			}
		}
	}
}

func (all *followers) add(id string) *follower {
	all.mu.Lock()
	v := all.views[id]
	if v == nil {
		v = &view{id: id, err: all.closed}
	}
	if v.err == nil {
		all.views[id] = v
		all.request(v)
	}
	v.joined = v.requested
	f := &follower{view: v, request: v.requested}
	f.element = v.followers.PushBack(f)
	all.unlockAndStart()
	return f
}

func (all *followers) remove(f *follower) {
	all.mu.Lock()
	defer all.mu.Unlock()
	v := f.view
	v.followers.Remove(f.element)
	if v.followers.Len() == 0 && v.err == nil {
		all.end(v, context.Canceled)
	}
}

// next waits for a state that the follower hasn't seen.
func (all *followers) next(ctx context.Context, f *follower) (states.State, error) {
	for v := f.view; ; {
		all.mu.Lock()
		state, trouble, err := v.latest, v.outage.cause, v.err
		isNew, wake := f.hasNews(), &actor.Latch{}
		if isNew {
			f.seqMin = state.Seq + 1
		} else {
			f.wake = wake
		}
		all.mu.Unlock()
		switch {
		case err != nil:
			return states.State{}, err
		case ctx.Err() != nil:
			return states.State{}, errors.Join(all.of.sys.Wait(ctx, &actor.Latch{}), trouble) // in the terms of other waits
		case isNew:
			return state, nil
		}
		if err := all.of.sys.Wait(ctx, wake); err != nil && ctx.Err() == nil {
			return states.State{}, err
		}
	}
}

// request makes a view due, unless a refresh is pending, which then repeats itself. The caller holds mu.
func (all *followers) request(v *view) {
	if v.requested == v.served {
		all.due = append(all.due, v)
	}
	v.requested++
}

// unlockAndStart releases mu, and starts the goroutines that are missing.
func (all *followers) unlockAndStart() {
	search := !all.searching && len(all.views) > 0
	readers := min(len(all.due), readersMax-all.readers)
	all.searching, all.readers = all.searching || search, all.readers+readers
	all.mu.Unlock()
	if search {
		all.of.sys.Executor().Go(all.search)
	}
	for range readers {
		all.of.sys.Executor().Go(all.refreshDue)
	}
}

// end removes a view, and ends its followers. The caller holds mu.
func (all *followers) end(v *view, cause error) {
	v.err = cause
	delete(all.views, v.id)
	v.wakeFollowers()
}

// endAll is end for each view. The caller holds mu.
func (all *followers) endAll(cause error) {
	for _, id := range slices.Sorted(maps.Keys(all.views)) {
		all.end(all.views[id], cause)
	}
}

// close ends all present and future followers.
func (all *followers) close(cause error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.closed = cause
	all.endAll(cause)
}

func (v *view) wakeFollowers() {
	for e := v.followers.Front(); e != nil; e = e.Next() {
		if f := e.Value.(*follower); f.wake != nil && (v.err != nil || f.hasNews()) {
			f.wake.Open()
			f.wake = nil
		}
	}
}

// search requests a refresh of each view whose entity has changed, until no view is left.
func (all *followers) search() {
	sys, life := all.of.sys, all.of.cfg.Life
	var position states.Position
	var failures outage
	swept := sys.Clock().Now()
	for views := all.countOrStop(); views > 0; views = all.countOrStop() {
		changes, err := all.of.changes.AwaitChanges(life, position, min(views*eventsPerRead, searchEventsMax))
		pause, now := retryPause, sys.Clock().Now()
		if now.Sub(swept) >= max(sweepEvery, time.Duration(views)*sweepPerView) {
			changes.All, swept = true, now
		}
		all.mu.Lock()
		switch tooLong := failures.isTooLong(now, err); {
		case tooLong:
			all.endAll(err)
		case err == nil:
			position, pause = changes.Next, searchPause
			all.requestChanged(changes)
		}
		all.unlockAndStart()
		_ = await.Sleep(life, sys, pause) // the end of life removes all views
	}
}

// countOrStop returns the number of views. With none, the search must end.
func (all *followers) countOrStop() int {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.of.cfg.Life.Err() != nil {
		return 0
	}
	all.searching = len(all.views) > 0
	return len(all.views)
}

// requestChanged is request for each changed entity. The caller holds mu.
func (all *followers) requestChanged(changes states.Changes) {
	if changes.All {
		for _, id := range slices.Sorted(maps.Keys(all.views)) {
			all.request(all.views[id])
		}
	}
	prefix := all.of.persistenceID("")
	for _, id := range changes.IDs {
		if v := all.views[strings.TrimPrefix(id, prefix)]; v != nil {
			all.request(v)
		}
	}
}

// refreshDue refreshes views until none is due.
func (all *followers) refreshDue() {
	all.mu.Lock()
	for len(all.due) > 0 {
		v := all.due[0]
		all.due[0], all.due = nil, all.due[1:]
		if v.err != nil {
			continue
		}
		request, known := v.requested, v.latest
		isFirst := v.served == 0
		all.mu.Unlock()
		state, err := all.read(v, known, isFirst)
		all.mu.Lock()
		all.publish(v, request, state, err)
	}
	all.readers--
	all.mu.Unlock()
}

// read returns the latest state of a view's entity. Unless the state is the first one, known is the previous result.
func (all *followers) read(v *view, known states.State, isFirst bool) (state states.State, err error) {
	t := all.of
	if v.cursor == nil {
		if v.cursor, err = t.newCursor(v.id, t.cfg.Persistence.Snapshots); err != nil {
			return state, err
		}
	}
	state, err = v.cursor.Read(t.cfg.Life, 0)
	switch {
	case err != nil:
		return state, err
	case state.Seq < known.Seq:
		err = fmt.Errorf("%w: the journal ends at event %d, but had event %d: it was restored; follow the entity again",
			persistence.ErrOffsetAhead, state.Seq, known.Seq)
		return state, errclass.Mark(err, errclass.ErrPermanent)
	case state.Seq == known.Seq && !isFirst:
		return known, nil
	}
	state, _ = t.detach(state)
	return state, nil
}

// publish takes on the result of a read that has begun after a request. The caller holds mu.
func (all *followers) publish(v *view, request uint64, state states.State, err error) {
	clock := all.of.sys.Clock()
	switch tooLong := v.outage.isTooLong(clock.Now(), err); {
	case v.err != nil:
	case tooLong || errors.Is(err, errclass.ErrPermanent):
		all.end(v, err)
	case err != nil:
		clock.AfterFunc(retryPause, func() { all.retry(v) })
	default:
		isNews := state.Seq > v.latest.Seq || v.served < v.joined
		v.latest, v.served = state, request
		if isNews {
			v.wakeFollowers()
		}
		if v.requested > v.served {
			all.due = append(all.due, v)
		}
	}
}

func (all *followers) retry(v *view) {
	all.mu.Lock()
	if v.err == nil {
		all.due = append(all.due, v)
	}
	all.unlockAndStart()
}
