package singleton

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/singleton/internal/core"
)

// unfitFor is how long the first host may be unable to write its lease before it asks the other hosts
// to take over. A shorter failure of the store doesn't move the instance.
const unfitFor = 5 * time.Second

// fitness is what a manager knows about its node's access to the store of leases.
type fitness struct {
	precondition owner.Precondition
	storeErr     error     // of the latest attempt to get the singleton's lease; nil if the store has worked
	unfitSince   time.Time // zero: this node is fit, or isn't the first host
	probing      bool      // this node tries the lease to answer another host
}

// review makes this node yield if it is the first host and can't write its lease, and reports whether it has.
func (f *fitness) review(now time.Time, c *core.Core) (yielded bool) {
	switch {
	case !c.Oldest() || f.storeErr == nil && f.precondition() == nil:
		f.unfitSince = time.Time{}
		c.Fit()
	case f.unfitSince.IsZero():
		f.unfitSince = now
	case now.Sub(f.unfitSince) >= unfitFor:
		c.Unfit(now)
		return !c.Oldest()
	}
	return false
}

// probe finds out whether this node could run the instance. Only a write proves access to the store,
// so this node acquires the lease, if there is one, and releases it at once.
func (f *fitness) probe(ctx *actor.Context, lease *owner.Client, answer func(fit bool)) {
	switch {
	case lease == nil:
		answer(f.precondition() == nil)
	case !f.probing:
		f.probing = true
		done := func(err error) {
			f.probing = false
			answer(err == nil)
		}
		lease.Acquire(ctx, owner.Request{Failed: done, Granted: func(*owner.Hold) { lease.Release(ctx, done) }})
	}
}
