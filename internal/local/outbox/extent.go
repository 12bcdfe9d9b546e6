package outbox

import (
	"slices"

	"github.com/troupe-go/troupe/internal/wire"
)

// One record of an append that sends or decides a message says how many events follow that record, so that a repair can tell where the
// append ends although its last event is damaged. The record is the first message, or else the positions of the receiver.
const extentKey = "following"

// AppendExtent appends to a record the number of events that follow the record in its append.
func AppendExtent(record []byte, following int) []byte {
	return wire.AppendUvarint(wire.AppendString(record, extentKey), uint64(following))
}

// Following returns the number that [AppendExtent] has appended to an event persistence.HandledName, or 0.
func Following(tags []string, record []byte) uint64 {
	r := wire.NewReader(record)
	r.Bytes()   // the key of the outcome
	r.Uvarint() // its number
	for range 2 * r.Count(2) {
		r.Bytes() // the names and payloads of its answers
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
