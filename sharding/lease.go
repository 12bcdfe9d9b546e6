package sharding

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/sharding/internal/core"
)

// leases has the lease that protects all shards of this node, and reads those of the other
// nodes. Package core has the rules.
type leases struct {
	node       *node
	configured lease.Store // as configured, for this node's own lease
	store      lease.Store // the same, with a time limit
	mine       atomic.Pointer[session]
	ended      atomic.Bool // the node has left, and needs none any more

	// owned by the region's turn
	sessions uint64
	nextAt   time.Time
	failed   time.Time // since when the attempts to get a lease fail; zero: they don't

	busy    atomic.Bool           // one goroutine at a time asks the store, and owns what follows
	clients map[int]*owner.Client // by number
	known   core.Leases
}

// session is the time for which this node holds a lease without a break.
type session struct {
	number uint64
	client *owner.Client
	hold   *owner.Hold
}

type (
	leaseLost struct {
		session uint64
		why     error
	}
	// leaseOwners has the owners of all leases, as read since begun during a session.
	leaseOwners struct {
		session uint64
		begun   time.Time
		owners  []string
	}
)

// storeMax is how long the store of leases may take to answer.
const storeMax = 5 * time.Second

// leaselessMax is how long a host may fail to get its lease before it counts as not ready.
const leaselessMax = 10 * time.Second

func newLeases(n *node, store lease.Store) *leases {
	return &leases{node: n, configured: store, store: lease.WithTimeout(n.sys, store, storeMax), clients: map[int]*owner.Client{}}
}

// nameOf returns the name of one of the leases, which are numbered from 0.
func (l *leases) nameOf(i int) string {
	return fmt.Sprintf("%s-%s-%d", l.node.cluster.Scope(), l.node.name, i)
}

// holds reports whether this node still holds the lease that it had in a session.
func (l *leases) holds(number uint64) bool {
	s := l.mine.Load()
	return s != nil && s.number == number && s.hold.Valid()
}

// acquire gets the first lease that is free, and begins a session with it.
func (l *leases) acquire(ctx context.Context, number uint64, lost func(error)) (*session, error) {
	defer l.busy.Store(false) // not in the callback: a region that has restarted gets none
	self := l.node.self.String()
	for i := 0; ; i++ {
		found, err := l.store.Get(ctx, l.nameOf(i))
		if err != nil {
			return nil, err
		}
		if found.Owner != "" && found.Owner != self {
			continue
		}
		at := l.clients[i]
		if at == nil {
			if at, err = owner.NewClient(l.node.sys, l.configured, lease.Settings{Name: l.nameOf(i), Owner: self}); err != nil {
				return nil, err
			}
			l.clients[i] = at
		}
		hold, err := at.TryAcquire(ctx, lost)
		switch {
		case errors.Is(err, lease.ErrHeld): // another node was faster
		case err == nil && l.ended.Load():
			return nil, errors.Join(actor.ErrStopped, at.ReleaseAndWait(ctx))
		default:
			return &session{number, at, hold}, err
		}
	}
}

// read returns the owners of all leases. It frees those that have run out.
func (l *leases) read(ctx context.Context) (owners []string, err error) {
	defer l.busy.Store(false)
	var all []lease.Record
	for {
		found, err := l.store.Get(ctx, l.nameOf(len(all)))
		if err != nil {
			return nil, err
		}
		if found.Version == 0 {
			break
		}
		all = append(all, found)
	}
	for _, i := range l.known.Read(l.node.sys.Clock().Now(), all) {
		free := lease.Record{Version: all[i].Version + 1, Token: all[i].Token, TTL: all[i].TTL}
		if l.store.Swap(ctx, l.nameOf(i), all[i], free) == nil {
			all[i] = free
		}
	}
	for _, r := range all {
		if r.Owner != "" {
			owners = append(owners, r.Owner)
		}
	}
	return owners, nil
}

// release releases this node's lease permanently.
func (l *leases) release(ctx context.Context) error {
	l.ended.Store(true)
	if s := l.mine.Swap(nil); s != nil {
		return s.client.ReleaseAndWait(ctx)
	}
	return nil
}
