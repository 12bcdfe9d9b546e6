package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
)

const (
	// presenceEvery is the time between two renewals of a cluster's presence.
	presenceEvery = 2 * time.Second
	// presenceTTL is how long the presence of another cluster counts without a renewal. It covers the
	// time until a crashed leader has a successor.
	presenceTTL = 10 * time.Second
	// presenceOverdue is how long the record must be unchanged before a deputy renews it in place of the leader.
	presenceOverdue = presenceEvery * 3 / 2
)

var errPresenceUnknown = errors.New("the store of leases hasn't said yet whether another cluster of this name is running")

// presence keeps a second cluster of one name unready. The leader of a cluster renews a record in the
// store of leases, which names the cluster by its creation stamp. A member isn't ready while the record
// names another cluster and keeps changing. The record belongs to the cluster and not to one node, so the
// oldest members act as deputies of a leader that doesn't renew it. If the store fails before it has shown
// another cluster, the node is ready: the store then can't tell.
type presence struct {
	c     *Cluster
	store lease.Store
	name  string
	rival atomic.Pointer[error] // why this node isn't ready; nil: it is
	ended atomic.Bool           // the last member has removed the record

	// owned by the actor's turn
	busy      bool
	confirmed bool // the record has named this cluster
	seen      lease.Record
	readAt    time.Time     // of the last successful read
	unchanged time.Duration // how long reads have returned seen
}

type presenceDue struct{}

// startPresence starts the actor if the cluster has a store of leases.
func (c *Cluster) startPresence() error {
	l := c.cfg.Lease
	if l.Store == nil {
		return nil
	}
	p := &presence{c: c, store: lease.WithTimeout(c.sys, l.Store, presenceEvery), name: l.settings(c.Scope(), c.self).Name + "-alive"}
	if lease.ValidName(p.name) != nil {
		return nil // the name of the lease leaves no room for the suffix
	}
	p.rival.Store(&errPresenceUnknown)
	c.ReadyWhen("cluster", p.check)
	if err := c.sys.OnStop(actor.PhaseClusterExiting, "remove the presence of the cluster", p.remove); err != nil {
		return err
	}
	pid, err := c.sys.Internal().Spawn("cluster-presence", func() actor.Actor { return p })
	if err == nil {
		c.up.Notify(func() { pid.Tell(presenceDue{}) })
	}
	return err
}

func (p *presence) check() error {
	if err := p.rival.Load(); err != nil {
		return *err
	}
	return nil
}

func (p *presence) PreStart(ctx *actor.Context) error {
	p.busy = false
	ctx.Every(presenceEvery, presenceDue{})
	return nil
}

// Receive reads the record if this node isn't confirmed yet, or may have to renew it.
func (p *presence) Receive(ctx *actor.Context) {
	v := p.c.State()
	leader, _ := v.Leader()
	leads, deputy := leader.Node == v.Self, slices.Contains(v.Observers(""), v.Self)
	if p.busy || p.ended.Load() || v.SelfMember().UpNumber == 0 || p.confirmed && !leads && !deputy {
		return
	}
	p.busy = true
	actor.Go(ctx, func(ctx context.Context) (lease.Record, error) { return p.store.Get(ctx, p.name) }, func(r lease.Record, err error) {
		p.busy = false
		if err != nil {
			p.rival.CompareAndSwap(&errPresenceUnknown, nil)
			return
		}
		p.observe(ctx.Now(), r)
		due := leads || deputy && r.Owner == ownerOf(v) && p.unchanged >= presenceOverdue
		if p.admits(r, ownerOf(v)) && due && !p.ended.Load() {
			p.renew(ctx, r, ownerOf(v))
		}
	})
}

// observe takes the result of a read. A gap between reads doesn't count as time without a renewal,
// because no cluster can renew the record during an outage of the store.
func (p *presence) observe(now time.Time, r lease.Record) {
	if gap := now.Sub(p.readAt); r != p.seen {
		p.seen, p.unchanged = r, 0
	} else if gap < presenceOverdue {
		p.unchanged += gap
	} else {
		p.unchanged += presenceEvery
	}
	p.readAt = now
}

// admits updates the readiness from the record, and reports whether this cluster may write the record.
func (p *presence) admits(r lease.Record, own string) bool {
	p.confirmed = p.confirmed || r.Owner == own
	vacant := r.Owner == "" || r.Owner == own || p.unchanged >= presenceTTL
	if vacant || p.confirmed {
		p.rival.Store(nil)
		return vacant
	}
	err := fmt.Errorf("the lease %s shows that another cluster of this name is running, or was less than %v ago: "+
		"restore the network between the two, or stop one of them", p.name, presenceTTL)
	p.rival.Store(&err)
	return false
}

func (p *presence) renew(ctx *actor.Context, old lease.Record, own string) {
	p.busy = true
	next := lease.Record{Version: old.Version + 1, Owner: own, Token: old.Token, TTL: presenceTTL}
	if old.Owner != own {
		next.Token++
	}
	actor.Go(ctx, func(ctx context.Context) (struct{}, error) { return struct{}{}, p.store.Swap(ctx, p.name, old, next) },
		func(struct{}, error) { p.busy = false }) // after an error, the next round tries again
}

// remove frees the record if no member remains, so that the next cluster is ready at once.
func (p *presence) remove(ctx context.Context) error {
	v := p.c.State()
	remains := func(m membership.Member) bool { return m.Node != v.Self && m.Status <= membership.Up }
	if v.SelfMember().UpNumber == 0 || slices.ContainsFunc(v.Members(), remains) {
		return nil
	}
	p.ended.Store(true)
	if r, err := p.store.Get(ctx, p.name); err == nil && r.Owner == ownerOf(v) {
		_ = p.store.Swap(ctx, p.name, r, lease.Record{Version: r.Version + 1, Token: r.Token, TTL: r.TTL}) // else the record expires
	}
	return nil
}

// ownerOf returns how the record names the cluster of a view.
func ownerOf(v membership.View) string { return "cluster " + strconv.FormatInt(v.Created, 10) }
