package appends

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/failure/contain"
)

const (
	// Timeout limits each operation on a store. For a batch, it includes the retries.
	Timeout = 10 * time.Second
	// maxRecords is the size of a full batch.
	maxRecords = 1000
	// maxBatches limits the batches that wait for a journal that doesn't answer.
	maxBatches = 1000
)

// Batch holds the records that are stored together, and the result.
type Batch struct {
	sys     *actor.System
	records [][]byte
	done    actor.Latch
	err     error
}

// Wait returns nil when the batch has been stored. After an error, it may or may not be stored.
func (b *Batch) Wait(ctx context.Context) error {
	if err := b.sys.Wait(ctx, &b.done); err != nil {
		return err
	}
	return b.err
}

// Batcher stores records in batches. It is safe for concurrent use.
type Batcher struct {
	sys   *actor.System
	store func(context.Context, [][]byte) error

	mu      sync.Mutex
	batches []*Batch
	writing bool
}

// NewBatcher returns a Batcher that calls store for one batch at a time.
func NewBatcher(sys *actor.System, store func(context.Context, [][]byte) error) *Batcher {
	return &Batcher{sys: sys, store: store}
}

// Add begins to store a record, and returns its batch. It doesn't block.
func (w *Batcher) Add(record []byte) *Batch {
	w.mu.Lock()
	if n := len(w.batches); n == 0 || len(w.batches[n-1].records) == maxRecords {
		if n == maxBatches {
			w.mu.Unlock()
			refused := &Batch{sys: w.sys, err: errors.New("too many records wait for the journal")}
			refused.done.Open()
			return refused
		}
		w.batches = append(w.batches, &Batch{sys: w.sys})
	}
	b, idle := w.batches[len(w.batches)-1], !w.writing
	b.records = append(b.records, record)
	w.writing = true
	w.mu.Unlock()
	if idle {
		w.sys.Executor().Go(w.write)
	}
	return b
}

// write stores the waiting batches until none is left.
func (w *Batcher) write() {
	for b := w.next(); b != nil; b = w.next() {
		b.err = Call(w.sys, func(ctx context.Context) error { return w.store(ctx, b.records) })
		b.done.Open()
	}
}

// next removes the oldest waiting batch. If there is none, it returns nil, and the caller must stop
// writing.
func (w *Batcher) next() (b *Batch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writing = len(w.batches) > 0
	if !w.writing {
		w.batches = nil
		return nil
	}
	b, w.batches = w.batches[0], w.batches[1:]
	return b
}

// Call runs the store operation f for at most [Timeout]. It converts a panic into an error, because
// the store may be user code.
func Call(sys *actor.System, f func(context.Context) error) (err error) {
	ctx, cancel := await.Limit(context.Background(), sys, Timeout)
	defer cancel()
	defer contain.PanicAs(&err)
	return f(ctx)
}
