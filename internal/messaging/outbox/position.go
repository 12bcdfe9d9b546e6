package outbox

import "github.com/troupe-go/troupe/internal/wire"

// The names under which a receiving entity stores the offset of the last durable message that it
// has handled. Package persistence writes that offset in the same records as the entity's positions
// in feeds. A courier reads these records only if the receiver's type no longer exists, so that the
// entity can't be asked.
const (
	// PositionsKey is the key at the start of a stored record that holds an entity's positions in
	// feeds and outboxes.
	PositionsKey = "\x00troupe.feed.positions"
	// SnapshotWithRecords is the wire name of a snapshot whose payload begins with Troupe's own
	// records, such as the entity's positions in feeds.
	SnapshotWithRecords = "troupe.persistence.Remembering.v1"
	// LogPrefix begins the names of all positions that belong to durable messages.
	LogPrefix = "\x00outbox."
	// CommitPrefix, followed by the name of a courier's log, is the name under which a receiver
	// stores Offset.Commit of the last message that it has handled.
	CommitPrefix = LogPrefix + "c"
	// IndexPrefix, followed by the name of a courier's log, is the name under which a receiver
	// stores Offset.Index of the last message that it has handled.
	IndexPrefix = LogPrefix + "i"
)

// DecidedInRecord returns the offset of the last message that a receiver has handled from the
// courier's log named log, or zero if none is recorded. payload belongs to one of the receiver's
// events named persistence.HandledName.
func DecidedInRecord(log string, payload []byte) Offset {
	return readDecided(log, wire.NewReader(payload))
}

// DecidedInSnapshot returns the offset of the last message that a receiver has handled from the
// courier's log named log, or zero if none is recorded. name and payload are those of the
// receiver's snapshot.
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

// readDecided reads one record from r, and returns the offset that it stores for log, or zero. A
// record consists of a key, a number, and a list of named values.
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
