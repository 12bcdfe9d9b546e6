package sharding

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/asker"
	"github.com/troupe-go/troupe/sharding/passivation"
)

// shard is an actor that hosts the entities of one shard under one grant, and is their
// parent. Senders access its records under the slot's lock.
type shard struct {
	engine *engine
	number uint32
	epoch  actor.Epoch
	// leased reports whether the entities may run; nil if that needs no lease. A process that
	// was paused may have lost the lease without knowing it.
	leased func() bool
	lease  *lease.Lease // of this shard alone; nil: it has none
	began  time.Time    // when the shard has started to wait for it
	// complaints is how often the log has said that the shard has no lease.
	complaints int

	// guarded by the slot's lock
	admitted bool // messages that have waited for the shard were delivered
	stopping bool
	entities records
	pid      actor.PID
	policy   passivation.Policy // nil: any number of entities may run
	limit    int                // maximum number of running entities
	moving   int                // entities that were told to stop, and that the shard no longer watches

	// owned by the turn
	running int       // actors of entities that the shard watches
	barred  bool      // entities can't start yet: the shard has no lease, or the store isn't ready
	waiting []*record // entities that start afterwards

	memory *memory // nil: nothing is remembered, or the store hasn't been read yet

	stoppedAt time.Time // when it was told to stop; owned by the region's turn
}

// Messages to a shard's actor. A *record asks for its entity to be started.
type (
	stopShard   struct{}
	resumeShard struct{}
	stuckStop   struct{}
	forceStop   struct{}
	allMoved    struct{}
	lookAround  struct{}
	rested      struct{ id string }
)

func newShard(e *engine, number uint32, epoch actor.Epoch) *shard {
	sh := &shard{engine: e, number: number, epoch: epoch}
	if e.replacement != nil {
		sh.limit = e.entitiesPerShard()
		sh.policy = e.replacement.New(sh.limit)
	}
	return sh
}

// entitiesPerShard returns how many entities may run in one shard.
func (e *engine) entitiesPerShard() int { return max(1, e.entitiesMax/int(max(1, e.hosts.Load()))) }

func (sh *shard) slot() *slot { return &sh.engine.table.slots[sh.number] }

// deliver takes a message for the entity whose record is at; if that is nil, deliver makes
// one there. The caller holds the slot's lock.
func (sh *shard) deliver(h held, at **record) error {
	r := *at
	if sh.policy != nil {
		sh.makeRoom(h.id)
	}
	if _, ok := h.msg.(wake); ok && r != nil && r.state == active {
		h.from.Tell(woken{ID: h.id})
		return nil
	}
	if _, ok := h.msg.(halt); ok {
		sh.halt(h)
		return nil
	}
	if r != nil && r.state == active {
		if !r.busy { // another write would slow the entity's turn, which reads the same cache line
			r.busy = true
		}
		return r.pid.TellFrom(h.msg, h.from)
	}
	if r != nil && r.state == resting && !r.ready && r.x.why != nil && asker.Is(h.from) {
		return sh.engine.table.refuse(h, r.x.why)
	}
	queued := 0
	if r != nil {
		queued = len(r.held)
	}
	if !sh.engine.table.reserve(queued) {
		return sh.engine.table.drop(h, actor.DropBufferFull)
	}
	switch {
	case r == nil:
		r = sh.newRecord(h.id)
		*at = r
		sh.entities.add(h.id, r)
		sh.pid.Tell(r)
	case r.state == resting && r.ready:
		r.state, r.ready = starting, false
		sh.pid.Tell(r)
	}
	r.held = append(r.held, h)
	return nil
}

// halt stops an entity for good and then answers. The caller holds the slot's lock.
func (sh *shard) halt(h held) {
	r := sh.entities.get(h.id)
	if r == nil {
		h.from.Tell(halted{ID: h.id})
		return
	}
	x := r.extras()
	x.halts = append(x.halts, h.from)
	if r.state == resting {
		x.until, r.ready = time.Time{}, false
		sh.pid.Tell(rested{id: h.id})
		return
	}
	sh.stop(h.id)
}

// makeRoom stops another entity if there are too many for this one to run. The caller
// holds the slot's lock.
func (sh *shard) makeRoom(id string) {
	if n := sh.engine.entitiesPerShard(); n != sh.limit {
		sh.limit = n
		for _, other := range sh.policy.Resize(n) {
			sh.stop(other)
		}
	}
	if other := sh.policy.Touch(id); other != "" {
		sh.stop(other)
	}
	if r := sh.entities.get(id); r != nil {
		r.spare = false
	}
}

// stop passivates an entity. The caller holds the slot's lock.
func (sh *shard) stop(id string) {
	switch r := sh.entities.get(id); {
	case r == nil:
	case r.state == active:
		r.state = passivating
		sh.engine.passivated.Add(1)
		r.pid.Tell(actor.PoisonPill{})
	default:
		r.spare = true // messages may wait for it: it starts, gets them and stops again
	}
}

// remove forgets an entity. The caller holds the slot's lock.
func (sh *shard) remove(id string) {
	if r := sh.entities.get(id); r != nil {
		r.stale = true
	}
	sh.entities.remove(id)
	if sh.policy != nil {
		sh.policy.Remove(id)
	}
}

// leftovers removes and returns the messages that wait for entities, in order for each
// entity. The caller holds the slot's lock.
func (sh *shard) leftovers() []held {
	var all []held
	for _, r := range sh.sorted(func(r *record) bool { return len(r.held) > 0 }) {
		all = append(all, r.held...)
		r.held = nil
	}
	return all
}

// sorted returns the records that match, in the order in which their entities were started.
// The caller holds the slot's lock.
func (sh *shard) sorted(match func(r *record) bool) []*record {
	var some []*record
	for r := range sh.entities.all() {
		if match(r) {
			some = append(some, r)
		}
	}
	slices.SortFunc(some, func(a, b *record) int {
		if a.since != b.since {
			return cmp.Compare(a.since, b.since)
		}
		return strings.Compare(a.id, b.id)
	})
	return some
}

// mayRun reports whether the entities may run.
func (sh *shard) mayRun() bool { return sh.leased == nil || sh.leased() }

// PreStart gets the shard's lease, if it needs one of its own, and starts to look for idle
// entities.
func (sh *shard) PreStart(ctx *actor.Context) error {
	sh.barred = true
	if sh.lease != nil {
		sh.began = ctx.Now()
		sh.acquire(ctx)
	} else {
		sh.prepare(ctx)
	}
	if d := sh.engine.passivateAfter; d > 0 {
		ctx.Every(d/2, lookAround{})
	}
	return nil
}

// prepare gets the remembered entities before any of the shard starts.
func (sh *shard) prepare(ctx *actor.Context) {
	if sh.engine.remember != nil {
		sh.remembers(ctx)
	} else {
		sh.open(ctx)
	}
}

// PostStop returns the messages that have waited for entities to the slot.
func (sh *shard) PostStop(*actor.Context) {
	sh.engine.table.retire(sh)
	sh.memory, sh.waiting = nil, nil // a ref may remember a record, and with it the shard
}

// Receive starts, stops and passivates entities.
func (sh *shard) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case *record:
		sh.start(ctx, m)
	case acquireAgain:
		sh.acquire(ctx)
	case shardLeaseLost:
		sh.leaseLost(ctx, m.why)
	case recall:
		sh.remembers(ctx)
	case storeAgain:
		sh.memory.writing = false
		sh.store(ctx)
	case reviveSome:
		sh.revive(ctx)
	case woken:
		sh.forgets(ctx, m.ID)
	case verify:
		sh.verify(ctx, m)
	case actor.Terminated:
		sh.ended(ctx, m.Ref, m.Cause)
	case rested:
		sh.rested(ctx, m.id)
	case passivateMe:
		if id, ok := sh.idOf(ctx.Sender()); ok {
			sh.passivate(id)
		}
	case lookAround:
		sh.look(ctx)
	case stopShard:
		sh.drain(ctx)
	case resumeShard:
		sh.resume(ctx)
	case allMoved:
		sh.stopIfDrained(ctx)
	case forceStop:
		sh.force(ctx)
	case stuckStop:
		sh.reportStuck(ctx)
	default:
		ctx.Unhandled()
	}
}

// with calls f with the entity's record, if there is one, under the slot's lock.
func (sh *shard) with(id string, f func(r *record)) {
	s := sh.slot()
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := sh.entities.get(id); r != nil {
		f(r)
	}
}

// idOf returns the id of a running entity of this shard by its ref. Refs are looked up
// rarely, so they aren't worth a map.
func (sh *shard) idOf(pid actor.PID) (id string, ok bool) {
	id, err := url.PathUnescape(pid.Name())
	sh.with(id, func(r *record) { ok = r.pid == pid })
	return id, ok && err == nil
}

// start spawns an entity, unless it runs already or should no longer run. Messages that
// wait for it are delivered by started.
func (sh *shard) start(ctx *actor.Context, r *record) {
	if sh.barred {
		sh.waiting = append(sh.waiting, r)
		return
	}
	s := sh.slot()
	s.mu.Lock()
	due := r.state == starting && r.pid.IsZero() && !r.stale && !sh.stopping
	s.mu.Unlock()
	if !due || !sh.mayRun() || !sh.isStored(ctx, r.id) {
		return
	}
	r.idle, r.since = 0, ctx.Now().UnixNano()
	sh.engine.activated.Add(1)
	pid, err := ctx.Spawn(escape(r.id), r.make, sh.engine.options...)
	if err != nil {
		ctx.Log().Error().Str("entity", r.id).Err(err).Msg("entity can't be started")
		sh.forget(r.id)
		return
	}
	ctx.Watch(pid)
	sh.running++
	s.mu.Lock()
	r.pid = pid
	s.mu.Unlock()
}

// startAgain is start by id. The entity may have been forgotten meanwhile.
func (sh *shard) startAgain(ctx *actor.Context, id string) {
	var found *record
	sh.with(id, func(r *record) { found = r })
	if found != nil {
		sh.start(ctx, found)
	}
}

// started delivers the messages that have waited for an entity. It runs on the entity's
// turn.
func (r *record) started(ctx *actor.Context) {
	sh := r.home
	s := sh.slot()
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.state != starting {
		return // it has been told to stop already
	}
	r.pid, r.state, r.over = ctx.Self(), active, false
	sh.engine.table.waiting.Add(-int64(len(r.held)))
	for _, h := range r.held {
		if _, ok := h.msg.(wake); ok {
			h.from.Tell(woken{ID: r.id})
			continue
		}
		ctx.TellFrom(r.pid, h.msg, h.from)
	}
	r.held = nil
	if r.spare {
		r.spare = false
		sh.stop(r.id)
	}
}

// forget drops an entity that can't be started, and the messages that wait for it.
func (sh *shard) forget(id string) {
	var waiting []held
	sh.with(id, func(r *record) {
		waiting = r.held
		sh.remove(id)
	})
	sh.engine.table.release(waiting)
}

// ended decides what happens after an entity's actor has stopped. failure is why it was
// stopped, or nil.
func (sh *shard) ended(ctx *actor.Context, pid actor.PID, failure error) {
	sh.running--
	id, ok := sh.idOf(pid)
	if !ok {
		return
	}
	now := ctx.Now()
	restart, rest := false, time.Duration(0)
	var asks []held
	var why error
	forgotten := false
	var waiting []held
	var halts []actor.PID
	sh.with(id, func(r *record) {
		r.pid, r.Actor = actor.PID{}, nil
		if r.x != nil {
			r.x.why = nil
		}
		if _, unstarted := errors.AsType[*actor.StartError](failure); unstarted {
			// Told messages wait for the next attempt. Asks fail at once, with the cause.
			why = failure
			r.extras().why = why
			r.held = slices.DeleteFunc(r.held, func(h held) bool {
				ask := asker.Is(h.from)
				if ask {
					asks = append(asks, h)
				}
				return ask
			})
		}
		switch {
		case failure != nil:
			rest = sh.backoff(now, r)
			sh.engine.failed.Add(1)
		case sh.memory != nil && r.state != passivating:
			rest = sh.backoff(now, r) // it has stopped by itself but is remembered, so it starts again
		case r.x != nil:
			r.x.failures = 0
		}
		switch {
		case r.isHalted():
			waiting, halts = r.held, r.x.halts
			sh.remove(id)
		case sh.stopping:
			// The waiting messages return to the slot when the shard has stopped.
		case rest > 0:
			r.state, r.ready, r.x.until = resting, false, now.Add(rest)
		case len(r.held) > 0:
			r.state, restart = starting, true
		default:
			sh.remove(id)
			forgotten = true
		}
	})
	sh.halted(id, waiting, halts)
	if forgotten {
		sh.forgets(ctx, id)
	}
	sh.engine.table.waiting.Add(-int64(len(asks)))
	for _, h := range asks {
		_ = sh.engine.table.refuse(h, why) // if dropped, it is already counted
	}
	switch {
	case restart:
		sh.startAgain(ctx, id)
	case rest > 0:
		ctx.After(rest, rested{id: id})
	}
	sh.stopIfDrained(ctx)
}

// backoff returns how long an entity stays stopped after a failure. It doubles with every
// failure, and starts over once the entity has run for long enough.
func (sh *shard) backoff(now time.Time, r *record) time.Duration {
	b, x := sh.engine.backoff, r.extras()
	if time.Duration(now.UnixNano()-r.since) > b.Max {
		x.failures = 0
	}
	x.failures++
	return b.Delay(x.failures-1, nil)
}

// rested ends the backoff of an entity. The next message starts the entity at once, but
// its failures are remembered for as long as they count.
func (sh *shard) rested(ctx *actor.Context, id string) {
	restart, now := false, ctx.Now()
	var waiting []held
	var halts []actor.PID
	sh.with(id, func(r *record) {
		switch {
		case r.isHalted() && r.state == resting && !sh.stopping:
			waiting, halts = r.held, r.x.halts
			sh.remove(id)
		case r.state != resting || sh.stopping || now.Before(r.x.until):
		case r.ready:
			sh.remove(id)
		case len(r.held) > 0 || sh.memory != nil:
			r.state, restart = starting, true
		default:
			r.ready, r.x.until = true, now.Add(sh.engine.backoff.Max)
			ctx.After(sh.engine.backoff.Max, rested{id: id})
		}
	})
	sh.halted(id, waiting, halts)
	if restart {
		sh.startAgain(ctx, id)
	}
}

// halted drops what waits for an entity that has stopped for good, and answers its halts.
func (sh *shard) halted(id string, waiting []held, halts []actor.PID) {
	if len(halts) == 0 {
		return
	}
	sh.engine.table.release(waiting)
	for _, who := range halts {
		who.Tell(halted{ID: id})
	}
}

// passivate stops an entity after it has handled the messages in its mailbox. Later
// messages wait for its next incarnation.
func (sh *shard) passivate(id string) {
	sh.with(id, func(r *record) {
		if r.state == active && !sh.stopping {
			sh.stop(id)
		}
	})
}

// look passivates the entities that have had no message for two looks.
func (sh *shard) look(*actor.Context) {
	s := sh.slot()
	s.mu.Lock()
	var idle []string
	for r := range sh.entities.all() {
		switch {
		case r.state != active:
		case r.busy:
			r.busy, r.idle = false, 0
		default:
			if r.idle++; r.idle >= 2 {
				idle = append(idle, r.id)
			}
		}
	}
	s.mu.Unlock()
	slices.Sort(idle)
	for _, id := range idle {
		sh.passivate(id)
	}
}
