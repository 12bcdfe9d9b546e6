package repair

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/groupcommit"
)

// The maximum number of events, and of payload bytes, that Copy writes at once. A single event may
// exceed the byte limit.
const (
	batchMax      = 1000
	maxBatchBytes = 4 << 20
)

// maxRanges limits the number of ids whose copy progress is cached. After an eviction, an id's
// heads have to be read from both stores again.
const maxRanges = 1 << 16

// copyRange is the inclusive range of an id's sequence numbers that are still to be copied.
type copyRange struct{ next, last uint64 }

// importer is a store that appends the events of many ids in one call and keeps their order, as
// those in databases do.
type importer interface {
	Import(ctx context.Context, events []persistence.Event) error
}

// copyInOrder copies the events that were committed since its last call, in commit order. It skips
// events that follow a gap in their id's sequence numbers; [copier.complete] reports the gap later.
func (c *copier) copyInOrder(ctx context.Context) error {
	if c.unordered {
		return nil
	}
	b := batch{write: c.copyMissing}
	for e, err := range c.from.Events(ctx, persistence.Filter{Kind: persistence.KindOf(c.prefix)}, c.after) {
		c.unordered = errors.Is(err, persistence.ErrCorrupt) && c.prefix != ""
		if c.unordered {
			break
		}
		if err != nil {
			return err
		}
		c.after = e.Offset
		if !c.selects(e.PersistenceID) {
			continue
		}
		if err := b.add(ctx, e.Event); err != nil {
			return err
		}
	}
	return b.flush(ctx)
}

// copyMissing copies those of the events that the destination lacks.
func (c *copier) copyMissing(ctx context.Context, events []persistence.Event) error {
	if err := c.loadRanges(ctx, events); err != nil {
		return err
	}
	var missing []persistence.Event
	for _, e := range events {
		wanted, err := c.take(ctx, e)
		if err != nil {
			return err
		}
		if wanted {
			missing = append(missing, e)
		}
	}
	return c.copyEvents(ctx, missing)
}

// loadRanges ensures that c.ranges holds the range still to be copied for each id that occurs in
// events.
func (c *copier) loadRanges(ctx context.Context, events []persistence.Event) error {
	if len(c.ranges) >= maxRanges {
		clear(c.ranges)
	}
	var unknown []string
	for _, e := range events {
		if c.ranges[e.PersistenceID] == nil {
			c.ranges[e.PersistenceID], unknown = &copyRange{}, append(unknown, e.PersistenceID)
		}
	}
	return c.forEach(unknown, func(_ int, id string) error {
		source, there, err := c.heads(ctx, id)
		*c.ranges[id] = copyRange{there.Highest + 1, source.Highest}
		return err
	})
}

// take reports whether e is the next event of its id that the destination lacks. If so, it records
// e as copied.
func (c *copier) take(ctx context.Context, e persistence.Event) (bool, error) {
	r := c.ranges[e.PersistenceID]
	if e.Seq > r.last { // e is new, or the source is damaged and has events beyond its head
		source, err := c.from.ReadHead(ctx, e.PersistenceID)
		if err != nil {
			return false, err
		}
		r.last = source.Highest
	}
	if e.Seq != r.next || e.Seq > r.last {
		return false, nil
	}
	r.next++
	return true, nil
}

// copyRemaining copies the events that a group of ids still lacks, id by id.
func (c *copier) copyRemaining(ctx context.Context, group []string, heads []headPair) error {
	b := batch{write: c.copyEvents}
	for i, id := range group {
		delete(c.ranges, id)
		if !heads[i].lacksEvents() {
			continue
		}
		for e, err := range c.from.Replay(ctx, id, heads[i].there.Highest+1, heads[i].source.Highest) {
			if err != nil {
				return copyError(id, err)
			}
			if err := b.add(ctx, e); err != nil {
				return fmt.Errorf("copy: %w", err)
			}
		}
	}
	if err := b.flush(ctx); err != nil {
		return fmt.Errorf("copy: %w", err)
	}
	return nil
}

// batch buffers events, and passes them to write before they would exceed batchMax or
// maxBatchBytes.
type batch struct {
	write  func(ctx context.Context, events []persistence.Event) error
	events []persistence.Event
	size   int
}

func (b *batch) add(ctx context.Context, e persistence.Event) error {
	if len(b.events) == batchMax || b.size+len(e.Payload) > maxBatchBytes {
		if err := b.flush(ctx); err != nil {
			return err
		}
	}
	b.events, b.size = append(b.events, e), b.size+len(e.Payload)
	return nil
}

func (b *batch) flush(ctx context.Context) error {
	events := b.events
	b.events, b.size = nil, 0
	return b.write(ctx, events)
}

// copyEvents counts events, and writes them unless this is a dry run.
func (c *copier) copyEvents(ctx context.Context, events []persistence.Event) error {
	if c.apply && len(events) > 0 {
		if err := write(ctx, c.to, events); err != nil {
			return err
		}
	}
	c.all.Events += len(events)
	return nil
}

// write appends events of any ids, in order.
func write(ctx context.Context, to Store, events []persistence.Event) error {
	if to, ok := to.(importer); ok {
		return to.Import(ctx, events)
	}
	for run := range groupcommit.Runs(events) {
		if err := to.Append(ctx, run[0].PersistenceID, run[0].Epoch, run); err != nil {
			return err
		}
	}
	return nil
}
