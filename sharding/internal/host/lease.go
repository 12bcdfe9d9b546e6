package host

import (
	"errors"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/clustered/owner"
)

// leaseLost says that another node may get the shard's lease soon.
type leaseLost struct{ why error }

// acquire gets the shard's lease, and then lets its entities start.
func (sh *shard) acquire(ctx *actor.Context) {
	self := ctx.Self()
	sh.lease.Acquire(ctx, owner.Request{
		RetryEvery: sh.settings.RetryEvery,
		Granted: func(hold *owner.Hold) {
			sh.setLeaseErr(nil)
			sh.states.leased(hold.Token())
			sh.fetchStates(ctx)
		},
		Lost: func(why error) { self.Tell(leaseLost{why}) },
		Failed: func(err error) {
			sh.setLeaseErr(err)
			sh.logLeaseWait(ctx, err)
			if !errors.Is(err, lease.ErrHeld) {
				sh.table.region.LeaseStoreFailed()
			}
		},
	})
}

func (sh *shard) setLeaseErr(err error) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.leaseErr = err
}

// logLeaseWait logs why the shard has no lease: at first, and as a warning if that lasts longer than
// the lease of a dead node.
func (sh *shard) logLeaseWait(ctx *actor.Context, why error) {
	waits := ctx.Now().Sub(sh.leaseWanted)
	if sh.leaseWarnings > 1 || sh.leaseWarnings == 1 && waits <= sh.lease.Settings().TTL+sh.settings.RetryEvery {
		return
	}
	level := []zerolog.Level{zerolog.InfoLevel, zerolog.WarnLevel}[sh.leaseWarnings]
	sh.leaseWarnings++
	sh.log(ctx, level).Stringer("for", waits).Err(why).Msg("the shard waits for its lease")
}

// leaseLost stops the shard at once, because it may soon start elsewhere.
func (sh *shard) leaseLost(ctx *actor.Context, why error) {
	sh.log(ctx, zerolog.WarnLevel).Err(why).Msg("the shard has lost its lease, and stops")
	sh.table.region.LeaseStoreFailed()
	ctx.Stop(ctx.Self())
}
