package host

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// A shard that hands off takes no more messages, and waits for the open asks of its entities. If such an ask is for
// an entity of a shard that hands off too, both would wait until the ask times out. So these shards still serve the
// asks of each other's entities, their dependents. If such a shard is on another node, the asker's node passes the ask
// to the shard although the route is held.

// checkDependents makes a shard look for such asks.
type checkDependents struct{}

// dependentsEvery is how often a shard looks for them.
const dependentsEvery = 25 * time.Millisecond

// waitsFor reports whether a message is an ask of a dependent on any node.
func (s *stoppingShards) waitsFor(m Message) bool { return m.hops == hopsDependent || s.hasAsked(m) }

// asks reports whether a message is an ask of an entity in one of the shards, or of such an entity's child.
func (s *stoppingShards) hasAsked(m Message) bool { return s.stopOf(m.Origin) != noStop }

func (sh *shard) beginServingDependents(ctx *actor.Context) {
	sh.buffer.stoppingShards.set(ctx.Self(), limitedStop)
	ctx.AfterKey(checkDependents{}, dependentsEvery, checkDependents{})
}

func (sh *shard) endServingDependents(ctx *actor.Context) {
	if sh.cancelled != nil {
		sh.buffer.stoppingShards.remove(ctx.Self())
		ctx.CancelKey(checkDependents{})
	}
}

// serveDependents delivers the asks of dependents, each behind the earlier messages for its entity.
func (sh *shard) serveDependents(ctx *actor.Context) {
	if sh.handOff != draining && sh.handOff != finishing {
		return
	}
	ctx.AfterKey(checkDependents{}, dependentsEvery, checkDependents{})
	stopping := sh.buffer.stoppingShards
	sh.mu.Lock()
	if sh.stopping {
		sh.takeAsked(stopping)
	}
	asked := sh.sorted(func(r *record) bool { return slices.ContainsFunc(r.buffered, stopping.waitsFor) })
	asked = slices.DeleteFunc(asked, func(r *record) bool { return r.state == starting && !r.pid.IsZero() || sh.cancelStop(r) })
	sh.mu.Unlock()
	if sh.remembered != nil && sh.ready {
		asked = slices.DeleteFunc(asked, func(r *record) bool { return !sh.remembered.remember(ctx, r.id) }) // until the next check
	}
	sh.startOnce(ctx, asked)
}

// takeAsked moves the asks of dependents from the route to their entities. The caller holds the lock.
func (sh *shard) takeAsked(stopping *stoppingShards) {
	for _, m := range sh.table.routes[sh.number].takeUpToLocked(func(m Message) bool { return stopping.waitsFor(m) && !sh.mayBeHeld(m.ID) }) {
		r := sh.records.get(m.ID)
		if r == nil {
			r = sh.newRecord(m.ID)
			sh.records.add(m.ID, r)
		}
		r.buffered = append(r.buffered, m)
	}
}

// cancelStop passes the buffered messages to an entity that was told to stop, and reports whether the entity still
// runs. The caller holds the lock.
func (s *entitySet) cancelStop(r *record) bool {
	if !r.canCancelStop() {
		return false
	}
	r.cancelStopWith(&s.buffer, r.buffered)
	r.emptyBuffer()
	return true
}

// restartAfterCancelledStop starts the entities that have stopped just before they got such messages, and reports whether
// any entity runs now.
func (sh *shard) restartAfterCancelledStop(ctx *actor.Context) bool {
	if sh.buffer.Waiting() == 0 {
		return false
	}
	sh.mu.Lock()
	unfinished := sh.sorted(func(r *record) bool { return r.stopCancelled && len(r.buffered) > 0 })
	sh.mu.Unlock()
	sh.startOnce(ctx, unfinished)
	return sh.running > 0
}
