package postgres

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/troupe-go/troupe/persistence/internal/notify"
)

const (
	// reclaimAfter is how long a pool starves before the others shrink to one connection. An earlier refusal may be due to
	// the pool's own attempts, which run in parallel.
	reclaimAfter = 100 * time.Millisecond
	// preemptAfter is how long a pool starves before the listener and the pools of lower priority lose their last connection.
	preemptAfter = 700 * time.Millisecond
	// surplusAfter is how long a connection of Troupe's pools is unused before a refusal of another pool closes it.
	surplusAfter = time.Second
	// maxReserveWait is how long a new connection of the application waits for those of Troupe's pools.
	maxReserveWait = time.Second
)

// poolGroup has the pools of one node, and shares the connections of a full server among them:
//
//   - Troupe's pools connect before the application's pool does, because a connection in use can't be taken back; see reserve.
//   - A pool that starves, which means that it can't get a first connection, takes one from the others; see refused.
//
// The group yields nothing to other nodes or programs, because they might keep connections that this node's requests need.
type poolGroup struct {
	cfg       Config
	preempted notify.List // tells the listener to disconnect

	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup

	mu          sync.Mutex
	pools       []*connPool
	reservation <-chan struct{} // closed when the application may connect; nil: no reservation is under way
}

func newPoolGroup(cfg Config) *poolGroup {
	g := &poolGroup{cfg: cfg}
	g.ctx, g.stop = context.WithCancel(context.Background())
	return g
}

// close ends the group's background work, and leaves the pools open.
func (g *poolGroup) close() {
	g.mu.Lock() // so that no work starts during the wait
	g.stop()
	g.mu.Unlock()
	g.running.Wait()
}

// open adds a new pool, which doesn't connect yet.
func (g *poolGroup) open(url string, most int, purpose priority) (*connPool, error) {
	c, err := poolConfig(url, g.cfg, most)
	if err != nil {
		return nil, err
	}
	return g.openConfig(c, purpose)
}

func (g *poolGroup) openConfig(c *pgxpool.Config, purpose priority) (*connPool, error) {
	p, err := newPool(c, g, purpose)
	if err != nil {
		return nil, err
	}
	g.add(p)
	return p, nil
}

// borrow adds the program's own pool.
func (g *poolGroup) borrow(pool *pgxpool.Pool) *connPool {
	p := &connPool{Pool: pool, group: g, purpose: applicationPriority, borrowed: true}
	g.add(p)
	return p
}

func (g *poolGroup) add(p *connPool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pools = append(g.pools, p)
}

func (g *poolGroup) remove(p *connPool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pools = slices.DeleteFunc(g.pools, func(member *connPool) bool { return member == p })
}

func (g *poolGroup) members() []*connPool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.pools)
}

// reserve waits until each of Troupe's pools has a connection, or has failed to connect. Concurrent calls share one attempt.
func (g *poolGroup) reserve(ctx context.Context) {
	select {
	case <-g.startReservation():
	case <-ctx.Done():
	}
}

func (g *poolGroup) startReservation() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ctx.Err() != nil {
		return g.ctx.Done()
	}
	if g.reservation == nil {
		waiting, endWait := context.WithTimeout(g.ctx, maxReserveWait)
		g.reservation = waiting.Done()
		g.running.Go(func() {
			defer endWait()
			g.connectEssential()
			g.mu.Lock()
			defer g.mu.Unlock()
			g.reservation = nil
		})
	}
	return g.reservation
}

func (g *poolGroup) connectEssential() {
	ctx, cancel := context.WithTimeout(g.ctx, g.cfg.timeout())
	defer cancel()
	var attempts sync.WaitGroup
	for _, p := range g.members() {
		if p.purpose != applicationPriority {
			attempts.Go(func() { reportRefusal(p, p.ensureConnected(ctx)) })
		}
	}
	attempts.Wait()
}

// refused makes room for p. Unless p starves, no pool loses a connection that it needs.
func (g *poolGroup) refused(p *connPool) {
	ctx, cancel := context.WithTimeout(g.ctx, g.cfg.timeout())
	defer cancel()
	starved := p.noteRefusal()
	if starved < reclaimAfter {
		g.trimFor(ctx, p)
		return
	}
	preempts := starved >= preemptAfter
	if preempts && p.priority() != unusedPriority {
		g.preempted.Tell()
	}
	for _, member := range g.members() {
		if preempts && member.priority() < p.priority() {
			g.preempt(ctx, member)
		} else {
			member.capAt(ctx, 1)
		}
	}
}

// trimFor trims Troupe's other pools early. Unlike the application's pool, each of them works with one connection.
func (g *poolGroup) trimFor(ctx context.Context, p *connPool) {
	for _, member := range g.members() {
		if member != p && member.purpose != applicationPriority {
			trim(ctx, member, 1, time.Now().Add(-surplusAfter))
		}
	}
}

// preempt takes all connections from a pool.
func (g *poolGroup) preempt(ctx context.Context, p *connPool) {
	p.capAt(ctx, 0)
	g.mu.Lock()
	defer g.mu.Unlock()
	if p.borrowed && g.ctx.Err() == nil {
		g.running.Go(func() { p.suspend(g.ctx) })
	}
}
