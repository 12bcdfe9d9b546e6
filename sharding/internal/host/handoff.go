package host

import (
	"maps"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
)

// Messages about the hand-off of a shard.
type (
	stopShard   struct{}
	resumeShard struct{}
	forceStop   struct{}
	checkStuck  struct{}
)

// stuckAfter is how long entities that were stopped by force may take before they count
// as stuck.
const stuckAfter = time.Second

// drain stops all entities after they have handled the messages in their mailboxes. New
// messages don't reach them: the route buffers those. There may be a million entities, so the
// shard doesn't wait for a Terminated of each: they count themselves, see stopped.
func (sh *shard) drain(ctx *actor.Context) {
	ctx.AfterKey(forceStop{}, sh.settings.HandOffTimeout, forceStop{})
	actors := ctx.Children()
	told := map[actor.PID]bool{} // those that the shard goes on watching: have they been told to stop?
	sh.mu.Lock()
	for r := range sh.records.all() {
		switch {
		case r.pid.IsZero():
		case r.state == active && !r.exited:
			r.state, r.handingOff = passivating, true
			sh.handingOff++
		default:
			told[r.pid] = r.state != starting
			r.state = passivating
		}
	}
	sh.mu.Unlock()
	for _, a := range actors {
		done, watched := told[a]
		if !watched {
			ctx.Unwatch(a)
			sh.running--
		}
		if !done {
			ctx.Tell(a, actor.PoisonPill{})
		}
	}
	sh.stopIfDrained(ctx)
}

func (sh *shard) stopIfDrained(ctx *actor.Context) {
	if sh.running > 0 {
		return
	}
	sh.mu.Lock()
	drained := sh.stopping && sh.handingOff == 0
	sh.mu.Unlock()
	if drained {
		ctx.Stop(ctx.Self())
	}
}

// resume continues a shard some of whose entities didn't stop. Entities that did stop
// start again with their next message; the others do so once they have stopped.
func (sh *shard) resume(ctx *actor.Context) {
	ctx.CancelKey(forceStop{})
	ctx.CancelKey(checkStuck{})
	var starts []string
	backoffs := map[string]time.Time{}
	sh.mu.Lock()
	for _, r := range sh.sorted(func(r *record) bool { return r.handingOff }) {
		r.handingOff = false
		ctx.Watch(r.pid)
		sh.running++
	}
	sh.handingOff = 0
	for r := range sh.records.all() {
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

// force stops the entities that haven't handled their messages in time.
func (sh *shard) force(ctx *actor.Context) {
	late := ctx.Children()
	sh.log(ctx, zerolog.WarnLevel).Int("entities", len(late)).Strs("busy", firstOf(sh.busy())).
		Stringer("after", sh.settings.HandOffTimeout).
		Msg("entities have not stopped in time for the hand-off; they are stopped without what waits for them")
	for _, a := range late {
		ctx.Stop(a)
	}
	ctx.AfterKey(checkStuck{}, stuckAfter, checkStuck{})
}

// reportStuck reports the entities that can't be stopped, if there are any.
func (sh *shard) reportStuck(ctx *actor.Context) {
	busy := sh.busy()
	if len(busy) == 0 {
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

// firstOf returns the first few ids, for the log.
func firstOf(ids []string) []string { return ids[:min(len(ids), 5)] }
