package core

import (
	"container/list"
	"time"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
)

// delivery is the sending state of a lane, the queue of messages for one receiver.
type delivery uint8

const (
	idle          delivery = iota
	ready                  // queued until another batch may be sent
	sending                // a batch of in-memory messages is in flight
	sendingParked          // a batch of parked messages is in flight
	pausing                // backing off after a failed delivery
)

// listing indicates whether a receiver is on the stored list of receivers with parked messages. A
// new courier looks for parked messages only for the receivers on that list.
type listing uint8

const (
	unlisted  listing = iota
	enlisting         // being added to the stored list; the save is pending
	listed
)

// parking is the progress of moving one receiver's messages from memory to the journal.
type parking uint8

const (
	notParking parking = iota
	// wanted means that the messages are to be parked, but the write waits for a free slot or for
	// the receiver to be added to the stored list.
	wanted
	writing
)

// lane is the queue of messages for one receiver, together with the state of their delivery.
type lane struct {
	to      outbox.Address
	entries []*entry
	bytes   int // total size of the messages in memory for this receiver
	parked  Extent
	unknown bool // the journal may hold more parked messages than are known

	delivery delivery
	// queue is the scheduling queue in which this receiver's next batch waits to be sent, or which
	// counts its current batch as running.
	queue *batchQueue
	// inFlight is this receiver's element in the courier's list of unanswered batches. It is nil if
	// no batch is in flight to the receiver, or if the batch is overdue.
	inFlight *list.Element
	sentAt   time.Time
	busy     time.Duration // total time that the receiver has taken for its finished batches
	attempt  uint64        // id of the current backoff, to recognise stale timers
	hurried  bool          // an operator has asked for a retry without backoff
	failures int           // number of consecutive failed delivery attempts
	cause    error         // error of the latest failed delivery attempt

	listing         listing
	parking         parking
	noParkingBefore time.Time
}

// DeadLetters returns the pseudo-address for dead letters. Messages to it are stored for operators
// to inspect, instead of being delivered.
func DeadLetters() outbox.Address { return outbox.Address{} }

func laneAddress(m *outbox.Posted) outbox.Address {
	if m.Purpose == outbox.Dead {
		return DeadLetters()
	}
	return m.To
}

func (l *lane) hasParked() bool { return l.unknown || l.parked.Last > l.parked.Done }

func (l *lane) isOverdue() bool { return l.delivery == sending && l.inFlight == nil }

// class returns the category in which the next batch of messages for this lane's receiver is
// scheduled: a retry after a failure, parked messages from the journal, or messages in memory. A
// retry that an operator has requested is put in one of the last two categories, so that it doesn't
// queue behind other failing receivers.
func (l *lane) class() class {
	switch {
	case l.failures > 0 && !l.hurried:
		return failing
	case l.hasParked():
		return fromJournal
	}
	return fromMemory
}

// busyUntil returns the total time that the receiver has spent on batches, including the current one.
func (l *lane) busyUntil(now time.Time) time.Duration {
	if l.delivery == sending || l.delivery == sendingParked {
		return l.busy + now.Sub(l.sentAt)
	}
	return l.busy
}

// ownDelay returns how long the receiver's own backlog has delayed its oldest in-memory message:
// the time that the receiver has spent on finished batches since the courier read that message.
// Time spent waiting for the courier to send a batch is excluded, because that is the lag of the
// whole courier.
func (l *lane) ownDelay() time.Duration {
	if len(l.entries) == 0 {
		return 0
	}
	return l.busy - l.entries[0].busyAtRead
}

// learn merges e into the lane's known range of parked messages. A read and a write can run
// concurrently and report outdated bounds, so each bound only moves forward.
func (l *lane) learn(e Extent) {
	if e.Done >= l.parked.Done && !e.Oldest.IsZero() {
		l.parked.Oldest = e.Oldest
	}
	l.parked.Done, l.parked.Last = max(l.parked.Done, e.Done), max(l.parked.Last, e.Last)
}

// first returns up to count of the lane's oldest in-memory messages. It stops after the message
// with which their total size reaches bytes.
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
