package ddata

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/internal/local/await"
	"github.com/troupe-go/troupe/internal/local/started"
	"github.com/troupe-go/troupe/internal/local/transit"
)

// planLeave adds the data's tasks to the coordinated shutdown. The first handover does most of the work
// while the node leaves. The second follows the singletons' last changes, and the node stays a member until
// it is over, because nodes ignore former members.
func (d *Data) planLeave() error {
	var handedOver actor.Latch
	var last atomic.Bool
	title := "distributed data " + d.Name()
	err := errors.Join(
		d.sys.OnStop(actor.PhaseClusterLeave, "hand over "+title, func(ctx context.Context) error {
			_ = d.handOver(ctx, transit.Patience(d.sys, actor.PhaseClusterLeave)) // the second one reports
			return nil
		}),
		d.sys.OnStop(actor.PhaseClusterExitingDone, "hand over the last changes of "+title, func(ctx context.Context) error {
			defer handedOver.Open()
			last.Store(d.seal())
			return d.handOver(ctx, transit.Patience(d.sys, actor.PhaseClusterExitingDone))
		}),
		d.sys.OnStop(actor.PhaseBeforeSystemTerminate, "store "+title, func(ctx context.Context) error {
			return d.finishStoring(ctx, last.Load())
		}),
	)
	if err != nil {
		return err
	}
	return started.Put(d.sys, title, started.ExitHold{Over: &handedOver})
}

// seal refuses further changes, unless no other node stays; then it returns true.
func (d *Data) seal() (last bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.Seal(fmt.Errorf("%w: this node has handed over its data and leaves the cluster; make the change before the phase %s",
		actor.ErrStopped, actor.PhaseClusterExitingDone))
}

// handOver waits until a node that stays has this node's data.
func (d *Data) handOver(ctx context.Context, limit time.Duration) error {
	if d.cluster.Ended().IsOpen() {
		return nil // the cluster has logged why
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

// finishStoring waits until all changes are stored. The last node first checks that the store still has all
// durable keys, because no other node will have them.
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
		var unsaved error
		d.run(byLocalCaller, func(c *core.Core, _ time.Time) (nothing core.Output) {
			if verify {
				c.Verify(records)
			}
			unsaved = c.Unsaved()
			return nothing
		})
		if unsaved == nil {
			return unverified
		}
		if await.Sleep(ctx, d.sys, storePollEvery) != nil || ctx.Err() != nil {
			return errors.Join(unsaved, unverified)
		}
	}
}

// storePollEvery is how often a node that stops checks whether the store is done.
const storePollEvery = 5 * time.Millisecond
