package singleton

import (
	"time"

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
	// unfitSince is when this node, which should run the instance, was first found unable to write
	// its lease. It is zero if the node can write, or shouldn't run the instance.
	unfitSince time.Time
}

// review checks whether this node should run the instance but has been unable to write its lease
// for unfitFor. If so, it has c look for a host that can take over. It reports whether this node
// has given up the instance. storeErr is the latest error of the lease store, or nil.
func (f *fitness) review(now time.Time, c *core.Core, storeErr error) (yielded bool) {
	switch {
	case !c.Oldest() || storeErr == nil && f.precondition() == nil:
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
