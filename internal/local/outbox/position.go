package outbox

import "github.com/troupe-go/troupe/internal/wire"

// A receiver stores the offset of the last message that it has decided among its positions in feeds.
// Package persistence writes those records. A courier reads them only if the receiver's type no longer
// exists, so that no entity can be asked.
const (
	// PositionsKey begins a record with positions.
	PositionsKey = "\x00troupe.feed.positions"
	// SnapshotWithRecords is the name of a snapshot whose payload begins with a list of records.
	SnapshotWithRecords = "troupe.persistence.Remembering.v1"
	// LogPrefix begins the names of all positions that belong to durable messages.
	LogPrefix = "\x00outbox."
	// CommitPrefix, followed by the name of a courier's log, names the first half of an [Offset].
	CommitPrefix = LogPrefix + "c"
	// IndexPrefix names the second half in the same way.
	IndexPrefix = LogPrefix + "i"
)

// DecidedInRecord returns the offset for a courier's log in an event persistence.HandledName, or zero.
func DecidedInRecord(log string, payload []byte) Offset {
	return readDecided(log, wire.NewReader(payload))
}

// DecidedInSnapshot returns the offset for a courier's log in a snapshot, or zero.
func DecidedInSnapshot(log, name string, payload []byte) (at Offset) {
	if name != SnapshotWithRecords {
		return at
	}
	r := wire.NewReader(payload)
	for range r.Count(3) {
		at = at.Max(readDecided(log, r))
	}
	return at
}

// readDecided reads one record: a key, a number, and a list of named values.
func readDecided(log string, r *wire.Reader) (at Offset) {
	hasPositions := r.String() == PositionsKey
	r.Uvarint()
	for range r.Count(2) {
		name, position := r.String(), wire.NewReader(r.Bytes())
		position.Varint() // the epoch, which only feeds use
		switch {
		case hasPositions && name == CommitPrefix+log:
			at.Commit = uint64(position.Varint())
		case hasPositions && name == IndexPrefix+log:
			at.Index = uint64(position.Varint())
		}
	}
	return at
}
