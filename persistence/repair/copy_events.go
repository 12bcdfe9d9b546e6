package repair

import (
	"context"
	"errors"
	"iter"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/groupcommit"
)

// Limits of a batch: events, and bytes of their payloads. A single event may exceed the latter.
const (
	batchMax      = 1000
	batchBytesMax = 4 << 20
)

// rangesMax limits how many ids the copier remembers. One that it has forgotten costs two reads.
const rangesMax = 1 << 16

// copyRange says which events of an id are still to be copied.
type copyRange struct{ next, last uint64 }

// importer is a store that appends the events of many ids in one transaction, as those in databases do.
type importer interface {
	Import(ctx context.Context, events []persistence.Event) error
}

// copyInOrder copies the events that have been committed since its last call, in the order of their commits.
// It passes over those that follow a gap in their id; complete reports the gap.
func (c *copier) copyInOrder(ctx context.Context) error {
	if c.unordered {
		return nil
	}
	b := batch{copier: c}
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
		if len(c.ranges) >= rangesMax {
			if err := b.flush(ctx); err != nil { // so that the heads of the copy are up to date
				return err
			}
			clear(c.ranges)
		}
		wanted, err := c.take(ctx, e.Event)
		if err == nil && wanted {
			err = b.add(ctx, e.Event)
		}
		if err != nil {
			return err
		}
	}
	return b.flush(ctx)
}

// take reports whether e is the next event that its id lacks, and notes it as copied.
func (c *copier) take(ctx context.Context, e persistence.Event) (bool, error) {
	r := c.ranges[e.PersistenceID]
	switch {
	case r == nil:
		source, there, err := c.heads(ctx, e.PersistenceID)
		if err != nil {
			return false, err
		}
		r = &copyRange{there.Highest + 1, source.Highest}
		c.ranges[e.PersistenceID] = r
	case e.Seq > r.last: // a new event, or a damaged journal's event beyond its head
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

// copyEvents copies the events of a replay.
func (c *copier) copyEvents(ctx context.Context, replay iter.Seq2[persistence.Event, error]) error {
	b := batch{copier: c}
	for e, err := range replay {
		if err == nil {
			err = b.add(ctx, e)
		}
		if err != nil {
			return err
		}
	}
	return b.flush(ctx)
}

type batch struct {
	copier *copier
	events []persistence.Event
	size   int
}

func (b *batch) add(ctx context.Context, e persistence.Event) error {
	if len(b.events) == batchMax || b.size+len(e.Payload) > batchBytesMax {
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
	if b.copier.apply && len(events) > 0 {
		if err := write(ctx, b.copier.to, events); err != nil {
			return err
		}
	}
	b.copier.all.Events += len(events)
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
