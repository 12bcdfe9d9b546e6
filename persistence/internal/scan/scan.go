package scan

import (
	"context"
	"slices"
	"time"
)

// Offset is persistence.Offset, which this package can't import.
type Offset struct{ Commit, Index uint64 }

// Event identifies a stored event.
type Event struct {
	ID     string
	Seq    uint64
	Offset Offset
}

// Request bounds a read. The journal yields one page, and inspects a bounded number of events for it.
type Request struct {
	// After is the offset that the reader passes to Events.
	After Offset
	// Events is the most events to yield. With 0 the journal only fills in Journal and Schema, without I/O.
	Events int
	// Bytes ends the page after the event with which the payloads reach this size.
	Bytes int
	// Window is Result.NextWindow of the previous read, or 0.
	Window int
	// Since leaves out the events with an earlier time. Zero leaves out none.
	Since time.Time
	// Skip leaves out all events, so that Result.Reached is the end of the journal.
	Skip bool
	// Idle says that the previous read has found nothing, so that a cheap test for news pays.
	Idle bool
}

// Witness is an event that a reader has handled. Readers store it as JSON.
type Witness struct {
	Commit uint64 `json:"c"`
	Slice  int    `json:"s"`
	// Lane groups the events that were committed in the order of their offsets.
	Lane uint16 `json:"l"`
}

// SameCommit reports whether two events are of one transaction.
func (w Witness) SameCommit(other Witness) bool { return w.Commit == other.Commit }

// Result is what a read has covered.
type Result struct {
	// Journal is the id of the journal, and Schema its schema in PostgreSQL.
	Journal, Schema string
	// Notifies says that the journal currently tells its listeners of the commits of all processes.
	Notifies bool
	// Yielded is the number of events that the journal has yielded.
	Yielded int
	// Complete says that the page has ended without an error. The fields below Unreadable are valid only then.
	Complete bool
	// Unreadable is the event that has ended the read because it is corrupt.
	Unreadable Event

	// Reached is the offset up to which all selected events were yielded.
	Reached Offset
	// More says that events can be read after Reached.
	More bool
	// NextWindow is how many events the next read should inspect.
	NextWindow int
	// Held is the time of the first selected event that is committed, but waits for an earlier transaction.
	// Zero means none.
	Held time.Time
	// Newest is the offset of the last committed event, if that event waits for an earlier transaction. It is
	// valid only with Request.Skip.
	Newest Offset
	// Deleted has the newest deleted event of up to [DeletedMax] selected ids, if that event lies between
	// Request.After and Reached.
	Deleted []Event
}

// DeletedMax limits Result.Deleted.
const DeletedMax = 16

// Scan is one read. It isn't safe for concurrent use: only the goroutine that iterates may touch it.
type Scan struct {
	Request
	Result
	// Witnesses makes the read fail if the journal has lost one of them. The field is not in Request, which must stay comparable.
	Witnesses []Witness
	// Diverted says that a journal in between has changed the offset, or has read more than once.
	Diverted bool
	// Filter is the persistence.Filter that the journal has received.
	Filter any

	lastID   string
	lastTags []string
}

// Yield counts an event that the journal is about to yield, and notes what filters select it by.
func (s *Scan) Yield(id string, tags []string) {
	s.Yielded++
	s.lastID, s.lastTags = id, tags
}

// IsLast reports whether the last event that the journal has yielded has this id and these tags. If not,
// a journal in between has changed the event.
func (s *Scan) IsLast(id string, tags []string) bool {
	return id == s.lastID && slices.Equal(tags, s.lastTags)
}

type key struct{}

// With returns the context for a call of Events.
func With(ctx context.Context, s *Scan) context.Context { return context.WithValue(ctx, key{}, s) }

// Take returns the Scan that a journal must obey in a read after an offset, or nil.
func Take(ctx context.Context, after Offset, journal, schema string) *Scan {
	s, _ := ctx.Value(key{}).(*Scan)
	switch {
	case s == nil:
		return nil
	case s.Journal != "" || s.After != after:
		s.Diverted = true
		return nil
	}
	s.Journal, s.Schema = journal, schema
	return s
}

// Distorted reports whether a journal in between has dropped, added or renumbered events, given how many
// events the reader received, and the offset of the last one. The Result then doesn't describe the
// reader's events, and the reader must go on without a Scan.
func (s *Scan) Distorted(received int, last Offset) bool {
	if s.Diverted {
		return true
	}
	beyond := last.Commit > s.Reached.Commit || last.Commit == s.Reached.Commit && last.Index > s.Reached.Index
	return s.Complete && (received != s.Yielded || received > 0 && beyond)
}

type supersededKey struct{}

// Superseded returns the context for a call of DeleteTo that deletes earlier versions of a durable state.
// The newest version replaces them, so they don't appear in Result.Deleted.
func Superseded(ctx context.Context) context.Context {
	return context.WithValue(ctx, supersededKey{}, true)
}

// IsSuperseded reports whether ctx comes from [Superseded].
func IsSuperseded(ctx context.Context) bool { return ctx.Value(supersededKey{}) != nil }
