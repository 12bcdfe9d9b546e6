package host

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// restoreNext starts the next batch of remembered entities.
type restoreNext struct{}

const (
	// restoreEvery is the time between the starts of two batches of remembered entities.
	restoreEvery = 10 * time.Millisecond
	// restoreRate is the maximum number of remembered entities that a node starts per second. It
	// leaves processor time for entities that receive messages. Slow starts lower the rate further,
	// because each batch of a shard waits for the one before.
	restoreRate = 50_000
	// restoreWait is the longest time that a batch waits for the one before.
	restoreWait = time.Second
)

// restore starts the remembered entities in batches.
func (sh *shard) restore(ctx *actor.Context) {
	if !sh.isRestoring(ctx.Now()) {
		sh.beginTrials(ctx, sh.restoreBatchSize())
		sh.restoreBatch(ctx)
	}
	if len(sh.toRestore) > 0 {
		ctx.After(restoreEvery, restoreNext{})
	} else {
		sh.relocate(ctx, 0)
	}
}

// isRestoring reports whether the latest batch is still starting. An entity that takes too long
// doesn't delay the others.
func (sh *shard) isRestoring(now time.Time) (starting bool) {
	if r := sh.lastRestored; r != nil {
		sh.with(func(*entitySet) { starting = r.life.IsStarting() && now.UnixNano()-r.since <= int64(restoreWait) })
	}
	return starting
}

// restoreBatchSize returns this shard's part of restoreRate for one batch.
func (sh *shard) restoreBatchSize() int {
	return max(1, restoreRate*int(restoreEvery/time.Millisecond)/1000/int(max(1, sh.counters.hosted.Load())))
}

// restoreBatch starts the next batch, and sets aside the entities that belong to another shard under
// the current settings.
func (sh *shard) restoreBatch(ctx *actor.Context) {
	size := min(len(sh.toRestore), sh.restoreBatchSize())
	batch := sh.toRestore[:size]
	sh.toRestore = sh.toRestore[size:]
	var own []string
	for _, id := range batch {
		if !sh.remembered.stored[id] {
			continue // the entity has passivated itself meanwhile
		}
		switch shard, err := sh.table.IsolatedShardOf(id); {
		case err != nil:
			// The dead letter reports the invalid id. The entity stays in the store.
			_ = sh.table.deliverTo(0, err, Message{ID: id, Msg: Wake{}}, nil)
		case shard != sh.number:
			sh.toRelocate = append(sh.toRelocate, id)
		default:
			own = append(own, id)
		}
	}
	sh.restoreGuarded(ctx, own)
}

// resumeRestoring starts the entities that were skipped during a hand-off that has been cancelled.
func (sh *shard) resumeRestoring(ctx *actor.Context) {
	ids := sh.unrestored
	sh.unrestored = nil
	sh.restoreGuarded(ctx, ids)
}

// restoreAnnounced queues a batch whose start the other members now know of. Several batches may
// be announced in one round trip, and they must still start one after the other.
func (sh *shard) restoreAnnounced(ctx *actor.Context, batch []*trial) {
	sh.announced = append(sh.announced, batch...)
	if len(sh.announced) == len(batch) && !sh.isRestoring(ctx.Now()) {
		sh.beginTrials(ctx, sh.restoreBatchSize())
	}
	if !ctx.HasTimer(checkTrials{}) {
		ctx.EveryKey(checkTrials{}, restoreEvery, checkTrials{})
	}
}

// checkTrials starts the announced batches that remain when restore has finished, and ends trials.
func (sh *shard) checkTrials(ctx *actor.Context) {
	if len(sh.toRestore) == 0 && !sh.isRestoring(ctx.Now()) {
		sh.beginTrials(ctx, sh.restoreBatchSize())
	}
	sh.endIdleTrials(ctx)
}
