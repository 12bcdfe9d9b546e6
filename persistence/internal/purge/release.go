package purge

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/provisional"
)

const (
	// stampID is the id of a special head that records the largest Epoch.Cluster of all removed
	// heads, so that the journal's stamp never decreases.
	stampID = "troupe.stamp"

	maxReleases     = 1 << 18 // limit on queued head removals; further heads are kept
	maxReleaseBatch = 512
	// drainLimit is how long Close keeps removing heads.
	drainLimit = 5 * time.Second
)

// RemoveFunc removes the head of id if unused returns true. The store must call unused while it
// holds the head's lock, and must keep the head of an id that has snapshots.
type RemoveFunc func(ctx context.Context, id string, unused func(persistence.Head) bool) error

// Releaser removes, in the background, the heads of actors that claimed their id but stopped
// without storing anything. If a removal fails, the head remains, which only costs space. A
// Releaser is safe for concurrent use.
type Releaser struct {
	heads  Heads
	remove RemoveFunc
	// stamp is the newest cluster stamp (Epoch.Cluster) known to be saved in the special head
	// stampID, which preserves the stamp when other heads are removed. Only drain uses this field.
	stamp uint64

	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	queue    []*release
	pending  map[string]*release // queued or running head removals by id; a new claim cancels one
	draining bool
	closed   bool
	// overlaps counts, by hash of the id, the claims that found an empty head already claimed with
	// the same epoch. Such a claim doesn't change the head but relies on it for fencing, so the
	// first claimant must not remove it. Hashing bounds the map's size, and a collision only leaves
	// an unused head in place.
	overlaps map[uint16]uint64
}

// release is a request to remove the head that one claim has created.
type release struct {
	id    string
	epoch actor.Epoch
	// overlaps is the id's count of repeated claims (Releaser.overlaps) at the start of this claim.
	// If the count has changed since, another actor may rely on the head, so it must not be
	// removed.
	overlaps uint64
}

// counterOf returns the 16-bit hash under which Releaser.overlaps counts repeated claims of the
// persistence id.
func counterOf(id string) uint16 { return uint16(xxhash.Sum64String(id)) }

// NewReleaser returns a Releaser. Close it before the store refuses writes.
func NewReleaser(heads Heads, remove RemoveFunc) *Releaser {
	r := &Releaser{heads: heads, remove: remove, pending: map[string]*release{}, overlaps: map[uint16]uint64{}}
	r.ctx, r.stop = context.WithCancel(context.Background())
	return r
}

// Close stops accepting removals, and waits up to drainLimit for the queued ones. It may be called
// more than once.
func (r *Releaser) Close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	limit := time.AfterFunc(drainLimit, r.stop)
	defer limit.Stop()
	r.running.Wait()
	r.stop()
}

// Claim tracks one call of a store's Claim method, to determine whether the call created the head
// and so may remove it later.
type Claim struct {
	// Highest is the last sequence number of the id. It is valid once the write has succeeded.
	Highest uint64

	release
	releaser *Releaser
	// vacant is the head whose pending removal this claim has cancelled, if any. Its owner has
	// stopped, so finding it is equivalent to finding no head.
	vacant  persistence.Head
	created bool
}

// Begin starts tracking a claim of id under epoch. It cancels any pending removal of the id's head,
// which the new owner needs for fencing.
func (r *Releaser) Begin(id string, epoch actor.Epoch) *Claim {
	counter := counterOf(id)
	r.mu.Lock()
	defer r.mu.Unlock()
	c := &Claim{release: release{id, epoch, r.overlaps[counter]}, releaser: r}
	if cancelled := r.pending[id]; cancelled != nil && cancelled.overlaps == c.overlaps {
		c.vacant.Fence = cancelled.epoch
	}
	delete(r.pending, id)
	return c
}

// Decide returns the head that results from applying the claim to the stored head h. The store may
// call it again when it retries; only the last call counts.
func (c *Claim) Decide(h persistence.Head) (persistence.Head, error) {
	next, err := h.Claim(c.id, c.epoch)
	repeated := c.created && h == next // a retry after a commit whose acknowledgement was lost
	c.Highest, c.created = next.Highest, h == persistence.Head{} || h == c.vacant || repeated
	if !c.created && h == (persistence.Head{Fence: c.epoch}) {
		c.releaser.noteOverlap(c.id)
	}
	return next, err
}

// noteOverlap records that id was claimed again with the same epoch while its head was still empty.
// The second claimant relies on that head for fencing, so the record prevents the first claimant
// from removing it.
func (r *Releaser) noteOverlap(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.overlaps[counterOf(id)]++
}

// Succeeded is called after the claim is committed. If the claim created the head, Succeeded
// arranges through ctx for the head to be removed if the actor stops without writing.
func (c *Claim) Succeeded(ctx context.Context) {
	if c.created && !c.epoch.IsZero() { // a claim without an epoch writes no head
		provisional.OnRelease(ctx, func() { c.releaser.enqueue(&c.release) })
	}
}

func (r *Releaser) enqueue(released *release) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed || len(r.queue) >= maxReleases {
		return
	}
	r.queue, r.pending[released.id] = append(r.queue, released), released
	if !r.draining {
		r.draining = true
		r.running.Go(r.drain)
	}
}

// drain works through the queue of unused heads in batches, and removes them from the store. It
// returns when the queue is empty.
func (r *Releaser) drain() {
	for batch := r.take(); len(batch) > 0; batch = r.take() {
		// Save the stamp first, because these heads may be its only record.
		removed := r.keepStamp(batch) == nil && r.removeAll(batch)
		r.finish(batch, removed)
	}
}

// take dequeues the next batch of removals. If the batch is empty, the calling goroutine must exit,
// because the next enqueue starts a new one.
func (r *Releaser) take() []*release {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := min(len(r.queue), maxReleaseBatch)
	batch := r.queue[:n]
	r.queue = r.queue[n:]
	if n == 0 {
		// Replace the map to free its memory.
		r.queue, r.pending, r.draining = nil, map[string]*release{}, false
	}
	return batch
}

// finish deletes a processed batch from r.pending. If the batch failed (removed is false) and the
// Releaser is closing, finish also discards the rest of the queue.
func (r *Releaser) finish(batch []*release, removed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, released := range batch {
		if r.pending[released.id] == released {
			delete(r.pending, released.id)
		}
	}
	if r.closed && !removed {
		r.queue = nil
	}
}

// keepStamp saves the largest Epoch.Cluster of batch under stampID, so that removing the heads
// doesn't lower the journal's stamp.
func (r *Releaser) keepStamp(batch []*release) error {
	var newest actor.Epoch
	for _, released := range batch {
		newest.Cluster = max(newest.Cluster, released.epoch.Cluster)
	}
	if newest.Cluster <= r.stamp {
		return nil
	}
	h, err := r.heads.ReadHead(r.ctx, stampID)
	if err == nil && h.Fence.Older(newest) {
		_, err = r.heads.Claim(r.ctx, stampID, newest)
	}
	// A plain ErrFenced means that a newer stamp is already saved.
	if err != nil && !errors.Is(err, persistence.ErrFenced) || persistence.IsOwned(err) {
		return err
	}
	r.stamp = newest.Cluster
	return nil
}

// removeAll removes the heads of a batch concurrently, so that they share commits. It reports
// whether all calls succeeded.
func (r *Releaser) removeAll(batch []*release) bool {
	var calls sync.WaitGroup
	var failed atomic.Bool
	for _, released := range batch {
		calls.Go(func() {
			if r.remove(r.ctx, released.id, func(h persistence.Head) bool { return r.unused(released, h) }) != nil {
				failed.Store(true)
			}
		})
	}
	calls.Wait()
	return !failed.Load()
}

// unused reports whether the head h may be removed for the request released: nothing was stored,
// and nobody has claimed the id again.
func (r *Releaser) unused(released *release, h persistence.Head) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	claimedAgain := r.pending[released.id] != released || r.overlaps[counterOf(released.id)] != released.overlaps
	return !claimedAgain && h == persistence.Head{Fence: released.epoch}
}
