package reading

import (
	"context"

	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/readers/states"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// needsHistory reports whether the state after an event depends on earlier events.
func needsHistory(e persistence.Event) bool { return e.Seq > 1 && e.Name != persistence.DeletedName }

// advance updates the cached state of entity to the state just before the event e. If an earlier
// event is unusable, that state can't be computed. advance may then use the entity's next snapshot,
// and record the events up to that snapshot as a [gap]. needsHistory(e) must be true.
func (p *Projector) advance(ctx context.Context, entity *projected, e persistence.Event) error {
	if entity.gap.covers(e) {
		if entity.gap.first == e.Seq && entity.gap.firstChecksum == e.Checksum() {
			// This is a retry of the same event. Skip the read, so that a slow store doesn't use up
			// the handler's timeout again.
			return nil
		}
		stored, err := entity.cursor.IsStored(ctx, entity.state.Basis)
		if stored {
			entity.gap = gapFrom(e, entity.gap.last)
		}
		if stored || err != nil {
			return err
		}
	}
	err := entity.readBefore(ctx, e)
	if p.mayLeaveOut(e, err) {
		return p.crossGap(ctx, entity, e, err)
	}
	return err
}

// readBefore sets entity.state to the state just before the event e.
//
// It consults the journal even if the cached state has the right sequence number. The journal may
// have lost that state's last event and stored a different one under the same number, which makes
// the cached state wrong. The projection can't be relied on to notice this, because it doesn't see
// bookkeeping records, or events that are filtered out or skipped.
func (entity *projected) readBefore(ctx context.Context, e persistence.Event) (err error) {
	entity.gap = gap{}
	entity.state, err = entity.cursor.ReadBefore(ctx, storedEventOf(e))
	return err
}

func storedEventOf(e persistence.Event) states.StoredEvent {
	return states.StoredEvent{Seq: e.Seq, Epoch: e.Epoch, Time: e.Time, Name: e.Name, Payload: e.Payload}
}

// advanceRecent brings each cached entity state up to just before that entity's first event in
// batch. It reads the journal concurrently, so that the batch doesn't wait for one round trip after
// another. It stops at the first failure, and leaves it to [Projector.Prepare] to repeat that read
// and to classify the error.
func (p *Projector) advanceRecent(ctx context.Context, batch []projection.Event) {
	var reads []func() error
	seen := map[string]bool{}
	for i := range batch {
		id, ok := p.entityOf(batch[i])
		entity, inMemory := p.recent.Peek(id)
		if !ok || !inMemory || seen[id] {
			continue
		}
		seen[id] = true
		if e := &batch[i].Event; needsHistory(*e) && entity.state.Seq < e.Seq {
			reads = append(reads, func() error { return entity.readBefore(ctx, *e) })
		}
	}
	if len(reads) < 2 {
		return
	}
	// Each read ends with ctx, or at the entities' RecoveryTimeout.
	_ = await.Each(p.of.sys, len(reads), maxReaders, func(i int) error { return reads[i]() })
}
