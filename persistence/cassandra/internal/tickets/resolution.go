package tickets

import "github.com/troupe-go/troupe/persistence"

// Head is the head of a persistence id, with the additional columns that the Cassandra store keeps.
type Head struct {
	persistence.Head
	// Exists reports whether a head is stored for the persistence id.
	Exists bool
	// Settled is a cut-off time for appends to this persistence id: an append is refused unless it
	// was announced with a later [Ticket.Time].
	Settled Time
	// Provisional is the timestamp of the claim that created this head. That claim's process may
	// remove the head again if no event is ever stored. It is 0 if the head must be kept.
	Provisional Time
	// DeletedAt is the offset of the newest deleted event, whose sequence number is DeletedTo. It
	// is zero if the deletion needn't be reported to readers, as for a replaced durable state.
	DeletedAt persistence.Offset
	// Large is set once the persistence id has stored a large event. A replay then checks the
	// events' sizes before reading many at once.
	Large bool
	// Revision is incremented each time that snapshots of the persistence id are saved or deleted.
	Revision uint64
}

// Excludes reports whether h permanently refuses all appends that were announced at or before t. It
// returns false for a provisional head without events, because that head may still be removed
// together with its cut-off time for appends, h.Settled.
func (h Head) Excludes(t Time) bool {
	removable := h.Provisional != 0 && h.Highest == 0
	return h.Settled >= t && !removable
}

// CanTrim reports whether t, the record through which readers find an append, can be removed
// because all events of that append are deleted. The record for the newest deleted event is kept,
// so that readers can report the deletion.
func (h Head) CanTrim(t Ticket) bool {
	return t.Last() <= h.DeletedTo && t.OffsetOf(t.Last()) != h.DeletedAt
}

// Event is an event that was read from the store. Err is set if the event is corrupt.
type Event struct {
	persistence.Envelope
	Err error
}

// Query is the database operation that a [Resolution] needs its caller to perform next.
type Query uint8

// The queries of a [Resolution], in the order in which they occur. They also serve as its states.
const (
	// ReadEvents requests the events with sequence numbers from Resolution.From to Resolution.To.
	ReadEvents Query = iota
	// ReadHead requests the persistence id's head, to check whether absent events were deleted.
	ReadHead
	// Settle asks the caller to update the head so that the announced append can no longer succeed
	// (see [Head.Excludes]), and to return the head from a SERIAL read.
	Settle
	// RereadEvents requests the events again, because the append may have succeeded just before
	// Settle blocked it.
	RereadEvents
	// RereadHead requests the head from a SERIAL read, to distinguish a concurrent deletion from
	// lost events.
	RereadHead
	// Resolved means that the resolution has finished and needs no further query.
	Resolved
)

// Answer is the result of a [Query]: either events or a head.
type Answer struct {
	Events []Event
	Head   Head
}

// Resolution is the state machine with which a reader determines whether the append that a [Ticket]
// announces has happened. If the events are absent, it blocks the append for good, so that they
// can't appear after the reader has moved on.
type Resolution struct {
	Ticket Ticket
	// From and To are the sequence numbers of the first and last events to read.
	From, To uint64
	// Next is the query whose answer Step expects.
	Next Query

	// Events holds the requested events that the announced append has stored, in order. It is empty
	// if the append didn't happen, or its events were deleted.
	Events []Event
	// Head is the persistence id's head as last read. It is zero if all events were found, because
	// the head isn't read then.
	Head Head
	// Lost is the sequence number of the first event that should exist according to the head, but
	// is neither stored nor deleted. It is 0 if no event is lost.
	Lost uint64

	// found holds all events that were read at the sequence numbers of the append being checked,
	// even if a different append stored them.
	found []Event
	// final is the persistence id's highest sequence number, as read after the append being checked
	// was prevented from succeeding later; see [Settle].
	final uint64
}

// Step processes the answer to the query r.Next, and sets r.Next to the following query.
func (r *Resolution) Step(a Answer) {
	switch r.Next {
	case ReadEvents:
		r.take(a.Events)
		r.endUnless(r.firstAbsent(r.To) != 0, ReadHead)
	case ReadHead:
		r.Head = a.Head
		r.endUnless(r.firstAbsent(r.To) != 0, Settle)
	case Settle:
		r.Head, r.final, r.Next = a.Head, a.Head.Highest, RereadEvents
	case RereadEvents:
		r.take(a.Events)
		r.endUnless(r.firstAbsent(r.final) != 0, RereadHead)
	case RereadHead:
		r.Head = a.Head
		r.Lost, r.Next = r.firstAbsent(r.final), Resolved
	}
}

func (r *Resolution) endUnless(unexplained bool, next Query) {
	r.Next = Resolved
	if unexplained {
		r.Next = next
	}
}

// take sets r.Events to those of events whose offsets match r.Ticket. The others were stored by a
// different append with the same sequence numbers.
func (r *Resolution) take(events []Event) {
	r.found, r.Events = events, nil
	for _, e := range events {
		if e.Err != nil { // its offset may be damaged too
			e.Offset = r.Ticket.OffsetOf(e.Seq)
		}
		if e.Offset == r.Ticket.OffsetOf(e.Seq) {
			r.Events = append(r.Events, e)
		}
	}
}

// firstAbsent returns the lowest requested sequence number, no higher than upTo, whose event was
// neither found nor deleted. It returns 0 if there is none.
func (r *Resolution) firstAbsent(upTo uint64) uint64 {
	next := max(r.From, r.Head.DeletedTo+1)
	for _, e := range r.found {
		if e.Seq == next {
			next++
		}
	}
	if next > min(r.To, upTo) {
		return 0
	}
	return next
}
