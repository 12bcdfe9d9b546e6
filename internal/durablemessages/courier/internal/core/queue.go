package core

import (
	"container/list"
	"time"
)

// queue is a FIFO of lanes (per-receiver message queues) that wait for an operation with limited
// concurrency, such as sending or parking.
type queue struct {
	waiting []*lane
	running int
}

func (q *queue) add(l *lane) { q.waiting = append(q.waiting, l) }

// next removes and returns the first waiting lane (one receiver's pending messages). It returns nil
// if none is waiting, or if the number of running operations has reached limit.
func (q *queue) next(limit int) *lane {
	if len(q.waiting) == 0 || q.running >= limit {
		return nil
	}
	l := q.waiting[0]
	q.waiting[0], q.waiting = nil, q.waiting[1:]
	return l
}

// class is the scheduling class of a batch. Each class has its own queues, so that healthy
// receivers don't wait behind slower ones.
type class uint8

const (
	fromMemory  class = iota // a healthy receiver whose messages are all in memory
	fromJournal              // a healthy receiver that has parked messages
	failing
)

// batchQueue holds the receivers for which the courier waits to send a batch of messages, for one
// scheduling [class] and one entity type. Types are kept apart because the receivers of a type
// often stop answering together.
type batchQueue struct {
	queue
	receivers string
	class     class
}

// batches limits how many batches of durable messages are in flight, and chooses the receiver to
// send to next. An overdue batch stops counting towards the limit, so unresponsive receivers can't
// block a queue for long.
type batches struct {
	queues []*batchQueue
	// inFlight lists each *lane whose batch is in flight and not yet overdue, oldest batch first.
	inFlight list.List
}

// add schedules the next batch from l, the pending messages of one receiver, in the queue for the
// scheduling class c. If l is already waiting in another queue, that entry becomes stale and is
// skipped.
func (b *batches) add(l *lane, c class) {
	l.delivery, l.queue = ready, b.queueOf(l.to.Type, c)
	l.queue.add(l)
}

func (b *batches) queueOf(receivers string, c class) *batchQueue {
	for _, q := range b.queues {
		if q.receivers == receivers && q.class == c {
			return q
		}
	}
	q := &batchQueue{receivers: receivers, class: c}
	b.queues = append(b.queues, q)
	return q
}

// next dequeues a lane (one receiver's pending messages) from which a batch may be sent now, or
// returns nil. The caller must then call begin or add for the lane, or mark it idle.
func (b *batches) next(limits *Limits) *lane {
	for _, q := range b.queues {
		limit := limits.ParkedBatches
		if q.class == fromMemory {
			limit = limits.Batches
		}
		for l := q.next(limit); l != nil; l = q.next(limit) {
			if l.delivery == ready && l.queue == q {
				return l
			}
		}
	}
	return nil
}

func (b *batches) begin(now time.Time, l *lane) {
	l.queue.running++
	l.sentAt, l.inFlight = now, b.inFlight.PushBack(l)
}

// end stops counting the batch that was sent to the receiver of l towards the limit on batches in
// flight. It does nothing if the batch was overdue, because [batches.expire] has already done so.
func (b *batches) end(l *lane) {
	if l.inFlight != nil {
		b.inFlight.Remove(l.inFlight)
		l.queue.running--
		l.inFlight = nil
	}
}

// expire marks the batches that were sent before until as overdue, and releases their slots.
func (b *batches) expire(until time.Time) {
	for b.inFlight.Len() > 0 {
		l := b.inFlight.Front().Value.(*lane)
		if !l.sentAt.Before(until) {
			return
		}
		b.end(l)
	}
}
