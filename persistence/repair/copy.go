package repair

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
)

// Copied counts the data that [Copy] has copied, or would copy in a dry run.
type Copied struct {
	// IDs counts the persistence ids that had data to copy. Events and Snapshots count the items
	// that the destination lacked.
	IDs, Events, Snapshots int
}

// Copy copies the persistence ids that begin with prefix, and their feed positions, from the source
// store to the destination. If prefix selects a whole entity type, the histories of that type's feeds
// are copied too. Copy preserves the commit order of the events. It returns what it has copied, or would
// copy if apply is false. It fails if an id has different events in the
// destination, or is damaged in the source. Calling Copy again resumes an interrupted copy, and
// copies anything that was added to the source meanwhile.
//
// The internal ids of the couriers of durable messages aren't copied, so the copy has no dead
// letters. Copy fails with persistence.ErrConflict, even in a dry run, while a copied entity type
// has undelivered messages, or if the type's courier has already started on the destination and
// would deliver copied messages again.
//
// If Copy encounters a damaged event of an id outside prefix, it can't continue in commit order,
// and copies the remaining events id by id.
//
// Copy works on many ids concurrently if the destination has the method Import, as Troupe's
// database stores do. Cassandra has no transaction across ids: if a copy to it fails or is killed,
// up to 1,000 events at that point can end up in a different order across ids. Cancelling ctx
// preserves the order.
func Copy(ctx context.Context, from, to Store, prefix string, apply bool) (Copied, error) {
	c := &copier{from: from, to: to, prefix: prefix, apply: apply, ranges: map[string]*copyRange{}}
	c.snapshotSlots = make(chan struct{}, snapshotSlots)
	if err := c.checkMessages(ctx); err != nil {
		return c.all, err
	}
	if err := c.eachGroup(ctx, c.prepare); err != nil {
		return c.all, err
	}
	if apply {
		if err := c.copyInOrder(ctx); err != nil {
			return c.all, fmt.Errorf("copy: %w", err)
		}
	}
	err := c.eachGroup(ctx, c.complete)
	return c.all, err
}

// copier holds the state of one call of [Copy].
type copier struct {
	from, to Store
	prefix   string
	apply    bool

	counting      sync.Mutex // guards the totals in copier.all while workers run concurrently
	all           Copied
	snapshotSlots chan struct{} // semaphore that limits the large snapshots held in memory

	// The following fields hold the progress of copying in commit order; see copyInOrder.
	after  persistence.Offset // offset of the last event read from the source
	ranges map[string]*copyRange
	// unordered is set once a corrupt event has prevented further reading in commit order.
	unordered bool
}

// selects reports whether the persistence id is to be copied: it has the requested prefix, and
// isn't one of a courier's internal ids.
func (c *copier) selects(id string) bool {
	return strings.HasPrefix(id, c.prefix) && !outbox.IsOwnID(id)
}

// maxGroup is the approximate number of ids that Copy processes together when it checks for
// conflicts, and when it copies snapshots and epochs.
const maxGroup = 512

// eachGroup calls f with all ids that are copied, a group at a time.
func (c *copier) eachGroup(ctx context.Context, f func(ctx context.Context, group []string) error) error {
	var group []string
	for id, err := range ids(ctx, c.from, c.prefix) {
		if err == nil && c.selects(id) {
			group, err = c.withAuxiliary(ctx, append(group, id), id)
		}
		if err != nil {
			return copyError(id, err)
		}
		if len(group) >= maxGroup {
			if err := f(ctx, group); err != nil {
				return err
			}
			group = nil
		}
	}
	if err := f(ctx, group); err != nil {
		return err
	}
	return c.eachFeedHistory(ctx, f)
}

// eachFeedHistory calls f with the id of each feed history that belongs to an entity type which is copied
// as a whole, unless c.prefix already selects that id.
func (c *copier) eachFeedHistory(ctx context.Context, f func(ctx context.Context, group []string) error) error {
	if _, entity, _ := strings.Cut(c.prefix, "/"); entity != "" || strings.HasPrefix(journals.FeedsPrefix, c.prefix) {
		return nil
	}
	for id, err := range ids(ctx, c.from, journals.FeedsPrefix+c.prefix) {
		if err != nil {
			return copyError(id, err)
		}
		if err := f(ctx, []string{id}); err != nil {
			return err
		}
	}
	return nil
}

// withAuxiliary appends to group the separate persistence ids that store the feed positions of id and
// the tags of its deleted events, if they exist and c.prefix doesn't already select them.
func (c *copier) withAuxiliary(ctx context.Context, group []string, id string) ([]string, error) {
	for _, auxiliary := range []string{journals.PositionsID(id), journals.TagsID(id)} {
		if strings.HasPrefix(auxiliary, c.prefix) {
			continue
		}
		head, err := c.from.ReadHead(ctx, auxiliary)
		if err != nil {
			return group, err
		}
		if head.Highest > 0 {
			group = append(group, auxiliary)
		}
	}
	return group, nil
}

// heads returns the heads of id in the source and in the destination, and fails if the two
// histories conflict. If the source has deleted events that the destination lacks, heads advances
// the destination's head past them.
func (c *copier) heads(ctx context.Context, id string) (source, there persistence.Head, err error) {
	if source, err = c.from.ReadHead(ctx, id); err != nil {
		return source, there, err
	}
	if there, err = c.to.ReadHead(ctx, id); err != nil {
		return source, there, err
	}
	if err = sameLast(ctx, c.from, c.to, id, source, there); err != nil || there.Highest >= source.DeletedTo {
		return source, there, err
	}
	there = persistence.Head{Highest: source.DeletedTo, DeletedTo: source.DeletedTo}
	if c.apply {
		err = c.to.SetHead(ctx, id, there)
	}
	return source, there, err
}

// count increments field, one of the totals in c.all that Copy returns. It is safe for concurrent
// use.
func (c *copier) count(field *int) {
	c.counting.Lock()
	defer c.counting.Unlock()
	*field++
}

// prepare checks the ids in group for conflicts with the destination before any event is copied,
// and counts those that have data to copy.
func (c *copier) prepare(ctx context.Context, group []string) error {
	return c.forEach(group, func(_ int, id string) error {
		source, there, err := c.heads(ctx, id)
		if err != nil {
			return err
		}
		if there.Highest < source.Highest {
			c.count(&c.all.IDs)
			return nil
		}
		return c.withMissingSnapshot(ctx, id, source, func(persistence.Snapshot) error {
			c.count(&c.all.IDs)
			return nil
		})
	})
}

// headPair holds the heads of an id in the source and in the destination.
type headPair struct{ source, there persistence.Head }

func (h headPair) lacksEvents() bool { return h.there.Highest < h.source.Highest }

// complete copies the data that the ids in group still lack in the destination: events that are new
// or that copyInOrder skipped, then the latest snapshot, and finally the owner's epoch.
func (c *copier) complete(ctx context.Context, group []string) error {
	heads := make([]headPair, len(group))
	err := c.forEach(group, func(i int, id string) (err error) {
		heads[i].source, heads[i].there, err = c.heads(ctx, id)
		return err
	})
	if err == nil && c.apply && slices.ContainsFunc(heads, headPair.lacksEvents) {
		if err := c.copyInOrder(ctx); err != nil {
			return fmt.Errorf("copy: %w", err)
		}
		err = c.forEach(group, func(i int, id string) (err error) { // any id may have received events
			heads[i].there, err = c.to.ReadHead(ctx, id)
			return err
		})
	}
	if err == nil {
		err = c.copyRemaining(ctx, group, heads)
	}
	if err != nil {
		return err
	}
	return c.forEach(group, func(i int, id string) error { return c.copySnapshotAndFence(ctx, id, heads[i]) })
}

func (c *copier) copySnapshotAndFence(ctx context.Context, id string, h headPair) error {
	fence := h.source.Fence
	if fence.Older(h.there.Fence) && h.there.Highest > h.source.Highest { // a new owner's events were copied just now
		fence = h.there.Fence
	}
	err := c.withMissingSnapshot(ctx, id, h.source, func(snap persistence.Snapshot) error {
		c.count(&c.all.Snapshots)
		if !c.apply {
			return nil
		}
		snap.Epoch, snap.Skipped = fence, 0 // the store refuses a snapshot of an earlier owner
		return c.to.SaveSnapshot(ctx, snap)
	})
	if err == nil && c.apply {
		_, err = c.to.Claim(ctx, id, fence)
	}
	return err
}

// A snapshot can have 64 MiB, and its size is unknown until it is loaded. So loading a snapshot needs
// one of a few slots, and a large snapshot keeps its slot for as long as it is in memory.
const (
	snapshotSlots    = 4
	maxSmallSnapshot = 256 << 10
)

// withMissingSnapshot calls f with the source's latest snapshot of id, unless there is none or the
// destination has one at least as recent.
func (c *copier) withMissingSnapshot(ctx context.Context, id string, source persistence.Head, f func(persistence.Snapshot) error) error {
	c.snapshotSlots <- struct{}{} // no select needed: the other workers free their slots when ctx is done
	release := sync.OnceFunc(func() { <-c.snapshotSlots })
	defer release()
	snap, err := c.from.LoadSnapshot(ctx, id, source.Highest)
	if err != nil || snap.Seq == 0 {
		return err
	}
	if len(snap.Payload) <= maxSmallSnapshot {
		release()
	}
	there, err := c.to.LoadSnapshot(ctx, id, source.Highest)
	if err != nil || there.Seq >= snap.Seq {
		return err
	}
	return f(snap)
}

// sameLast returns persistence.ErrConflict if the destination is ahead of the source for id, or if
// its last event differs from the source's event with that number. source and there are the heads
// in the source and the destination.
func sameLast(ctx context.Context, from, to Store, id string, source, there persistence.Head) error {
	if there.Highest > source.Highest {
		return fmt.Errorf("%w: there it has %d events, here only %d", persistence.ErrConflict, there.Highest, source.Highest)
	}
	if there.Highest <= max(there.DeletedTo, source.DeletedTo) {
		return nil
	}
	var sums []uint32
	for _, s := range []Store{from, to} {
		for e, err := range s.Replay(ctx, id, there.Highest, there.Highest) {
			if err != nil {
				return err
			}
			sums = append(sums, e.Checksum())
		}
	}
	if len(sums) != 2 || sums[0] != sums[1] {
		return fmt.Errorf("%w: event %d differs in the destination", persistence.ErrConflict, there.Highest)
	}
	return nil
}
