package host

import (
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
)

// Messages with which a shard looks for entities that delay its hand-off.
type (
	// checkBusy carries the turns that were in progress when the hand-off began.
	checkBusy struct{ turns turns }
	// busyTimer is the timer key of checkBusy.
	busyTimer struct{}
	// checkStuck makes the shard report the entities that even a forced stop hasn't ended.
	checkStuck struct{}
)

// stuckAfter is how long an entity that was stopped by force may take before it counts as stuck.
const stuckAfter = time.Second

// turns maps the ids of entities to the number of messages that they have handled.
type turns map[string]uint64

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

// reportForced logs that entities have been stopped by force, and later checks whether they are gone.
func (sh *shard) reportForced(ctx *actor.Context, entities int, busy []string, after time.Duration) {
	sh.log(ctx, zerolog.WarnLevel).Int("entities", entities).Strs("busy", firstOf(busy)).Stringer("after", after).
		Msg("entities have not stopped in time for the hand-off; stopping them; their queued messages follow the shard")
	ctx.AfterKey(checkStuck{}, stuckAfter, checkStuck{})
}

func (sh *shard) reportStuck(ctx *actor.Context) {
	busy := sh.ids(inTurn)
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
	sh.region.ShardStuck(sh.number, sh.epoch, busy)
}

// stopUnflushed stops the shard without waiting for the store any longer.
func (sh *shard) stopUnflushed(ctx *actor.Context) {
	if !sh.remembered.flushed() {
		sh.log(ctx, zerolog.WarnLevel).AnErr("cause", sh.store.errOf(sh.number)).
			Msg("the store hasn't saved the last changes in time for the hand-off; passivated entities may start again")
	}
	ctx.Stop(ctx.Self())
}

func firstOf(ids []string) []string { return ids[:min(len(ids), 5)] }
