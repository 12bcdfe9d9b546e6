package host

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/callback"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/crashloop"
	"github.com/troupe-go/troupe/internal/local/errclass"
	"github.com/troupe-go/troupe/internal/local/errclass/clusterclass"
	"github.com/troupe-go/troupe/internal/local/relay"
	"github.com/troupe-go/troupe/sharding/internal/move"
)

// Messages from an entity set to the shard's actor. A *record asks for its entity to be started.
type (
	backoffOver struct{ id string }
	// allStopped says that the last entity has stopped for a hand-off.
	allStopped struct{}
)

func (s *entitySet) newRecord(id string) *record {
	return &record{Entity: Entity{id: id, home: &s.home}}
}

// deliver takes a message for the entity whose record is at; if that is nil, deliver makes
// one there.
func (s *entitySet) deliver(m Message, at **record) error {
	r := *at
	if s.lingerGroup != nil {
		return s.mover.deliver(m, r)
	}
	if r == nil && !s.buffer.admitsStart(m) {
		return nil // as after a refusal by the entity, only the asker learns of it
	}
	if s.policy != nil {
		s.makeRoom(m.ID, r)
	}
	if _, ok := m.Msg.(Wake); ok && r != nil && r.state == active {
		m.From.Tell(Woken{ID: m.ID})
		return nil
	}
	if _, ok := m.Msg.(Halt); ok && !s.mayBeHeld(m.ID) {
		s.halt(m)
		return nil
	}
	if r != nil && r.state == active {
		s.noteUse(r)
		if r.blocksSenders() {
			return r.pid.Offer(m.Msg, m.From) // a sender waits before it takes the lock
		}
		if m.charge != nil { // it has waited in a buffer
			return r.pid.Offer(overload.Accepted{Msg: m.Msg}, m.From)
		}
		return r.pid.TellFrom(m.Msg, m.From)
	}
	if r != nil && r.state == backingOff && !r.rare.backoffOver && r.rare.unstarted && m.isAsk() {
		return s.buffer.Refuse(m, r.rare.failure)
	}
	var queue []Message
	if r != nil {
		queue = r.buffered
	} else if !s.hasMemoryFor(m) {
		return s.buffer.drop(m, actor.DropOverBudget)
	}
	m.exempt = s.inheriting || s.mayBeHeld(m.ID) || m.sender.Held // senders on other nodes can't wait for the backlog
	if reason, fits := s.buffer.reserve(&m, queue, false); !fits {
		if m.MayBlock && len(queue) > 0 && r.state != backingOff {
			if retry := r.rareFields().senders.Wait(s.mu, s.buffer.stall.Timeout(r.filledSince)); retry != nil {
				return retryAfter(retry)
			}
		}
		return s.buffer.drop(m, reason)
	}
	switch {
	case r == nil:
		r = s.newRecord(m.ID)
		*at = r
		s.records.add(m.ID, r)
		s.pid.Tell(r)
	case r.state == backingOff && r.rare.backoffOver:
		r.state, r.rare.backoffOver = starting, false
		s.pid.Tell(r)
	}
	if len(queue) == 0 {
		r.filledSince = s.buffer.stall.Mark()
	}
	m.MayBlock = false
	r.buffered = append(r.buffered, m)
	return nil
}

// noteUse records the start of an entity, or a message for a running entity.
func (s *entitySet) noteUse(r *record) {
	// A write for each message would slow the entity's turn, which reads the same cache line.
	if era := s.counters.era.Load(); r.unusedFrom != s.idle.next || r.lastUsed != era {
		r.unusedFrom, r.lastUsed = s.idle.next, era
	}
}

// hasMemoryFor reports whether a message may start a new entity. The backlog of a shard that has moved always may.
func (s *entitySet) hasMemoryFor(m Message) bool {
	return m.overdue || !s.buffer.account.IsExhausted() || relay.StepOf(m.From) != nil || overload.IsOwn(m.Msg, true)
}

// halt stops an entity permanently and then answers.
func (s *entitySet) halt(m Message) {
	r := s.records.get(m.ID)
	if r == nil {
		m.From.Tell(Halted{ID: m.ID})
		return
	}
	rare := r.rareFields()
	rare.halts = append(rare.halts, m.From)
	if r.state == backingOff {
		rare.until, rare.backoffOver = time.Time{}, false
		s.pid.Tell(backoffOver{id: m.ID})
		return
	}
	s.stop(m.ID)
}

// makeRoom stops another entity if there are too many for this one to run. r may be nil.
func (s *entitySet) makeRoom(id string, r *record) {
	s.touched = true
	s.policy.resize(s.capacity.share())
	s.policy.touch(id, r != nil && r.state == active)
	if r != nil && r.evict {
		r.evict = false
	}
}

// evictOldest stops the entity that has run the longest, and reports whether there was one.
func (s *entitySet) evictOldest() bool {
	running := s.sorted(func(r *record) bool { return r.state == active })
	if len(running) > 0 {
		s.stop(running[0].id)
	}
	return len(running) > 0
}

func (s *entitySet) releasePermit(r *record) {
	if r.permit == permitHeld {
		r.permit = noPermit
		s.capacity.release(&s.home)
	}
}

// stop passivates an entity.
func (s *entitySet) stop(id string) {
	switch r := s.records.get(id); {
	case r == nil:
	case r.state == active && s.mover != nil && !r.isHalted():
		r.state = passivating
		s.mover.step(r, s.mover.now(), move.Started{})
	case r.state == active:
		r.state = passivating
		if !s.stopping {
			s.counters.passivated.Add(1)
		}
		r.pid.Tell(s.drain)
	default:
		r.evict = true // messages may wait for it: it starts, gets them and stops again
	}
}

// acknowledge tells the step that waits for the passivation of an entity that the entity has stopped, or won't.
func (s *entitySet) acknowledge(r *record) {
	s.pacer.Done(r.step)
	r.step = 0
}

func (s *entitySet) remove(id string) {
	if r := s.records.get(id); r != nil {
		r.removed = true
		s.starts.end(r, false)
	}
	s.records.remove(id)
	s.states.release(id) // an entity that couldn't start hasn't released it
	if s.policy != nil {
		s.policy.remove(id)
	}
}

// dropPolicy ends the evictions of a set that starts no more entities.
func (s *entitySet) dropPolicy() {
	if s.policy != nil {
		s.policy.runner.Release()
	}
	s.policy = nil
}

// takeBuffered removes and returns the messages that wait for entities, in order for each
// entity.
func (s *entitySet) takeBuffered() []Message {
	var all []Message
	for _, r := range s.sorted(func(r *record) bool { return len(r.buffered) > 0 }) {
		all = append(all, r.buffered...)
		r.emptyBuffer()
	}
	return all
}

// sorted returns the records that match, in the order in which their entities were started.
func (s *entitySet) sorted(match func(r *record) bool) []*record {
	var some []*record
	for r := range s.records.all() {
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

// ids returns the sorted ids of the records that match.
func (s *entitySet) ids(match func(r *record) bool) (ids []string) {
	for r := range s.records.all() {
		if match(r) {
			ids = append(ids, r.id)
		}
	}
	slices.Sort(ids)
	return ids
}

func inTurn(r *record) bool {
	_, busy, _ := r.pid.Pending()
	return busy
}

// hasRunning takes the lock, and reports whether any entity has an actor.
func (s *entitySet) hasRunning() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for r := range s.records.all() {
		if !r.pid.IsZero() {
			return true
		}
	}
	return false
}

// with takes the lock, and calls f with the entity's record if there is one.
func (s *entitySet) with(id string, f func(r *record)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.records.get(id); r != nil {
		f(r)
	}
}

// started takes the lock, and delivers the messages that have waited for an entity.
func (s *entitySet) started(ctx *actor.Context, r *record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !isRecovering(ctx) {
		s.starts.end(r, true)
	}
	if r.state != starting {
		return // it has been told to stop already
	}
	r.pid, r.state = ctx.Self(), active
	s.noteUse(r)
	if r.recoverable && !s.counters.recoverable.Load() {
		s.counters.recoverable.Store(true)
	}
	if room := access.Turn(ctx).Hosted().MailboxCapacity(); room != nil {
		r.rareFields().room = room
		room.Allow(true)
		defer room.Allow(false)
	}
	s.buffer.release(r.buffered)
	s.buffer.stall.Reset()
	var halts []Message // that came while the entity may have run on a former host
	for _, m := range r.buffered {
		switch m.Msg.(type) {
		case Wake:
			m.From.Tell(Woken{ID: r.id})
		case Halt:
			halts = append(halts, m)
		default:
			ctx.TellFrom(r.pid, m.Msg, m.From)
		}
	}
	r.emptyBuffer()
	for _, m := range halts {
		s.halt(m)
	}
	if r.evict || s.capacity != nil && s.capacity.contended() {
		r.evict = false
		s.stop(r.id)
	}
}

// stopped takes the lock, and makes further messages wait, because the entity's mailbox is about to
// close.
func (s *entitySet) stopped(r *record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.ended = true
	if r.state == active {
		r.state = exited
	}
}

// keepUnhandled takes the lock, and keeps the messages that an entity has left behind for its next
// incarnation, in front of those that have arrived since.
func (s *entitySet) keepUnhandled(r *record, end lifecycle.End[actor.PID]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.starts.end(r, false)
	r.done = end.Done && end.Failure == nil
	var kept []Message
	for i, left := range end.Messages {
		if left.Own && !(s.stopping && !s.daemon && end.Failure == nil && !end.Done && s.buffer.travels(left)) {
			continue // only a move continues what the entity has told itself
		}
		m := Message{ID: r.id, Msg: left.Msg, From: left.From}
		keeps := s.keeps(r, end, m, left.Stashed)
		if !keeps && s.stopping && r.state == passivating && !r.isHalted() && end.Failure == nil && m.canFollow() {
			keeps, m.overdue, m.exempt = true, true, true
		}
		if keeps {
			_, keeps = s.buffer.reserve(&m, kept, true)
		}
		if keeps {
			kept, end.Messages[i].Taken = append(kept, m), true
		} else {
			end.Messages[i].Taken = failStep(m.From, cmp.Or(end.Failure, actor.ErrStopped))
		}
	}
	if len(kept) > 0 {
		r.buffered = append(kept, r.buffered...)
		r.rareFields().stashed = end.Failure == nil && end.Messages[0].Stashed
		if s.policy != nil {
			s.makeRoom(r.id, r)
		}
	}
	r.failSteps(end)
	if s.stopping { // the shard may not see its Terminated
		s.acknowledge(r)
	}
	if r.handingOff {
		r.handingOff, r.pid = false, actor.PID{}
		s.releasePermit(r)
		s.handingOff--
		if s.handingOff == 0 {
			s.pid.Tell(allStopped{})
		}
	}
}

// keeps reports whether a message that an entity has left behind waits for its next incarnation.
func (s *entitySet) keeps(r *record, end lifecycle.End[actor.PID], m Message, stashed bool) bool {
	switch {
	case r.isHalted():
		return false
	case end.Failure != nil:
		// An entity that fails before its first message, as in a recovery, has in effect not started.
		// Its askers get the cause.
		return end.Handled || !m.isAsk()
	case r.stopCancelled:
		return stashed || !s.forced && s.lingerGroup == nil // it has got messages after it was told to stop
	case r.state != passivating:
		return false // it has stopped itself, and might do so in every incarnation
	}
	return stashed || !s.stopping // HandOffTimeout is over, and the message joins the backlog
}

// failSteps ends the batches whose present record has ended with the entity's incarnation. The caller
// holds the route's lock.
func (r *record) failSteps(end lifecycle.End[actor.PID]) {
	if end.Failure == nil || r.rare == nil || r.rare.inlet == nil {
		return
	}
	_, panicked := errors.AsType[*actor.PanicError](end.Failure)
	panicked = panicked || errors.Is(end.Failure, callback.ErrGoexit)
	cause := fmt.Errorf("the entity has failed (%w): %w", relay.ErrTemporary, end.Failure)
	if end.Handled && !clusterclass.Of(end.Failure).Blameless() {
		cause = fmt.Errorf("%w: %w", relay.ErrPanicked, end.Failure)
		if !panicked {
			cause = errclass.Mark(cause, relay.ErrNoPanic)
		}
	}
	for _, step := range r.rare.inlet.Steps() {
		if !slices.ContainsFunc(r.buffered, func(m Message) bool { return m.From == step.PID() }) {
			if end.Handled && panicked {
				step.Blame(true)
			}
			step.Fail(cause)
		}
	}
}

// forceMoves gives the entities that linger only the time of a hand-off.
func (s *entitySet) forceMoves() {
	s.mover.forced = true
	s.buffer.stoppingShards.set(s.pid, limitedStop)
	now := s.mover.now()
	for r := range s.records.all() {
		if !r.pid.IsZero() {
			s.mover.step(r, now, move.Force{})
		}
	}
}

// recovered takes the lock, and ends the start of an entity.
func (s *entitySet) recovered(r *record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.starts.end(r, true)
}

// entitySet has the entities of a hosted shard under one grant. It is the part of the shard that
// senders use. They hand anything that takes time to the shard's actor.
//
// mu is the lock of the shard's route, and guards the fields below it. A method expects the caller
// to hold the lock, unless its comment says otherwise.
type entitySet struct {
	home
	*shared
	busyTime atomic.Int64 // in ns; see measureBusyTime
	drain    any          // the lifecycle.Drain that passivates an entity
	daemon   bool         // the successors of the entities begin their own loops

	newInlet func(id string) *relay.Inlet
	guard    *crashloop.Guard
	tookOver bool // the shard has started soon after a crash, so it may come from the crashed host

	mu         *sync.Mutex
	stopping   bool
	forced     bool // HandOffTimeout is over
	records    records
	idle       idleClock
	pid        actor.PID // of the shard's actor
	policy     *policy   // nil: any number of entities may run
	touched    bool      // since the node last looked here for an entity to evict
	leaseErr   error     // why the shard doesn't have its own lease yet
	backoffEnd time.Time // of the entity that backs off the longest
	handingOff int       // entities that were told to stop, and that the shard no longer watches
	inheriting bool      // the shard waits for the former host
	inherited  []Message // the backlog that the former host has sent so far
	backlog    []Message // for the next host, once the shard has stopped
	formerHosts
	mover       *mover       // nil unless the shard moves entity by entity
	lingerGroup *lingerGroup // nil unless the set has left its route
}

// contains reports whether a record that a ref has cached still belongs to the set. r may be nil.
func (s *entitySet) contains(r *record) bool { return r != nil && r.home == &s.home && !r.removed }

// clear empties a set whose actor has stopped, and returns the messages that were buffered in it.
func (s *entitySet) clear() []Message {
	waiting := s.takeBuffered()
	if s.capacity != nil {
		s.capacity.releaseAll(&s.home)
	}
	s.dropPolicy()
	s.records = records{} // a ref that caches one record would otherwise keep all of them in memory
	return waiting
}

// any reports whether any record matches.
func (s *entitySet) any(match func(r *record) bool) bool {
	for r := range s.records.all() {
		if match(r) {
			return true
		}
	}
	return false
}
