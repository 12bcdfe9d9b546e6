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

// Request limits one call of ReadJournal.Events. The journal returns only one page of events, and
// inspects a bounded number of events to fill it.
type Request struct {
	// After is the offset that the reader passes to Events.
	After Offset
	// Events is the maximum number of events to yield. If it is 0, the journal only sets
	// Result.Journal and Result.Schema, without I/O.
	Events int
	// Bytes limits the page's total payload size. The event that reaches the limit is still
	// included.
	Bytes int
	// Window is the number of events to inspect, whether or not they match the filter. Pass
	// Result.NextWindow of the previous read, or 0.
	Window int
	// Since leaves out the events with an earlier time. Zero leaves out none.
	Since time.Time
	// Skip leaves out all events, so that Result.Reached is the end of the journal.
	Skip bool
	// Idle is true if the previous read found nothing, so the journal should first check cheaply
	// whether there are any new events.
	Idle bool
}

// Witness identifies an event that a reader has handled, so that a later read can detect if the
// journal has lost it. Readers store it as JSON.
type Witness struct {
	Commit uint64 `json:"c"`
	Slice  int    `json:"s"`
	// Lane identifies a group of events within which commit order equals offset order.
	Lane uint16 `json:"l"`
}

// SameCommit reports whether w and other were committed in the same transaction.
func (w Witness) SameCommit(other Witness) bool { return w.Commit == other.Commit }

// Result describes the part of the journal that a read has covered. The journal fills it in.
type Result struct {
	// Journal is the id of the journal, and Schema its schema in PostgreSQL.
	Journal, Schema string
	// Notifies is true if the journal currently notifies its listeners of commits by all processes,
	// not only its own.
	Notifies bool
	// Yielded is the number of events that the journal has yielded.
	Yielded int
	// Complete is true if the page was read to its end without an error. Reached, More, NextWindow,
	// Held, Newest and Deleted are valid only then.
	Complete bool
	// Unreadable is the event that has ended the read because it is corrupt.
	Unreadable Event

	// Reached is the offset up to which all selected events were yielded.
	Reached Offset
	// More is true if further events can be read after the offset Reached.
	More bool
	// NextWindow is how many events the next read should inspect.
	NextWindow int
	// Held is the time of the first matching event that is committed, but can't be yielded until an
	// earlier transaction finishes. It is zero if there is none.
	Held time.Time
	// Newest is the offset of the last committed event, if that event can't be yielded until an
	// earlier transaction finishes. It is valid only with Request.Skip.
	Newest Offset
	// Deleted reports events that were deleted before the reader saw them. For up to [DeletedMax]
	// matching ids, it holds the newest deleted event, if its offset is between Request.After and
	// Reached.
	Deleted []Event
}

// DeletedMax is the maximum number of deleted events that one read reports.
const DeletedMax = 16

// Scan holds the request and the result of one call of ReadJournal.Events. Only the goroutine that
// iterates may use it.
type Scan struct {
	Request
	Result
	// Witnesses are events that the reader has already handled. The read fails if the journal has
	// lost any of them. The field isn't in Request, which must stay comparable.
	Witnesses []Witness
	// Diverted is set if a wrapper between the reader and the store has changed the offset, or has
	// called the store's Events method more than once. The scan's result is then unreliable.
	Diverted bool
	// Filter is the persistence.Filter that the journal has received.
	Filter any

	lastID   string
	lastTags []string
}

// Yield counts an event that the journal is about to yield, and records its id and tags for
// [Scan.IsLast].
func (s *Scan) Yield(id string, tags []string) {
	s.Yielded++
	s.lastID, s.lastTags = id, tags
}

// IsLast reports whether id and tags match the last event that the store yielded. If not, a wrapper
// between the store and the reader has changed the event.
func (s *Scan) IsLast(id string, tags []string) bool {
	return id == s.lastID && slices.Equal(tags, s.lastTags)
}

type key struct{}

// With returns a context that carries s to a call of ReadJournal.Events.
func With(ctx context.Context, s *Scan) context.Context { return context.WithValue(ctx, key{}, s) }

// Take returns the [Scan] that a reader has attached to ctx, for a store that is about to read the
// events after the given offset. The store must obey the Scan's limits. Take records journal and
// schema in the Scan, to identify that store.
//
// It returns nil if ctx has no Scan, if an earlier call has taken it, or if the reader requested a
// different offset.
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

// Distorted reports whether a wrapper between the store and the reader has dropped, added or
// renumbered events. received is the number of events that reached the reader, and last the offset
// of the last one. If Distorted returns true, the Result is unreliable, and the reader must
// continue without a Scan.
func (s *Scan) Distorted(received int, last Offset) bool {
	if s.Diverted {
		return true
	}
	beyond := last.Commit > s.Reached.Commit || last.Commit == s.Reached.Commit && last.Index > s.Reached.Index
	return s.Complete && (received != s.Yielded || received > 0 && beyond)
}

type supersededKey struct{}

// Superseded returns the context for a call of DeleteTo that deletes earlier versions of a durable
// state. The newest version replaces them, so they aren't reported to readers as missed events
// (Result.Deleted).
func Superseded(ctx context.Context) context.Context {
	return context.WithValue(ctx, supersededKey{}, true)
}

// IsSuperseded reports whether ctx comes from [Superseded].
func IsSuperseded(ctx context.Context) bool { return ctx.Value(supersededKey{}) != nil }
