package host

import (
	"errors"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/sharding/internal/handoff"
)

// leaseLost reports that another node may soon obtain the shard's lease.
type leaseLost struct{ why error }

// acquire obtains the shard's own lease, and then continues the shard's start.
func (sh *shard) acquire(ctx *actor.Context) {
	self := ctx.Self()
	sh.lease.Acquire(ctx, owner.Request{
		RetryEvery: sh.settings.RetryEvery,
		Granted: func(hold *owner.Hold) {
			sh.with(func(s *entitySet) { s.leaseErr = nil })
			sh.states.leased(hold.Token())
			sh.fetchStates(ctx)
		},
		Lost: func(why error) { self.Tell(leaseLost{why}) },
		Failed: func(err error) {
			sh.with(func(s *entitySet) { s.leaseErr = err })
			sh.logLeaseWait(ctx, err)
			if !errors.Is(err, lease.ErrHeld) {
				sh.region.LeaseStoreFailed()
			}
			sh.stepHandOff(ctx, handoff.Progress) // a hand-off no longer waits for the warm states
		},
	})
}

// logLeaseWait logs why the shard has no lease: once at first, and again as a warning if the wait is
// longer than the lease of a dead node could explain.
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
	sh.region.LeaseStoreFailed()
	sh.states.forced.Store(true)
	ctx.Stop(ctx.Self())
}
