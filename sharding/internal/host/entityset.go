package host

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding/passivation"
)

// entitySet has the entities of a hosted shard under one grant. It is the part of the shard that
// senders use. They hand anything that takes time to the shard's actor.
//
// mu is the lock of the shard's route, and guards the fields below it. A method expects the caller
// to hold the lock, unless its comment says otherwise.
type entitySet struct {
	home
	buffer      *buffer
	counters    *counters
	entitiesMax int

	mu         *sync.Mutex
	admitted   bool // messages that have waited for the shard were delivered
	stopping   bool
	records    records
	pid        actor.PID          // of the shard's actor
	policy     passivation.Policy // nil: any number of entities may run
	limit      int                // maximum number of running entities
	handingOff int                // entities that were told to stop, and that the shard no longer watches
}

// Messages from an entity set to the shard's actor. A *record asks for its entity to be started.
type (
	// backoffOver ends the backoff of an entity.
	backoffOver struct{ id string }
	// allStopped says that the last entity has stopped for a hand-off.
	allStopped struct{}
)

func (s *entitySet) newRecord(id string) *record {
	return &record{Entity: Entity{id: id, home: &s.home}}
}

// share returns how many entities may run in one shard.
func (s *entitySet) share() int { return max(1, s.entitiesMax/int(max(1, s.counters.hosted.Load()))) }

// deliver takes a message for the entity whose record is at; if that is nil, deliver makes
// one there.
func (s *entitySet) deliver(m Message, at **record) error {
	r := *at
	if s.policy != nil {
		s.makeRoom(m.ID)
	}
	if _, ok := m.Msg.(Wake); ok && r != nil && r.state == active {
		m.From.Tell(Woken{ID: m.ID})
		return nil
	}
	if _, ok := m.Msg.(Halt); ok {
		s.halt(m)
		return nil
	}
	if r != nil && r.state == active {
		if !r.used { // another write would slow the entity's turn, which reads the same cache line
			r.used = true
		}
		return r.pid.TellFrom(m.Msg, m.From)
	}
	if r != nil && r.state == backingOff && !r.backoffOver && r.rare.startErr != nil && m.isAsk() {
		return s.buffer.Refuse(m, r.rare.startErr)
	}
	queued := 0
	if r != nil {
		queued = len(r.buffered)
	}
	if !s.buffer.reserve(queued) {
		return s.buffer.drop(m, actor.DropBufferFull)
	}
	switch {
	case r == nil:
		r = s.newRecord(m.ID)
		*at = r
		s.records.add(m.ID, r)
		s.pid.Tell(r)
	case r.state == backingOff && r.backoffOver:
		r.state, r.backoffOver = starting, false
		s.pid.Tell(r)
	}
	r.buffered = append(r.buffered, m)
	return nil
}

// halt stops an entity for good and then answers.
func (s *entitySet) halt(m Message) {
	r := s.records.get(m.ID)
	if r == nil {
		m.From.Tell(Halted{ID: m.ID})
		return
	}
	rare := r.rareFields()
	rare.halts = append(rare.halts, m.From)
	if r.state == backingOff {
		rare.until, r.backoffOver = time.Time{}, false
		s.pid.Tell(backoffOver{id: m.ID})
		return
	}
	s.stop(m.ID)
}

// makeRoom stops another entity if there are too many for this one to run.
func (s *entitySet) makeRoom(id string) {
	if n := s.share(); n != s.limit {
		s.limit = n
		for _, other := range s.policy.Resize(n) {
			s.stop(other)
		}
	}
	if other := s.policy.Touch(id); other != "" {
		s.stop(other)
	}
	if r := s.records.get(id); r != nil {
		r.evict = false
	}
}

// stop passivates an entity.
func (s *entitySet) stop(id string) {
	switch r := s.records.get(id); {
	case r == nil:
	case r.state == active:
		r.state = passivating
		s.counters.passivated.Add(1)
		r.pid.Tell(actor.PoisonPill{})
	default:
		r.evict = true // messages may wait for it: it starts, gets them and stops again
	}
}

// remove forgets an entity.
func (s *entitySet) remove(id string) {
	if r := s.records.get(id); r != nil {
		r.removed = true
	}
	s.records.remove(id)
	if s.policy != nil {
		s.policy.Remove(id)
	}
}

// takeBuffered removes and returns the messages that wait for entities, in order for each
// entity.
func (s *entitySet) takeBuffered() []Message {
	var all []Message
	for _, r := range s.sorted(func(r *record) bool { return len(r.buffered) > 0 }) {
		all = append(all, r.buffered...)
		r.buffered = nil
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

// inTurn reports whether an entity is in the middle of a turn.
func inTurn(r *record) bool {
	_, busy, _ := r.pid.Pending()
	return busy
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
	if r.state != starting {
		return // it has been told to stop already
	}
	r.pid, r.state, r.exited = ctx.Self(), active, false
	s.buffer.release(r.buffered)
	for _, m := range r.buffered {
		if _, ok := m.Msg.(Wake); ok {
			m.From.Tell(Woken{ID: r.id})
			continue
		}
		ctx.TellFrom(r.pid, m.Msg, m.From)
	}
	r.buffered = nil
	if r.evict {
		r.evict = false
		s.stop(r.id)
	}
}

// stopped takes the lock, and notes that an entity has stopped.
func (s *entitySet) stopped(r *record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.exited = true
	if !r.handingOff {
		return
	}
	r.handingOff, r.pid = false, actor.PID{}
	if s.handingOff--; s.handingOff == 0 {
		s.pid.Tell(allStopped{})
	}
}
