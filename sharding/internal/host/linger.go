package host

import (
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/sharding/internal/move"
)

// A shard whose idle entities have stopped doesn't wait for its busy entities. It leaves its route and becomes a
// remnant, and the next host runs all other entities. That host collects each entity of the remnant after
// the entity's end; see collect.go and formerhost.go.
//
// Package move decides when each entity stops, and which messages it gets until then.

// hurry gives the entities of a remnant only the time of a hand-off.
type hurry struct{}

const (
	splitEvery = 50 * time.Millisecond
	// A shard splits at once if at most fewEntities run, and never if their ids have more than maxIDBytes.
	fewEntities = 64
	maxIDBytes  = 1 << 20
	// maxUncollected is how long a remnant that isn't hurried keeps messages that no host collects.
	maxUncollected = time.Minute
)

// checkSplit turns the shard into a remnant once its quick entities have stopped.
func (sh *shard) checkSplit(ctx *actor.Context, before int) {
	if !sh.maySplit || sh.handOff != draining && sh.handOff != finishing {
		return
	}
	sh.mu.Lock()
	running := sh.running + sh.handingOff
	sh.mu.Unlock()
	settled := running <= fewEntities || 10*running > 9*before
	if settled {
		sh.forgetDone(ctx)
	}
	if running == 0 || !settled || !sh.ready || !sh.remembered.flushed() || !sh.isSettledWithFormerHosts() || !sh.split(ctx.Now()) {
		ctx.AfterKey(checkSplit{}, splitEvery, checkSplit{running})
		return
	}
	sh.handOff = lingering
	sh.remembered.close()
	ctx.CancelKey(checkDependents{}) // other shards still serve the asks of its entities
	ctx.CancelKey(forceStop{})
	ctx.EveryKey(checkMoves{}, checkMovesEvery, checkMoves{})
	sh.table.region.ShardLingers(ctx.Self())
}

// split takes the entity set out of its route, and keeps the entities that run or have messages.
func (sh *shard) split(now time.Time) (done bool) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	stays := func(r *record) bool { return !r.pid.IsZero() || len(r.buffered) > 0 }
	idBytes := 0
	for r := range sh.records.all() {
		if stays(r) {
			idBytes += len(r.id) + 2
		}
		if r.isHalted() || idBytes > maxIDBytes {
			return false
		}
	}
	if !sh.stopping { // the shard is about to resume
		return false
	}
	sh.backlog = sh.takeHeld() // no id belongs to two remnants
	var kept records
	for r := range sh.records.all() {
		r.removed = !stays(r)
		if stays(r) {
			kept.add(r.id, r)
		}
	}
	sh.records, sh.formerHosts = kept, nil
	sh.dropPolicy()
	sh.lingerGroup = &lingerGroup{activeAt: now, heardAt: now}
	if sh.capacity != nil {
		sh.capacity.linger(&sh.home)
	}
	route := &sh.table.routes[sh.number]
	route.local, route.lingerGroups = nil, append(route.lingerGroups, sh.entitySet)
	return true
}

// receiveLingering is the behaviour of a remnant. It starts no entity.
func (sh *shard) receiveLingering(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case checkMoves:
		sh.advanceMoves(ctx, move.Tick{})
		sh.checkLingerGroup(ctx)
	case hurry:
		sh.hurry()
	case forceStop:
		sh.hurry()
		sh.advanceMoves(ctx, move.Abort{})
		sh.checkLingerGroup(ctx)
	case passivateMe:
		if id, ok := sh.idOf(ctx.Sender()); ok {
			sh.passivate(id)
		}
	case actor.Terminated:
		sh.terminated(ctx, m.Ref, m.Cause)
	case permitGranted:
		sh.permitted(ctx, m.r)
	case checkBusy:
		sh.reportBusy(ctx, m.turns)
	case checkStuck:
		sh.reportStuck(ctx)
	case restoreAnnounced, checkTrials: // the next host restores the remaining entities
		sh.endAllTrials()
		ctx.CancelKey(checkTrials{})
	case verify:
		m.refuse(ctx)
	}
}

// advanceMoves passes an input to the moves of all running entities, and performs the effects that need the shard's turn.
func (sh *shard) advanceMoves(ctx *actor.Context, in move.Input) {
	now, marker := ctx.Now(), sh.mover.marker
	var late []string
	sh.mu.Lock()
	running := sh.sorted(func(r *record) bool { return !r.pid.IsZero() })
	actors, effects := make([]actor.PID, len(running)), make([]move.Effects, len(running))
	for i, r := range running {
		actors[i], effects[i] = r.pid, sh.mover.step(r, now, in)
	}
	sh.mu.Unlock()
	for i, r := range running {
		switch {
		case effects[i].Has(move.Inspect):
			sh.visitor.Visit(actors[i], func(turn lifecycle.Hosted[actor.PID]) { turn.Report(marker) })
		case effects[i].Has(move.Cut):
			sh.cut(ctx, r.id, actors[i])
			late = append(late, r.id)
		}
	}
	if len(late) > 0 {
		sh.log(ctx, zerolog.WarnLevel).Int("entities", len(late)).Strs("busy", firstOf(late)).Stringer("after", now.Sub(sh.drainedAt).Round(time.Second)).
			Msg("entities have not stopped in time for the hand-off; stopping them; their queued messages follow the shard")
		ctx.AfterKey(checkStuck{}, stuckAfter, checkStuck{})
	}
}

// cut stops an entity after its current message. If that cancels work, the entity's state may be incomplete, and doesn't follow.
func (sh *shard) cut(ctx *actor.Context, id string, entity actor.PID) {
	sh.visitor.Visit(entity, func(turn lifecycle.Hosted[actor.PID]) {
		if doing := turn.Activity(); doing.Awaits || doing.Works && !doing.WorksOnlyForReads {
			sh.states.release(id)
		}
	})
	ctx.Stop(entity)
}

// checkLingerGroup tells the collector what has changed, and ends a remnant that nobody collects.
func (sh *shard) checkLingerGroup(ctx *actor.Context) {
	hasNews, uncollected := sh.review(ctx.Now())
	sh.forgetIfOrphaned(ctx)
	switch {
	case uncollected && (sh.remembered == nil || !sh.remembered.writing):
		ctx.Stop(ctx.Self())
	case hasNews:
		sh.table.region.LingerGroupChanged(ctx.Self())
	}
}

func (sh *shard) review(now time.Time) (hasNews, uncollected bool) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	running := 0
	for r := range sh.records.all() {
		if !r.pid.IsZero() {
			running++
		}
	}
	if running > 0 || sh.lingerGroup.answering {
		sh.lingerGroup.activeAt = now
	}
	patience := 2 * fetchTimeout(sh.table.sys)
	if !sh.mover.forced {
		patience = maxUncollected
		sh.buffer.stoppingShards.set(sh.pid, voluntaryStop) // not at the split, because a leaving region forces the moves only afterwards
	}
	hasNews = sh.mover.hasNews || sh.records.len() > running
	sh.mover.hasNews = false
	return hasNews, now.Sub(sh.lingerGroup.activeAt) >= patience || running == 0 && sh.table.routes[sh.number].state == routeClosed
}
