package projection

import (
	"cmp"
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// Record is the state of one projection in a [RecordStore].
type Record struct {
	// Version is incremented by each write of the record. It is 0 for a record that was never
	// written.
	Version uint64
	// Progress is the projection's offset and whether it is paused.
	Progress Progress
	// Fence is the epoch of the newest instance of the projection. Instances with an older epoch
	// may not write.
	Fence actor.Epoch
	// Source describes the journal, the filter and the parts that Progress belongs to. It is UTF-8,
	// and opaque to the store.
	Source string
}

// RecordStore keeps one [Record] for each projection name, in a database that supports
// compare-and-swap. Implementations must be safe for concurrent use.
type RecordStore interface {
	// Get returns the record of a name, or the zero Record. It reflects every Swap that has
	// returned without an error.
	Get(ctx context.Context, name string) (Record, error)
	// List returns the records whose names begin with prefix. It is called only when a projection
	// claims a record that has no offset or no Source yet.
	List(ctx context.Context, prefix string) (map[string]Record, error)
	// Swap stores next if the stored record has version next.Version-1, and reports whether it did.
	// After an error, the swap may or may not have happened.
	Swap(ctx context.Context, name string, next Record) (bool, error)
}

// NewOffsets returns an [Offsets] that keeps its records in store. Like [Memory] and [SQLOffsets],
// and unlike custom implementations, it stops a projection whose progress belongs to another
// journal, filter or number of parts. Call NewOffsets once for each store: an actor system detects
// two projections with the same name only if they use the same Offsets value.
func NewOffsets(store RecordStore) Offsets { return &recordOffsets{store} }

type recordOffsets struct{ store RecordStore }

// Claim implements [Offsets].
func (o *recordOffsets) Claim(ctx context.Context, name string, epoch actor.Epoch) (Progress, error) {
	c := callOf(ctx)
	return o.change(ctx, name, epoch, func(r Record) (record, error) {
		source, err := c.checkRecord(ctx, o, name, r.record(), func() (map[string]record, error) { return o.family(ctx, c.whole) })
		return record{r.Progress, source}, err
	})
}

// Save implements [Offsets].
func (o *recordOffsets) Save(ctx context.Context, name string, epoch actor.Epoch, from, to Progress) error {
	_, err := o.change(ctx, name, epoch, func(r Record) (record, error) {
		if r.Progress != from {
			return record{}, changed(name, from)
		}
		return record{to, callOf(ctx).recorded()}, nil
	})
	return err
}

// maxSwaps is the maximum number of compare-and-swap attempts for one update of a record.
const maxSwaps = 32

// change replaces the named record with the result of decide, and returns the new progress. It
// retries if the record was modified concurrently, and fails if epoch is fenced. If decide returns
// an empty source, the stored Source is kept.
func (o *recordOffsets) change(ctx context.Context, name string, epoch actor.Epoch, decide func(Record) (record, error)) (Progress, error) {
	for range maxSwaps {
		old, err := o.store.Get(ctx, name)
		if err != nil {
			return Progress{}, err
		}
		if epoch.Older(old.Fence) {
			return Progress{}, replacedError{fenced(name, epoch), old.Fence}
		}
		next, err := decide(old)
		if err != nil {
			return Progress{}, err
		}
		swapped, err := o.store.Swap(ctx, name, Record{old.Version + 1, next.progress, epoch, cmp.Or(next.source, old.Source)})
		if err != nil {
			return Progress{}, err
		}
		if swapped {
			return next.progress, nil
		}
	}
	return Progress{}, fmt.Errorf("projection %s: %w: other instances keep changing its progress", name, persistence.ErrUnavailable)
}

func (o *recordOffsets) family(ctx context.Context, whole string) (map[string]record, error) {
	stored, err := o.store.List(ctx, whole)
	all := make(map[string]record, len(stored))
	for name, r := range stored { //det:ok a copy
		all[name] = r.record()
	}
	return all, err
}

func (r Record) record() record { return record{r.Progress, r.Source} }
