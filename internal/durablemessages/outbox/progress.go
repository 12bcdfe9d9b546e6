package outbox

import (
	"crypto/sha256"
	"fmt"
	"iter"
	"strings"

	"github.com/troupe-go/troupe/internal/wire"
)

// idPrefix is the prefix of the persistence ids under which couriers store their own data.
const idPrefix = "troupe.outbox/"

// IsOwnID reports whether a persistence id belongs to a courier.
func IsOwnID(id string) bool { return strings.HasPrefix(id, idPrefix) }

// StartID returns the persistence id of a marker event that precedes all durable messages of the
// entity type senders. A new courier starts reading at that event's offset. It therefore skips the
// history from before the first message, and doesn't redeliver the messages in a copy of the
// journal.
func StartID(senders string) string { return idPrefix + senders + "/start" }

// ProgressID returns the persistence id under which the courier of the entity type senders stores
// its progress.
func ProgressID(senders string) string { return idPrefix + senders + "/progress" }

// RefusedID returns the persistence id that stores the dead letters for durable messages that
// entities of the type refusers have refused.
func RefusedID(refusers string) string { return idPrefix + refusers + "/refused" }

// RejectedID returns the persistence id that records which messages from the entity type senders
// were rejected after their receivers' type ceased to exist.
func RejectedID(senders string) string { return idPrefix + senders + "/rejected" }

// ParkedID returns the persistence id that stores the parked messages from the entity type senders
// to the receiver to.
func ParkedID(senders string, to Address) string {
	return idPrefix + senders + "/parked/" + to.Digest()
}

// KeysID returns the persistence id that stores the keys with which the entity refuser encrypts the
// messages that it returns; see [Key].
func KeysID(refuser Address) string { return idPrefix + refuser.Type + "/keys/" + refuser.Digest() }

// Digest returns a hash of the address as 32 hexadecimal digits, however long the entity's id is.
func (a Address) Digest() string {
	sum := sha256.Sum256(a.append(nil))
	return fmt.Sprintf("%x", sum[:16])
}

// Record is an event that a courier stores under its [ProgressID]: a [Progress] or a [Listing].
type Record interface {
	// Append appends the stored form.
	Append(b []byte) []byte
}

// Progress is a courier's stored checkpoint.
type Progress struct {
	// Start is the offset of the marker event under [StartID]. That event has a different offset in
	// a copy of the journal, so a mismatch reveals a checkpoint from another journal.
	Start Offset
	// Done is the offset up to which all messages have been handled by their receivers or parked.
	Done Offset
	// Listed counts the receivers that may have parked messages.
	Listed uint64
	// Paused reports whether an operator has paused the courier.
	Paused bool
}

// ReadProgress returns the last progress among events, a replay of a [ProgressID], or zero if there
// is none. Pass the result through [Progress.From] before using it. E is persistence.Event, and
// open returns an event's sequence number and payload. Unless each is nil, it receives every record.
func ReadProgress[E any](events iter.Seq2[E, error], open func(E) (uint64, []byte), each func(Record)) (last Progress, _ error) {
	for e, err := range events {
		if err != nil {
			return Progress{}, err
		}
		seq, payload := open(e)
		record, err := DecodeRecord(payload)
		if err != nil {
			return Progress{}, fmt.Errorf("event %d: %w", seq, err)
		}
		if p, ok := record.(Progress); ok {
			last = p
		}
		if each != nil {
			each(record)
		}
	}
	return last, nil
}

// From returns the progress of the entity type senders in the journal whose marker event has the
// offset start. A courier that has stored no progress is at start. If p was stored in another
// journal, p.Done says nothing about the messages in this one; From then moves Done to start, and
// returns an error as well.
func (p Progress) From(senders string, start Offset) (_ Progress, err error) {
	if p.Start == start {
		return p, nil
	}
	if p != (Progress{}) {
		err = fmt.Errorf("%q has the progress in another journal: copy a journal with package repair, which omits the ids of couriers", ProgressID(senders))
	}
	p.Start, p.Done = start, start
	return p, err
}

// Listing adds a receiver to the courier's list of receivers that may have parked messages, or
// removes it if Listed is false.
type Listing struct {
	Receiver Address
	Listed   bool
}

// The first byte of an encoded [Record], which identifies its type.
const (
	progressRecord = 'p'
	listingRecord  = 'l'
)

// Append implements [Record].
func (p Progress) Append(b []byte) []byte {
	b = p.Done.append(p.Start.append(append(b, progressRecord)))
	return wire.AppendBool(wire.AppendUvarint(b, p.Listed), p.Paused)
}

// Append implements [Record].
func (l Listing) Append(b []byte) []byte {
	return wire.AppendBool(l.Receiver.append(append(b, listingRecord)), l.Listed)
}

// DecodeRecord reverses [Record.Append].
func DecodeRecord(payload []byte) (record Record, err error) {
	r := wire.NewReader(payload)
	switch kind := r.Byte(); kind {
	case progressRecord:
		record = Progress{Start: readOffset(r), Done: readOffset(r), Listed: r.Uvarint(), Paused: r.Bool()}
	case listingRecord:
		record = Listing{readAddress(r), r.Bool()}
	default:
		r.Fail("the progress of a courier has a record of kind %d, which only a newer release knows", kind)
	}
	return record, r.Err()
}
