package outbox

import "strings"

// The names under which a receiving entity stores the offset of the last durable message that it
// has handled, among its positions in feeds. Each sending entity type takes two positions, because
// a journal offset doesn't fit into one. Stored snapshots contain these names, so they must not
// change.
const (
	// LogPrefix begins the names of all positions that belong to durable messages.
	LogPrefix = "\x00outbox."
	// CommitPrefix, followed by the name of a courier's log, is the name under which a receiver
	// stores Offset.Commit of the last message that it has handled.
	CommitPrefix = LogPrefix + "c"
	// IndexPrefix, followed by the name of a courier's log, is the name under which a receiver
	// stores Offset.Index of the last message that it has handled.
	IndexPrefix = LogPrefix + "i"
)

// Restore sets the part of o that a receiver has stored as position under name. It ignores a name
// that doesn't belong to the courier's log named log.
func (o *Offset) Restore(log, name string, position int64) {
	// Cutting off log, instead of appending it to a prefix, needs no allocation.
	switch prefix, ok := strings.CutSuffix(name, log); {
	case ok && prefix == CommitPrefix:
		o.Commit = uint64(position)
	case ok && prefix == IndexPrefix:
		o.Index = uint64(position)
	}
}
