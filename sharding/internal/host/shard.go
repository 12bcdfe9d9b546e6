package host

import (
	"net/url"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/owner"
)

// shard is an actor that hosts the entities of one shard under one grant, and is their
// parent. Its own fields are owned by its turn.
type shard struct {
	*entitySet
	table    *Table
	settings *Settings

	running  int       // actors of entities that the shard watches
	ready    bool      // entities can start: the shard has its lease, and the store has been read
	deferred []*record // entities that start when the shard is ready

	remembered   *remembered // nil: nothing is remembered
	toRestore    []string    // remembered entities that are still to be started
	lastRestored *record

	lease         *owner.Client // of this shard alone; nil: it has none
	leaseWanted   time.Time     // when the shard has started to wait for its lease
	leaseWarnings int           // how often the log has said that the shard has no lease
}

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

// start spawns an entity, unless it runs already or should no longer run. Messages that
// wait for it are delivered by started.
func (sh *shard) start(ctx *actor.Context, r *record) {
	if !sh.ready {
		sh.deferred = append(sh.deferred, r)
		return
	}
	sh.mu.Lock()
	due := r.state == starting && r.pid.IsZero() && !r.removed && !sh.stopping
	sh.mu.Unlock()
	if !due || !sh.mayRun() || sh.remembered != nil && !sh.remembered.remember(ctx, r.id) {
		return
	}
	r.idleChecks, r.since = 0, ctx.Now().UnixNano()
	sh.counters.activated.Add(1)
	pid, err := ctx.Spawn(Escape(r.id), r.newActor, sh.settings.Options...)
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
		sh.remove(id)
	})
	sh.buffer.discard(waiting)
}

// forget removes an entity from the store of remembered entities, if there is one.
func (sh *shard) forget(ctx *actor.Context, id string) {
	if sh.ready && sh.remembered != nil {
		sh.remembered.forget(ctx, id)
	}
}
