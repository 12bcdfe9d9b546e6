package singleton

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/owner"
)

// unfitFor is how long the first host may be unable to write its lease before it asks the other hosts
// to take over. A shorter failure of the store doesn't move the instance.
const unfitFor = 5 * time.Second

// fitness is what a manager knows about its node's access to the store of leases.
type fitness struct {
	storeErr   error     // of the latest attempt to get the singleton's lease; nil if the store has worked
	unfitSince time.Time // zero: this node is fit, or isn't the first host
	probing    bool      // this node tries the lease to answer another host
}

// reviewFitness makes this node yield if it is the first host and can't write its lease.
func (m *manager) reviewFitness(ctx *actor.Context) {
	switch now := ctx.Now(); {
	case !m.core.Oldest() || m.storeErr == nil && m.precondition() == nil:
		m.unfitSince = time.Time{}
		m.core.Fit()
	case m.unfitSince.IsZero():
		m.unfitSince = now
	case now.Sub(m.unfitSince) >= unfitFor:
		if m.core.Unfit(now); !m.core.Oldest() {
			ctx.Log().Warn().Str("singleton", m.name).Msg("this node can't write its lease, and yields the singleton to a host that can")
		}
	}
}

// checkFitness tells a host whether this node could run the instance. Only a write proves access to
// the store, so this node acquires the lease and releases it at once.
func (m *manager) checkFitness(ctx *actor.Context, asker membership.Node) {
	switch {
	case m.lease == nil:
		m.core.Answer(asker, m.precondition() == nil)
	case !m.leasing && !m.probing:
		m.probing = true
		answer := func(err error) {
			m.probing = false
			m.core.Answer(asker, err == nil)
			m.carryOut(ctx)
		}
		m.lease.Acquire(ctx, owner.Request{Failed: answer, Granted: func(*owner.Hold) { m.lease.Release(ctx, answer) }})
	}
}
