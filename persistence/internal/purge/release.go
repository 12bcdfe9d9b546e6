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
	// stampID keeps the largest Epoch.Cluster of the removed heads, so that the journal's stamp never decreases.
	stampID = "troupe.stamp"

	maxReleases     = 1 << 18 // that wait; further heads stay
	maxReleaseBatch = 512
	// drainLimit is how long Close keeps removing heads.
	drainLimit = 5 * time.Second
)

// RemoveFunc removes the head of id if unused returns true, which the store calls while it has locked the head.
// An id with snapshots keeps its head.
type RemoveFunc func(ctx context.Context, id string, unused func(persistence.Head) bool) error

// Releaser removes the heads of released claims in the background. If a removal fails, the head stays, which costs
// only its space. A Releaser is safe for concurrent use.
type Releaser struct {
	heads  Heads
	remove RemoveFunc
	stamp  uint64 // that stampID is known to have; used only by drain

	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	queue    []*release
	pending  map[string]*release // queued or under way, and not cancelled by a later claim
	draining bool
	closed   bool
	// overlaps counts the claims that have found an unused head of their own epoch. They leave no trace in the head, but rely on
	// its fence. Such claims are rare, so ids share counters, which bounds the map; a collision only keeps a head.
	overlaps map[uint16]uint64
}

type release struct {
	id       string
	epoch    actor.Epoch
	overlaps uint64 // of id, when the claim began
}

// counterOf returns the key of id in Releaser.overlaps.
func counterOf(id string) uint16 { return uint16(xxhash.Sum64String(id)) }

// NewReleaser returns a Releaser. Close it before the store refuses writes.
func NewReleaser(heads Heads, remove RemoveFunc) *Releaser {
	r := &Releaser{heads: heads, remove: remove, pending: map[string]*release{}, overlaps: map[uint16]uint64{}}
	r.ctx, r.stop = context.WithCancel(context.Background())
	return r
}

// Close removes the heads that wait, for at most drainLimit. It may be called more than once.
func (r *Releaser) Close() {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	limit := time.AfterFunc(drainLimit, r.stop)
	defer limit.Stop()
	r.running.Wait()
	r.stop()
}

// Claim is one call of a store's Claim.
type Claim struct {
	// Highest is the last sequence number of the id. It is valid once the write has succeeded.
	Highest uint64

	release
	releaser *Releaser
	vacant   persistence.Head // besides the zero Head, a head under which no other owner runs
	created  bool
}

// Begin begins a claim. It cancels the removal of the id's head, which would otherwise end the new claim's fence.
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

// Decide returns the head after the claim. It may be called more than once; only its last call counts.
func (c *Claim) Decide(h persistence.Head) (persistence.Head, error) {
	next, err := h.Claim(c.id, c.epoch)
	repeated := c.created && h == next // the answer to a commit was lost
	c.Highest, c.created = next.Highest, h == persistence.Head{} || h == c.vacant || repeated
	if !c.created && h == (persistence.Head{Fence: c.epoch}) {
		c.releaser.noteOverlap(c.id)
	}
	return next, err
}

// noteOverlap keeps the claim that created the head of id from removing it.
func (r *Releaser) noteOverlap(id string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.overlaps[counterOf(id)]++
}

// Succeeded lets the caller of a committed claim release it, if the claim has created the head.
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

// drain removes heads until none waits.
func (r *Releaser) drain() {
	for batch := r.take(); len(batch) > 0; batch = r.take() {
		removed := r.keepStamp(batch) == nil && r.removeAll(batch)
		r.finish(batch, removed)
	}
}

// take returns the next batch. With an empty batch, drain must end.
func (r *Releaser) take() []*release {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := min(len(r.queue), maxReleaseBatch)
	batch := r.queue[:n]
	r.queue = r.queue[n:]
	if n == 0 {
		r.queue, r.pending, r.draining = nil, map[string]*release{}, false // a map doesn't shrink
	}
	return batch
}

// finish forgets a batch. A store that is closing gives up at the first failure.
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

// keepStamp records the largest stamp of a batch.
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
	if err != nil && !errors.Is(err, persistence.ErrFenced) || persistence.IsOwned(err) { // ErrFenced: the record is newer
		return err
	}
	r.stamp = newest.Cluster
	return nil
}

// removeAll removes the heads of a batch concurrently, so that they share commits. It reports whether all calls succeeded.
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

// unused reports whether nothing was stored and nobody has claimed the id since the released claim.
func (r *Releaser) unused(released *release, h persistence.Head) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	claimedAgain := r.pending[released.id] != released || r.overlaps[counterOf(released.id)] != released.overlaps
	return !claimedAgain && h == persistence.Head{Fence: released.epoch}
}
