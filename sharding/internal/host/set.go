package host

import (
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/sharding/internal/handoff"
	"github.com/troupe-go/troupe/sharding/internal/life"
)

// entitySet holds the entities of a shard under one grant. Senders, the entities and the shard's
// actor all use it, and must hold the route's lock for all its methods except measureBusyTime; see
// [guardedSet]. Its methods leave everything that takes time to the shard's actor.
type entitySet struct {
	*shared
	home
	records  records
	busyTime atomic.Int64 // nanoseconds that the entities have spent in Receive, if that is measured
	drain    any          // the lifecycle.Drain message that passivates an entity, stored as an any to save allocations
	newInlet func(id string) *relay.Inlet
	tookOver bool // set if the shard started soon after a crash, which one of its entities may have caused
	// wasAttached is set once the set has become the hosted shard of its route, and stays set.
	wasAttached bool

	idle       idleClock
	policy     *policy   // chooses the entities to evict; nil if EntitiesMax isn't set
	touched    bool      // set if a message has arrived since Table.evictAny last looked here
	leaseErr   error     // why the shard doesn't have its own lease yet, or nil
	backoffEnd time.Time // when the last backoff of any entity ends

	// These fields are for taking over the shard from former hosts; see set_takeover.go.
	formerHosts
	// earlierHosts holds the formerHosts that the set had when it became a linger group.
	earlierHosts formerHosts
	inheriting   bool          // set while the previous host may still send its backlog
	inherited    []Message     // the backlog that former hosts have sent so far
	previous     actor.Epoch   // the epoch of the previous host's grant
	assembly     warm.Assembly // receives the previous host's warm states

	// These fields are for handing off the shard; see shard_handoff.go.
	handOff     handoff.State
	mover       mover       // used if the hand-off moves entities one by one
	lingerGroup lingerGroup // used once the shard has moved without its busy entities
	backlog     []Message   // the unhandled messages for the next host, once the shard has stopped
}

// lingerGroup holds the state of an entity set whose shard has moved on. The shard's new host, which
// takes over each entity after it has stopped, is called the collector.
type lingerGroup struct {
	collector      actor.PID   // the collector's region; zero until it has sent a request
	collectorEpoch actor.Epoch // the epoch of the collector's grant
	answering      bool        // set while messages are being returned to the collector; answers must wait behind them
	activeAt       time.Time   // when an entity last ran, or the collector last sent a request
	heardAt        time.Time   // when the collector last sent a request, or else when the group began
}

// Messages from an entity set to the shard's actor. In addition, a *record asks the shard to start
// that entity.
type (
	// backoffOver reports that the timer of an entity's backoff has expired.
	backoffOver struct{ id string }
	// pendingEffects holds the effects of an entity's life cycle that the shard has yet to perform.
	pendingEffects struct {
		r       *record
		effects life.Effects
	}
)

// report applies one of the hand-off's events that never have effects, as the tests of package
// handoff confirm. It may ask the shard to continue. All other events go through shard.stepHandOff.
func (s *entitySet) report(event handoff.Event, facts handoff.Facts) {
	var outcome handoff.Outcome
	s.handOff, outcome = s.handOff.Step(event, facts)
	if outcome.Next != handoff.None {
		s.pid.Tell(outcome.Next)
	}
}

// add creates the record of an entity that the set doesn't have yet.
func (s *entitySet) add(id string) *record {
	r := &record{Entity: Entity{id: id, home: &s.home}}
	s.records.add(id, r)
	return r
}

// noteUse records that an entity has started or has received a message.
func (s *entitySet) noteUse(r *record) {
	// A write for each message would slow the entity's turn, which reads the same cache line.
	if era := s.counters.era.Load(); r.unusedFrom != s.idle.next || r.lastUsed != era {
		r.unusedFrom, r.lastUsed = s.idle.next, era
	}
}

// takeBuffered removes and returns the buffered messages of several entities.
func takeBuffered(entities []*record) (all []Message) {
	for _, r := range entities {
		all = append(all, r.takeBuffered()...)
	}
	return all
}

// clear empties a set whose actor has stopped, and returns the messages that were buffered in it.
func (s *entitySet) clear() []Message {
	waiting := takeBuffered(s.sorted(hasMessages))
	if s.capacity != nil {
		s.capacity.releaseAll(&s.home)
	}
	s.dropPolicy()
	s.records = records{} // a ref that caches one record would otherwise keep all of them in memory
	return waiting
}

// dropPolicy ends the evictions of a set that starts no more entities.
func (s *entitySet) dropPolicy() {
	if s.policy != nil {
		s.policy.runner.Release()
	}
	s.policy = nil
}

// contains reports whether a record that a ref has cached still belongs to the set. r may be nil.
func (s *entitySet) contains(r *record) bool {
	return r != nil && r.home == &s.home && r.life.Phase() != life.Removed
}

// recordOf returns the record of the entity whose actor is pid, or nil. The actor's name contains
// the id, which saves the memory of a second index.
func (s *entitySet) recordOf(pid actor.PID) *record {
	id, _ := url.PathUnescape(pid.Name()) // an invalid name yields the empty id, which no entity has
	if r := s.records.get(id); r != nil && r.pid == pid {
		return r
	}
	return nil
}

// sorted returns the records that match, in the order in which their entities were started. A fixed
// order makes simulations repeatable.
func (s *entitySet) sorted(match func(r *record) bool) []*record {
	var some []*record
	for r := range s.records.all() {
		if match(r) {
			some = append(some, r)
		}
	}
	slices.SortFunc(some, func(a, b *record) int { return byStart(startedRecord{a.since, a}, startedRecord{b.since, b}) })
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

// any reports whether any record matches.
func (s *entitySet) any(match func(r *record) bool) bool {
	for r := range s.records.all() {
		if match(r) {
			return true
		}
	}
	return false
}

// measureBusyTime is the interceptor of entities whose shards are placed by their load.
func (s *entitySet) measureBusyTime(ctx *actor.Context, msg any, next func(any)) {
	began := ctx.Now()
	next(msg)
	s.busyTime.Add(int64(ctx.Now().Sub(began)))
}
