package host

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// This file starts the entities that no message has asked for: the remembered ones, or else the resumed
// ones; see shard_resume.go. An entity that receives a message doesn't wait for its batch.

const (
	// restoreEvery is the time between the starts of two batches.
	restoreEvery = 10 * time.Millisecond
	// restoreRate is the maximum number of entities that a node starts per second in batches. It
	// leaves processor time for entities that receive messages. Slow starts lower the rate further,
	// because each batch of a shard waits for the one before.
	restoreRate = 50_000
	// restoreWait is the longest time that a batch waits for the one before.
	restoreWait = time.Second
)

// restore starts the entities of toRestore in batches.
func (sh *shard) restore(ctx *actor.Context) {
	if !sh.isRestoring(ctx.Now()) {
		size := sh.restoreBatchSize()
		sh.beginTrials(ctx, size)
		sh.restoreBatch(ctx, size)
	}
	if len(sh.toRestore) > 0 {
		ctx.AfterKey(restoreNext{}, restoreEvery, restoreNext{})
	} else {
		sh.toRestore = nil // frees the ids
		sh.relocate(ctx, 0)
	}
}

// isRestoring reports whether the next batch has to wait, which it does while the latest one is still
// starting. An entity that takes too long doesn't delay the others.
func (sh *shard) isRestoring(now time.Time) bool {
	sh.with(func(s *entitySet) {
		sh.restoring = slices.DeleteFunc(sh.restoring, func(r *record) bool {
			return !r.life.IsStarting() && !(sh.settings.Resumes && s.isResuming(r))
		})
	})
	waited := now.Sub(sh.restoredAt)
	if len(sh.restoring) > 0 && waited >= restoreEvery {
		sh.pace = 1
	}
	if waited > restoreWait {
		sh.restoring = nil
	}
	// A resumed entity may be idle, so it must not take the memory that messages need.
	return len(sh.restoring) > 0 || sh.settings.Resumes && sh.buffer.account.IsExhausted()
}

// restoreBatchSize returns the size of the next batch, which is at most this shard's part of restoreRate.
func (sh *shard) restoreBatchSize() int {
	size := max(1, restoreRate*int(restoreEvery/time.Millisecond)/1000/int(max(1, sh.counters.hosted.Load())))
	if sh.settings.Resumes {
		return min(size, sh.resumedBatchSize())
	}
	return size
}

// restoreBatch starts the next batch, and sets aside the remembered entities that belong to another shard
// under the current settings.
func (sh *shard) restoreBatch(ctx *actor.Context, size int) {
	size = min(len(sh.toRestore), size)
	batch := sh.toRestore[:size]
	sh.toRestore = sh.toRestore[size:]
	var own []string
	for _, id := range batch {
		if sh.isToRestore(id) && (sh.settings.Resumes || sh.checkShardOf(id)) {
			own = append(own, id)
		}
	}
	sh.restoreGuarded(ctx, own)
}

// checkShardOf reports whether a remembered entity belongs to this shard. If it belongs to another one,
// it is set aside for its relocation.
func (sh *shard) checkShardOf(id string) bool {
	shard, err := sh.table.IsolatedShardOf(id)
	if err != nil {
		// The dead letter reports the invalid id. The entity stays in the store.
		_ = sh.table.deliverTo(0, err, Message{ID: id, Msg: Wake{}}, nil)
	} else if shard != sh.number {
		sh.toRelocate = append(sh.toRelocate, id)
	}
	return err == nil && shard == sh.number
}

// resumeRestoring starts the entities that were skipped during a hand-off that has been cancelled.
func (sh *shard) resumeRestoring(ctx *actor.Context) {
	ids := sh.unrestored
	sh.unrestored = nil
	if sh.settings.Resumes {
		sh.statesArrived(ctx, ids...)
	} else {
		sh.restoreGuarded(ctx, ids)
	}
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
