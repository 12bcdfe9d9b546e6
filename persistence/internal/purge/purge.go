package purge

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

const (
	// StepBytes limits the total payload size that one step of a deletion removes. The step's last
	// event may take the total over the limit.
	StepBytes = 32 << 20
	// StepSnapshots is how many snapshots one transaction deletes.
	StepSnapshots = 32

	// stepTime is the target duration of one step of a deletion, which may block other writes. To
	// meet it, the number of events per step adapts, starting at firstStep and up to maxStepEvents.
	stepTime      = 100 * time.Millisecond
	firstStep     = 256
	maxStepEvents = 8192

	// The search for unfinished deletions inspects sweepHeads heads at a time, with a pause in between.
	sweepHeads = 1000
	sweepPause = 100 * time.Millisecond

	// maxResumed limits the queue of ids with unfinished deletions. If it overflows, the Purger
	// finds the others by searching the store.
	maxResumed = 1024
)

// Budget limits how many event rows a transaction removes directly, so that deletions don't delay
// the other writes in that transaction. The zero value is a full budget.
type Budget struct{ used uint64 }

// Take reports whether the transaction may remove the given number of event rows. If so, it deducts
// them from the budget.
func (b *Budget) Take(events uint64) bool {
	const ofOneID, ofAll = 256, 8192
	if events > ofOneID || b.used+events > ofAll {
		return false
	}
	b.used += events
	return true
}

// Store holds the store operations that a [Purger] calls.
type Store struct {
	// Step removes the rows of the oldest deleted events of id whose sequence numbers exceed after.
	// most limits their number, and [StepBytes] roughly their size. Step returns the last sequence
	// number removed, and whether rows remain.
	Step func(ctx context.Context, id string, after uint64, most int) (last uint64, more bool, err error)
	// Unfinished is a [Finder] that lists unfinished deletions by their markers; the final Step of
	// a deletion removes its marker. Store modules of earlier releases inspect all heads instead.
	Unfinished func(ctx context.Context, after string, most int) (ids []string, next string, err error)
}

// Purger removes the rows of events that a store has already marked as deleted. It works in short
// steps, so that a large deletion doesn't block other writes. It is safe for concurrent use.
type Purger struct {
	store    Store
	stepSlot chan struct{} // semaphore that lets one deletion step run at a time
	size     atomic.Int64  // number of events to remove in the next step
	resumed  chan string
	overflow chan struct{} // requests a search of the store for unfinished deletions

	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup
}

// Start returns a Purger, which first searches for unfinished deletions. Close it before the store.
func Start(store Store) *Purger {
	p := &Purger{store: store, stepSlot: make(chan struct{}, 1), resumed: make(chan string, maxResumed), overflow: make(chan struct{}, 1)}
	p.size.Store(firstStep)
	p.overflow <- struct{}{}
	ctx, stop := context.WithCancel(context.Background())
	p.ctx, p.stop = ctx, stop
	p.running.Go(func() { p.sweep(ctx) })
	p.running.Go(func() {
		for {
			select {
			case id := <-p.resumed:
				retry(ctx, func() error { return p.finish(ctx, id, 0) })
			case <-ctx.Done():
				return
			}
		}
	})
	return p
}

// Close stops the work in the background, and waits until it has ended.
func (p *Purger) Close() {
	p.stop()
	p.running.Wait()
}

// Finish removes the rows of the deleted events of id. If ctx has a method Progress, Finish calls
// it after each step. If Finish fails, its error wraps persistence.ErrInDoubt, and the removal
// continues in the background.
func (p *Purger) Finish(ctx context.Context, id string) error { return p.FinishAfter(ctx, id, 0) }

// FinishAfter is like [Purger.Finish], for a caller that knows that the rows up to the sequence
// number after are gone. The store then needn't search among the dead rows of earlier deletions.
func (p *Purger) FinishAfter(ctx context.Context, id string, after uint64) error {
	if err := p.finish(ctx, id, after); err != nil {
		p.Resume(id)
		return fmt.Errorf("%w: the events are deleted, and the store goes on removing their rows: %w", persistence.ErrInDoubt, err)
	}
	return nil
}

// Resume schedules the unfinished deletion of id for completion in the background. It never blocks.
func (p *Purger) Resume(id string) {
	select {
	case p.resumed <- id:
		return
	default:
	}
	select {
	case p.overflow <- struct{}{}:
	default:
	}
}

func (p *Purger) finish(ctx context.Context, id string, after uint64) (err error) {
	watcher, _ := ctx.(interface{ Progress() })
	for last, more := after, true; more; {
		if last, more, err = p.step(ctx, id, last); err != nil {
			return err
		}
		if watcher != nil {
			watcher.Progress()
		}
	}
	return nil
}

// step removes one batch of rows of the deleted events of id by calling Store.Step, after waiting
// until no other batch is being removed. It adjusts the size of the next batch to the time taken.
func (p *Purger) step(ctx context.Context, id string, after uint64) (last uint64, more bool, err error) {
	select {
	case p.stepSlot <- struct{}{}:
		defer func() { <-p.stepSlot }()
	case <-ctx.Done():
		return 0, false, ctx.Err()
	}
	size, began := p.size.Load(), time.Now()
	last, more, err = p.store.Step(ctx, id, after, int(size))
	switch took := time.Since(began); {
	case err != nil: // perhaps the step was too large for the store's timeout
		p.size.Store(max(size/4, 1))
	case took > 2*stepTime: // don't shrink below firstStep: commits may be slow at any size
		p.size.Store(max(size/2, min(size, firstStep)))
	case more && (took < stepTime/2 || size < firstStep):
		p.size.Store(min(2*size, maxStepEvents))
	}
	return last, more, err
}

// sweep finds and completes unfinished deletions each time that p.overflow is signalled, until ctx
// is done.
func (p *Purger) sweep(ctx context.Context) {
	for {
		select {
		case <-p.overflow:
			p.finishPages(ctx, p.store.Unfinished, "")
		case <-ctx.Done():
			return
		}
	}
}

// retry calls f until it succeeds or ctx ends.
func retry(ctx context.Context, f func() error) {
	backoff := actor.Backoff{Min: 100 * time.Millisecond, Max: time.Minute}
	for failures := 0; f() != nil && pause(ctx, backoff.Delay(failures, nil)); failures++ {
	}
}

// pause sleeps for d. It returns false if ctx is done first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
