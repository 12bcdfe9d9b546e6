package feed

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/relay"
)

// A batch has at most batchRecords records. It ends with the record that takes it to batchBytes.
const (
	batchRecords = relay.BatchItems
	batchBytes   = relay.BatchBytes
)

const (
	traceHeader = "traceparent"
	// traceMax is the length up to which a trace includes the header tracestate.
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

// window has the records of a partition from the oldest one that isn't done, and decides which of them may be
// sent. It is a pure value. A record's seq is its number in the order of arrival.
//
// An entity that confirms a record skips all earlier records from then on. So a record is sent only when every
// earlier record that may belong to its entity is confirmed, or stored as a dead letter.
type window struct {
	parallelism int
	stops       bool // a rejection stops the partition

	ring
	decoded int64 // the seq of the next record to decode
	newest  relay.Position
	begun   bool // newest is set

	lanes    map[string]*lane
	ready    []*lane // have records to send
	parked   []*lane // have records behind the barrier
	held     []*lane // wait for the operator; see stopAtAmbiguity
	inFlight int
	rejected []rejection // wait to be stored as dead letters, or for the operator
	barrier  int64       // no record from this seq on is sent
}

// lane has the unconfirmed records of one entity. At most one batch of a lane is in flight.
type lane struct {
	id       string
	seqs     []int64
	sent     int   // records of the batch in flight
	singly   int   // records to send alone, to find the one that can't be sent or isn't confirmed
	failures int   // attempts in a row without progress
	panics   int   // of the entity on the first record
	cause    error // of the last failure
	resent   bool  // a batch has ended early, so the entity may have handled more than it has confirmed

	confirmations uint64 // those of the partition at the entity's last answer
}

type rejection struct {
	Rejection
	seq  int64
	lane *lane // nil: the record's entity is unknown
}

func newWindow(parallelism int, stops bool) *window {
	return &window{parallelism: parallelism, stops: stops, lanes: map[string]*lane{}, barrier: math.MaxInt64}
}

func (r *Record) position() relay.Position { return relay.Position{Epoch: r.Epoch, Offset: r.Offset} }

// add appends records. Those that the source has delivered before are done at once.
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

// undecoded returns the next record to decode, or nil. The caller continues with route, ignore or
// rejectUndecoded.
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

// open adds a lane for an entity that has none.
func (w *window) open(id string) *lane {
	l := &lane{id: id}
	w.lanes[id], w.ready = l, append(w.ready, l)
	return l
}

// route appends the decoded record to its lane.
func (w *window) route(l *lane, msg any) {
	e := w.at(w.decoded)
	e.msg, e.traced = msg, e.record.Header(traceHeader) != nil
	l.seqs = append(l.seqs, w.decoded)
	w.decoded++
}

// ignore makes the undecoded record done.
func (w *window) ignore() { w.at(w.decoded).done = true }

func (w *window) rejectUndecoded(cause error) {
	w.reject(w.decoded, nil, cause)
	w.decoded++
}

func (w *window) reject(seq int64, l *lane, cause error) {
	w.rejected = append(w.rejected, rejection{Rejection{w.at(seq).record, cause}, seq, l})
	if l == nil || w.stops {
		w.barrier = min(w.barrier, seq)
	}
}

// next returns a lane and the batch to send, or nil. The caller reports the outcome with confirm.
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
			w.parked = append(w.parked, l)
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

// has reports whether a lane is still part of the window.
func (w *window) has(l *lane) bool { return w.lanes[l.id] == l }

// confirm ends the batch of a lane, of which the first n records are done. The caller continues with proceed or
// rejectFirst.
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

// proceed lets a lane send its next batch.
func (w *window) proceed(l *lane) {
	if len(l.seqs) == 0 {
		delete(w.lanes, l.id)
	} else {
		w.ready = append(w.ready, l)
	}
}

// rejectFirst rejects the first record of a lane. The lane waits.
func (w *window) rejectFirst(l *lane, cause error) { w.reject(l.seqs[0], l, cause) }

// stored says that the first n rejected records are dead letters.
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
	w.ready, w.parked = append(w.ready, w.parked...), nil
}

// stoppedAt returns the rejection that has stopped the partition.
func (w *window) stoppedAt() (rejection, bool) {
	if !w.stops || len(w.rejected) == 0 {
		return rejection{}, false
	}
	return slices.MinFunc(w.rejected, func(a, b rejection) int { return cmp.Compare(a.seq, b.seq) }), true
}

// drop gives up the oldest record, which is being retried, and keeps the other lanes and the rejections. It reports false if the record
// is rejected.
func (w *window) drop() bool {
	if slices.ContainsFunc(w.rejected, func(r rejection) bool { return r.seq == w.base }) {
		return false
	}
	w.at(w.base).done = true
	if l := w.oldestLane(); l != nil { // a new lane ignores the answer and the backoff of the old lane
		if l.sent > 0 {
			w.inFlight--
		}
		isOld := func(other *lane) bool { return other == l }
		w.ready, w.parked = slices.DeleteFunc(w.ready, isOld), slices.DeleteFunc(w.parked, isOld)
		w.lanes[l.id] = &lane{id: l.id, seqs: l.seqs[1:], resent: true}
		w.proceed(w.lanes[l.id])
	}
	return true
}

// restart decodes and sends all records again that aren't done. Batches in flight no longer count.
func (w *window) restart() {
	w.lanes, w.ready, w.parked, w.held, w.inFlight = map[string]*lane{}, nil, nil, nil, 0
	w.decoded, w.rejected, w.barrier = w.base, nil, math.MaxInt64
}

// trimmed is what has left a window.
type trimmed struct {
	records, bytes int
	last           relay.Position // the latest among the records
}

// trim removes the records before the oldest one that isn't done.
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

// abandon removes all records.
func (w *window) abandon() trimmed {
	for seq := w.base; seq < w.end; seq++ {
		w.at(seq).done = true
	}
	return w.trim()
}

// oldestLane returns the lane of the oldest record, or nil.
func (w *window) oldestLane() *lane {
	for l := range maps.Values(w.lanes) { //det:ok only one lane matches
		if len(l.seqs) > 0 && l.seqs[0] == w.base {
			return l
		}
	}
	return nil
}
