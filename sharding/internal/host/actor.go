package host

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding/internal/move"
)

// PreStart gets the shard's lease, if it needs one of its own, and starts to check for idle
// entities.
func (sh *shard) PreStart(ctx *actor.Context) error {
	if sh.lease != nil {
		sh.leaseWanted = ctx.Now()
		sh.acquire(ctx)
	} else {
		sh.fetchStates(ctx)
	}
	if d := sh.settings.PassivateAfter; d > 0 {
		ctx.Every(d/2, checkIdle{})
		sh.earlyCheckAt = ctx.Now().Add(d / 4)
	}
	return nil
}

func (sh *shard) Receive(ctx *actor.Context) {
	if sh.handOff == lingering {
		sh.receiveLingering(ctx)
	} else {
		sh.receiveHosted(ctx)
	}
	if sh.running != sh.counted {
		sh.counters.running.Add(int64(sh.running - sh.counted))
		sh.counted = sh.running
	}
	sh.planEarlyCheck(ctx)
}

// receiveHosted is the behaviour of a shard that isn't a remnant.
func (sh *shard) receiveHosted(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case *record:
		sh.start(ctx, m)
	case leaseLost:
		sh.leaseLost(ctx, m.why)
	case fetchExpired:
		sh.fetchExpired(ctx, m)
	case fetchEnded:
		sh.fetched(ctx, m.states, m.err)
	case dropStates:
		if sh.handOff == serving {
			_, _, _ = sh.states.take()
		}
	case retryLoad:
		sh.prepare(ctx)
	case retryWrite:
		sh.remembered.writing = false
		sh.remembered.write(ctx)
	case restoreNext:
		sh.restore(ctx)
	case restoreDelayed:
		sh.restoreGuarded(ctx, []string{m.id})
	case restoreAnnounced:
		sh.restoreAnnounced(ctx, m.trials)
	case checkTrials:
		sh.checkTrials(ctx)
	case replaced:
		ctx.Stop(ctx.Self())
	case retryRelocate:
		sh.relocate(ctx, m.failures)
	case retryAdopt:
		sh.adoptFormerShards(ctx, m.failures)
	case permitGranted:
		sh.permitted(ctx, m.r)
	case verify:
		sh.verify(ctx, m)
	case actor.Terminated:
		sh.terminated(ctx, m.Ref, m.Cause)
	case backoffOver:
		sh.endBackoff(ctx, m.id)
	case passivateMe:
		if id, ok := sh.idOf(ctx.Sender()); ok {
			sh.passivate(id)
		}
	case checkIdle:
		sh.checkIdle(ctx)
	case manyRun: // Receive plans the early check
	case checkIdleEarly:
		sh.checkIdleEarly(ctx)
	default:
		sh.receiveMove(ctx)
	}
}

// receiveMove handles the messages about the shard's hand-off, and about its former hosts.
func (sh *shard) receiveMove(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case stopShard:
		sh.drain(ctx, m)
	case resumeShard:
		sh.resume(ctx)
		sh.resumeRestoring(ctx)
	case allStopped:
		sh.stopIfDrained(ctx)
	case forceStop:
		sh.force(ctx)
	case checkBusy:
		sh.reportBusy(ctx, m.turns)
	case checkDependents:
		sh.serveDependents(ctx)
	case checkStuck:
		sh.reportStuck(ctx)
	case checkMoves:
		sh.advanceMoves(ctx, move.Tick{})
	case checkSplit:
		sh.checkSplit(ctx, m.running)
	case askFormerHosts:
		sh.askFormerHosts(ctx)
	case Lingering:
		sh.heard(ctx, m)
	case formerHostOver:
		sh.heard(ctx, Lingering{Epoch: m.epoch})
	case forwarded:
		sh.forwarded(ctx, m.from)
	case flushed:
		sh.unflushed--
		sh.stopIfDrained(ctx)
	default:
		ctx.Unhandled()
	}
}

// PostStop returns the messages that have waited for entities to the route.
func (sh *shard) PostStop(ctx *actor.Context) {
	sh.ended.Store(true)
	sh.counters.running.Add(-int64(sh.counted))
	sh.endFetch()
	sh.endAllTrials()
	sh.endServingDependents(ctx)
	sh.buffer.discard(sh.table.routes[sh.number].detach(sh.entitySet))
}
