package persistence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/internal/wire"
)

// Offset is a position in the order in which a journal committed its events. The zero Offset
// precedes all events. Offsets of different journals can't be compared.
//
// The PostgreSQL and SQLite stores never issue an offset twice, not even after a restore from a
// backup. To ensure this, Commit jumps far ahead whenever such a new history begins, so always
// store it with 64 bits.
type Offset struct {
	// Commit increases with each transaction of the journal, not always by one.
	Commit uint64
	// Index numbers the events within a transaction.
	Index uint64
}

// Compare returns -1, 0 or +1 if o comes before p, equals p or comes after it.
func (o Offset) Compare(p Offset) int {
	return cmp.Or(cmp.Compare(o.Commit, p.Commit), cmp.Compare(o.Index, p.Index))
}

// Before reports whether o comes before p.
func (o Offset) Before(p Offset) bool { return o.Compare(p) < 0 }

// IsZero reports whether o is the zero Offset.
func (o Offset) IsZero() bool { return o == Offset{} }

// String returns a text that [ParseOffset] reads.
func (o Offset) String() string {
	return strconv.FormatUint(o.Commit, 10) + "." + strconv.FormatUint(o.Index, 10)
}

// ParseOffset reads what [Offset.String] wrote. Errors wrap [ErrInvalid].
func ParseOffset(text string) (o Offset, err error) {
	commit, index, ok := strings.Cut(text, ".")
	if ok {
		if o.Commit, err = strconv.ParseUint(commit, 10, 63); err == nil {
			o.Index, err = strconv.ParseUint(index, 10, 63)
		}
	}
	if !ok || err != nil {
		return Offset{}, fmt.Errorf("%w: offset %s: want two numbers with a dot between them, such as 12.3", ErrInvalid, wire.Excerpt(text))
	}
	return o, nil
}

// Envelope is a stored event with its place in the journal.
type Envelope struct {
	Event
	// Offset is the event's position among the events of all persistence ids.
	Offset Offset
}

// SliceCount is how many slices the persistence ids are divided into, so that several
// readers can share the events of a kind. It never changes.
const SliceCount = 1024

// SliceOf returns the slice of a persistence id, 0 to SliceCount-1. It is the same in every
// process and must never change.
func SliceOf(id string) int { return int(xxhash.Sum64String(id) % SliceCount) }

// KindOf returns the part of a persistence id before the first / or |, or an empty text if
// it has neither. By convention this is the kind of entity.
func KindOf(id string) string {
	for i := range len(id) { // faster than strings.IndexAny, and each stored event needs its kind
		if id[i] == '/' || id[i] == '|' {
			return id[:i]
		}
	}
	return ""
}

// Filter selects the events that a reader wants. The zero Filter selects all.
type Filter struct {
	// ID selects the events of one persistence id; empty for all.
	ID string
	// Kind selects persistence ids by their kind, see [KindOf]; empty for all.
	Kind string
	// Tag selects events that have this tag; empty for all.
	Tag string
	// FromSlice and EndSlice select the persistence ids whose slice (see [SliceOf]) is in the range
	// [FromSlice, EndSlice). An EndSlice of 0 means no upper bound.
	FromSlice, EndSlice int
}

// Check returns an error, which wraps [ErrInvalid], for slices that don't exist.
func (f Filter) Check() error {
	from, to := f.Slices()
	if from < 0 || to < from || to >= SliceCount {
		return fmt.Errorf("%w: slices %d to %d; there are 0 to %d", ErrInvalid, from, to, SliceCount-1)
	}
	return nil
}

// Slices returns the first and the last slice that f selects.
func (f Filter) Slices() (from, to int) {
	if f.EndSlice == 0 {
		return f.FromSlice, SliceCount - 1
	}
	return f.FromSlice, f.EndSlice - 1
}

// Matches reports whether f selects e.
func (f Filter) Matches(e Event) bool {
	if f.ID != "" && f.ID != e.PersistenceID {
		return false
	}
	if f.Kind != "" && f.Kind != KindOf(e.PersistenceID) {
		return false
	}
	if from, to := f.Slices(); from > 0 || to < SliceCount-1 {
		if slice := SliceOf(e.PersistenceID); slice < from || slice > to {
			return false
		}
	}
	return f.Tag == "" || slices.Contains(e.Tags, f.Tag)
}

// Part divides the slices of f among n readers, and returns the filter for reader i, counted from
// 0. Each slice belongs to exactly one reader. n must be between 1 and the number of slices in f.
func (f Filter) Part(i, n int) Filter {
	from, to := f.Slices()
	count := to - from + 1
	f.FromSlice, f.EndSlice = from+i*count/n, from+(i+1)*count/n
	return f
}

// ErrOffsetAhead means that a reader has seen events that the journal doesn't contain: the journal
// was restored from a backup, lost the events in a failover, or is a different journal. PostgreSQL
// and SQLite refuse such an offset permanently, however many events follow. The reader must
// continue from an offset that the journal has issued, or from the zero Offset.
var ErrOffsetAhead = errors.New("offset is ahead of the journal")

// ErrEventsDeleted means that a reader of one entity's events can't continue without skipping some,
// because [Effects.Delete] or [Config].DeleteEvents has removed them. The reader must start again
// from the entity's current state.
var ErrEventsDeleted = errors.New("events were deleted")

// ReadJournal reads the events of many persistence ids in commit order. Its methods block until
// they finish or ctx is done, and are safe for concurrent use.
//
// Once a store instance has revealed that an event exists, every later append through that instance
// must receive a higher offset than that event. A successful append, a conflict, HighestSeq, Claim,
// Replay and Events all count as revealing it. Durable messages rely on this order.
type ReadJournal interface {
	// Events yields the events that match f and follow the offset after. It stops before any event
	// that a transaction still in progress could precede, so a reader that continues from the
	// offset of its last event misses nothing, however long a transaction takes to commit.
	//
	// The events of one persistence id are yielded in sequence order, without the deleted ones. An
	// error, such as [ErrOffsetAhead], ends the iteration. No lock or connection is held while the
	// consumer runs.
	Events(ctx context.Context, f Filter, after Offset) iter.Seq2[Envelope, error]
	// OffsetOf returns the offset of an event, or the zero Offset if there is no such
	// event.
	OffsetOf(ctx context.Context, id string, seq uint64) (Offset, error)
}

// Notifier is an optional interface of a [ReadJournal] that notifies readers when there may be new
// events.
type Notifier interface {
	// Notify calls f after events are committed, until stop is called. Several commits may cause
	// only one call, and spurious calls are possible. f must not block. Commits by other processes
	// may go unnoticed, so readers must poll as well.
	Notify(f func()) (stop func())
}
