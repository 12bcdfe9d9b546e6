package host

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// restoreNext starts the next batch of remembered entities.
type restoreNext struct{}

const (
	// restoreEvery is the time between two batches of remembered entities that are
	// started.
	restoreEvery = 10 * time.Millisecond
	// restoreRate is how many remembered entities a node starts per second at most. The
	// limit leaves room for entities that get messages. Entities that need longer to start
	// limit themselves: each batch of a shard waits for the one before.
	restoreRate = 50_000
	// restoreWait is how long a batch waits for the one before at most.
	restoreWait = time.Second
)

// prepare finds out which entities still run on former hosts, reads the remembered entities, if there are any, and
// then lets entities start.
func (sh *shard) prepare(ctx *actor.Context) {
	sh.asksForIDs = sh.awaitsIDs()
	if sh.asksForIDs {
		sh.askFormerHosts(ctx)
		return
	}
	if sh.remembered == nil {
		sh.becomeReady(ctx)
		return
	}
	sh.remembered.load(ctx, func(ids []string) {
		sh.toRestore = ids
		sh.becomeReady(ctx)
		sh.restore(ctx)
		if sh.number == 0 && sh.settings.ShardCounts != nil {
			sh.adoptFormerShards(ctx, 0)
		}
	})
}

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

// isRestoring reports whether the latest batch is still starting. An entity that takes too
// long doesn't hold up the others.
func (sh *shard) isRestoring(now time.Time) bool {
	r := sh.lastRestored
	if r == nil || now.UnixNano()-r.since > int64(restoreWait) {
		return false
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return r.state == starting
}

// restoreBatchSize returns this shard's part of restoreRate for one batch.
func (sh *shard) restoreBatchSize() int {
	return max(1, restoreRate*int(restoreEvery/time.Millisecond)/1000/int(max(1, sh.counters.hosted.Load())))
}

// restoreBatch starts the next batch. It leaves the entities that now belong to another shard to
// relocate.
func (sh *shard) restoreBatch(ctx *actor.Context) {
	size := min(len(sh.toRestore), sh.restoreBatchSize())
	batch := sh.toRestore[:size]
	sh.toRestore = sh.toRestore[size:]
	var own []string
	for _, id := range batch {
		if !sh.remembered.stored[id] {
			continue // passivated in the meantime
		}
		switch shard, err := sh.table.IsolatedShardOf(id); {
		case err != nil:
			_ = sh.table.deliverTo(0, err, Message{ID: id, Msg: Wake{}}, nil) // as a dead letter; the store keeps the entity
		case shard != sh.number:
			sh.toRelocate = append(sh.toRelocate, id)
		default:
			own = append(own, id)
		}
	}
	sh.restoreGuarded(ctx, own)
}

// resumeRestoring starts the entities that were left out during a hand-off that has been called off.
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
