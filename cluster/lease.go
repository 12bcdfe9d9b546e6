package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
)

// Lease configures the lease by which a cluster with [downing.LeaseMajority] decides
// which side survives a partition.
type Lease struct {
	// Store holds the lease. All nodes must use the same store, and reach it even when
	// they can't reach each other.
	Store lease.Store
	// Name is the name of the lease. Default: the name of the cluster and "-downing".
	Name string
	// TTL is how long the lease stays taken after its owner has died. Default 30 s.
	TTL time.Duration
}

// timeout returns how long the store may take to answer.
func (l Lease) timeout() time.Duration { return lease.Settings{TTL: l.TTL}.OrDefaults().Timeout }

func (l Lease) settings(cluster string, self membership.Node) lease.Settings {
	name := l.Name
	if name == "" {
		name = cluster + "-downing"
	}
	return lease.Settings{Name: name, Owner: self.String(), TTL: l.TTL}
}

// validate reports why the lease doesn't suit the downing strategy.
func (l Lease) validate(s downing.Strategy) error {
	if _, needed := s.(downing.LeaseMajority); needed && l.Store == nil {
		return fmt.Errorf("Downing is %v and Lease.Store is nil: set it to the store that all nodes share", s)
	}
	return nil
}

// leaseAnswer carries the store's answer to the daemon.
type leaseAnswer struct{ err error }

// decide carries out a decision of the downing resolver, and reports whether it declared
// any node dead.
func (d *daemon) decide(ctx *actor.Context, decision downing.Decision) bool {
	switch {
	case decision.Verdict == downing.AskLease:
		ctx.Log().Warn().Stringer("decision", decision).Msg("members have been cut off for too long; the lease decides who goes on")
		d.c.figures.decided(decision.Verdict)
		ctx.System().Publish(decision)
		d.askLease(ctx, decision.Down)
	case decision.Verdict == downing.FreeLease:
		d.freeLease(ctx)
	case len(decision.Down) > 0:
		ctx.Log().Warn().Stringer("decision", decision).Msg("members have been cut off for too long")
		d.c.figures.decided(decision.Verdict)
		ctx.System().Publish(decision)
		d.step(ctx, membership.DownNodes{Nodes: decision.Down})
		return true
	}
	return false
}

// errTooLate is why a node that was paused for long doesn't ask for the lease.
var errTooLate = errors.New("this node was silent for so long that the other side may have had the lease and given it back")

// askLease asks for the lease on another goroutine, so that the daemon isn't blocked.
func (d *daemon) askLease(ctx *actor.Context, about []membership.Node) {
	self, l, freed := ctx.Self(), d.lease, d.freed
	majority, _ := d.cfg.downing().(downing.LeaseMajority)
	kept := cmp.Or(majority.ReleaseAfter, downing.ReleaseAfter)
	if slices.ContainsFunc(about, func(n membership.Node) bool { return d.c.contacts.lost(n, kept) }) {
		self.Tell(leaseAnswer{errTooLate})
		return
	}
	d.c.sys.Executor().Go(func() {
		if freed != nil {
			d.c.sys.Executor().Wait(freed) // or that release might end the new hold
		}
		_, err := l.Acquire(context.Background(), nil)
		self.Tell(leaseAnswer{err})
	})
}

func (d *daemon) answered(ctx *actor.Context, err error) {
	if d.over {
		return
	}
	answer := downing.Granted
	if err != nil {
		ctx.Log().Warn().Err(err).Msg("the lease was not granted")
		answer = downing.Refused
		if held := (*lease.HeldError)(nil); errors.As(err, &held) {
			answer = downing.RefusedFor(held.Owner)
		}
	}
	if !d.decide(ctx, d.resolver.Answer(ctx.Now(), d.core.View(), answer)) {
		d.arm(ctx)
	}
}

// freeLease releases the lease if this node holds it.
func (d *daemon) freeLease(ctx *actor.Context) {
	if d.lease == nil {
		return
	}
	if _, held := d.lease.Check(); !held {
		return
	}
	log, l, freed := ctx.Log(), d.lease, &actor.Latch{}
	d.freed = freed
	d.c.sys.Executor().Go(func() {
		defer freed.Open()
		if err := l.Release(context.Background()); err != nil {
			log.Warn().Err(err).Msg("the lease could not be given back; it is free after its TTL")
		}
	})
}
