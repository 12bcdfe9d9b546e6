package host

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
)

// Messages about the hand-off of a shard.
type (
	stopShard   struct{ byEntity, evacuates bool }
	resumeShard struct{}
	forceStop   struct{}
	checkStuck  struct{}
	busyTimer   struct{} // the key of checkBusy
	// checkMoves makes a shard that moves entity by entity do what is due.
	checkMoves struct{}
	// checkSplit makes the shard look whether it should become a remnant. running is the number of entities at the last look.
	checkSplit struct{ running int }
	// checkBusy has the entities that were in a turn when the hand-off began.
	checkBusy struct{ turns turns }
)

// turns has the number of messages that each of some entities has handled, by id.
type turns map[string]uint64

// splitAfter is how long a shard waits for all its entities. Most shards stop whole in that time.
const splitAfter = 200 * time.Millisecond

const checkMovesEvery = 100 * time.Millisecond

// stuckAfter is how long entities that were stopped by force may take before they count
// as stuck.
const stuckAfter = time.Second

// drain stops all entities after they have finished the work that they have accepted. New
// messages don't reach them: the route buffers those. There may be a million entities, so the
// shard doesn't wait for a Terminated of each: they count themselves, see salvage.
func (sh *shard) drain(ctx *actor.Context, order stopShard) {
	byEntity := order.byEntity
	sh.handOff, sh.drainedAt, sh.maySplit = draining, ctx.Now(), byEntity
	sh.flushFormerHosts()
	sh.states.saving.Store(true)
	ctx.AfterKey(forceStop{}, sh.settings.HandOffTimeout, forceStop{})
	ctx.AfterKey(busyTimer{}, sh.settings.busyTimeout(), checkBusy{sh.currentTurns(ctx)})
	sh.beginServingDependents(ctx)
	sh.cancelled = &atomic.Bool{}
	actors := ctx.Children()
	watched := map[actor.PID]bool{} // those that stop without being told now
	var stop any = lifecycle.Drain{StashWithin: sh.settings.stashTimeout(), Cancelled: sh.cancelled}
	sh.mu.Lock()
	if byEntity {
		marker := lifecycle.Drain{Marker: true, Cancelled: sh.cancelled}
		sh.mover = &mover{buffer: &sh.buffer, visitor: sh.visitor, limits: sh.settings.moveLimits(), began: sh.drainedAt, marker: marker, evacuates: order.evacuates}
		stop = marker
	}
	for r := range sh.records.all() {
		switch {
		case r.pid.IsZero():
		case r.state == active:
			r.state, r.handingOff = passivating, true
			sh.handingOff++
		default:
			watched[r.pid] = true
			r.evict = r.evict || r.state == starting
		}
	}
	sh.mu.Unlock()
	for _, a := range actors {
		if !watched[a] {
			ctx.Unwatch(a)
			sh.running--
			ctx.Tell(a, stop)
		}
	}
	if byEntity {
		ctx.AfterKey(checkSplit{}, splitAfter, checkSplit{len(actors)})
	}
	sh.stopIfDrained(ctx)
}

// stopIfDrained takes a hand-off as far as it can go now, and stops the shard at its end.
func (sh *shard) stopIfDrained(ctx *actor.Context) {
	if sh.handOff == serving || sh.handOff == lingering || sh.running > 0 || sh.handOff != forced && !sh.isSettledWithFormerHosts() {
		return
	}
	sh.mu.Lock()
	drained := sh.stopping && sh.handingOff == 0
	sh.mu.Unlock()
	if !drained {
		return
	}
	if sh.handOff <= finishing && sh.restartAfterCancelledStop(ctx) {
		return
	}
	if sh.handOff == draining {
		sh.handOff = finishing
		sh.finishBuffered(ctx)
		if sh.running > 0 {
			return
		}
	}
	if sh.handOff == finishing {
		sh.handOff = flushing
		sh.forgetDone(ctx)
	}
	if sh.remembered.flushed() {
		ctx.Stop(ctx.Self())
	}
}

// finishBuffered starts the entities for which messages still wait, once, so that they handle these
// here. Messages that follow the shard to its next host may be overtaken by later ones.
func (sh *shard) finishBuffered(ctx *actor.Context) {
	if sh.buffer.Waiting() == 0 {
		return
	}
	sh.mu.Lock()
	pending := sh.sorted(func(r *record) bool { return len(r.buffered) > 0 })
	sh.mu.Unlock()
	sh.startOnce(ctx, pending)
}

// forgetDone forgets the remembered entities that have passivated during the hand-off.
func (sh *shard) forgetDone(ctx *actor.Context) {
	if sh.remembered == nil {
		return
	}
	sh.mu.Lock()
	done := sh.ids(func(r *record) bool { return r.done && len(r.buffered) == 0 && r.pid.IsZero() })
	for _, id := range done {
		sh.remove(id)
	}
	sh.mu.Unlock()
	sh.forget(ctx, done...)
}

// resume continues a shard some of whose entities didn't stop. Entities that did stop
// start again with their next message; the others do so once they have stopped.
func (sh *shard) resume(ctx *actor.Context) {
	wasForced := sh.handOff == forced
	sh.handOff = serving
	sh.endServingDependents(ctx)
	ctx.CancelKey(busyTimer{})
	sh.states.saving.Store(false)
	sh.forgetDone(ctx)
	ctx.CancelKey(forceStop{})
	ctx.CancelKey(checkStuck{})
	ctx.CancelKey(checkMoves{})
	var starts []string
	backoffs := map[string]time.Time{}
	sh.mu.Lock()
	sh.forced = false
	if sh.cancelled != nil {
		sh.cancelled.Store(true)
	}
	for _, r := range sh.sorted(wasToldToMove) {
		switch {
		case wasForced || r.ended:
		case !r.isHalted() && sh.cancelStop(r):
			r.state = active
		default:
			r.pid.Tell(sh.entitySet.drain) // in place of the cancelled one
		}
		if r.handingOff {
			r.handingOff = false
			ctx.Watch(r.pid)
			sh.running++
		}
	}
	sh.handingOff, sh.mover = 0, nil
	for r := range sh.records.all() {
		if r.rare != nil {
			r.rare.move = nil
		}
		switch {
		case !r.pid.IsZero():
		case r.state == backingOff:
			backoffs[r.id] = r.rare.until
		case len(r.buffered) > 0 || sh.remembered != nil:
			r.state = starting
			starts = append(starts, r.id)
		default:
			sh.remove(r.id)
		}
	}
	sh.mu.Unlock()
	slices.Sort(starts)
	for _, id := range starts {
		sh.startID(ctx, id)
	}
	for _, id := range slices.Sorted(maps.Keys(backoffs)) {
		ctx.After(max(0, backoffs[id].Sub(ctx.Now())), backoffOver{id: id})
	}
}

// wasToldToMove reports whether an entity has got the Drain of the current hand-off.
func wasToldToMove(r *record) bool {
	return r.handingOff || !r.pid.IsZero() && r.rare != nil && r.rare.move != nil && r.rare.move.IsRunning()
}

// reportBusy tells the region that entities still have work, so that it can call off a hand-off that nothing forces.
func (sh *shard) reportBusy(ctx *actor.Context, before turns) {
	if (sh.handOff == draining || sh.handOff == finishing || sh.handOff == lingering) && len(ctx.Children()) > 0 {
		sh.maySplit = false                             // the region may resume the shard
		if sh.mover != nil && sh.handOff != lingering { // if the region doesn't, the entities can't linger
			sh.hurry()
			ctx.EveryKey(checkMoves{}, checkMovesEvery, checkMoves{})
		}
		now := sh.currentTurns(ctx)
		blocked := slices.DeleteFunc(slices.Sorted(maps.Keys(now)), func(id string) bool {
			handled, was := before[id]
			return !was || handled != now[id]
		})
		sh.table.region.ShardBusy(sh.number, sh.epoch, blocked)
	}
}

// hurry takes the lock, and forces the moves of all entities.
func (sh *shard) hurry() {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.forceMoves()
}

// currentTurns returns the entities that are in the middle of a turn.
func (sh *shard) currentTurns(ctx *actor.Context) turns {
	var ids []string
	var actors []actor.PID
	sh.mu.Lock()
	for _, r := range sh.sorted(inTurn) {
		ids, actors = append(ids, r.id), append(actors, r.pid)
	}
	sh.mu.Unlock()
	all := turns{}
	for i, pid := range actors {
		info, _ := ctx.System().Info(pid)
		all[ids[i]] = info.Processed
	}
	return all
}

// force stops the entities that haven't handled their messages in time.
func (sh *shard) force(ctx *actor.Context) {
	sh.handOff = forced
	sh.mu.Lock()
	sh.forced = true
	sh.mu.Unlock()
	sh.states.saving.Store(false)
	late := ctx.Children()
	if len(late) == 0 {
		sh.stopUnflushed(ctx)
		return
	}
	sh.forgetDone(ctx)
	sh.log(ctx, zerolog.WarnLevel).Int("entities", len(late)).Strs("busy", firstOf(sh.busy())).
		Stringer("after", sh.settings.HandOffTimeout).
		Msg("entities have not stopped in time for the hand-off; stopping them; their queued messages follow the shard")
	for _, a := range late {
		ctx.Stop(a)
	}
	ctx.AfterKey(checkStuck{}, stuckAfter, checkStuck{})
}

// stopUnflushed stops the shard without waiting for the store any longer.
func (sh *shard) stopUnflushed(ctx *actor.Context) {
	if !sh.remembered.flushed() {
		sh.log(ctx, zerolog.WarnLevel).AnErr("cause", sh.table.store.errOf(sh.number)).
			Msg("the store hasn't saved the last changes in time for the hand-off; passivated entities may start again")
	}
	ctx.Stop(ctx.Self())
}

func (sh *shard) reportStuck(ctx *actor.Context) {
	busy := sh.busy()
	if len(busy) == 0 && sh.handOff == lingering {
		return
	}
	if len(busy) == 0 {
		sh.stopUnflushed(ctx)
		return
	}
	sh.log(ctx, zerolog.ErrorLevel).Strs("busy", firstOf(busy)).Stringer("after", sh.settings.HandOffTimeout+stuckAfter).
		Msg("entities don't return from Receive and can't be stopped; the report of their slow turns has their stacks")
	sh.counters.shardsStuck.Add(1)
	sh.table.region.ShardStuck(sh.number, sh.epoch, busy)
}

// busy returns the sorted ids of the entities that are in the middle of a turn.
func (sh *shard) busy() []string {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.ids(inTurn)
}

func firstOf(ids []string) []string { return ids[:min(len(ids), 5)] }
