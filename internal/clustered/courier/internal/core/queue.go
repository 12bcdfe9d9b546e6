package core

import (
	"container/list"
	"time"
)

// queue has the lanes that wait for one kind of work, of which a limited amount runs at a time.
type queue struct {
	waiting []*lane
	running int
}

func (q *queue) add(l *lane) { q.waiting = append(q.waiting, l) }

// next removes and returns the first lane, or returns nil if there is none, or limit are running.
func (q *queue) next(limit int) *lane {
	if len(q.waiting) == 0 || q.running >= limit {
		return nil
	}
	l := q.waiting[0]
	q.waiting[0], q.waiting = nil, q.waiting[1:]
	return l
}

// class separates the lanes that would otherwise wait behind slower lanes.
type class uint8

const (
	fromMemory  class = iota // the last batch hasn't failed
	fromJournal              // the same, with parked messages
	failing
)

// batchQueue has the lanes of one class whose receivers have one type. Receivers of a type often fall silent together.
type batchQueue struct {
	queue
	receivers string
	class     class
}

// batches decides which lanes may send. A batch gives up its place when it is overdue, so silent receivers hold no queue for long.
type batches struct {
	queues   []*batchQueue
	inFlight list.List // of *lane, oldest first, without the overdue batches
}

// add queues a lane, also in place of an earlier entry.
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

// next returns a lane whose turn has come, or nil. The caller continues with begin or add, or lets the lane rest.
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

// end frees the place of a lane's batch, unless the batch was overdue.
func (b *batches) end(l *lane) {
	if l.inFlight != nil {
		b.inFlight.Remove(l.inFlight)
		l.queue.running--
		l.inFlight = nil
	}
}

// expire makes the batches overdue that were sent until a time.
func (b *batches) expire(until time.Time) {
	for b.inFlight.Len() > 0 {
		l := b.inFlight.Front().Value.(*lane)
		if l.sentAt.After(until) {
			return
		}
		b.end(l)
	}
}
