package matrix_test

import (
	"context"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/persistence"
)

// bottleneck is a pool that serves its callers in order of arrival. Like a remote server, it also does
// the work of callers that have given up.
type bottleneck struct {
	cell   *cell
	freeAt []time.Duration // time at which each slot becomes free
}

func (c *cell) newBottleneck(slots int) *bottleneck {
	return &bottleneck{cell: c, freeAt: make([]time.Duration, slots)}
}

// occupy waits for a free slot, and then for the duration of the work.
func (b *bottleneck) occupy(ctx context.Context, sys *actor.System, work time.Duration) error {
	now, slot := b.cell.world.Elapsed(), slices.Index(b.freeAt, slices.Min(b.freeAt))
	b.freeAt[slot] = max(b.freeAt[slot], now, b.cell.pausedUntil) + work
	return await.Sleep(ctx, sys, b.freeAt[slot]-now)
}

// slowJournal is a journal whose appends and recoveries share a bottleneck. An append takes the same time
// for any number of events.
type slowJournal struct {
	persistence.Journal
	sys      *actor.System
	database *bottleneck
}

func (j slowJournal) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	if err := j.database.occupy(ctx, j.sys, time.Duration(min(len(events), 1))*shortJob); err != nil {
		return err
	}
	return j.Journal.Append(ctx, id, epoch, events)
}

func (j slowJournal) Claim(ctx context.Context, id string, epoch actor.Epoch) (uint64, error) {
	if err := j.database.occupy(ctx, j.sys, shortJob/8); err != nil {
		return 0, err
	}
	return j.Journal.Claim(ctx, id, epoch)
}
