package repair

import (
	"context"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/internal/base/systemevent"
	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/persistence"
)

// Copied is what was copied.
type Copied struct {
	// IDs, Events and Snapshots count what wasn't in the other store before.
	IDs, Events, Snapshots int
}

// Copy copies the ids that begin with a prefix from one store into another, with their events in the
// order in which from has committed them. It returns what it has copied, or would copy if apply is
// false. If it was interrupted, call it again: it continues. It fails if an id has other events in
// the other store, or is damaged in this one. If from is in use meanwhile, a second call copies what
// is new. The feed positions of each copied id are copied too.
//
// The ids of the couriers of durable messages aren't copied, so the copy has no dead letters. Copy fails with
// persistence.ErrConflict, also in a dry run, while a copied type has undelivered messages, or if the type's courier
// has already started on the other store and would deliver copied messages again.
//
// A damaged event of an id without the prefix ends the order: the remaining events are copied id by id.
func Copy(ctx context.Context, from, to Store, prefix string, apply bool) (Copied, error) {
	c := &copier{from: from, to: to, prefix: prefix, apply: apply, ranges: map[string]*copyRange{}}
	if err := c.checkMessages(ctx); err != nil {
		return c.all, err
	}
	if err := c.eachID(ctx, c.prepare); err != nil {
		return c.all, err
	}
	if apply {
		if err := c.copyInOrder(ctx); err != nil {
			return c.all, fmt.Errorf("copy: %w", err)
		}
	}
	err := c.eachID(ctx, c.complete)
	return c.all, err
}

// copier is one call of Copy.
type copier struct {
	from, to Store
	prefix   string
	apply    bool
	all      Copied

	// See copyInOrder.
	after     persistence.Offset // the last event that was read
	ranges    map[string]*copyRange
	unordered bool
}

// selects reports whether an id is copied.
func (c *copier) selects(id string) bool {
	return strings.HasPrefix(id, c.prefix) && !outbox.IsOwnID(id)
}

func (c *copier) eachID(ctx context.Context, f func(ctx context.Context, id string) error) error {
	for id, err := range ids(ctx, c.from, c.prefix) {
		if err == nil && !c.selects(id) {
			continue
		}
		if err == nil {
			err = f(ctx, id)
		}
		if err == nil {
			err = c.withPositions(ctx, id, f)
		}
		if err != nil {
			return fmt.Errorf("copy %q: %w", id, err)
		}
	}
	return nil
}

// withPositions calls f for the id that has feed positions of id, if that id exists and the prefix doesn't select it.
func (c *copier) withPositions(ctx context.Context, id string, f func(ctx context.Context, id string) error) error {
	positionsID := systemevent.PositionsID(id)
	if strings.HasPrefix(positionsID, c.prefix) {
		return nil
	}
	head, err := c.from.ReadHead(ctx, positionsID)
	if err != nil || head.Highest == 0 {
		return err
	}
	return f(ctx, positionsID)
}

// heads returns the heads of id in both stores, after it has checked that the copy can continue, and has
// moved it past the events that were deleted.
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

// prepare finds conflicts before any event is copied, and counts id if there is something to copy.
func (c *copier) prepare(ctx context.Context, id string) error {
	source, there, err := c.heads(ctx, id)
	if err != nil {
		return err
	}
	var snap persistence.Snapshot
	if there.Highest == source.Highest {
		if snap, err = c.missingSnapshot(ctx, id, source); err != nil {
			return err
		}
	}
	if there.Highest < source.Highest || snap.Seq > 0 {
		c.all.IDs++
	}
	return nil
}

// complete copies what id still lacks: events that are new or that copyInOrder has passed over, the
// latest snapshot, and then the fence.
func (c *copier) complete(ctx context.Context, id string) error {
	source, there, err := c.heads(ctx, id)
	if err == nil && c.apply && there.Highest < source.Highest {
		if err = c.copyInOrder(ctx); err == nil {
			there, err = c.to.ReadHead(ctx, id)
		}
	}
	if err != nil {
		return err
	}
	delete(c.ranges, id)
	if err := c.copyEvents(ctx, c.from.Replay(ctx, id, there.Highest+1, source.Highest)); err != nil {
		return err
	}
	snap, err := c.missingSnapshot(ctx, id, source)
	if err != nil {
		return err
	}
	if snap.Seq > 0 {
		c.all.Snapshots++
	}
	if !c.apply {
		return nil
	}
	fence := source.Fence
	if fence.Older(there.Fence) && there.Highest > source.Highest { // a new owner's events were copied just now
		fence = there.Fence
	}
	if snap.Seq > 0 {
		snap.Epoch, snap.Skipped = fence, 0 // the store refuses a snapshot of an earlier owner
		if err := c.to.SaveSnapshot(ctx, snap); err != nil {
			return err
		}
	}
	_, err = c.to.Claim(ctx, id, fence)
	return err
}

// missingSnapshot returns the latest snapshot of id, or the zero Snapshot if the copy needs none.
func (c *copier) missingSnapshot(ctx context.Context, id string, source persistence.Head) (persistence.Snapshot, error) {
	snap, err := c.from.LoadSnapshot(ctx, id, source.Highest)
	if err != nil || snap.Seq == 0 {
		return persistence.Snapshot{}, err
	}
	there, err := c.to.LoadSnapshot(ctx, id, source.Highest)
	if err != nil || there.Seq >= snap.Seq {
		return persistence.Snapshot{}, err
	}
	return snap, nil
}

// sameLast returns an error if the last event that both stores could have is another one.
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
