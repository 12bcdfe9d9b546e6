package outbox

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/internal/wire"
)

// idPrefix begins the persistence ids of all couriers.
const idPrefix = "troupe.outbox/"

// IsOwnID reports whether a persistence id belongs to a courier.
func IsOwnID(id string) bool { return strings.HasPrefix(id, idPrefix) }

// StartID returns the persistence id whose only event precedes all messages of a type of senders. A new courier begins at the
// offset of that event, so it neither reads the years before the first message, nor repeats the messages in a copy of the journal.
func StartID(senders string) string { return idPrefix + senders + "/start" }

// ProgressID returns the persistence id with the progress of a type's courier.
func ProgressID(senders string) string { return idPrefix + senders + "/progress" }

// RefusedID returns the persistence id with the dead letters of the messages that a type has refused.
func RefusedID(refusers string) string { return idPrefix + refusers + "/refused" }

// RejectedID returns the persistence id with the rejections of messages whose receivers' type no longer exists.
func RejectedID(senders string) string { return idPrefix + senders + "/rejected" }

// ParkedID returns the persistence id with the parked messages from a type to one receiver.
func ParkedID(senders string, to Address) string {
	return idPrefix + senders + "/parked/" + to.Digest()
}

// KeysID returns the persistence id with the keys for the refusals of one entity; see [Key].
func KeysID(refuser Address) string { return idPrefix + refuser.Type + "/keys/" + refuser.Digest() }

// Digest identifies the address in 32 characters, however long its id is.
func (a Address) Digest() string {
	sum := sha256.Sum256(a.append(nil))
	return fmt.Sprintf("%x", sum[:16])
}

// Record is an event of a [ProgressID]: a [Progress] or a [Listing].
type Record interface {
	// Append appends the stored form.
	Append(b []byte) []byte
}

// Progress is how far a courier has got.
type Progress struct {
	// Start is the offset of the event of [StartID]. In another journal, that event has another offset.
	Start Offset
	// Done is the offset up to which all messages are decided or parked.
	Done Offset
	// Listed counts the receivers that may have parked messages.
	Listed uint64
	// Paused says that an operator has paused the reading.
	Paused bool
}

// Listing says whether a receiver may have parked messages.
type Listing struct {
	Receiver Address
	Listed   bool
}

// The first byte of a record.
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
