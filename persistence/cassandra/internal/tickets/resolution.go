package tickets

import "github.com/troupe-go/troupe/persistence"

// Head is the stored head of a persistence id.
type Head struct {
	persistence.Head
	// Exists is false for an id without a head.
	Exists bool
	// Settled is the time up to which no ticket of the id can be used any more.
	Settled Time
	// Provisional identifies the claim that has created the head and may remove the head again, or is 0.
	Provisional Time
	// DeletedAt is the offset of the event DeletedTo. It is zero if readers don't miss that event.
	DeletedAt persistence.Offset
	// Large says that the id has had an event that is too large for reading many events at once.
	Large bool
	// Revision counts the changes of the id's snapshots.
	Revision uint64
}

// Excludes reports whether no append with a ticket up to a time can happen any more.
func (h Head) Excludes(t Time) bool {
	removable := h.Provisional != 0 && h.Highest == 0
	return h.Settled >= t && !removable
}

// Outdates reports whether no reader needs a ticket any more. The ticket of the newest deleted event stays, so that readers can report the deletion.
func (h Head) Outdates(t Ticket) bool {
	return t.Last() <= h.DeletedTo && t.OffsetOf(t.Last()) != h.DeletedAt
}

// Event is a stored event. Err says that the event is corrupt.
type Event struct {
	persistence.Envelope
	Err error
}

// Query is what a [Resolution] needs to know next.
type Query uint8

// The queries of a Resolution, which are its states too.
const (
	// ReadEvents reads the events from From to To.
	ReadEvents Query = iota
	// ReadHead reads the head.
	ReadHead
	// Settle changes the head until the head excludes the ticket, and reads the head serially.
	Settle
	// RereadEvents is like ReadEvents.
	RereadEvents
	// RereadHead reads the head serially.
	RereadHead
	// Resolved needs nothing.
	Resolved
)

// Answer has the events or the head that a [Query] has read.
type Answer struct {
	Events []Event
	Head   Head
}

// Resolution finds out which events of a ticket are stored.
type Resolution struct {
	Ticket Ticket
	// From and To are the sequence numbers of the first and the last event of interest.
	From, To uint64
	// Next is the query whose answer Step expects.
	Next Query

	// Events has the ticket's events, in order. It is empty if the append can't happen any more.
	Events []Event
	// Head is the latest head that was read. It is zero if no event was absent.
	Head Head
	// Lost is the first event that is neither stored nor deleted, although the head includes it; or 0.
	Lost uint64

	found []Event // of any ticket
	final uint64  // the highest sequence number when the ticket was settled
}

// Step takes the answer to r.Next, and sets r.Next.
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

// take keeps the events that the ticket's own append has stored. Another append may have used the same sequence numbers.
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

// firstAbsent returns the first event of interest up to a number that was neither found nor deleted, or 0.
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
