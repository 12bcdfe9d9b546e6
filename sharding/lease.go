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

// leases manages the lease that protects all shards of this node, and reads the leases of the other
// nodes. internal/core/lease.go explains the protocol.
type leases struct {
	node       *node
	configured lease.Store // lease store without an added timeout, for this node's own lease
	store      lease.Store // lease store with a timeout on each call
	mine       atomic.Pointer[session]
	ended      atomic.Bool // the node has left, and must not acquire a lease again

	// sessions is the number of times that this node has acquired a lease. The fields sessions,
	// nextAt, readAt, logAt and failed are used only during the region's turn.
	sessions uint64
	nextAt   time.Time
	readAt   time.Time // when the latest read of all leases began
	logAt    time.Time // earliest time to log another failure to acquire a lease
	failed   time.Time // when acquiring a lease began to fail; zero after a success

	// busy is set while a goroutine is calling the lease store. Only that goroutine may use the
	// fields leases.clients, leases.latest and leases.known.
	busy    atomic.Bool
	clients map[int]*owner.Client // client for each lease that this node has tried, by lease index
	latest  int                   // index of the lease that this node acquired most recently
	known   core.Leases
}

// session is one uninterrupted period in which this node holds a lease.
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
	// leaseOwners passes the result of reading all leases to the coordinator. begun is when the
	// read began, and session identifies the lease that this node held at that time.
	leaseOwners struct {
		session uint64
		begun   time.Time
		reading
	}
	// readLeasesNow asks the region to read all leases immediately, because another node's lease
	// may just have expired or a new coordinator needs the result.
	readLeasesNow struct{}
)

// MarkPollEcho keeps troupetest from counting this message as activity of an idle node.
func (leaseOwners) MarkPollEcho() {}

// reading is the result of reading all nodes' leases from the store.
type reading struct {
	owners  []string
	holders []string  // latest holder of each lease, even if the lease is free now
	nextEnd time.Time // earliest time at which a lease may expire; zero if none is held
}

// failoverTTL is the default TTL of a lease with LeaseFailover. With a shorter TTL, a process pause
// of 2 s would restart the entities.
const failoverTTL = 3 * time.Second

// storeMax is the timeout for a call to the lease store.
const storeMax = 5 * time.Second

// maxLeaseless is how long a host may fail to get its lease before it counts as not ready.
const maxLeaseless = 10 * time.Second

func newLeases(n *node, store lease.Store) *leases {
	limit := storeMax
	if n.config.LeaseFailover {
		ttl := cmp.Or(lease.TTLOf(store), failoverTTL)
		// Keep the timeout short: while a read hangs, this node can't acquire a new lease.
		store, limit = lease.WithTTL(store, ttl), min(limit, ttl/3)
	}
	return &leases{node: n, configured: store, store: lease.WithTimeout(n.sys, store, limit), clients: map[int]*owner.Client{}}
}

// nameOf returns the name in the store of lease i. The leases of an entity type are numbered from
// 0.
func (l *leases) nameOf(i int) string {
	return fmt.Sprintf("%s-%s-%d", l.node.cluster.Scope(), l.node.name, i)
}

// holds reports whether this node still holds its lease from the acquisition with the given number.
// It returns false if that lease has expired or was released, even if the node has acquired a lease
// again since.
func (l *leases) holds(number uint64) bool {
	s := l.mine.Load()
	return s != nil && s.number == number && s.hold.Valid()
}

// acquire tries the numbered leases in the store in order, and acquires the first free one for this
// node. It returns a session for that lease; number identifies the session. lost is called if the
// lease is lost later.
//
// With LeaseFailover, acquire first tries the lease that this node held before. After an outage of
// the store, all nodes need a lease at once, and without this shortcut each would read through the
// leases of the others.
func (l *leases) acquire(ctx context.Context, number uint64, lost func(error)) (*session, error) {
	// Clear busy here instead of in the caller's callback, which doesn't run if the region restarts
	// in the meantime.
	defer l.busy.Store(false)
	if l.node.config.LeaseFailover && l.latest > 0 {
		found, err := l.store.Get(ctx, l.nameOf(l.latest))
		if err != nil {
			return nil, err
		}
		// Version 0 means that the store has lost its records. Readers stop at the first missing
		// lease, so they might not see this one.
		if found.Version > 0 {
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

// take tries to acquire lease i, whose record found has just been read, and returns a session with
// the given number. It returns lease.ErrHeld if another node holds the lease.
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
		// The node left during the acquisition, so the shutdown task won't release this lease.
		return nil, errors.Join(actor.ErrStopped, at.ReleaseAndWait(ctx))
	}
	l.latest = i
	return &session{number, at, hold}, nil
}

// read reads all nodes' leases from the store, frees those that have expired, and returns the
// holders.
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
