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
	// reclaimAfter is how long a pool must fail to open its first connection before the node's
	// other pools shrink to one connection each. An earlier refusal may be caused by the pool's own
	// parallel attempts.
	reclaimAfter = 100 * time.Millisecond
	// preemptAfter is how long a pool must fail to open its first connection before the LISTEN
	// connection and all connections of lower-priority pools are closed.
	preemptAfter = 700 * time.Millisecond
	// surplusAfter is how long a spare connection of Troupe's pools must have been idle to be
	// closed when the server refuses a connection of another pool.
	surplusAfter = time.Second
	// maxReserveWait is the longest time that the application's pool delays a new connection to let
	// Troupe's pools connect first.
	maxReserveWait = time.Second
)

// poolGroup coordinates the pools of one node when the server is at its connection limit:
//
//   - Troupe's pools connect before the application's pool does, because a connection that is in
//     use can't be reclaimed; see reserve.
//   - If a pool can't open even one connection, the other pools close some of theirs; see refused.
//
// The group never closes connections for the benefit of other nodes or programs, because those
// might then keep capacity that this node's requests need.
type poolGroup struct {
	cfg       Config
	preempted notify.List // signals that the LISTEN connection must be closed

	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup

	mu    sync.Mutex
	pools []*connPool
	// reservation is non-nil while Troupe's pools are connecting ahead of the application's pool.
	// It is closed when the application may connect.
	reservation <-chan struct{}
}

func newPoolGroup(cfg Config) *poolGroup {
	g := &poolGroup{cfg: cfg}
	g.ctx, g.stop = context.WithCancel(context.Background())
	return g
}

// close stops the group's background work, and leaves the pools open.
func (g *poolGroup) close() {
	g.mu.Lock() // so that no work starts during the wait
	g.stop()
	g.mu.Unlock()
	g.running.Wait()
}

// open creates a pool and adds it to the group, without connecting. The parameter most is the
// pool's maximum size.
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

// borrow adds a user-supplied pool to the group, as the application's pool.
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

// reserve lets Troupe's internal pools connect before the application's pool does. It blocks until
// each has a connection or has failed to connect, for at most maxReserveWait. Concurrent calls
// share one attempt.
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

// refused frees connections after the server has refused one to p. At first it closes only spare
// idle connections. If p stays without any connection, refused limits all pools to one connection,
// and finally those of lower priority to none.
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

// trimFor closes spare idle connections of Troupe's pools other than p. It skips the application's
// pool, which, unlike Troupe's, may need more than one connection to make progress.
func (g *poolGroup) trimFor(ctx context.Context, p *connPool) {
	for _, member := range g.members() {
		if member != p && member.purpose != applicationPriority {
			trim(ctx, member, 1, time.Now().Add(-surplusAfter))
		}
	}
}

// preempt temporarily limits p to zero connections. Connections in use aren't interrupted.
func (g *poolGroup) preempt(ctx context.Context, p *connPool) {
	p.capAt(ctx, 0)
	g.mu.Lock()
	defer g.mu.Unlock()
	if p.borrowed && g.ctx.Err() == nil {
		g.running.Go(func() { p.suspend(g.ctx) })
	}
}
