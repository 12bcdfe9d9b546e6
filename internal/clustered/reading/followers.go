package reading

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/states"
)

const (
	// retryPause is the time from a failed search or read to the next attempt.
	retryPause = 500 * time.Millisecond
	// outageMax is how long followers wait for a store that keeps failing.
	outageMax = time.Minute
)

// followers holds the followers of one type on a node. While there are any, one goroutine searches
// the journal for changes, and makes the views of the changed entities due. Other goroutines
// refresh the due views, and wake their followers.
type followers struct {
	of *Type

	mu    sync.Mutex
	views map[string]*view // by the id of the entity
	// The first read of a view may replay a long history. Such reads have their own queue, so that
	// they can't hold up the updates of other views.
	firstReads, updates readQueue
	searching           bool
	draining            error // set once the node has begun to stop
	closed              error // set once the system has stopped
	stats               Stats // Type, Entities and Waiting are filled in on demand
}

// view is the state of one followed entity.
type view struct {
	id     string
	cursor states.Cursor // belongs to the refresh in progress

	// The mutex of followers guards the rest.
	followers list.List    // of *follower
	requested uint64       // counts the requests for a refresh
	joined    uint64       // the request of the newest follower
	thorough  uint64       // the newest request for which comparing sequence numbers isn't enough
	served    uint64       // the requests that preceded the read of latest
	latest    states.State // never changed in place
	bytes     int          // the size of latest in memory
	sweeps    int          // counts the sweeps since the view was created
	cancel    func()       // cancels the queued or running refresh; nil if there is none
	outage    outage
	err       error // ends all followers
}

// follower is one iteration of [Type.Follow].
type follower struct {
	view    *view
	element *list.Element
	request uint64       // the request that the first state must serve
	minSeq  uint64       // the lowest Seq of the next state; 0 until the first state is delivered
	wake    *actor.Latch // nil unless the follower waits
	err     error        // ends only this follower
}

// hasNews reports whether the view has a state that the follower needs. The caller holds the mutex of followers.
func (f *follower) hasNews() bool { return f.view.served >= f.request && f.view.latest.Seq >= f.minSeq }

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
		if _, err := t.describe(entityID); err != nil {
			yield(states.State{}, fmt.Errorf("follow an entity of %q: %w", t.cfg.Name, err))
			return
		}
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
	all.stats.Followers++
	all.unlockAndStart()
	return f
}

func (all *followers) remove(f *follower) {
	all.mu.Lock()
	defer all.mu.Unlock()
	v := f.view
	v.followers.Remove(f.element)
	all.stats.Followers--
	if v.followers.Len() == 0 && v.err == nil {
		all.end(v, context.Canceled)
	}
}

// next waits for a state that the follower hasn't seen.
func (all *followers) next(ctx context.Context, f *follower) (states.State, error) {
	for v := f.view; ; {
		all.mu.Lock()
		state, trouble, err := v.latest, v.outage.cause, cmp.Or(f.err, v.err)
		isNew, wake := f.hasNews(), &actor.Latch{}
		if isNew {
			f.minSeq, f.err = state.Seq+1, all.draining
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

// unlockAndStart releases mu, and starts the goroutines that are missing.
func (all *followers) unlockAndStart() {
	search := !all.searching && len(all.views) > 0
	all.searching = all.searching || search
	forFirstReads, forUpdates := all.firstReads.addReaders(), all.updates.addReaders()
	all.mu.Unlock()
	executor := all.of.sys.Executor()
	if search {
		executor.Go(all.search)
	}
	for range forFirstReads {
		executor.Go(func() { all.refreshDue(&all.firstReads) })
	}
	for range forUpdates {
		executor.Go(func() { all.refreshDue(&all.updates) })
	}
}

// end removes a view, cancels its refresh, and ends its followers. The caller holds mu.
func (all *followers) end(v *view, cause error) {
	v.err = cause
	delete(all.views, v.id)
	if v.cancel != nil {
		v.cancel()
	}
	v.wakeFollowers()
}

// eachView visits the views in a repeatable order. The caller holds mu.
func (all *followers) eachView(visit func(*view)) {
	for _, id := range slices.Sorted(maps.Keys(all.views)) {
		visit(all.views[id])
	}
}

// endAll ends each view. The caller holds mu.
func (all *followers) endAll(cause error) { all.eachView(func(v *view) { all.end(v, cause) }) }

// drain ends each present and future follower after its first state. So open streams don't delay
// the node's stop, while requests that read one state are still answered.
func (all *followers) drain(cause error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.draining = cause
	all.eachView(func(v *view) { v.endFollowersFrom(0, cause) })
}

// close ends all present and future followers.
func (all *followers) close(cause error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.closed = cause
	all.endAll(cause)
}

// endFollowersFrom ends the followers that have received the state seq or a later one.
func (v *view) endFollowersFrom(seq uint64, cause error) {
	for e := v.followers.Front(); e != nil; e = e.Next() {
		if f := e.Value.(*follower); f.minSeq > seq {
			f.err = cause
		}
	}
	v.wakeFollowers()
}

func (v *view) wakeFollowers() {
	for e := v.followers.Front(); e != nil; e = e.Next() {
		if f := e.Value.(*follower); f.wake != nil && (v.err != nil || f.err != nil || f.hasNews()) {
			f.wake.Open()
			f.wake = nil
		}
	}
}
