package outbox

import (
	"slices"

	"github.com/troupe-go/troupe/internal/wire"
)

// extentKey labels the field that stores how many events follow a record within the same atomic
// write. With it, a repair can find the end of the write even if its last event is damaged. Each
// write that sends or handles a durable message has the field in one record: the first message, or
// else the record of the receiver's positions.
const extentKey = "following"

// AppendExtent appends to record the number of events that follow it in the same atomic write to
// the journal.
func AppendExtent(record []byte, following int) []byte {
	return wire.AppendUvarint(wire.AppendString(record, extentKey), uint64(following))
}

// Following returns the number that [AppendExtent] has stored in record, or 0 if there is none.
// record and tags belong to an event named journals.HandledName.
func Following(tags []string, record []byte) uint64 {
	r := wire.NewReader(record)
	r.Bytes()   // skip the key of the stored outcome
	r.Uvarint() // skip the outcome's number
	for range 2 * r.Count(2) {
		r.Bytes() // skip the name and payload of each stored reply
	}
	if slices.Contains(tags, Tag) {
		readMessage(r)
	}
	key, following := r.String(), r.Uvarint()
	if r.Err() != nil || key != extentKey {
		return 0
	}
	return following
}
