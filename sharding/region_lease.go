package sharding

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/owner"
)

// maintainLeases acquires a lease if this node has the hosts' role and holds none. Otherwise it
// reads the other nodes' leases, if that is this node's job and a read is due.
func (r *region) maintainLeases(ctx *actor.Context) {
	l := r.leases
	if l == nil || l.busy.Load() || l.ended.Load() || ctx.Now().Before(l.nextAt) {
		return
	}
	v := r.view.Load()
	if v == nil {
		return
	}
	if self, ok := v.roster.Host(r.self); !ok || self.Status == membership.Down {
		return
	}
	if s := l.mine.Load(); s == nil {
		r.acquireLease(ctx)
	} else if r.readsLeases(v) && !r.isStandby(ctx.Now(), s) {
		r.readLeases(ctx, s)
	}
}

// readsLeases reports whether this node should read all leases: it runs the coordinator, or is one
// of the two oldest hosts. A lease counts as expired only after it was seen unchanged for a whole
// TTL, so reading in advance shortens the next coordinator's wait.
func (r *region) readsLeases(v *view) bool {
	older := 0
	for _, h := range v.roster.Hosts() {
		if h.Node == r.self {
			break
		}
		if h.Status != membership.Down {
			older++
		}
	}
	return older < 2 || r.coordinator.Load() != nil
}

func (r *region) acquireLease(ctx *actor.Context) {
	l, region, next := r.leases, r.region, r.leases.sessions+1
	l.busy.Store(true)
	actor.Go(ctx, func(ctx context.Context) (*session, error) {
		return l.acquire(ctx, next, func(why error) { region.Tell(leaseLost{next, why}) })
	}, func(s *session, err error) {
		if err == nil {
			if !s.hold.Valid() {
				return // the lease is already lost; the next tick tries again
			}
			l.sessions, l.failed = next, time.Time{}
			r.registration.storeDown.Store(false)
			r.registration.leaseErr.Store(nil)
			l.mine.Store(s)
			r.core.Lease(ctx.Now(), next)
			r.carryOut(ctx)
			return
		}
		l.nextAt, l.failed = ctx.Now().Add(r.leaseRetry()), cmp.Or(l.failed, ctx.Now())
		r.registration.storeDown.Store(ctx.Now().Sub(l.failed) >= maxLeaseless)
		r.registration.leaseErr.Store(&err)
		if !ctx.Now().Before(l.logAt) {
			l.logAt = ctx.Now().Add(r.config.RetryEvery)
			ctx.Log().Info().Str("sharding", r.name).Err(err).Msg("this node has no lease yet, and hosts no shards")
		}
	})
}

// leaseRetry returns the delay after a failed attempt to acquire a lease. It is short with
// LeaseFailover, where even a brief store outage expires all leases, and the first hosts to acquire
// one again receive all shards.
func (r *region) leaseRetry() time.Duration {
	if r.config.LeaseFailover {
		return min(r.config.RetryEvery, tickEvery)
	}
	return r.config.RetryEvery
}

func (r *region) readLeases(ctx *actor.Context, s *session) {
	l, begun := r.leases, ctx.Now()
	l.busy.Store(true)
	pause := s.client.Settings().RenewEvery
	if r.config.LeaseFailover {
		pause /= 2 // with the default TTL, at every tick
	}
	l.readAt, l.nextAt = begun, begun.Add(pause)
	actor.Go(ctx, l.read, func(found reading, err error) {
		c := r.coordinator.Load()
		if c == nil || err != nil {
			return
		}
		ctx.Tell(*c, leaseOwners{s.number, begun, found})
		if wait := found.nextEnd.Sub(ctx.Now()); r.config.LeaseFailover && !found.nextEnd.IsZero() && wait < pause+tickEvery {
			ctx.AfterKey(readLeasesNow{}, max(wait, 0), readLeasesNow{})
		}
	})
}

// isStandby reports whether this node can skip a read of the leases, because it uses LeaseFailover,
// doesn't run the coordinator, and has read them recently. Only the coordinator's read interval
// affects the failover time.
func (r *region) isStandby(now time.Time, s *session) bool {
	return r.config.LeaseFailover && r.coordinator.Load() == nil && now.Sub(r.leases.readAt) < 3*s.client.Settings().RenewEvery
}

// readLeasesNow reads the leases without waiting for a tick.
func (r *region) readLeasesNow(ctx *actor.Context) {
	r.leases.nextAt = time.Time{}
	r.maintainLeases(ctx)
}

// checkLease runs before the region handles a message, and stops the shards at once if this node's
// lease has expired. It does nothing unless LeaseFailover is set.
//
// The lease's timer isn't enough. After a process pause, the announcement of a shard's new home may
// arrive before the timer fires. Without this check, the region would then stop the shard
// gracefully and forward its messages, although it no longer holds the lease.
func (r *region) checkLease(ctx *actor.Context) {
	if !r.config.LeaseFailover {
		return
	}
	if s := r.leases.mine.Load(); s != nil && !s.hold.Valid() && !r.leases.ended.Load() {
		r.leaseLost(ctx, leaseLost{s.number, fmt.Errorf("%w: it was not renewed in time", lease.ErrLost)})
		r.carryOut(ctx)
	}
}

// leaseLost stops all shards at once, because they may soon start elsewhere.
func (r *region) leaseLost(ctx *actor.Context, m leaseLost) {
	if s := r.leases.mine.Load(); s == nil || s.number != m.session {
		return
	}
	r.leases.mine.Store(nil)
	ctx.Log().Warn().Str("sharding", r.name).Err(m.why).Msg("this node has lost its lease, and stops its shards")
	if r.config.LeaseFailover {
		r.leases.nextAt = time.Time{}
		for _, h := range r.core.Hosted() {
			r.host.RecordLeaseLoss(h.Shard)
		}
	}
	r.core.Lease(ctx.Now(), 0)
}

// releaseShard releases the lease of a stopped shard, if it has its own, and then tells the core
// that the shard has stopped. In this order, the next host finds the lease free.
func (r *region) releaseShard(ctx *actor.Context, shard uint32) {
	var own *owner.Client
	if r.shardLeases != nil {
		own = r.shardLeases.clients[shard]
	}
	if own == nil {
		r.stopped(ctx, shard)
		return
	}
	held := own.Held()
	own.Release(ctx, func(err error) {
		if err != nil && held {
			ctx.Log().Info().Str("sharding", r.name).Uint32("shard", shard).Err(err).Msg("the lease of the shard could not be given back; its next host waits for the TTL")
		}
		r.stopped(ctx, shard)
		r.carryOut(ctx)
	})
}

// probeStore tests in the background whether this node can write to the lease store, and repeats
// the test until it succeeds. If the outage lasts for several lease renewals, the node gives up its
// shards, because other nodes may still reach the store.
func (r *region) probeStore(ctx *actor.Context) {
	l := r.shardLeases
	if l.asking {
		return
	}
	l.asking = true
	actor.Go(ctx, l.probe, func(_ struct{}, err error) {
		l.asking = false
		r.registration.leaseErr.Store(nil)
		if err != nil {
			r.registration.leaseErr.Store(&err)
		}
		switch {
		case err == nil:
			l.failed = time.Time{}
		case l.failed.IsZero():
			l.failed = ctx.Now()
		}
		if storeDown := err != nil && ctx.Now().Sub(l.failed) >= l.outageMax(); r.registration.storeDown.Swap(storeDown) != storeDown {
			r.drain(ctx)
			if storeDown {
				ctx.Log().Warn().Str("sharding", r.name).Err(err).Msg("this node doesn't reach the store of leases, and gives up its shards")
			} else {
				ctx.Log().Info().Str("sharding", r.name).Msg("this node reaches the store of leases, and hosts shards again")
			}
		}
		if err != nil {
			ctx.After(r.config.RetryEvery, probeStore{again: true})
		}
		r.carryOut(ctx)
	})
}
