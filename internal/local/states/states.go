package states

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/started"
)

// State is a stored state of an entity.
type State struct {
	// Value has the behaviour's type of states.
	Value any
	// Seq is the number of the last event or record in the state; 0 if nothing was ever stored.
	Seq uint64
	// Deleted says that the entity has deleted its data, and has stored no event since.
	Deleted bool
	// Basis is the event Seq, or a later event of the same history. The state is valid as long
	// as the journal has that event. Basis is zero if the event was already deleted or damaged.
	Basis Fingerprint
}

// Fingerprint identifies a stored event. A number alone doesn't: if a database loses its newest
// writes in a failover, the entity gives their numbers to other events. Such a loss removes only
// the end of a history, so a journal that still has an event hasn't lost any earlier one.
type Fingerprint struct {
	// Seq is the number of the event.
	Seq uint64
	// Sum is a checksum of the event's epoch, time, name and payload. The time distinguishes a lost
	// event from a repetition with an equal payload.
	Sum uint32
}

// StoredEvent holds the fields of a persistence.Event that a cursor needs.
type StoredEvent struct {
	// Seq is the number of the event.
	Seq uint64
	// Epoch is the fencing epoch of the event's writer.
	Epoch actor.Epoch
	// Time is when the event was stored.
	Time time.Time
	// Name is the registered name of the event's type.
	Name string
	// Payload is the encoded event.
	Payload []byte
}

// Event is a decoded event of an entity.
type Event struct {
	// Value has the behaviour's type of events.
	Value any
	// Seq is the number of the stored event.
	Seq uint64
	// Time is when the event was stored.
	Time time.Time
}

// ErrGone says that the journal lacks the events that lead to a state: they were deleted, or aren't stored yet.
var ErrGone = errors.New("the events of that state aren't in the journal")

// Reader reads the states of one type of entities. It starts, claims and changes nothing.
type Reader interface {
	// StateAt returns the state after the event seq, or with 0 the latest state. The caller owns the result.
	StateAt(ctx context.Context, entityID string, seq uint64) (State, error)
}

// Set records the reader of a type.
func Set(sys *actor.System, typeName string, r Reader) error { return started.Put(sys, typeName, r) }

// Of returns the reader of a type, if the node has started the type with its behaviour.
func Of(sys *actor.System, typeName string) (Reader, bool) { return find[Reader](sys, typeName) }

// Describer returns the *sharding.Entity for an entity that doesn't run.
type Describer func(entityID string) (entity any, err error)

// SetDescriber records the describer of a type.
func SetDescriber(sys *actor.System, typeName string, d Describer) error {
	return started.Put(sys, typeName, d)
}

// DescriberOf returns the describer of a type whose sharding has started.
func DescriberOf(sys *actor.System, typeName string) (Describer, bool) {
	return find[Describer](sys, typeName)
}

func find[T any](sys *actor.System, typeName string) (component T, ok bool) {
	all, err := started.On[T](sys)
	if err != nil {
		return component, false
	}
	return all.Get(typeName)
}

// Persistent is the result of persistence.New or persistence.NewState, if it is never spawned.
type Persistent interface {
	// NewCursor returns a cursor before the first event.
	NewCursor(sys *actor.System) Cursor
}

// Cursor rebuilds the state of one persistence id, and keeps the state to apply later events to it. It isn't safe for concurrent
// use. Each State shares its memory with the cursor, and is valid until the next call. An error that a retry can't fix has the mark
// errclass.ErrPermanent.
type Cursor interface {
	// Read moves the cursor to the event seq, or with 0 to the last event. After an error, the state says how far the cursor has got, and
	// the next call continues from there. If the journal no longer has the basis of the cursor's
	// state, Read discards that state and rebuilds it.
	Read(ctx context.Context, seq uint64) (State, error)
	// ReadBefore moves the cursor to the state before an event that the caller has read, and whose
	// number is at least 2. It saves a query compared with Read, and a repetition needs no query at
	// all. It isn't for durable states.
	ReadBefore(ctx context.Context, next StoredEvent) (State, error)
	// Apply applies a stored event without reading. The caller knows that the event is the next one that changes the state.
	Apply(e StoredEvent) (State, error)
	// IsStored reports whether the journal still has an event. It may be called during a Read.
	IsStored(ctx context.Context, event Fingerprint) (bool, error)
	// HighestSeq returns the number of the last stored event. It doesn't move the cursor.
	HighestSeq(ctx context.Context) (uint64, error)
	// Contradicts reports whether the cursor, after a successful Read of the last event, shows that
	// the journal has lost an earlier result and has no state with a higher number.
	Contradicts(earlier State) bool
	// Replayed returns how many events the state has beyond the snapshot that the cursor began with.
	Replayed() uint64
	// Snapshot returns the state as a snapshot. Unless the entity takes snapshots itself, decoding must restore an equal state.
	Snapshot() (name string, payload []byte, err error)
	// History yields the events since the last deletion. It doesn't move the cursor.
	History(ctx context.Context) iter.Seq2[Event, error]
	// AwaitChanges returns what has changed among all ids of the cursor's kind. It waits up to a second for a change, needs no
	// behaviour, and is safe for concurrent use.
	AwaitChanges(ctx context.Context, after Position, eventsMax int) (Changes, error)
}

// Position is a place in the order of a journal's commits. The zero Position is unknown.
type Position struct {
	// Known is false in the zero Position.
	Known bool
	// Commit and Index are those of a persistence.Offset.
	Commit, Index uint64
}

// Changes says which persistence ids have new events.
type Changes struct {
	// IDs may list an id several times.
	IDs []string
	// All says that any id may have changed.
	All bool
	// Next is the position for the next call.
	Next Position
}
