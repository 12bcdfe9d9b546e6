package host

import (
	"maps"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding/internal/handoff"
)

// currentTurns returns the entities that are in the middle of a turn.
func (sh *shard) currentTurns(ctx *actor.Context) turns {
	var ids []string
	var actors []actor.PID
	sh.with(func(s *entitySet) {
		for _, r := range s.sorted(inTurn) {
			ids, actors = append(ids, r.id), append(actors, r.pid)
		}
	})
	all := turns{}
	for i, pid := range actors {
		info, _ := ctx.System().Info(pid)
		all[ids[i]] = info.Processed
	}
	return all
}

// reportBusy tells the region that entities still have work, so that it can cancel a hand-off that
// isn't urgent.
func (sh *shard) reportBusy(ctx *actor.Context) {
	now := sh.currentTurns(ctx)
	blocked := slices.DeleteFunc(slices.Sorted(maps.Keys(now)), func(id string) bool {
		handled, was := sh.turnsAtHandOff[id]
		return !was || handled != now[id]
	})
	sh.region.ShardBusy(sh.number, sh.epoch, blocked)
}

// cutAll stops the entities that haven't handled their messages in time.
func (sh *shard) cutAll(ctx *actor.Context, late []actor.PID) {
	busy := sh.ids(inTurn)
	for _, a := range late {
		ctx.Stop(a)
	}
	sh.reportLate(ctx, len(late), busy, sh.deadlines.HandOff)
}

// reportLate logs that entities are stopped without waiting, and later checks whether they are gone.
func (sh *shard) reportLate(ctx *actor.Context, entities int, busy []string, after time.Duration) {
	sh.log(ctx, zerolog.WarnLevel).Int("entities", entities).Strs("busy", firstOf(busy)).Stringer("after", after).
		Msg("entities have not stopped in time for the hand-off; stopping them; their queued messages follow the shard")
	sh.setTimer(ctx, handoff.StuckDue, handoff.Expire)
}

// setTimer schedules an event of the hand-off, during the step for the event cause.
func (sh *shard) setTimer(ctx *actor.Context, due, cause handoff.Event) {
	ctx.AfterKey(due, sh.deadlines.Delay(due, cause), due)
}

func (sh *shard) reportStuck(ctx *actor.Context, busy []string) {
	after := sh.deadlines.HandOff + sh.deadlines.Delay(handoff.StuckDue, handoff.Expire)
	sh.log(ctx, zerolog.ErrorLevel).Strs("busy", firstOf(busy)).Stringer("after", after).
		Msg("entities don't return from Receive and can't be stopped; the report of their slow turns has their stacks")
	sh.counters.shardsStuck.Add(1)
	sh.region.ShardStuck(sh.number, sh.epoch, busy)
}

// stop stops the shard, without waiting for the store any longer.
func (sh *shard) stop(ctx *actor.Context) {
	if !sh.remembered.flushed() {
		sh.log(ctx, zerolog.WarnLevel).AnErr("cause", sh.store.errOf(sh.number)).
			Msg("the store hasn't saved the last changes in time for the hand-off; passivated entities may start again")
	}
	ctx.Stop(ctx.Self())
}

func firstOf(ids []string) []string { return ids[:min(len(ids), 5)] }
