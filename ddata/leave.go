package ddata

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

// planLeave registers the shutdown tasks that transfer this node's data to a remaining node and
// finish the writes to the store.
//
// There are two transfers. The first sends most of the data while the node is leaving. The second
// runs after the singletons have made their last changes. The node stays a member until the second
// has finished, because other nodes ignore messages from former members.
func (d *Data) planLeave() error {
	var last atomic.Bool
	title := "distributed data " + d.Name()
	return errors.Join(
		d.sys.OnStop(actor.PhaseClusterLeave, "hand over "+title, func(ctx context.Context) error {
			// The second transfer reports failures.
			_ = d.transferData(ctx, transit.DefaultStall(d.sys, actor.PhaseClusterLeave))
			return nil
		}),
		component.BeforeExit(d.sys, "hand over the last changes of "+title, func(ctx context.Context) error {
			last.Store(d.seal())
			return d.transferData(ctx, transit.DefaultStall(d.sys, actor.PhaseClusterExitingDone))
		}),
		d.sys.OnStop(actor.PhaseBeforeSystemTerminate, "store "+title, func(ctx context.Context) error {
			return d.finishStoring(ctx, last.Load())
		}),
	)
}

// seal makes this leaving node refuse further changes, before it transfers its data to another node
// for the last time. If no other node with the data remains, changes stay allowed and seal returns
// true.
func (d *Data) seal() (last bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.Seal(fmt.Errorf("%w: this node has handed over its data and leaves the cluster; make the change before the phase %s",
		actor.ErrStopped, actor.PhaseClusterExitingDone))
}

// transferData sends this node's data to a node that isn't leaving, and waits up to limit for the
// confirmation.
func (d *Data) transferData(ctx context.Context, limit time.Duration) error {
	if d.cluster.Ended().IsOpen() {
		return nil // the cluster has logged why the membership ended
	}
	var op uint64
	var w *waiter
	d.run(byQuorumCaller, func(c *core.Core, now time.Time) (out core.Output) {
		op, out = c.HandOver(now, now.Add(limit))
		w = d.wait(op)
		return out
	})
	if err := d.await(ctx, op, w); err != nil {
		return fmt.Errorf("changes that only this node has may be lost: %w", err)
	}
	return nil
}

// finishStoring waits until all changes are stored. last is true if no other node with the data
// remains. In that case finishStoring also rewrites any durable keys that the store has lost,
// because the store will be their only copy.
func (d *Data) finishStoring(ctx context.Context, last bool) error {
	if d.cfg.Store == nil {
		return nil
	}
	var records []Record
	var unverified error
	if last {
		records, unverified = d.readStore(ctx)
	}
	for verify := last && unverified == nil; ; verify = false {
		var unsaved, lost error
		d.run(byLocalCaller, func(c *core.Core, _ time.Time) (nothing core.Output) {
			if verify {
				c.Verify(records)
			}
			unsaved, lost = c.Unsaved(), c.StoreLost()
			return nothing
		})
		if unsaved == nil {
			return unverified
		}
		if lost != nil {
			return errors.Join(unsaved, lost)
		}
		if await.Sleep(ctx, d.sys, storePollEvery) != nil || ctx.Err() != nil {
			return errors.Join(unsaved, unverified)
		}
	}
}

// storePollEvery is how often a stopping node checks whether all changes have been stored.
const storePollEvery = 5 * time.Millisecond
