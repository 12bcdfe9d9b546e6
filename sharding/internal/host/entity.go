package host

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// Entity identifies an entity to its factory.
type Entity struct {
	id   string
	home *home
}

// ID returns the entity's id.
func (e *Entity) ID() string { return e.id }

// Shard returns the number of the entity's shard.
func (e *Entity) Shard() int { return int(e.home.number) }

// Epoch returns the epoch under which this node hosts the shard.
func (e *Entity) Epoch() actor.Epoch { return e.home.epoch }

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
}

// observer learns of the life of entities, on their turns.
type observer interface {
	started(ctx *actor.Context, r *record)
	stopped(r *record)
}

// mayRun reports whether the entities may run.
func (h *home) mayRun() bool { return h.leased == nil || h.leased() }

// state is the state of an entity.
//
//	starting → active             its actor has started
//	starting → backingOff         its actor could not start
//	active → passivating          idle, or it asked to stop
//	active → (gone) | backingOff  it stopped by itself | failed
//	passivating → (gone)          stopped, and nothing waits for it
//	passivating → starting        stopped, and messages wait
//	backingOff → starting         the backoff is over, and messages wait or come
//	backingOff → (gone)           its failures are forgotten
type state uint8

const (
	starting state = iota
	active
	passivating
	backingOff
)

// record is what a shard knows about an entity, and also the entity's actor: there may be
// millions, and one object takes less memory than two. The route's lock guards the fields
// from pid on, which senders use; those from idleChecks on belong to the shard's turn.
type record struct {
	Entity
	actor.Actor // made by the user's factory; nil unless the entity runs

	pid         actor.PID
	buffered    []Message
	state       state
	used        bool // a message has arrived since the last idle check
	evict       bool // stop it as soon as it has started, to make room
	backoffOver bool // the next message starts it
	removed     bool // from the shard: refs that cache it must look it up again

	exited     bool // its actor has run PostStop
	handingOff bool // the shard hands off, and counts it instead of watching it

	idleChecks uint8 // in a row that found it unused
	rare       *rareFields
	since      int64 // time of the last start, in ns
}

// rareFields are the fields of a record that most entities never need.
type rareFields struct {
	halts    []actor.PID // senders of Halt, which wait for the entity to stop for good
	startErr error       // why it could not start: the answer to asks until the next attempt

	failures int
	until    time.Time // end of the backoff; after that, when its failures are forgotten
}

func (r *record) rareFields() *rareFields {
	if r.rare == nil {
		r.rare = &rareFields{}
	}
	return r.rare
}

// isHalted reports whether somebody waits for the entity to stop for good.
func (r *record) isHalted() bool { return r.rare != nil && len(r.rare.halts) > 0 }

// records has the records of a shard.
type records = index[*record, record]

func (r *record) of(id string) *record {
	if r != nil && r.id == id {
		return r
	}
	return nil
}

func (r *record) gone() bool { return r == nil }

// newActor makes the actor of the user's receiver.
func (r *record) newActor() actor.Actor {
	r.Actor = r.home.factory(&r.Entity)
	return r
}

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

// Receive lets the entity handle a message, if it may run.
func (r *record) Receive(ctx *actor.Context) {
	if !r.home.mayRun() {
		ctx.System().Drop(ctx.Self(), ctx.Message(), ctx.Sender(), actor.DropStopped)
		return
	}
	r.Actor.Receive(ctx)
}

// PostStop runs the PostStop of the entity, if it has one.
func (r *record) PostStop(ctx *actor.Context) {
	defer r.home.observer.stopped(r) // even if PostStop panics
	if s, ok := r.Actor.(actor.PostStopper); ok {
		s.PostStop(ctx)
	}
	r.Actor = nil // a ref may cache the record for long
}
