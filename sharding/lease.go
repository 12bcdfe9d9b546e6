package sharding

import (
	"cmp"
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
	readAt   time.Time // when the latest reading began
	logAt    time.Time // when the next failure to get a lease is logged
	failed   time.Time // since when the attempts to get a lease fail; zero: they don't

	busy    atomic.Bool           // one goroutine at a time asks the store, and owns what follows
	clients map[int]*owner.Client // by number
	latest  int                   // the number of this node's latest lease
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
		reading
	}
	// readLeasesNow says that the lease of another node may run out now, or that a new coordinator waits for a reading.
	readLeasesNow struct{}
)

// reading is what the store has said about all leases.
type reading struct {
	owners  []string
	holders []string  // also former ones
	nextEnd time.Time // of a lease; zero: none has an owner
}

// failoverTTL is the default TTL with LeaseFailover. A shorter one would restart entities in a pause of 2 s.
const failoverTTL = 3 * time.Second

// storeMax is how long the store of leases may take to answer.
const storeMax = 5 * time.Second

// maxLeaseless is how long a host may fail to get its lease before it counts as not ready.
const maxLeaseless = 10 * time.Second

func newLeases(n *node, store lease.Store) *leases {
	limit := storeMax
	if n.config.LeaseFailover {
		ttl := cmp.Or(lease.TTLOf(store), failoverTTL)
		store, limit = lease.WithTTL(store, ttl), min(limit, ttl/3) // a reading that hangs delays the next lease of this node
	}
	return &leases{node: n, configured: store, store: lease.WithTimeout(n.sys, store, limit), clients: map[int]*owner.Client{}}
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

// acquire gets the first lease that is free, and begins a session with it. With LeaseFailover, this node tries its latest
// lease before all others: after an outage of the store, all nodes would otherwise read all leases.
func (l *leases) acquire(ctx context.Context, number uint64, lost func(error)) (*session, error) {
	defer l.busy.Store(false) // not in the callback: a region that has restarted gets none
	if l.node.config.LeaseFailover && l.latest > 0 {
		found, err := l.store.Get(ctx, l.nameOf(l.latest))
		if err != nil {
			return nil, err
		}
		if found.Version > 0 { // else the store has lost its records, and readers wouldn't see a lease behind a gap
			if s, err := l.take(ctx, l.latest, found, number, lost); !errors.Is(err, lease.ErrHeld) {
				return s, err
			}
		}
	}
	for i := 0; ; i++ {
		found, err := l.store.Get(ctx, l.nameOf(i))
		if err != nil {
			return nil, err
		}
		if s, err := l.take(ctx, i, found, number, lost); !errors.Is(err, lease.ErrHeld) {
			return s, err
		}
	}
}

// take begins a session with one lease, which has just been read. It returns lease.ErrHeld if another node has that lease.
func (l *leases) take(ctx context.Context, i int, found lease.Record, number uint64, lost func(error)) (s *session, err error) {
	self := l.node.self.String()
	if found.Owner != "" && found.Owner != self {
		return nil, lease.ErrHeld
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
	case err != nil:
		return nil, err
	case l.ended.Load():
		return nil, errors.Join(actor.ErrStopped, at.ReleaseAndWait(ctx))
	}
	l.latest = i
	return &session{number, at, hold}, nil
}

// read returns the owners of all leases. It frees those that have run out.
func (l *leases) read(ctx context.Context) (result reading, err error) {
	defer l.busy.Store(false)
	var all []lease.Record
	for {
		found, err := l.store.Get(ctx, l.nameOf(len(all)))
		if err != nil {
			return reading{}, err
		}
		if found.Version == 0 {
			break
		}
		all = append(all, found)
	}
	now := l.node.sys.Clock().Now()
	for _, i := range l.known.Read(now, all) {
		free := lease.Record{Version: all[i].Version + 1, Token: all[i].Token, TTL: all[i].TTL}
		if l.store.Swap(ctx, l.nameOf(i), all[i], free) == nil {
			all[i] = free
		}
	}
	for _, r := range all {
		if r.Owner != "" {
			result.owners = append(result.owners, r.Owner)
		}
	}
	result.holders, result.nextEnd = l.known.Holders(), l.known.NextEnd(now)
	return result, nil
}

// release releases this node's lease permanently.
func (l *leases) release(ctx context.Context) error {
	l.ended.Store(true)
	if s := l.mine.Swap(nil); s != nil {
		return s.client.ReleaseAndWait(ctx)
	}
	return nil
}
