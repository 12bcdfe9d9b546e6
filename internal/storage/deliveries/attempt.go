package deliveries

import (
	"crypto/sha256"
	"encoding/binary"
	"reflect"
	"strconv"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
)

// Producer identifies the producer of a message.
type Producer struct {
	Source      string // the producer's Durable.ID, or empty if it isn't durable
	Incarnation uint64 // random number that identifies a producer that isn't durable
}

// volatileKey is the stored key of all deliveries whose producer isn't durable. Their origins
// distinguish them.
const volatileKey = "troupe.delivery"

// MessageKey returns the key of a persistence.CommandID that identifies one message of p, whichever
// consumer receives it.
func (p Producer) MessageKey(id uint64) string {
	if p.Source == "" {
		return journals.JoinKey(volatileKey, p.messageOrigin(id))
	}
	return journals.JoinKey(p.Source+"/"+strconv.FormatUint(id, 10), p.messageOrigin(id))
}

func (p Producer) messageOrigin(id uint64) journals.Origin {
	if p.Source == "" { // unlike a hash, a sum can't be equal for two messages of one producer
		return journals.NewOrigin(journals.VolatileProducer, p.Incarnation+id)
	}
	return journals.NewOrigin(journals.DurableProducer, id)
}

// entityKey returns the stored key and the origin that all messages from p to one entity share. The
// origin includes the entity, because the numbers ascend only for each entity, and several entities may
// forward their deliveries to a common one.
func (p Producer) entityKey(entity string) (stored string, _ journals.Origin) {
	stored, kind, hashed := p.Source, journals.DurableProducer, []byte(entity)
	if p.Source == "" {
		stored, kind, hashed = volatileKey, journals.VolatileProducer, binary.BigEndian.AppendUint64(hashed, p.Incarnation)
	}
	return stored, hashedOrigin(kind, hashed)
}

func hashedOrigin(kind journals.OriginKind, hashed []byte) journals.Origin {
	sum := sha256.Sum256(hashed)
	return journals.NewOrigin(kind, binary.BigEndian.Uint64(sum[:]))
}

// IsDurablyAddressedTo reports whether origin belongs to the messages of a durable producer to the entity pid.
// The origins of other producers don't reveal their entity.
func IsDurablyAddressedTo(origin journals.Origin, pid actor.PID) bool {
	return origin.Kind() == journals.DurableProducer && origin == hashedOrigin(journals.DurableProducer, []byte(pid.Name()))
}

// Consumer hands attempts to an actor, one at a time. Its methods are safe for concurrent use.
type Consumer interface {
	// Confirm confirms a, unless the consumer has stopped or doesn't await it.
	Confirm(a *Attempt)
	// Awaits reports whether a has yet to be confirmed.
	Awaits(a *Attempt) bool
	// AwaitCopy makes a later confirmation of a wait for the copy of an entity that has received a.
	AwaitCopy(a *Attempt, of Backup)
}

// Backup is the backup of an entity's state.
type Backup interface {
	// HoldCall reports whether the current state isn't safe yet. If so, it later calls then with the result.
	HoldCall(then func(error)) bool
}

// Stream is one connection from a producer to a consumer. An entity receives no message twice within a
// stream: a redelivery belongs to a new one.
type Stream struct {
	producer Producer
	receiver actor.PID
	consumer Consumer
	// entityKey and entityOrigin identify the producer and the receiver. They are set only if the
	// receiver is an entity that the producer has addressed.
	entityKey    string
	entityOrigin journals.Origin

	unused    []Attempt // the rest of the last allocation
	allocated int       // number of attempts in the last allocation

	mu sync.Mutex // guards the visits of all attempts
}

// NewStream returns a stream from p to the actor receiver. toEntity specifies whether p is a producer for
// entities.
func NewStream(p Producer, receiver actor.PID, toEntity bool, c Consumer) *Stream {
	s := &Stream{producer: p, receiver: receiver, consumer: c}
	if toEntity {
		stored, origin := p.entityKey(receiver.Name())
		s.entityKey, s.entityOrigin = journals.JoinKey(stored, origin), origin
	}
	return s
}

// maxAllocated is the largest number of attempts that share an allocation. They fill 512 bytes.
const maxAllocated = 21

// NewAttempt returns an attempt to deliver the message id. It isn't safe for concurrent use.
func (s *Stream) NewAttempt(id uint64) *Attempt {
	// An allocation for each attempt would slow down all consumers, although only those that pass their
	// deliveries to a persistent entity need the visits.
	if len(s.unused) == 0 {
		s.allocated = min(2*s.allocated+1, maxAllocated)
		s.unused = make([]Attempt, s.allocated)
	}
	a := &s.unused[0]
	a.stream, a.id, s.unused = s, id, s.unused[1:]
	return a
}

// Attempt is one hand-over of a message to an actor. Its methods are safe for concurrent use.
type Attempt struct {
	stream *Stream
	id     uint64  // the producer's number for the message
	visits *visits // nil until an entity notes a visit
}

// Stream returns the stream to which a belongs.
func (a *Attempt) Stream() *Stream { return a.stream }

// IsAddressedTo reports whether the consumer has handed the message to the actor pid, or to its predecessor
// before a passivation. Any other actor can only have received it from the program.
func (a *Attempt) IsAddressedTo(pid actor.PID) bool {
	receiver := a.stream.receiver
	return receiver == pid || receiver.Name() == pid.Name() && receiver.Path() == pid.Path()
}

// Confirm confirms the message to its consumer.
func (a *Attempt) Confirm() { a.stream.consumer.Confirm(a) }

// AwaitCopy makes a later confirmation wait for the copy of an entity that has received a.
func (a *Attempt) AwaitCopy(of Backup) { a.stream.consumer.AwaitCopy(a, of) }

// IsConfirmed reports whether [Attempt.Confirm] was called in time. If the consumer had already stopped,
// the message is delivered again.
func (a *Attempt) IsConfirmed() bool { return !a.stream.consumer.Awaits(a) }

// CommandID returns the fields of the message's persistence.CommandID.
func (a *Attempt) CommandID() (key string, number uint64) {
	if a.stream.entityKey != "" {
		return a.stream.entityKey, a.id
	}
	// With work pulling, messages may arrive out of order, so each needs a key of its own instead of an
	// ascending number.
	return a.stream.producer.MessageKey(a.id), 0
}

// hasID reports whether origin and number belong to the result of [Attempt.CommandID].
func (a *Attempt) hasID(origin journals.Origin, number uint64) bool {
	if a.stream.entityKey != "" {
		return origin == a.stream.entityOrigin && number == a.id
	}
	return origin == a.stream.producer.messageOrigin(a.id)
}

// Visitor identifies some of the commands that carry one attempt.
type Visitor struct {
	Entity  string       // persistence id of the entity that receives them
	Command reflect.Type // their type, or nil for all types
}

// Progress is how far an entity has come with the commands of a [Visitor].
type Progress uint8

// The stages of [Progress], in their order.
const (
	Unseen  Progress = iota
	Decided          // Decide has been called, but nothing is known to be stored
	Stored
)

// visits holds the progress of each Visitor. Most attempts have a single one, and need no map.
type visits struct {
	firstVisitor Visitor
	first        Progress
	others       map[Visitor]Progress
}

// IsVisited reports whether any entity has noted its progress.
func (a *Attempt) IsVisited() bool {
	a.stream.mu.Lock()
	defer a.stream.mu.Unlock()
	return a.visits != nil
}

// ProgressOf returns what has been noted for v.
func (a *Attempt) ProgressOf(v Visitor) Progress {
	a.stream.mu.Lock()
	defer a.stream.mu.Unlock()
	switch {
	case a.visits == nil:
		return Unseen
	case a.visits.firstVisitor == v:
		return a.visits.first
	}
	return a.visits.others[v]
}

// Note records progress for v.
func (a *Attempt) Note(v Visitor, progress Progress) {
	a.stream.mu.Lock()
	defer a.stream.mu.Unlock()
	switch all := a.visits; {
	case all == nil:
		a.visits = &visits{firstVisitor: v, first: progress}
	case all.firstVisitor == v:
		all.first = progress
	case all.others == nil:
		all.others = map[Visitor]Progress{v: progress}
	default:
		all.others[v] = progress
	}
}
