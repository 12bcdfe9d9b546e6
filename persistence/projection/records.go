package projection

import (
	"cmp"
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// Record is what a [RecordStore] keeps for one projection.
type Record struct {
	// Version counts the changes. 0 means that there was none.
	Version uint64
	// Progress is how far the projection has got.
	Progress Progress
	// Fence is the epoch of the newest instance.
	Fence actor.Epoch
	// Source describes the journal, the filter and the parts that Progress belongs to. It is UTF-8, and opaque to the store.
	Source string
}

// RecordStore keeps one [Record] for each name, in a database with compare-and-swap. Implementations must be safe for concurrent use.
type RecordStore interface {
	// Get returns the record of a name, or the zero Record. It reflects every Swap that has returned without an error.
	Get(ctx context.Context, name string) (Record, error)
	// List returns the records whose names begin with a prefix. Only the claims of projections without progress call it.
	List(ctx context.Context, prefix string) (map[string]Record, error)
	// Swap stores next if the stored version is the one before next.Version, and reports whether it has done so. After an
	// error, the swap may or may not have happened.
	Swap(ctx context.Context, name string, next Record) (bool, error)
}

// NewOffsets returns the [Offsets] in a store. Like [Memory] and [SQLOffsets], and unlike other implementations, they stop a
// projection whose progress belongs to another journal, filter or number of parts. Call it once for each store: a
// system recognizes two projections with the same name only if they have the same Offsets.
func NewOffsets(store RecordStore) Offsets { return &recordOffsets{store} }

type recordOffsets struct{ store RecordStore }

// Claim implements [Offsets].
func (o *recordOffsets) Claim(ctx context.Context, name string, epoch actor.Epoch) (Progress, error) {
	c := callOf(ctx)
	return o.change(ctx, name, epoch, func(r Record) (record, error) {
		source, err := c.admit(ctx, o, name, r.record(), func() (map[string]record, error) { return o.family(ctx, c.whole) })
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

// maxSwaps is how often a change is repeated after concurrent changes.
const maxSwaps = 32

// change replaces a record with what decide makes of it, and returns the new progress. An empty source keeps the recorded source.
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
