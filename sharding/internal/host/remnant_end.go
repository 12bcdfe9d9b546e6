package host

import (
	"context"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
)

// endUncollected stops a remnant whose entities have ended, and which no host collects.
//
// The collector would have forgotten the remembered entities that have finished. If no host is left, the remnant forgets them,
// under the epoch of the shard's last host. That host has never started those entities, so the two writers change different ids.
func (sh *shard) endUncollected(ctx *actor.Context) {
	ctx.CancelKey(checkMoves{})
	sh.mu.Lock()
	done := sh.ids(func(r *record) bool { return r.done && len(r.buffered) == 0 })
	epoch, noHostLeft := sh.remnant.collectorAt, sh.table.routes[sh.number].closed
	sh.mu.Unlock()
	if sh.table.store == nil || len(done) == 0 || !noHostLeft {
		ctx.Stop(ctx.Self())
		return
	}
	if epoch.Older(sh.epoch) {
		epoch = sh.epoch
	}
	store, number := sh.table.store, sh.number
	actor.Await(ctx, func(c context.Context) (struct{}, error) {
		if _, err := store.Open(c, number, epoch); err != nil {
			return struct{}{}, err
		}
		return struct{}{}, store.Update(c, number, epoch, nil, done)
	}, func(_ struct{}, err error) {
		if err != nil {
			sh.log(ctx, zerolog.WarnLevel).Err(err).Msg("the store hasn't taken the last changes; passivated entities may start again")
		}
		ctx.Stop(ctx.Self())
	})
}
