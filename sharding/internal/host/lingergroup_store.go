package host

import (
	"context"
	"errors"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
)

// The collector of a remnant forgets the remembered entities that have finished. When all hosts leave, a remnant has no
// collector, and forgets those entities itself, under the epoch of the shard's last host. A later host opens the store only
// after it has asked the remnant, and under a newer epoch, so that host either reads the write or fences it.

// forgetIfOrphaned forgets the finished entities of a remnant whose shard has no host.
func (sh *shard) forgetIfOrphaned(ctx *actor.Context) {
	store, memory := sh.table.store, sh.remembered
	if store == nil || memory.writing {
		return
	}
	done, epoch := sh.orphans(ctx.Now())
	if len(done) == 0 {
		return
	}
	for _, id := range done {
		delete(memory.stored, id)
	}
	memory.writing = true
	actor.Go(ctx, func(c context.Context) (struct{}, error) {
		if _, err := store.Open(c, sh.number, epoch); err != nil {
			return struct{}{}, err
		}
		return struct{}{}, store.Update(c, sh.number, epoch, nil, done)
	}, func(_ struct{}, err error) {
		memory.writing = false
		if err != nil && !errors.Is(err, ErrReplaced) {
			sh.log(ctx, zerolog.WarnLevel).Err(err).Msg("the store hasn't saved the last changes; passivated entities may start again")
		}
	})
}

// orphans takes the lock. If the shard has no host, it returns the finished entities that are still remembered, and the newest epoch.
func (sh *shard) orphans(now time.Time) (done []string, epoch actor.Epoch) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	route := &sh.table.routes[sh.number]
	if route.state != routeClosed && (!sh.mover.forced || route.state == routeOpen || now.Sub(sh.lingerGroup.heardAt) < orphanedAfter) {
		return nil, epoch
	}
	done = sh.ids(func(r *record) bool {
		return r.done && r.pid.IsZero() && len(r.buffered) == 0 && sh.remembered.stored[r.id]
	})
	if sh.lingerGroup.collectorAt.Older(sh.epoch) {
		return done, sh.epoch
	}
	return done, sh.lingerGroup.collectorAt
}
