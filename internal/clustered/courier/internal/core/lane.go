package core

import (
	"container/list"
	"time"

	"github.com/troupe-go/troupe/internal/local/outbox"
)

// delivery is the state of a lane's batches.
type delivery uint8

const (
	idle          delivery = iota
	ready                  // the lane waits for its turn
	sending                // a batch from memory is in flight
	sendingParked          // a batch from the journal is in flight
	pausing                // after a failure
)

// listing says whether a successor would look for the lane's parked messages.
type listing uint8

const (
	unlisted  listing = iota
	enlisting         // the listing isn't saved yet
	listed
)

// parking is the state of the move of a lane's messages from memory to the journal.
type parking uint8

const (
	resting parking = iota
	wanted          // the move waits for the listing, or for its turn
	writing
)

// lane has the messages for one receiver.
type lane struct {
	to      outbox.Address
	entries []*entry
	bytes   int // of entries
	parked  Extent
	unknown bool // parked may lack messages

	delivery delivery
	queue    *batchQueue   // in which the lane waits, or its batch has a place
	inFlight *list.Element // nil unless the batch has that place
	sentAt   time.Time
	busy     time.Duration // total time that the receiver has taken for its finished batches
	attempt  uint64        // identifies the current pause
	hurried  bool          // an operator waits for the next batch
	failures int           // consecutive
	cause    error         // of the last failure

	listing         listing
	parking         parking
	noParkingBefore time.Time
}

// DeadLetters is the address of the lane whose messages are listed instead of delivered.
func DeadLetters() outbox.Address { return outbox.Address{} }

func laneAddress(m *outbox.Posted) outbox.Address {
	if m.Purpose == outbox.Dead {
		return DeadLetters()
	}
	return m.To
}

func (l *lane) hasParked() bool { return l.unknown || l.parked.Last > l.parked.Done }

func (l *lane) isOverdue() bool { return l.delivery == sending && l.inFlight == nil }

// class returns the class of the lane's next batch. An operator's retry doesn't wait behind the lanes that fail.
func (l *lane) class() class {
	switch {
	case l.failures > 0 && !l.hurried:
		return failing
	case l.hasParked():
		return fromJournal
	}
	return fromMemory
}

// isTroubled reports whether the lane's messages in memory won't be decided soon.
func (l *lane) isTroubled() bool { return l.failures > 0 || l.isOverdue() || l.hasParked() }

// busyUntil returns the total time that the receiver has spent on batches, including the current one.
func (l *lane) busyUntil(now time.Time) time.Duration {
	if l.delivery == sending || l.delivery == sendingParked {
		return l.busy + now.Sub(l.sentAt)
	}
	return l.busy
}

// ownDelay returns how long the oldest message in memory has waited for its own receiver. Time in
// which the lane has waited for its turn doesn't count, because that is the lag of the whole courier.
func (l *lane) ownDelay() time.Duration {
	if len(l.entries) == 0 {
		return 0
	}
	return l.busy - l.entries[0].busyAtRead
}

// learn merges an extent. A read and a write run at the same time, so either may report an outdated end.
func (l *lane) learn(e Extent) {
	if e.Done >= l.parked.Done && !e.Oldest.IsZero() {
		l.parked.Oldest = e.Oldest
	}
	l.parked.Done, l.parked.Last = max(l.parked.Done, e.Done), max(l.parked.Last, e.Last)
}

// first returns at most count messages from memory. The result ends with the message that takes it to a size.
func (l *lane) first(count, bytes int) []*outbox.Posted {
	messages := make([]*outbox.Posted, 0, min(count, len(l.entries)))
	for _, e := range l.entries[:cap(messages)] {
		if bytes <= 0 {
			break
		}
		messages, bytes = append(messages, e.message), bytes-e.message.Size()
	}
	return messages
}
