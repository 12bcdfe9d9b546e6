package feed

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
)

// A batch for one entity has at most batchRecords records. No more records are added once its size
// has reached batchBytes.
const (
	batchRecords = relay.BatchItems
	batchBytes   = relay.BatchBytes
)

const (
	traceHeader = "traceparent"
	// traceMax is the maximum combined length of the headers traceparent and tracestate. Above it,
	// tracestate is omitted.
	traceMax = 255
)

// trace returns the record's headers of W3C Trace Context in the form of an actor.Trace.
func (r *Record) trace() actor.Trace {
	parent, state := r.Header(traceHeader), r.Header("tracestate")
	if len(state) == 0 || len(parent)+1+len(state) > traceMax {
		return actor.Trace(parent)
	}
	return actor.Trace(string(parent) + " " + string(state))
}

// window holds a partition's records from the oldest unfinished one onwards, and decides which of
// them may be sent. It does no I/O. Records are identified by seq, their number in the order of
// arrival.
//
// Once an entity has confirmed a record, it treats all earlier records as duplicates. A record may
// therefore reach its entity only when every earlier record that may belong to that entity is
// confirmed or stored as a dead letter.
type window struct {
	parallelism int
	stops       bool // a rejected record stops the partition (no DeadLetter is set)

	ring
	decoded int64 // sequence number of the next record to decode
	newest  relay.Position
	// begun is set once a record has been added. Only then is the field newest, the highest
	// position seen, valid.
	begun bool

	lanes   map[string]*lane
	ready   []*lane // per-entity queues that are ready to send a batch
	blocked []*lane // per-entity queues blocked by an earlier rejected record
	// held lists the per-entity queues that wait for an operator because the topic may have been
	// recreated; see stopAtAmbiguity.
	held     []*lane
	inFlight int
	// rejected holds the rejected records that wait to be stored as dead letters, or for an
	// operator.
	rejected []rejection
	// barrier is the sequence number of the first rejected record that blocks all later records
	// from being sent. It is math.MaxInt64 if there is none.
	barrier int64
}

// lane is the queue of one entity's unconfirmed records. It has at most one batch in flight.
type lane struct {
	id   string
	seqs []int64
	sent int // number of records in the batch that is in flight
	// singly is the number of records to send one at a time, in order to find the one that made a
	// batch fail.
	singly   int
	failures int   // consecutive failed attempts without a confirmed record
	panics   int   // how often the entity has crashed on its oldest record
	cause    error // error of the latest failed delivery attempt
	resent   bool  // a batch has ended early, so the entity may have handled more than it has confirmed

	// confirmations is the partition's total of confirmed records at the time of this entity's last
	// answer. It reveals whether other entities have made progress since.
	confirmations uint64
}

type rejection struct {
	Rejection
	seq  int64
	lane *lane // queue of the record's entity; nil if the entity is unknown
}

func newWindow(parallelism int, stops bool) *window {
	return &window{parallelism: parallelism, stops: stops, lanes: map[string]*lane{}, barrier: math.MaxInt64}
}

func (r *Record) position() relay.Position { return relay.Position{Epoch: r.Epoch, Offset: r.Offset} }

// add appends records to the window. Control records, and records that the source has delivered
// before, are marked as finished immediately.
func (w *window) add(records []Record) {
	w.reserve(len(records))
	for i := range records {
		r := &records[i]
		fresh := !w.begun || r.position().After(w.newest)
		if fresh {
			w.newest, w.begun = r.position(), true
		}
		w.push(entry{record: r, at: r.position(), size: int32(r.size()), done: r.Control || !fresh})
	}
}

// undecoded returns the next record to decode, or nil. The caller reports the result of decoding it
// by calling [window.route], [window.ignore] or [window.rejectUndecoded].
func (w *window) undecoded() *Record {
	for w.decoded = max(w.decoded, w.base); w.decoded < w.end; w.decoded++ {
		if w.stops && w.decoded >= w.barrier {
			break
		}
		if e := w.at(w.decoded); !e.done {
			return e.record
		}
	}
	return nil
}

// open creates the queue for the entity id, which must not have one yet.
func (w *window) open(id string) *lane {
	l := &lane{id: id}
	w.lanes[id], w.ready = l, append(w.ready, l)
	return l
}

// route stores msg as the decoded form of the next undecoded record, and appends that record to l,
// its entity's queue.
func (w *window) route(l *lane, msg any) {
	e := w.at(w.decoded)
	e.msg, e.traced = msg, e.record.Header(traceHeader) != nil
	l.seqs = append(l.seqs, w.decoded)
	w.decoded++
}

// ignore marks the next undecoded record as finished, without sending it to an entity.
func (w *window) ignore() { w.at(w.decoded).done = true }

func (w *window) rejectUndecoded(cause error) {
	w.reject(w.decoded, nil, cause)
	w.decoded++
}

func (w *window) reject(seq int64, l *lane, cause error) {
	w.rejected = append(w.rejected, rejection{Rejection{w.at(seq).record, cause}, seq, l})
	// A record whose entity is unknown could belong to any entity, so it blocks all later records.
	if l == nil || w.stops {
		w.barrier = min(w.barrier, seq)
	}
}

// next returns the next batch to send and the entity's queue that it comes from, or nil if nothing
// can be sent now. The caller must report the outcome with confirm.
func (w *window) next() (*lane, []relay.Item) {
	for len(w.ready) > 0 && w.inFlight < w.parallelism {
		l := w.ready[0]
		w.ready[0], w.ready = nil, w.ready[1:]
		most := min(len(l.seqs), batchRecords)
		if l.singly > 0 {
			most = 1
		}
		for bytes := 0; l.sent < most && bytes < batchBytes && l.seqs[l.sent] < w.barrier; l.sent++ {
			bytes += int(w.at(l.seqs[l.sent]).size)
		}
		if l.sent == 0 {
			w.blocked = append(w.blocked, l)
			continue
		}
		w.inFlight++
		return l, w.items(l.seqs[:l.sent])
	}
	return nil, nil
}

func (w *window) items(seqs []int64) []relay.Item {
	items := make([]relay.Item, len(seqs))
	for i, seq := range seqs {
		e := w.at(seq)
		items[i].Msg, items[i].At = e.msg, e.at
		if e.traced {
			items[i].Trace = e.record.trace()
		}
	}
	return items
}

// has reports whether l is still the current queue of its entity. Replies and timers for a replaced
// queue must be ignored.
func (w *window) has(l *lane) bool { return w.lanes[l.id] == l }

// confirm records that the batch in flight for l has been answered, and that its first n records
// are finished. The caller must later call proceed or rejectFirst.
func (w *window) confirm(l *lane, n int) {
	w.inFlight--
	l.sent = 0
	w.finish(l, n)
}

func (w *window) finish(l *lane, n int) {
	for _, seq := range l.seqs[:n] {
		w.at(seq).done = true
	}
	l.seqs, l.singly = l.seqs[n:], max(0, l.singly-n)
	if n > 0 {
		l.failures, l.panics, l.cause = 0, 0, nil
	}
}

// proceed makes l, one entity's queue of records, ready to send its next batch, or removes l if it
// is empty.
func (w *window) proceed(l *lane) {
	if len(l.seqs) == 0 {
		delete(w.lanes, l.id)
	} else {
		w.ready = append(w.ready, l)
	}
}

// rejectFirst rejects the oldest record in l. The entity's other records wait until the rejection
// is resolved.
func (w *window) rejectFirst(l *lane, cause error) { w.reject(l.seqs[0], l, cause) }

// stored records that the first n rejected records are now stored as dead letters, and unblocks the
// records that waited for them.
func (w *window) stored(n int) {
	for _, r := range w.rejected[:n] {
		if r.lane == nil {
			w.at(r.seq).done = true
		} else {
			w.finish(r.lane, 1)
			w.proceed(r.lane)
		}
	}
	w.rejected, w.barrier = slices.Delete(w.rejected, 0, n), math.MaxInt64
	if i := slices.IndexFunc(w.rejected, func(r rejection) bool { return r.lane == nil }); i >= 0 {
		w.barrier = w.rejected[i].seq // undecoded records are rejected in order
	}
	w.ready, w.blocked = append(w.ready, w.blocked...), nil
}

// stoppedAt returns the earliest rejected record, and true, if a rejection has stopped the
// partition.
func (w *window) stoppedAt() (rejection, bool) {
	if !w.stops || len(w.rejected) == 0 {
		return rejection{}, false
	}
	return slices.MinFunc(w.rejected, func(a, b rejection) int { return cmp.Compare(a.seq, b.seq) }), true
}

// drop discards the oldest record, which is being retried, without disturbing other entities or
// pending rejections. If that record is itself rejected, drop does nothing and returns false.
func (w *window) drop() bool {
	if slices.ContainsFunc(w.rejected, func(r rejection) bool { return r.seq == w.base }) {
		return false
	}
	w.at(w.base).done = true
	// Replace the lane, so that its pending answer or retry timer is ignored.
	if l := w.oldestLane(); l != nil {
		if l.sent > 0 {
			w.inFlight--
		}
		isOld := func(other *lane) bool { return other == l }
		w.ready, w.blocked = slices.DeleteFunc(w.ready, isOld), slices.DeleteFunc(w.blocked, isOld)
		w.lanes[l.id] = &lane{id: l.id, seqs: l.seqs[1:], resent: true}
		w.proceed(w.lanes[l.id])
	}
	return true
}

// restart resets the window so that all unfinished records are decoded and sent again. Answers to
// the batches now in flight will be ignored.
func (w *window) restart() {
	w.lanes, w.ready, w.blocked, w.held, w.inFlight = map[string]*lane{}, nil, nil, nil, 0
	w.decoded, w.rejected, w.barrier = w.base, nil, math.MaxInt64
}

// trimmed summarises the finished records that were removed from a partition's window.
type trimmed struct {
	records, bytes int
	// last is the highest position in the partition among the records that were removed from the
	// feed's buffer.
	last relay.Position
}

// trim removes the finished records at the front of the window, and returns a summary of them.
func (w *window) trim() (t trimmed) {
	for ; w.len() > 0 && w.at(w.base).done; t.records++ {
		e := w.at(w.base)
		t.bytes += int(e.size)
		if t.records == 0 || e.at.After(t.last) {
			t.last = e.at
		}
		w.pop()
	}
	return t
}

// abandon discards all of the partition's buffered records, even unconfirmed ones, and returns
// their number and size. It is used when the topic was deleted and recreated.
func (w *window) abandon() trimmed {
	for seq := w.base; seq < w.end; seq++ {
		w.at(seq).done = true
	}
	return w.trim()
}

// oldestLane returns the per-entity queue that holds the window's oldest record, or nil if no queue
// does.
func (w *window) oldestLane() *lane {
	for l := range maps.Values(w.lanes) { //det:ok only one lane matches
		if len(l.seqs) > 0 && l.seqs[0] == w.base {
			return l
		}
	}
	return nil
}
