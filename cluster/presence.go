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
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/gossip"
)

const (
	// presenceEvery is the interval at which a cluster renews the record in the lease store that
	// shows it is running.
	presenceEvery = 2 * time.Second
	// presenceTTL is how long another cluster is assumed to be running after it last renewed its
	// record in the lease store. It is long enough for that cluster to replace a crashed leader.
	presenceTTL = 10 * time.Second
	// presenceOverdue is how long the cluster's record in the lease store must be unchanged before
	// one of the oldest members renews it in place of the leader.
	presenceOverdue = presenceEvery * 3 / 2
)

var errPresenceUnknown = errors.New("the store of leases hasn't said yet whether another cluster of this name is running")

// presence is the actor that keeps a second cluster of the same name from becoming ready.
//
// A cluster's leader periodically renews a record in the lease store, the presence record, which
// identifies the cluster by its creation stamp. A member isn't ready while the record names another
// cluster and is still being renewed. The record belongs to the cluster rather than to one node, so
// the oldest members renew it if the leader doesn't. If the store fails before it has revealed
// another cluster, the node counts as ready.
type presence struct {
	c     *Cluster
	store lease.Store
	name  string
	// rival is the readiness error while another cluster of this name may be running, and nil
	// otherwise.
	rival atomic.Pointer[error]
	// ended is set when this node, as the last member to leave, clears the lease store's record
	// that this cluster is running. It prevents further renewals of the record.
	ended atomic.Bool

	// busy is set while a request to the lease store is in progress. This field and those below it
	// are used only within the actor's turns.
	busy bool
	// confirmed is set once the lease store has named this cluster, rather than another of the same
	// name, as the one that is running.
	confirmed bool
	seen      lease.Record
	// readAt is when this node last succeeded in reading the lease store's record of which cluster
	// is running under this name.
	readAt time.Time
	// unchanged is how long the lease store's record of which cluster is running under this name
	// has gone without a renewal.
	unchanged time.Duration
}

type presenceDue struct{}

// MarkIdlePoll lets troupetest postpone this message while the node is idle.
func (presenceDue) MarkIdlePoll() {}

// startPresence starts the [presence] actor, which detects a second cluster of the same name. It
// does nothing if no lease store is configured.
func (c *Cluster) startPresence() error {
	l := c.cfg.Lease
	if l.Store == nil {
		return nil
	}
	p := &presence{c: c, store: lease.WithTimeout(c.sys, l.Store, presenceEvery), name: l.settings(c.Scope(), c.self).Name + "-alive"}
	if lease.ValidName(p.name) != nil {
		return nil // the lease's name is too long with the suffix
	}
	p.rival.Store(&errPresenceUnknown)
	c.ReadyWhen("cluster", p.check)
	if err := c.sys.OnStop(actor.PhaseClusterExiting, "remove the presence of the cluster", p.remove); err != nil {
		return err
	}
	pid, err := access.Spawner(c.sys).Spawn("cluster-presence", func() actor.Actor { return p })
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

// Receive reads the presence record from the lease store, and renews it if that is this node's
// duty. Once the record has named this cluster, only the leader and the oldest members keep reading
// it.
func (p *presence) Receive(ctx *actor.Context) {
	v := p.c.State()
	leader, _ := v.Leader()
	leads, deputy := leader.Node == v.Self, slices.Contains(gossip.Observers(v, ""), v.Self)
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
		if p.mayWrite(r, ownerOf(v)) && due && !p.ended.Load() {
			p.renew(ctx, r, ownerOf(v))
		}
	})
}

// observe processes the presence record r, which has just been read, and tracks how long it has
// been unchanged. A long gap between reads counts as only one interval, because the store may have
// been down, and then no cluster could renew the record.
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

// mayWrite updates this node's readiness from the presence record r, and reports whether this cluster
// may write the record. It may if the record is free, has expired, or has own as its owner.
func (p *presence) mayWrite(r lease.Record, own string) bool {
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

// remove clears the presence record if this node is the last member to leave, so that the next
// cluster of this name becomes ready at once.
func (p *presence) remove(ctx context.Context) error {
	v := p.c.State()
	remains := func(m membership.Member) bool { return m.Node != v.Self && m.Status <= membership.Up }
	if v.SelfMember().UpNumber == 0 || slices.ContainsFunc(v.Members(), remains) {
		return nil
	}
	p.ended.Store(true)
	if r, err := p.store.Get(ctx, p.name); err == nil && r.Owner == ownerOf(v) {
		// If this write fails, the record expires after its TTL.
		_ = p.store.Swap(ctx, p.name, r, lease.Record{Version: r.Version + 1, Token: r.Token, TTL: r.TTL})
	}
	return nil
}

// ownerOf returns the string that identifies the cluster of v in the lease store's record of which
// cluster is running. It is derived from the cluster's creation time.
func ownerOf(v membership.View) string { return "cluster " + strconv.FormatInt(v.Created, 10) }
