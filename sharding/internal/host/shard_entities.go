package host

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding/internal/life"
)

// perform performs those effects of an entity's life cycle that need the shard's turn.
func (sh *shard) perform(ctx *actor.Context, r *record, effects life.Effects) {
	switch {
	case effects.Has(life.RequestStart):
		sh.start(ctx, r)
	case effects.Has(life.Forget):
		sh.forget(ctx, r.id)
	case effects.Has(life.SetTimer):
		sh.with(func(*entitySet) { ctx.After(max(0, r.backoffEnd().Sub(ctx.Now())), backoffOver{id: r.id}) })
	case effects.Has(life.AnswerHalts):
		// No lock is needed, because the record has left its set. Its messages go to whatever the
		// factory creates in place of the halted entity.
		sh.buffer.release(r.buffered)
		for _, m := range r.buffered {
			_ = sh.table.Send(m) // a drop is counted
		}
		r.takeBuffered() // only now, because it wakes senders whose messages must come later
		for _, halter := range r.rare.halts {
			halter.Tell(Halted{ID: r.id})
		}
	}
}

// becomeReady starts the entities that have waited for the shard to be ready.
func (sh *shard) becomeReady(ctx *actor.Context) {
	deferred := sh.deferred
	sh.readiness, sh.deferred = ready, nil
	for _, r := range deferred {
		sh.start(ctx, r)
	}
}

// start spawns an entity, unless it runs already or should no longer run. If the entity has to wait
// for the shard, the store or a permit, start is called again afterwards.
func (sh *shard) start(ctx *actor.Context, r *record) {
	if sh.readiness != ready {
		sh.deferred = append(sh.deferred, r)
	} else if sh.step(r, life.Start).Has(life.Spawn) && sh.mayRun() && sh.remembered.remember(ctx, r.id) {
		sh.spawn(ctx, r)
	}
}

// startID is like start, for an entity that may have been removed meanwhile.
func (sh *shard) startID(ctx *actor.Context, id string) {
	var r *record
	sh.with(func(s *entitySet) { r = s.records.get(id) })
	if r != nil {
		sh.start(ctx, r)
	}
}

// startOnce starts stopped entities during a hand-off. They handle their buffered messages, and stop
// again.
func (sh *shard) startOnce(ctx *actor.Context, entities []*record) {
	if sh.readiness != ready || !sh.mayRun() {
		return
	}
	for _, r := range entities {
		if (sh.remembered == nil || sh.remembered.stored[r.id]) && sh.step(r, life.StartOnce).Has(life.Spawn) {
			sh.spawn(ctx, r)
		}
	}
}

// obtainPermit reports whether EntitiesMax lets an entity start now. If not, the shard receives a
// permitGranted later.
func (sh *shard) obtainPermit(r *record) (granted bool) {
	var position int
	sh.with(func(s *entitySet) { granted, position = s.requestPermit(r) })
	// Entities further back in the queue need no eviction: while any wait, new entities stop as
	// soon as they have handled their first messages.
	if position > 0 && position <= sh.capacity.max && sh.capacity.overcommitted() {
		sh.table.evictAny()
	}
	return granted
}

func (sh *shard) spawn(ctx *actor.Context, r *record) {
	if sh.capacity != nil && !sh.obtainPermit(r) {
		return
	}
	// A hand-off counts an actor as stopped shortly before its name is free. If the name is still
	// taken, the entity starts after that actor's Terminated.
	var pid actor.PID
	if sh.cancelled != nil {
		pid = ctx.Child(Escape(r.id))
	}
	if pid.IsZero() {
		pid = sh.spawnActor(ctx, r)
	} else {
		sh.step(r, life.NameTaken)
	}
	if !pid.IsZero() {
		sh.watch(ctx, pid)
		sh.with(func(*entitySet) { r.pid = pid })
	}
}

// spawnActor creates the actor of an entity. If that fails, it drops the entity and its messages, and
// returns the zero PID.
func (sh *shard) spawnActor(ctx *actor.Context, r *record) actor.PID {
	now := ctx.Now()
	sh.with(func(s *entitySet) { s.spawning(r, now) })
	sh.counters.activated.Add(1)
	sh.relief.noteStart()
	pid, err := ctx.Spawn(Escape(r.id), r.newActor, sh.options...)
	if err != nil {
		ctx.Log().Error().Str("entity", r.id).Err(err).Msg("entity can't be started")
		sh.step(r, life.SpawnFailed)
		sh.buffer.discard(r.takeBuffered()) // no lock is needed, because the record has left its set
		return actor.PID{}
	}
	return pid
}

func (sh *shard) watch(ctx *actor.Context, entity actor.PID) {
	ctx.Watch(entity)
	sh.running++
}

// terminated handles the end of a watched actor.
func (sh *shard) terminated(ctx *actor.Context, m actor.Terminated) {
	sh.running--
	var r *record
	var effects life.Effects
	var backoff time.Duration
	var asks []Message
	sh.with(func(s *entitySet) {
		r = s.recordOf(m.Ref)
		if r != nil {
			effects, backoff, asks = s.terminated(r, m.Cause)
		}
	})
	sh.perform(ctx, r, effects)
	sh.buffer.refuseAll(asks, m.Cause)
	if effects.Has(life.CountFailure) {
		ctx.After(backoff, backoffOver{id: r.id})
	}
}

func (sh *shard) endBackoff(ctx *actor.Context, id string) {
	var r *record
	var effects life.Effects
	sh.with(func(s *entitySet) { r, effects = s.endBackoff(id) })
	sh.perform(ctx, r, effects)
}
