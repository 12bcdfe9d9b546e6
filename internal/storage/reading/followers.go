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
	"github.com/troupe-go/troupe/internal/storage/states"
)

const (
	// retryPause is the time from a failed search or read to the next attempt.
	retryPause = 500 * time.Millisecond
	// outageMax is how long followers wait for a store that keeps failing.
	outageMax = time.Minute
)

// followers manages the followers of one entity type on a node. While there are any, one goroutine
// searches the journal for changes, and queues the changed entities for a refresh. Other goroutines
// read the new states and wake the followers.
type followers struct {
	of *Type

	mu             sync.Mutex
	cachedEntities map[followedKey]*followedEntity // cached state or tail of each followed entity
	// firstReads queues the entities that haven't been read yet, and updates queues all others. A
	// first read may replay a long history, so it must not hold up the updates.
	firstReads, updates readQueue
	searching           bool
	draining            error // error for followers once the node has begun to stop
	closed              error // error for followers once the actor system has stopped
	stats               Stats // counters; StatsOf fills in Type, Entities and Waiting
}

// view is the part of an entity that a follower waits for.
type view uint8

const (
	stateView view = iota // the state, for [Type.Follow]
	tailView              // the newest events, for [Type.Events]
)

// followedKey identifies a [followedEntity]. Each view of an entity is cached separately, so that
// following the events neither costs a recovery nor depends on Evolve.
type followedKey struct {
	id   string
	view view
}

func (k followedKey) compare(other followedKey) int {
	return cmp.Or(cmp.Compare(k.id, other.id), cmp.Compare(k.view, other.view))
}

// followedEntity caches the latest state of one followed entity, for all its followers on this node.
// In the tailView, that "state" is the one that [readTail] describes.
type followedEntity struct {
	followedKey
	cursor states.Cursor // reads the entity; used only by the running refresh

	// followers lists each *follower of the entity. followers.mu guards this field and those below.
	followers list.List
	requested uint64 // number of the latest request to refresh the state
	// joined is the serial number of the read of the entity's state that the newest follower has
	// requested. That read wakes the followers even if the state hasn't changed.
	joined uint64
	// thorough is the number of the latest refresh request that must also check for lost events,
	// instead of only comparing sequence numbers.
	thorough uint64
	served   uint64       // number of the latest refresh request that is fulfilled
	latest   states.State // most recently read state; replaced, but never mutated
	bytes    int          // size of the cached state in memory
	sweeps   int          // number of periodic refreshes of this entity so far
	cancel   func()       // cancels the queued or running refresh; nil if there is none
	outage   outage
	err      error // if set, all followers of the entity stop with this error
}

// follower is the state of one loop over [Type.Follow] or [Type.Events].
type follower struct {
	followedEntity *followedEntity
	element        *list.Element
	// request is the number of the refresh request that the follower made when it started. Its
	// first state must come from a read that began after that request.
	request uint64
	// minSeq is the lowest sequence number that the next delivered state may have. It is 0 until
	// the first state is delivered.
	minSeq uint64
	wake   *actor.Latch // opened to wake the follower; nil unless it is waiting
	err    error        // if set, this one follower stops with this error
}

// hasNews reports whether a new state is ready to be delivered to f. The caller must hold
// followers.mu.
func (f *follower) hasNews() bool {
	return f.followedEntity.served >= f.request && f.followedEntity.latest.Seq >= f.minSeq
}

// outage tracks how long reads from the store have been failing without interruption.
type outage struct {
	since time.Time
	cause error // error of the latest attempt; nil if it succeeded
}

// isTooLong notes the result of an attempt, and reports whether all attempts have failed for outageMax.
func (o *outage) isTooLong(now time.Time, err error) bool {
	if o.cause == nil {
		o.since = now
	}
	o.cause = err
	return err != nil && now.Sub(o.since) >= outageMax
}

// Follow yields the current state of an entity, and then newer states as they are stored. The
// sequence continues until the caller stops or an error occurs; the error is then yielded last.
func (t *Type) Follow(ctx context.Context, entityID string) iter.Seq2[states.State, error] {
	return func(yield func(states.State, error) bool) {
		if _, err := t.describe(entityID); err != nil {
			yield(states.State{}, fmt.Errorf("follow an entity of %q: %w", t.cfg.Name, err))
			return
		}
		f := t.followers.add(followedKey{entityID, stateView})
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

func (all *followers) add(key followedKey) *follower {
	all.mu.Lock()
	v := all.cachedEntities[key]
	if v == nil {
		v = &followedEntity{followedKey: key, err: all.closed}
	}
	if v.err == nil {
		all.cachedEntities[key] = v
		all.request(v)
	}
	v.joined = v.requested
	f := &follower{followedEntity: v, request: v.requested}
	f.element = v.followers.PushBack(f)
	all.stats.Followers++
	all.unlockAndStart()
	return f
}

func (all *followers) remove(f *follower) {
	all.mu.Lock()
	defer all.mu.Unlock()
	v := f.followedEntity
	v.followers.Remove(f.element)
	all.stats.Followers--
	if v.followers.Len() == 0 && v.err == nil {
		all.end(v, context.Canceled)
	}
}

// next waits for a state that the follower hasn't seen.
func (all *followers) next(ctx context.Context, f *follower) (states.State, error) {
	for v := f.followedEntity; ; {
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
			// Wait converts ctx's error in the same way as other waits.
			return states.State{}, errors.Join(all.of.sys.Wait(ctx, &actor.Latch{}), trouble)
		case isNew:
			return state, nil
		}
		if err := all.of.sys.Wait(ctx, wake); err != nil && ctx.Err() == nil {
			return states.State{}, err
		}
	}
}

// unlockAndStart unlocks all.mu, and starts any goroutines that are now needed to search for
// changes or to perform queued reads.
func (all *followers) unlockAndStart() {
	search := !all.searching && len(all.cachedEntities) > 0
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

// end stops following the entity of v: it cancels any refresh, and makes all followers of v fail
// with cause. The caller must hold all.mu.
func (all *followers) end(v *followedEntity, cause error) {
	v.err = cause
	delete(all.cachedEntities, v.followedKey)
	if v.cancel != nil {
		v.cancel()
	}
	v.wakeFollowers()
}

// eachFollowed calls visit for each followed entity, in the order of their ids. The caller must hold
// all.mu.
func (all *followers) eachFollowed(visit func(*followedEntity)) {
	for _, key := range slices.SortedFunc(maps.Keys(all.cachedEntities), followedKey.compare) {
		visit(all.cachedEntities[key])
	}
}

// endAll makes all current followers fail with cause. The caller must hold all.mu.
func (all *followers) endAll(cause error) {
	all.eachFollowed(func(v *followedEntity) { all.end(v, cause) })
}

// drain makes every current and future follower fail with cause once it has received its first
// state. Open streams thus don't delay the node's shutdown, while requests for a single state are
// still answered.
func (all *followers) drain(cause error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.draining = cause
	all.eachFollowed(func(v *followedEntity) { v.endFollowersFrom(0, cause) })
}

// close makes all current and future followers fail with cause.
func (all *followers) close(cause error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.closed = cause
	all.endAll(cause)
}

// endFollowersFrom fails, with cause, each follower that has already received a state with the
// sequence number seq or higher.
func (v *followedEntity) endFollowersFrom(seq uint64, cause error) {
	for e := v.followers.Front(); e != nil; e = e.Next() {
		if f := e.Value.(*follower); f.minSeq > seq {
			f.err = cause
		}
	}
	v.wakeFollowers()
}

func (v *followedEntity) wakeFollowers() {
	for e := v.followers.Front(); e != nil; e = e.Next() {
		if f := e.Value.(*follower); f.wake != nil && (v.err != nil || f.err != nil || f.hasNews()) {
			f.wake.Open()
			f.wake = nil
		}
	}
}
