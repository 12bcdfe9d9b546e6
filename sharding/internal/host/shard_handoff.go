package host

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
)

// Messages about the hand-off of a shard.
type (
	// stopShard begins the hand-off. Host.StopShard explains the fields.
	stopShard struct{ byEntity, evacuates bool }
	// resumeShard cancels the hand-off.
	resumeShard struct{}
	// forceStop stops the remaining entities without waiting for their work.
	forceStop struct{}
	// checkDependents makes the shard look for the asks of entities that are being handed off.
	checkDependents struct{}
	// checkMoves makes the shard check the deadlines of the entities that may linger.
	checkMoves struct{}
	// checkSplit makes the shard decide whether to become a linger group. running is the number of
	// entities that ran at the previous check.
	checkSplit struct{ running int }
)

const (
	// splitAfter is how long a shard waits for all its entities before busy ones may linger. Most
	// shards stop completely within that time.
	splitAfter           = 200 * time.Millisecond
	checkMovesEvery      = 100 * time.Millisecond
	checkDependentsEvery = 25 * time.Millisecond
)

// drain begins the hand-off: it asks all entities to stop after the work that they have accepted. The
// route already buffers new messages.
func (sh *shard) drain(ctx *actor.Context, order stopShard) {
	sh.handOff, sh.drainedAt, sh.maySplit, sh.cancelled = draining, ctx.Now(), order.byEntity, &atomic.Bool{}
	// The next host forwards its messages for lingering entities over another connection, so the
	// messages of this node have to arrive first.
	for _, h := range sh.formerHosts() {
		sh.unflushed++
		sh.afterForwarding(h, flushed{})
	}
	sh.states.saving.Store(true)
	ctx.AfterKey(forceStop{}, sh.settings.HandOffTimeout, forceStop{})
	ctx.AfterKey(busyTimer{}, sh.settings.busyTimeout(), checkBusy{sh.currentTurns(ctx)})
	sh.stoppingShards.set(ctx.Self(), limitedStop)
	ctx.AfterKey(checkDependents{}, checkDependentsEvery, checkDependents{})

	var v *mover
	var stop any = lifecycle.Drain{StashWithin: sh.settings.stashTimeout(), Cancelled: sh.cancelled}
	if order.byEntity {
		v = &mover{shared: sh.shared, limits: sh.settings.moveLimits(), began: sh.drainedAt, evacuates: order.evacuates}
		v.marker = lifecycle.Drain{Marker: true, Cancelled: sh.cancelled}
		stop = v.marker
	}
	actors := ctx.Children()
	var watched map[actor.PID]bool
	var counted int
	sh.with(func(s *entitySet) { watched, counted = s.beginHandOff(v) })
	sh.running -= counted
	for _, a := range actors {
		if !watched[a] {
			ctx.Unwatch(a)
			ctx.Tell(a, stop)
		}
	}
	if order.byEntity {
		ctx.AfterKey(checkSplit{}, splitAfter, checkSplit{len(actors)})
	}
	sh.stopIfDrained(ctx)
}

// stopIfDrained advances a hand-off as far as is possible now, and stops the shard at its end.
func (sh *shard) stopIfDrained(ctx *actor.Context) {
	if sh.handOff == serving || sh.handOff == lingering || sh.running > 0 || sh.handOff != forced && !sh.isSettledWithFormerHosts() {
		return
	}
	var drained bool
	sh.with(func(s *entitySet) { drained = s.stopping && s.moving == 0 })
	// An entity may have stopped just before the asks of dependents reached it.
	if !drained || sh.isDraining() && sh.finishBuffered(ctx, func(r *record) bool { return r.life.WasServedLate() && hasMessages(r) }) {
		return
	}
	if sh.handOff == draining {
		sh.handOff = finishing
		if sh.finishBuffered(ctx, hasMessages) {
			return
		}
	}
	if sh.handOff == finishing {
		sh.handOff = flushing
		// Some entities may still wait for a permit or for the store. If the shard never became
		// ready, their messages take the route instead: the next host may have the same problem,
		// and a backlog that it doesn't fetch in time is lost.
		if sh.readiness == ready && sh.buffer.Waiting() > 0 {
			sh.with(func(s *entitySet) { s.addToBacklog(func(r *record) bool { return r.life.IsStarting() }) })
		}
		sh.forgetFinished(ctx)
	}
	if sh.remembered.flushed() {
		ctx.Stop(ctx.Self())
	}
}

// finishBuffered starts the matching entities once more, and reports whether any entity runs. They
// should handle their buffered messages here, because later messages might overtake those on the way
// to the next host.
func (sh *shard) finishBuffered(ctx *actor.Context, match func(r *record) bool) bool {
	if sh.buffer.Waiting() > 0 {
		var pending []*record
		sh.with(func(s *entitySet) { pending = s.sorted(match) })
		sh.startOnce(ctx, pending)
	}
	return sh.running > 0
}

// forgetFinished removes the entities that have passivated themselves during the hand-off from the
// store of remembered entities.
func (sh *shard) forgetFinished(ctx *actor.Context) {
	if sh.remembered == nil {
		return
	}
	var finished []string
	sh.with(func(s *entitySet) {
		finished = s.ids(isFinished)
		for _, id := range finished {
			s.remove(s.records.get(id))
		}
	})
	sh.forget(ctx, finished...)
}

// serveDependents answers the asks of other entities that are being handed off, and starts entities
// for that if necessary; route_dependents.go explains why.
func (sh *shard) serveDependents(ctx *actor.Context) {
	if !sh.isDraining() {
		return
	}
	ctx.AfterKey(checkDependents{}, checkDependentsEvery, checkDependents{})
	asked := sh.route.serveDependents(sh.set)
	if sh.readiness == ready { // an entity that has to be stored first starts at a later check
		sh.startOnce(ctx, slices.DeleteFunc(asked, func(r *record) bool { return !sh.remembered.remember(ctx, r.id) }))
	}
}

// resume cancels the hand-off. Entities that have already stopped start again at once if they have
// messages or are remembered.
func (sh *shard) resume(ctx *actor.Context) {
	sh.handOff = serving
	sh.stoppingShards.remove(ctx.Self())
	sh.states.saving.Store(false)
	sh.forgetFinished(ctx)
	for _, timer := range []any{checkDependents{}, busyTimer{}, forceStop{}, checkStuck{}, checkMoves{}} {
		ctx.CancelKey(timer)
	}
	var left []leftEffects
	sh.with(func(s *entitySet) {
		if sh.cancelled != nil {
			sh.cancelled.Store(true)
		}
		left = s.cancelHandOff(occasion{ctx: ctx, shard: sh})
	})
	for _, l := range left {
		l.perform(ctx, sh)
	}
}

// reportBusy tells the region that entities still have work, so that it can cancel a hand-off that
// isn't urgent. before holds the turns that were in progress when the hand-off began.
func (sh *shard) reportBusy(ctx *actor.Context, before turns) {
	if !sh.isDraining() && sh.handOff != lingering || len(ctx.Children()) == 0 {
		return
	}
	// The region may now resume the shard, so it must not become a linger group. If the region
	// doesn't, the entities need a deadline.
	sh.maySplit = false
	sh.with(func(s *entitySet) {
		if s.mover != nil && s.lingerGroup == nil {
			s.forceMoves()
			ctx.EveryKey(checkMoves{}, checkMovesEvery, checkMoves{})
		}
	})
	now := sh.currentTurns(ctx)
	blocked := slices.DeleteFunc(slices.Sorted(maps.Keys(now)), func(id string) bool {
		handled, was := before[id]
		return !was || handled != now[id]
	})
	sh.region.ShardBusy(sh.number, sh.epoch, blocked)
}

// force stops the entities that haven't handled their messages within HandOffTimeout.
func (sh *shard) force(ctx *actor.Context) {
	sh.handOff = forced
	sh.with(func(s *entitySet) { s.forced = true })
	sh.states.saving.Store(false)
	late := ctx.Children()
	if len(late) == 0 {
		sh.stopUnflushed(ctx)
		return
	}
	sh.forgetFinished(ctx)
	busy := sh.ids(inTurn)
	for _, a := range late {
		ctx.Stop(a)
	}
	sh.reportForced(ctx, len(late), busy, sh.settings.HandOffTimeout)
}
