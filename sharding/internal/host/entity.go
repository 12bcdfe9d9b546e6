package host

import (
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/base/loadshed"
	"github.com/troupe-go/troupe/internal/base/pace"
	"github.com/troupe-go/troupe/internal/base/restart"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/local/relay"
	"github.com/troupe-go/troupe/internal/warm"
)

// Entity identifies an entity to its factory.
type Entity struct {
	id   string
	home *home

	recoverable bool   // the entity's receiver recovers its state; set before the entity is active
	lastUsed    uint32 // the era of its last message; guarded by the route's lock
}

// Detached returns an entity that doesn't run. It has no epoch.
func Detached(id string, shard uint32) *Entity {
	return &Entity{id: id, home: &home{number: shard, reads: &reads{}}}
}

// ID returns the entity's id.
func (e *Entity) ID() string { return e.id }

// Shard returns the number of the entity's shard.
func (e *Entity) Shard() int { return int(e.home.number) }

// Epoch returns the epoch under which this node hosts the shard.
func (e *Entity) Epoch() actor.Epoch { return e.home.epoch }

// Restore gives the entity's receiver the state of its predecessor, if it is a handoff.Stateful. The
// factory calls it for every entity.
func (e *Entity) Restore(receiver any) {
	// A restart calls the factory of an active entity, while other goroutines read the field.
	if recoverable := lifecycle.IsRecoverable(receiver); recoverable != e.recoverable {
		e.recoverable = recoverable
	}
	e.home.states.restore(e.id, warm.StateOf(receiver))
}

// Factory makes the actor of an entity.
type Factory func(e *Entity) actor.Actor

// home is a shard as its entities see it. It never changes.
type home struct {
	number uint32
	epoch  actor.Epoch
	// leased reports whether the entities may run; nil if that needs no lease. A process that
	// was paused may have lost the lease without knowing it.
	leased   func() bool
	factory  Factory
	observer observer
	states   *states
	gate     *loadshed.Gate
	reads    *reads
}

// reads records what the program has read of its entities. A program that knows their shards and epochs may fence
// by shard, and would then refuse the writes of entities that linger.
type reads struct{ shard, epoch atomic.Bool }

// NoteShardRead records that the program has read the entity's shard.
func (e *Entity) NoteShardRead() { setOnce(&e.home.reads.shard) }

// NoteEpochRead records that the program has read the entity's epoch.
func (e *Entity) NoteEpochRead() { setOnce(&e.home.reads.epoch) }

// setOnce writes a flag only the first time, because all entities share it.
func setOnce(flag *atomic.Bool) {
	if !flag.Load() {
		flag.Store(true)
	}
}

// observer learns of the life of entities, on their turns.
type observer interface {
	started(ctx *actor.Context, r *record)
	recovered(r *record)
	moves() bool
	mayFollow(r *record, turn lifecycle.Hosted[actor.PID], marker lifecycle.Drain, atMarker bool) bool
	stopped(r *record)
	keepUnhandled(r *record, end lifecycle.End[actor.PID])
}

func (h *home) mayRun() bool { return h.leased == nil || h.leased() }

// state is the state of an entity.
//
//	starting → active                   its actor has started
//	starting → backingOff               its actor could not start
//	active → passivating                it is idle or evicted, has asked to stop, or its shard moves
//	active → exited                     its actor has stopped without being told to
//	passivating | exited → (gone)       nothing waits for it
//	passivating | exited → starting     messages wait, or it is remembered and has work left
//	passivating | exited → backingOff   it has failed, or is remembered and has stopped itself
//	backingOff → starting               the backoff is over, and messages wait or come
//	backingOff → (gone)                 its failures are forgotten
type state uint8

const (
	starting state = iota
	active
	passivating
	exited
	backingOff
)

// permit says whether an entity counts towards EntitiesMax.
type permit uint8

const (
	noPermit permit = iota
	permitWanted
	permitHeld
)

// record is what a shard knows about an entity, and also the entity's actor: there may be
// millions, and one object takes less memory than two. The route's lock guards the fields
// from pid on.
type record struct {
	Entity
	actor.Actor // made by the user's factory; nil unless the entity runs

	pid      actor.PID
	buffered []Message
	state    state
	evict    bool // stop it as soon as it has started, to make room
	permit   permit
	removed  bool // from the shard: refs that cache it must look it up again

	done          bool // it has stopped after Passivate, with no work left
	handingOff    bool // the shard hands off, and counts it instead of watching it
	ended         bool // its PostStop has run
	stopCancelled bool // it gets messages although it was told to stop, and may have begun to

	recovering  bool              // it counts among the pending starts
	step        pace.Step         // that waits for its passivation
	unusedFrom  quarter           // it has had no message since that check for idle entities
	filledSince backpressure.Mark // of the first message in buffered
	rare        *rareFields
	since       int64 // time of the last start, in ns
}

// rareFields are the fields of a record that most entities never need.
type rareFields struct {
	halts []actor.PID               // senders of Halt, which wait for the entity to stop permanently
	room  lifecycle.MailboxCapacity // of the latest incarnation, if its mailbox blocks senders

	senders backpressure.Waiters // for room in buffered

	move *entityMove // nil unless its shard moves entity by entity

	work *longWork // nil until the entity has worked without messages for PassivateAfter

	inlet *relay.Inlet // nil until a feed sends a batch

	failure     error // the latest
	unstarted   bool  // the failure was in its start: asks get it as their answer until the next attempt
	backoffOver bool  // the next message starts it
	keptPermit  bool  // for its present incarnation, from the one before
	stashed     bool  // its buffered messages come from a stash that it has not emptied in time

	failures restart.Streak
	until    time.Time // end of the backoff; after that, when its failures are forgotten
}

// longWork is what the checks for idle entities have seen of an entity's work.
type longWork struct {
	unusedFrom quarter   // of the record; a message changes it
	seen       time.Time // by the latest check that has found work
	until      time.Time // the end of WorkMax
}

// blocksSenders reports whether the entity's mailbox has actor.BlockSender.
func (r *record) blocksSenders() bool { return r.rare != nil && r.rare.room != nil }

// isFull reports whether the entity's mailbox would make a sender wait.
func (r *record) isFull() bool { return r.blocksSenders() && r.rare.room.IsFull() }

// emptyBuffer forgets the buffered messages, and lets waiting senders try again.
func (r *record) emptyBuffer() {
	r.buffered = nil
	if r.rare != nil {
		backpressure.Open(r.rare.senders.Release())
	}
}

func (r *record) rareFields() *rareFields {
	if r.rare == nil {
		r.rare = &rareFields{}
	}
	return r.rare
}

// isHalted reports whether somebody waits for the entity to stop permanently.
func (r *record) isHalted() bool { return r.rare != nil && len(r.rare.halts) > 0 }

type records = index[*record, record]

func (r *record) of(id string) *record {
	if r != nil && r.id == id {
		return r
	}
	return nil
}

func (r *record) gone() bool { return r == nil }

func (r *record) newActor() actor.Actor {
	r.Actor = r.home.factory(&r.Entity)
	return r
}

var _ lifecycle.Host[actor.PID] = (*record)(nil)

// HostKind implements lifecycle.Host.
func (*record) HostKind() lifecycle.HostKind { return lifecycle.Entity }

// Wrapped makes actor.Inspect show the inner actor.
func (r *record) Wrapped() actor.Actor { return r.Actor }

// PreStart runs the PreStart of the entity, if it has one. Then it lets messages in. Until
// then they wait outside the mailbox, so a failed start loses none.
func (r *record) PreStart(ctx *actor.Context) error {
	if s, ok := r.Actor.(actor.PreStarter); ok {
		if err := s.PreStart(ctx); err != nil {
			return err
		}
	}
	r.home.observer.started(ctx, r)
	return nil
}

// checkLease is the interceptor of entities that need a lease. Unlike a Receive of the record, it also
// sees the messages of an entity that has called Become.
func (h *home) checkLease(ctx *actor.Context, msg any, next func(any)) {
	if !h.leased() {
		access.Turn(ctx).Release()
		ctx.System().Drop(ctx.Self(), msg, asker.Peek(ctx), actor.DropStopped)
		return
	}
	next(msg)
}

func (r *record) TakeUnhandled(end lifecycle.End[actor.PID]) {
	// r.Actor is still set if PostStop has panicked.
	variable := r.home.states.release(r.id)
	if end.Failure == nil && !end.Done && r.Actor == nil && r.home.mayRun() {
		r.home.states.save(r.id, variable)
	}
	r.home.observer.keepUnhandled(r, end)
}

func (r *record) PostStop(ctx *actor.Context) {
	defer r.home.observer.stopped(r) // even if PostStop panics
	if s, ok := r.Actor.(actor.PostStopper); ok {
		s.PostStop(ctx)
	}
	r.Actor = nil // a ref may cache the record for long
}

// Recovered implements lifecycle.Host.
func (r *record) Recovered() { r.home.observer.recovered(r) }

func hasMessages(r *record) bool { return len(r.buffered) > 0 }

// backoffEnd returns when the entity's backoff ends, or the zero time if it isn't backing off.
func (r *record) backoffEnd() time.Time {
	if r.state != backingOff {
		return time.Time{}
	}
	return r.rare.until
}

// blockingMailbox returns the mailbox of an active entity if it has the option actor.BlockSender,
// and otherwise nil. r may be nil.
func (r *record) blockingMailbox() lifecycle.MailboxCapacity {
	if r == nil || r.rare == nil || r.state != active {
		return nil
	}
	return r.rare.room
}
