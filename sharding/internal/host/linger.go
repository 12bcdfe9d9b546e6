package host

import (
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
)

// A shard whose idle entities have stopped doesn't wait for its busy entities. It leaves its route and becomes a
// remnant, and the next host runs all other entities. That host collects each entity of the remnant after
// the entity's end; see collect.go and holder.go.
//
// A lingering entity has been told to stop after its accepted work. At first its new messages wait, so that short work
// ends. If the entity then only waits for work in the background, it is served: it gets its messages from the next host until that work
// ends, or its time is up. Those messages may begin more work, so some of them wait; see pause.go.

// Messages about remnants.
type (
	// checkRemnant makes a remnant do what is due.
	checkRemnant struct{}
	// hurry gives the entities of a remnant only the time of a hand-off.
	hurry struct{}
)

const (
	splitEvery        = 50 * time.Millisecond
	checkRemnantEvery = 100 * time.Millisecond
	// holdPatiently is how long the messages of a lingering entity wait, if nothing forces the move.
	holdPatiently = 500 * time.Millisecond
	// A shard splits at once if at most fewEntities run, and never if their ids have more than idBytesMax.
	fewEntities = 64
	idBytesMax  = 1 << 20
	// uncollectedMax is how long a remnant that isn't hurried keeps messages that no host collects.
	uncollectedMax = time.Minute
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
	if running == 0 || !settled || !sh.ready || !sh.remembered.flushed() || !sh.isSettledWithHolders() || !sh.split(ctx.Now()) {
		ctx.AfterKey(checkSplit{}, splitEvery, checkSplit{running})
		return
	}
	sh.handOff = lingering
	sh.remembered.close()
	ctx.CancelKey(checkDependents{}) // other shards still serve the asks of its entities
	ctx.CancelKey(forceStop{})
	ctx.Every(checkRemnantEvery, checkRemnant{})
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
		if r.isHalted() || idBytes > idBytesMax {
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
	sh.records, sh.holders = kept, nil
	sh.dropPolicy()
	sh.remnant = &remnant{
		clock: sh.table.sys.Clock(), workTime: sh.settings.HandOffTimeout, tellsWait: sh.settings.busyTimeout(),
		began: sh.drainedAt, activeAt: now,
		serveFrom: sh.drainedAt.Add(holdPatiently), serveUntil: sh.drainedAt.Add(sh.settings.LingerTimeout),
	}
	if sh.capacity != nil {
		sh.capacity.linger(&sh.home)
	}
	route := &sh.table.routes[sh.number]
	route.local, route.remnants = nil, append(route.remnants, sh.entitySet)
	return true
}

// receiveLingering is the behaviour of a remnant. It starts no entity and writes to no store.
func (sh *shard) receiveLingering(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case checkRemnant:
		sh.checkRemnant(ctx)
	case hurry:
		sh.hurry(ctx.Now())
	case forceStop:
		sh.cutShort(ctx)
	case actor.Terminated:
		sh.terminated(ctx, m.Ref, m.Cause)
	case permitGranted:
		sh.permitted(ctx, m.r)
	case checkBusy:
		sh.reportBusy(ctx, m.turns)
	case checkStuck:
		sh.reportStuck(ctx)
	case verify:
		m.refuse(ctx)
	}
}

// hurry makes the entities stop as in a hand-off that begins now. Their messages wait for longer than in a patient
// move, because an entity that always has some work would else use up its time.
func (sh *shard) hurry(now time.Time) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	m := sh.remnant
	if m.hurried {
		return
	}
	m.hurried, m.serveFrom = true, now.Add(sh.settings.busyTimeout())
	m.serveUntil = now.Add(sh.settings.HandOffTimeout)
	for r := range sh.records.all() {
		r.lingerer().served = false
	}
}

// cutShort stops all entities now.
func (sh *shard) cutShort(ctx *actor.Context) {
	sh.mu.Lock()
	sh.remnant.hurried, sh.remnant.serveUntil = true, ctx.Now()
	for r := range sh.records.all() {
		r.lingerer().due = time.Time{}
	}
	sh.mu.Unlock()
	sh.checkRemnant(ctx)
}

// review is what a remnant has to do after a look at its entities.
type review struct {
	late        []*record // to be stopped by force
	unseen      []*record // to be visited
	pids        map[*record]actor.PID
	hasNews     bool // for the collector
	extended    bool // the time is up, except for work that has begun later
	urged       bool
	uncollected bool
}

func (sh *shard) checkRemnant(ctx *actor.Context) {
	v := sh.review(ctx.Now())
	if v.urged {
		sh.hurry(ctx.Now())
	}
	for _, r := range v.unseen {
		sh.table.visitor.Visit(v.pids[r], func(turn lifecycle.Turn[actor.PID]) { sh.visit(r, turn) })
	}
	var late []string
	for _, r := range v.late {
		sh.states.release(r.id) // its state may be incomplete
		ctx.Stop(v.pids[r])
		late = append(late, r.id)
	}
	if len(late) > 0 {
		sh.log(ctx, zerolog.WarnLevel).Int("entities", len(late)).Strs("busy", firstOf(late)).Stringer("after", ctx.Now().Sub(sh.drainedAt).Round(time.Second)).
			Msg("entities have not stopped in time for the hand-off; stopping them; their queued messages follow the shard")
		ctx.AfterKey(checkStuck{}, stuckAfter, checkStuck{})
	}
	if v.extended {
		sh.table.region.HandOffExtended()
	}
	switch {
	case v.uncollected:
		ctx.Stop(ctx.Self())
	case v.hasNews:
		sh.table.region.RemnantChanged(ctx.Self())
	}
}

func (sh *shard) review(now time.Time) review {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	m := sh.remnant
	v := review{pids: map[*record]actor.PID{}, urged: m.urged}
	expires := !m.expired && !now.Before(m.serveUntil)
	m.expired = m.expired || expires
	running := sh.sorted(func(r *record) bool { return !r.pid.IsZero() })
	for _, r := range running {
		l := r.lingerer()
		v.pids[r] = r.pid
		switch {
		case l.cut:
		case m.expired && !now.Before(l.due):
			l.cut = true
			v.late = append(v.late, r)
		case !l.visiting && (!l.served || l.unseen):
			l.visiting = true
			v.unseen = append(v.unseen, r)
		}
	}
	if len(running) > 0 || m.answering {
		m.activeAt = now
	}
	patience := uncollectedMax
	if m.hurried {
		patience = 2 * fetchTimeout(sh.table.sys)
	}
	v.extended = expires && len(running) > len(v.late)
	v.hasNews, m.hasNews = m.hasNews || sh.records.len() > len(running), false
	v.uncollected = now.Sub(m.activeAt) >= patience || len(running) == 0 && sh.table.routes[sh.number].closed
	return v
}

// visit runs on the turn of a lingering entity. It serves an entity that only waits, and relieves an entity of a
// backlog that has had its time.
func (sh *shard) visit(r *record, turn lifecycle.Turn[actor.PID]) {
	doing := turn.Activity()
	sh.mu.Lock()
	defer sh.mu.Unlock()
	m, l := sh.remnant, r.lingerer()
	now := m.clock.Now()
	l.visiting = false
	switch {
	case doing.Lingers && !doing.Awaits && !doing.HasBacklog:
		if worked := doing.WorkBegan.Add(m.workTime); worked.Before(l.due) && !r.hasMail() {
			l.due = worked
		}
		l.unseen = r.hasMail()
		if r.handingOff && (l.served || !m.expired) && !now.Before(m.serveFrom) {
			sh.serve(r, now)
			m.pauseIfDue(r, doing.WorkBegan, now)
		}
	case doing.HasBacklog && !doing.Works:
		l.served = false
		if !m.hurried && now.Sub(m.began) >= m.workTime {
			sh.withdraw(r, turn)
		}
	}
}

// hasMail reports whether a message has entered the mailbox since the entity's turn has looked.
func (r *record) hasMail() bool {
	waiting, _, _ := r.pid.Pending()
	return waiting > 0
}

// serve lets an entity get its messages. The caller holds the lock.
func (s *entitySet) serve(r *record, now time.Time) {
	l, waiting := r.lingerer(), len(r.buffered) > 0
	was := l.served
	paused := s.remnant.pauses(l, now, r.buffered...)
	l.served = paused || s.reprieve(r)
	s.remnant.hasNews = s.remnant.hasNews || l.served && !was
	l.unseen = l.unseen || waiting
	switch {
	case paused:
	case s.remnant.expired:
		l.releaseAt = time.Time{}
	case l.served && waiting:
		l.due = now.Add(s.remnant.workTime)
	}
}

// withdraw takes the backlog out of an entity's mailbox, so that the entity stops after its present message. The
// caller holds the lock.
func (s *entitySet) withdraw(r *record, turn lifecycle.Turn[actor.PID]) {
	var backlog []Message
	for _, left := range turn.Withdraw(s.buffer.travels) {
		m := Message{ID: r.id, Msg: left.Msg, From: left.From, exempt: true}
		_, _ = s.buffer.reserve(&m, backlog, true) // an exempt and accepted message always fits
		backlog = append(backlog, m)
	}
	r.buffered = append(backlog, r.buffered...)
}
