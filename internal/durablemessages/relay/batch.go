package relay

import (
	"cmp"
	"errors"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/wire"
)

// Position identifies a record within one partition of a feed. Positions keep growing even if the
// partition is truncated and reuses offsets, because Epoch increases then.
type Position struct {
	Epoch  int32
	Offset int64
}

// After reports whether p is later than q.
func (p Position) After(q Position) bool {
	return cmp.Or(cmp.Compare(p.Epoch, q.Epoch), cmp.Compare(p.Offset, q.Offset)) > 0
}

// Append appends the encoding of p to b. This encoding is also stored in journals.
func (p Position) Append(b []byte) []byte {
	return wire.AppendVarint(wire.AppendVarint(b, int64(p.Epoch)), p.Offset)
}

// ReadPosition reverses [Position.Append].
func ReadPosition(r *wire.Reader) Position { return Position{int32(r.Varint()), r.Varint()} }

// Item is one decoded feed record or durable message in a [Batch].
type Item struct {
	Msg   any
	Trace actor.Trace
	At    Position
	// Durable is set if the item is a durable message; Trace and At are then unused. Duplicates of
	// durable messages are detected by the entity, not by the inlet.
	Durable *outbox.Posted
}

// Batch carries to an entity its oldest unconfirmed records from one feed partition or courier.
// Items must not be modified.
type Batch struct {
	overload.Paced // a feed sends an entity only one batch at a time

	// Log identifies the ordered source of the items: one partition as read by one feed, or the
	// durable messages of one courier.
	Log string
	// Alias is a second name of the same feed partition, or empty. A partition has two names if its
	// topic was read both without and with an id. The entity looks for its position under both, and
	// stores it under both. A host of release 0.11 ignores Alias.
	Alias string
	Items []Item

	// endAttempt tells the crash-loop guard that the batch has finished. [Inlet.Screen] sets it
	// when it announces the batch to other members. It is never sent to another node.
	endAttempt func()
}

// Result is the reply to a [Batch]. It reports how many items the entity has handled.
type Result struct {
	// Confirmed is the number of items at the start of the batch that have been handled. Duplicates
	// is how many of those had already been confirmed earlier.
	Confirmed, Duplicates int
	// Err is the error of the first unconfirmed item, or nil if no further item was tried.
	Err error
	// Refused reports that the entity itself has replied with Err, and that Err doesn't look
	// temporary.
	Refused bool
}

// Register registers the messages of the package.
func Register(reg *codec.Registry) error {
	return errors.Join(
		// Each item is checked against the limit of its own type.
		codec.Register[Batch](reg, "troupe.feed.Batch.v1", codec.PermissionMember, codec.MaxSize(64<<20)),
		codec.Register[DurableBatch](reg, "troupe.outbox.Batch.v1", codec.PermissionMember, codec.MaxSize(64<<20)),
		codec.Register[Result](reg, "troupe.feed.Result.v1", codec.PermissionMember, codec.HighPriority),
	)
}

// aliasMark precedes the optional Alias at the end of an encoded [Batch].
const aliasMark = 1

// AppendWire appends the name of the batch's source (m.Log), then the position, trace and message
// of each item, and last the alias, if there is one.
func (m Batch) AppendWire(s codec.Scope, b []byte) (_ []byte, err error) {
	b = wire.AppendUvarint(wire.AppendString(b, m.Log), uint64(len(m.Items)))
	for i := range m.Items {
		item := &m.Items[i]
		if b, err = s.Registry.Append(s, wire.AppendString(item.At.Append(b), string(item.Trace)), item.Msg); err != nil {
			return b, err
		}
	}
	if m.Alias != "" {
		b = wire.AppendString(append(b, aliasMark), m.Alias)
	}
	return b, nil
}

// DecodeWire reverses AppendWire.
func (m *Batch) DecodeWire(s codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.Log = r.String()
	m.Items = make([]Item, r.Count(4))
	for i := 0; i < len(m.Items) && r.Err() == nil; i++ {
		item := &m.Items[i]
		item.At, item.Trace = ReadPosition(r), actor.Trace(r.String())
		r.Part(func(b []byte) (rest []byte, err error) {
			item.Msg, rest, err = s.Registry.Read(s, b)
			return rest, err
		})
	}
	if r.Len() > 0 && r.Byte() == aliasMark {
		m.Alias = r.String()
	}
	return r.Err()
}

// AppendWire appends the counts, and the error if there is one.
func (m Result) AppendWire(s codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(wire.AppendUvarint(b, uint64(m.Confirmed)), uint64(m.Duplicates))
	var failure []byte
	if m.Err != nil {
		var err error
		if failure, err = (actor.Failure{Err: m.Err}).AppendWire(s, nil); err != nil {
			return b, err
		}
	}
	return wire.AppendBytes(wire.AppendBool(b, m.Refused), failure), nil
}

// DecodeWire reverses AppendWire.
func (m *Result) DecodeWire(s codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	confirmed, duplicates := r.Uvarint(), r.Uvarint()
	if confirmed > 1<<30 || duplicates > confirmed {
		r.Fail("%d duplicates among %d records", duplicates, confirmed)
	}
	m.Confirmed, m.Duplicates, m.Refused = int(confirmed), int(duplicates), r.Bool()
	encoded := r.Bytes()
	if r.Err() != nil || len(encoded) == 0 {
		return r.Err()
	}
	var failure actor.Failure
	err := failure.DecodeWire(s, encoded)
	m.Err = failure.Err
	return err
}
