package host

import (
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/owner"
)

// shard is an actor that hosts the entities of one shard under one grant, and is their
// parent. Its own fields are owned by its turn.
type shard struct {
	*entitySet
	table    *Table
	settings *Settings
	options  []actor.SpawnOption // of its entities

	running  int       // actors of entities that the shard watches
	counted  int       // its part of counters.running
	ready    bool      // entities can start: the shard has its lease, and the store has been read
	deferred []*record // entities that start when the shard is ready

	earlyCheckAt time.Time   // when an early check for idle entities would be due; zero: one is planned, or its time is over
	sweepsIdle   atomic.Bool // a sweep of idle entities hasn't ended

	remembered   *remembered // nil: nothing is remembered
	toRestore    []string    // remembered entities that are still to be started
	lastRestored *record
	trials       []*trial // announced starts of remembered entities
	announced    []*trial // those trials that wait for their turn to start
	unrestored   []string // remembered entities whose start was due during the current hand-off
	toRelocate   []string // remembered entities that now belong to other shards

	asksForIDs bool // it waits for the first answers of its holders
	unflushed  int  // holders that may not have got all its messages yet

	handOff   handOffStage
	drainedAt time.Time      // when the hand-off began
	maySplit  bool           // the hand-off may leave a remnant
	cancelled *atomic.Bool   // takes back the Drains of the current hand-off
	ended     atomic.Bool    // its actor has stopped
	former    Former         // zero once its states have been fetched
	fetch     *actor.Promise // of the request for those states; nil: none is open

	lease         *owner.Client // of this shard alone; nil: it has none
	leaseWanted   time.Time     // when the shard has started to wait for its lease
	leaseWarnings int           // how often the log has said that the shard has no lease
}

// handOffStage says how far a shard has come with stopping.
type handOffStage uint8

const (
	serving   handOffStage = iota
	draining               // its entities finish their work
	finishing              // entities have been started once more for the messages that were buffered for them
	flushing               // the store gets the last changes
	forced                 // HandOffTimeout is over
	lingering              // it is a remnant
)

// log begins a log entry about the shard.
func (sh *shard) log(ctx *actor.Context, level zerolog.Level) *zerolog.Event {
	return ctx.Log().WithLevel(level).Str("sharding", sh.settings.Name).Uint32("shard", sh.number)
}

// idOf returns the id of a running entity of this shard by its ref. Refs are looked up
// rarely, so they aren't worth a map.
func (sh *shard) idOf(pid actor.PID) (id string, ok bool) {
	id, err := url.PathUnescape(pid.Name())
	sh.with(id, func(r *record) { ok = r.pid == pid })
	return id, ok && err == nil
}

// becomeReady starts the entities that have waited for the shard to be ready.
func (sh *shard) becomeReady(ctx *actor.Context) {
	deferred := sh.deferred
	sh.ready, sh.deferred = true, nil
	for _, r := range deferred {
		sh.start(ctx, r)
	}
}

// start spawns an entity, unless it runs already, should no longer run, or has to wait for the store
// or a permit. Messages that wait for it are delivered by started.
func (sh *shard) start(ctx *actor.Context, r *record) {
	if !sh.ready {
		sh.deferred = append(sh.deferred, r)
		return
	}
	sh.mu.Lock()
	due := r.state == starting && r.pid.IsZero() && !r.removed && !sh.stopping && !sh.isHeld(r.id)
	if !due && r.pid.IsZero() {
		sh.releasePermit(r)
	}
	sh.mu.Unlock()
	if due && sh.mayRun() && (sh.remembered == nil || sh.remembered.remember(ctx, r.id)) && sh.admit(r) {
		sh.spawn(ctx, r)
	}
}

// admit reports whether EntitiesMax lets an entity start now. If not, a permitGranted follows.
func (sh *shard) admit(r *record) bool {
	if sh.capacity == nil {
		return true
	}
	position := 0
	sh.mu.Lock()
	if r.permit == noPermit {
		r.permit = permitHeld
		position = sh.capacity.acquire(r, sh.pid)
		if position > 0 {
			r.permit = permitWanted
		}
	}
	admitted := r.permit == permitHeld
	sh.mu.Unlock()
	// For the waiters further back, entities stop as soon as they have handled their first messages.
	if position > 0 && position <= sh.capacity.max && sh.capacity.overcommitted() {
		sh.table.evictAny()
	}
	return admitted
}

// permitted starts an entity that has waited for a permit, or passes the permit on.
func (sh *shard) permitted(ctx *actor.Context, r *record) {
	sh.mu.Lock()
	r.permit = permitHeld
	sh.mu.Unlock()
	sh.start(ctx, r)
}

func (sh *shard) spawn(ctx *actor.Context, r *record) {
	if sh.cancelled != nil && sh.awaitFormer(ctx, r) {
		return
	}
	now := ctx.Now().UnixNano()
	sh.mu.Lock()
	r.since, r.done, r.ended, r.stopCancelled = now, false, false, false
	sh.starts.begin(r)
	if r.rare != nil {
		r.rare.stashed, r.rare.move = false, nil
	}
	sh.mu.Unlock()
	sh.counters.activated.Add(1)
	sh.table.noteStart()
	pid, err := ctx.Spawn(Escape(r.id), r.newActor, sh.options...)
	if err != nil {
		ctx.Log().Error().Str("entity", r.id).Err(err).Msg("entity can't be started")
		sh.abandon(r.id)
		return
	}
	ctx.Watch(pid)
	sh.running++
	sh.mu.Lock()
	r.pid = pid
	sh.mu.Unlock()
}

// startID is start by id. The entity may have been removed meanwhile.
func (sh *shard) startID(ctx *actor.Context, id string) {
	var found *record
	sh.with(id, func(r *record) { found = r })
	if found != nil {
		sh.start(ctx, found)
	}
}

// abandon drops an entity that can't be started, and the messages that wait for it.
func (sh *shard) abandon(id string) {
	var waiting []Message
	sh.with(id, func(r *record) {
		waiting = r.buffered
		sh.releasePermit(r)
		sh.remove(id)
	})
	sh.buffer.discard(waiting)
}

// forget removes entities from the store of remembered entities, if there is one.
func (sh *shard) forget(ctx *actor.Context, ids ...string) {
	if sh.ready && sh.remembered != nil && len(ids) > 0 {
		sh.remembered.forget(ctx, ids...)
	}
}

// startOnce starts those of the entities that don't run and can start. They stop again after their buffered messages.
func (sh *shard) startOnce(ctx *actor.Context, pending []*record) {
	if !sh.ready || !sh.mayRun() {
		return
	}
	sh.mu.Lock()
	pending = slices.DeleteFunc(pending, func(r *record) bool {
		hopeless := r.rare != nil && (r.rare.unstarted || r.rare.stashed || r.isHalted())
		return hopeless || sh.isHeld(r.id) || !r.pid.IsZero() || sh.remembered != nil && !sh.remembered.stored[r.id]
	})
	for _, r := range pending {
		r.state, r.evict = starting, true
	}
	sh.mu.Unlock()
	for _, r := range pending {
		if sh.admit(r) {
			sh.spawn(ctx, r)
		}
	}
}

// awaitFormer reports whether the entity's last actor, which has counted itself as stopped for a hand-off, still has
// the entity's name. Then the entity starts after that actor's Terminated.
func (sh *shard) awaitFormer(ctx *actor.Context, r *record) bool {
	former := ctx.Child(Escape(r.id))
	if former.IsZero() {
		return false
	}
	sh.mu.Lock()
	r.pid, r.state, r.ended, r.stopCancelled = former, passivating, true, true
	sh.mu.Unlock()
	ctx.Watch(former)
	sh.running++
	return true
}
