package cluster

import (
	"cmp"
	"context"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/internal/expulsion"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/clustered/ended"
	"github.com/troupe-go/troupe/internal/clustered/owner"
)

// expeller drives an [expulsion.Core], and carries out its operations on the lease store. It is used
// only within the turns of the cluster daemon, and does nothing without [downing.LeaseMajority].
type expeller struct {
	c     *Cluster
	core  *expulsion.Core // nil unless the downing strategy is LeaseMajority
	store lease.Store
	// decided receives the core's effects that aren't operations on the store.
	decided func(*actor.Context, expulsion.Effect)
	// resolve makes the downing decision that is due, and sets the daemon's timer.
	resolve func(*actor.Context)
}

// downingStore returns the store of the downing lease for a node on sys, or nil if there is none.
// The journal's store isn't copied to Lease.Store, because that would also turn on the record that
// keeps a cluster unready for ten seconds after its predecessor has crashed.
func (c Config) downingStore(sys *actor.System) lease.Store {
	if _, leased := c.downing().(downing.LeaseMajority); leased && c.Lease.Store == nil {
		return owner.JournalLeases(sys)
	}
	return c.Lease.Store
}

func newExpeller(c *Cluster) (*expeller, error) {
	x := &expeller{c: c}
	store := c.cfg.downingStore(c.sys)
	if store == nil {
		return x, nil
	}
	// The Lease checks the settings, fills in their defaults, and appears in the management API.
	l, err := lease.New(c.sys, store, c.cfg.Lease.settings(c.Scope(), c.self))
	strategy, leased := c.cfg.downing().(downing.LeaseMajority)
	if err != nil || !leased {
		return x, err
	}
	releaseAfter := cmp.Or(strategy.ReleaseAfter, downing.ReleaseAfter)
	x.store = lease.WithTimeout(c.sys, store, l.Timeout)
	x.core = expulsion.New(expulsion.Settings{
		Self: c.self, Timing: strategy.Timing(), ReleaseAfter: releaseAfter, Grace: c.cfg.lag().lease, Lease: l.Settings,
		OutOfContact: func(n membership.Node) bool { return c.contacts.lost(n, releaseAfter) },
		HasStopped:   ended.Of(c.sys).HasOwner,
	})
	return x, nil
}

// apply passes an input to the core, and carries out its effects.
func (x *expeller) apply(ctx *actor.Context, in expulsion.Input) {
	if x.core == nil || concurrent.Load(&x.c.last) != nil {
		return
	}
	name := x.core.Lease.Name
	for _, e := range x.core.Step(ctx.Now(), in) {
		switch e := e.(type) {
		case expulsion.Read:
			x.start(ctx, e.Op, func(ctx context.Context) (lease.Record, error) { return x.store.Get(ctx, name) })
		case expulsion.Write:
			x.start(ctx, e.Op, func(ctx context.Context) (lease.Record, error) { return e.Next, x.store.Swap(ctx, name, e.Old, e.Next) })
		default:
			x.decided(ctx, e)
		}
	}
}

// start runs a store operation in the background.
func (x *expeller) start(ctx *actor.Context, op expulsion.Op, run func(context.Context) (lease.Record, error)) {
	actor.Go(ctx, run, func(r lease.Record, err error) {
		if concurrent.Load(&x.c.last) == nil {
			x.apply(ctx, expulsion.Done{Op: op, Record: r, Err: err})
			x.resolve(ctx)
		}
	})
}

// next returns when the next [expulsion.Tick] is due, or the zero time if none is needed.
func (x *expeller) next() time.Time {
	if x.core == nil || concurrent.Load(&x.c.last) != nil {
		return time.Time{}
	}
	return x.core.Next()
}
