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
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/readers/reading/internal/line"
	"github.com/troupe-go/troupe/internal/readers/states"
)

const (
	// retryPause is the time from a failed search or read to the next attempt.
	retryPause = 500 * time.Millisecond
	// outageMax is how long followers wait for a store that keeps failing.
	outageMax = time.Minute
	// largeState is the size in memory above which reading or copying a state counts as expensive.
	largeState = 16 << 10
)

// followers manages the followers of one entity type on a node. While there are any, one goroutine
// searches the journal for changes, and queues the changed entities for a refresh. Other goroutines
// read the new states and wake the followers.
type followers struct {
	of          *Type
	lines       *lines
	addStopTask sync.Once

	mu             sync.Mutex
	cachedEntities map[followedKey]*followedEntity // cached state or tail of each followed entity
	// firstReads queues the entities that haven't been read yet, and updates queues all others. A
	// first read may replay a long history, so it must not hold up the updates.
	firstReads, updates readQueue
	searching           bool
	pausedUntil         time.Time // end of the common pause of the large states; see pauseRefreshes
	closed              error     // error for followers once the actor system has stopped
	stats               Stats     // counters; StatsOf fills in Type, Entities and Waiting

	// drain sets these fields, which never change afterwards.
	draining   error           // error for followers once the node has begun to stop
	lastStates *ending.Context // ends when followers no longer wait for their last state
	lastReads  []*actor.Latch  // the lastRead of each entity that drain has read once more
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
	audiences []*audience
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
	pause    actor.Timer  // holds back the next refresh; nil outside a pause
	losses   int          // number of times that the journal has lost the cached state
	outage   outage
	err      error // if set, all followers of the entity stop with this error
	// lastRequest is the number of the refresh request that drain has made, or 0. lastRead opens when
	// that request is fulfilled or has failed.
	lastRequest uint64
	lastRead    actor.Latch
}

// follower is the state of one loop over [Type.Follow], [Type.FollowShared] or [Type.Events].
type follower struct {
	ctx            context.Context
	inTurn         bool        // whether ctx belongs to an actor's turn, whose waits the runtime must know of
	unwatch        func() bool // removes the callback that wakes the follower when ctx ends
	followedEntity *followedEntity
	element        *list.Element
	audience       *audience   // nil unless the follower receives shared renderings
	turn           line.Ticket // the follower's place in a line; others use it only while wake is set
	// request is the number of the refresh request that the follower made when it started. Its
	// first state must come from a read that began after that request.
	request uint64
	// minSeq is the lowest sequence number that the next delivered state may have. It is 0 until
	// the first state is delivered.
	minSeq uint64
	wake   *actor.Latch // opened to wake the follower; nil unless it is waiting
	err    error        // if set, this one follower stops with this error
}

// newest returns the newest state or rendering that is available to f. The caller must hold
// followers.mu.
func (f *follower) newest() rendering {
	if f.audience != nil {
		return f.audience.rendering
	}
	return rendering{state: f.followedEntity.latest, served: f.followedEntity.served}
}

// hasNews reports whether a new state is ready to be delivered to f. The caller must hold
// followers.mu.
func (f *follower) hasNews() bool {
	r := f.newest()
	return r.served >= max(f.request, 1) && r.state.Seq >= f.minSeq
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
	return func(yield func(states.State, error) bool) { t.follow(ctx, entityID, nil, yield) }
}

// follow passes the renderings of an audience like a to yield, or copies of the states if a is nil.
func (t *Type) follow(ctx context.Context, entityID string, a *audience, yield func(states.State, error) bool) {
	if _, err := t.describe(entityID); err != nil {
		yield(states.State{}, fmt.Errorf("follow an entity of %q: %w", t.cfg.Name, err))
		return
	}
	all := &t.followers
	all.addStopTask.Do(func() { // this fails only if the node is already draining
		_ = t.sys.OnStop(actor.PhaseServiceRequestsDone, "read the last states of "+t.cfg.Name, all.awaitLastReads)
	})
	f := all.add(ctx, followedKey{entityID, stateView}, a)
	defer all.remove(f)
	for {
		state, err := all.next(f)
		if err != nil {
			yield(states.State{}, fmt.Errorf("follow %q: %w", t.persistenceID(entityID), err))
			return
		}
		if a == nil {
			state, _ = t.detach(state)
		}
		f.turn.Leave()
		if !yield(state, nil) {
			return
		}
	}
}

// add registers a follower of the entity with the given key. If a isn't nil, the follower joins an
// audience like a.
func (all *followers) add(ctx context.Context, key followedKey, a *audience) *follower {
	inTurn := ctx.Value(handle.TurnKey{}) != nil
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
	f := &follower{ctx: ctx, inTurn: inTurn, followedEntity: v, request: v.requested}
	f.element = v.followers.PushBack(f)
	if a != nil {
		f.audience = v.joinAudience(a)
	}
	all.stats.Followers++
	all.unlockAndStart()
	// Watching ctx anew during each wait would be the largest cost of delivering a small state.
	f.unwatch = ending.AfterFuncOn(ctx, all.of.sys.Executor(), func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		if f.wake != nil {
			f.wake.Open()
		}
	})
	return f
}

func (all *followers) remove(f *follower) {
	f.unwatch()
	all.mu.Lock()
	defer all.mu.Unlock()
	v := f.followedEntity
	v.followers.Remove(f.element)
	f.turn.Leave()
	if f.audience != nil {
		v.leaveAudience(f.audience)
	}
	all.stats.Followers--
	if v.followers.Len() == 0 && v.err == nil {
		all.end(v, context.Canceled)
	}
}

// next waits for a state that the follower hasn't seen, and for the follower's turn, which the caller
// must pass on. It selects the state last, so that a long wait skips to the newest one.
func (all *followers) next(f *follower) (states.State, error) {
	for v := f.followedEntity; ; {
		all.mu.Lock()
		f.wake = nil
		ctx, trouble, err := all.contextOf(f), v.outage.cause, all.failureOf(f)
		switch {
		case err != nil:
			all.mu.Unlock()
			return states.State{}, err
		case ctx.Err() != nil:
			all.mu.Unlock()
			// Wait converts ctx's error in the same way as other waits.
			return states.State{}, errors.Join(all.of.sys.Wait(ctx, &actor.Latch{}), trouble)
		case f.hasNews() && all.lineOf(f).Admits(&f.turn):
			r := f.newest()
			f.minSeq = r.state.Seq + 1
			if r.served >= v.lastRequest {
				f.err = all.draining
			}
			all.mu.Unlock()
			return r.state, r.err
		}
		// A turn is of no use if the state has been lost meanwhile, or has become large.
		f.turn.Leave()
		wake := &actor.Latch{}
		f.wake = wake
		all.wake(f)
		all.mu.Unlock()
		if !f.inTurn {
			all.of.sys.Executor().Wait(wake)
		} else if err := all.of.sys.Wait(ctx, wake); err != nil && ctx.Err() == nil {
			return states.State{}, err // a turn's deadline doesn't cancel its context
		}
	}
}

// failureOf returns the error with which f must stop now, or nil. The caller must hold all.mu.
func (all *followers) failureOf(f *follower) error {
	v := f.followedEntity
	awaitsRendering := f.audience != nil && f.audience.isRendering && !all.isOverdue()
	switch {
	case f.err != nil:
		return f.err
	case v.view == stateView && (f.hasNews() || awaitsRendering):
		return nil // the last state comes before the error
	case v.err == nil && f.minSeq > 0 && (v.served >= v.lastRequest || all.isOverdue()):
		return all.draining
	}
	return v.err
}

// lineOf returns the line in which f waits for its turn, or nil if it needs none. The caller must
// hold all.mu.
func (all *followers) lineOf(f *follower) *line.Line {
	switch v := f.followedEntity; {
	case v.view == tailView:
		return nil
	case f.audience != nil: // it copies nothing
		return all.lines.small
	default:
		return all.lines.forCopyOf(v.bytes)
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
	all.resumeRefreshes(v) // only stops the timer
	v.lastRead.Open()
	all.wakeFollowers(v)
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

// endFollowersFrom fails, with cause, each follower of v that has already received a state with the
// sequence number seq or higher. The caller must hold all.mu.
func (all *followers) endFollowersFrom(v *followedEntity, seq uint64, cause error) {
	for e := v.followers.Front(); e != nil; e = e.Next() {
		if f := e.Value.(*follower); f.minSeq > seq {
			f.err = cause
			all.wake(f)
		}
	}
}

// wakeFollowers calls wake for each follower of v. The caller must hold all.mu.
func (all *followers) wakeFollowers(v *followedEntity) {
	for e := v.followers.Front(); e != nil; e = e.Next() {
		all.wake(e.Value.(*follower))
	}
}

// wake wakes a waiting follower that must stop, and puts one that has news in its line, which wakes
// it later. The caller must hold all.mu.
func (all *followers) wake(f *follower) {
	switch {
	case f.wake == nil:
	case all.failureOf(f) != nil || all.isOverdue() && f.ctx.Err() != nil:
		f.wake.Open()
	case f.turn.IsInLine() || !f.hasNews():
	case f.audience != nil:
		all.lineOf(f).Join(&f.turn, f.audience, f.wake)
	default:
		all.lineOf(f).Join(&f.turn, f.followedEntity, f.wake)
	}
}
