package singleton

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/singleton/internal/core"
)

// unfitFor is how long the instance's host may be unable to write its lease before it asks the
// other hosts to take over. A shorter outage of the lease store doesn't move the instance.
const unfitFor = 5 * time.Second

// fitness tracks whether this node is fit to run the instance, which means that it can write to the
// lease store.
type fitness struct {
	precondition owner.Precondition
	// storeErr is the lease store's error from the latest attempt to acquire the singleton's lease.
	// It is nil if the store worked, even if another node holds the lease.
	storeErr error
	// unfitSince is when this node, which should run the instance, was first found unable to write
	// its lease. It is zero if the node can write, or shouldn't run the instance.
	unfitSince time.Time
	// probing is set while this node acquires the lease as a test, because another host has asked
	// whether it could take over.
	probing bool
}

// review checks whether this node should run the instance but has been unable to write its lease
// for unfitFor. If so, it has c look for a host that can take over. It reports whether this node
// has given up the instance.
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

// probe tests whether this node could run the instance, and calls answer with the result. Only a
// write proves access to the store, so probe acquires the lease, if the singleton has one, and
// releases it at once. If a probe is already in progress, the call is ignored.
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
