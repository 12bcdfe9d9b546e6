package reading

import (
	"context"
	"errors"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// lastStateWait is how long the followers of a stopping node wait for their last state.
const lastStateWait = 500 * time.Millisecond

// drain makes every current and future follower fail once the node has begun to stop, so that open
// streams don't delay the shutdown. A follower still receives its first state, so requests for a
// single state are answered. It also receives the state that is stored by now, which a pause or a
// line may have held back. Only the first call has an effect.
func (all *followers) drain() {
	all.mu.Lock()
	defer all.unlockAndStart()
	if all.draining != nil {
		return
	}
	all.draining, all.lastStates = context.Cause(all.of.cfg.Life), ending.New()
	if len(all.cachedEntities) == 0 {
		all.lastStates.End(all.draining)
		return
	}
	var followed []*followedEntity
	all.eachFollowed(func(v *followedEntity) {
		if v.view == tailView {
			all.endFollowersFrom(v, 0, all.draining)
			return
		}
		if v.outage.cause == nil { // waiting for a failing store would delay the stop
			all.resumeRefreshes(v)
			all.poll(v)
			v.lastRequest = v.requested
			all.lastReads = append(all.lastReads, &v.lastRead)
		}
		for _, a := range v.audiences {
			a.hurry()
		}
		all.wakeFollowers(v)
		followed = append(followed, v)
	})
	all.of.sys.Clock().AfterFunc(lastStateWait, func() {
		all.lastStates.End(all.draining)
		all.mu.Lock()
		defer all.mu.Unlock()
		for _, v := range followed { // includes those that close has removed from the cache
			all.wakeFollowers(v)
		}
	})
}

// awaitLastReads is a stop task that keeps the store open until the reads of drain have finished.
func (all *followers) awaitLastReads(context.Context) error {
	all.drain()
	for _, read := range all.lastReads {
		_ = all.of.sys.Wait(all.lastStates, read) // the followers report the stop in any case
	}
	return nil
}

// isOverdue reports whether followers have stopped waiting for their last state. The caller must
// hold all.mu.
func (all *followers) isOverdue() bool { return all.draining != nil && all.lastStates.Err() != nil }

// contextOf returns the context that limits the waits of f, which is normally its own. But a stopping
// node cancels the contexts of its streams, which must not cost an audience its last rendering. Other
// followers end with their context, because the program's code would fail with it. The caller must
// hold all.mu.
func (all *followers) contextOf(f *follower) context.Context {
	switch {
	case f.audience == nil || f.ctx.Err() == nil:
		return f.ctx
	case f.minSeq == 0 || all.of.cfg.Life.Err() == nil || !errors.Is(context.Cause(f.ctx), actor.ErrStopped):
		return f.ctx
	case all.draining == nil: // drain is about to run, and will wake f
		return context.Background()
	}
	return all.lastStates
}

// close makes all current and future followers fail with cause.
func (all *followers) close(cause error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.closed = cause
	all.endAll(cause)
}
