package postgres

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/troupe-go/troupe/persistence/internal/notify"
)

const (
	// reclaimAfter is how long a pool starves before the others shrink to one connection. An earlier refusal may be due to
	// the pool's own attempts, which run in parallel.
	reclaimAfter = 100 * time.Millisecond
	// preemptAfter is how long a pool starves before the listener and the pools of lower priority lose their last connection.
	preemptAfter = 700 * time.Millisecond
	// reserveWaitMax is how long a new connection of the application waits for those of Troupe's pools.
	reserveWaitMax = time.Second

	// monitorEvery is how often a group yields connections while the server is full.
	monitorEvery = time.Second
	// calmPeriods is the number of such periods between two tests of a server that has room.
	calmPeriods = 3
)

// poolGroup has the pools of one node, and shares the connections of a full server among them:
//
//   - Troupe's pools connect before the application's pool does, because a connection in use can't be taken back; see reserve.
//   - A pool that starves, which means that it can't get a first connection, takes one from the others; see refused.
//   - A pool of another node can't report that it starves, so the group keeps the server from staying full; see monitor.
type poolGroup struct {
	cfg        Config
	preempted  notify.List // tells the listener to disconnect
	sawRefusal atomic.Bool // since the monitor's last period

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
		waiting, endWait := context.WithTimeout(g.ctx, reserveWaitMax)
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

// refused makes room for p if p starves.
func (g *poolGroup) refused(p *connPool) {
	g.sawRefusal.Store(true)
	starved := p.noteRefusal()
	if starved < reclaimAfter {
		return
	}
	ctx, cancel := context.WithTimeout(g.ctx, g.cfg.timeout())
	defer cancel()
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

// preempt takes all connections from a pool.
func (g *poolGroup) preempt(ctx context.Context, p *connPool) {
	p.capAt(ctx, 0)
	g.mu.Lock()
	defer g.mu.Unlock()
	if p.borrowed && g.ctx.Err() == nil {
		g.running.Go(func() { p.suspend(g.ctx) })
	}
}

// startMonitor makes the group yield to other nodes, unless the program has declared how many connections belong to this node.
func (g *poolGroup) startMonitor(through *connPool) {
	if !g.cfg.hasBudget {
		g.running.Go(func() { g.monitor(through) })
	}
}

// monitor shrinks each pool by one connection in each period in which the server is full, down to one connection.
// If no other client takes the free places, the pools grow again.
func (g *poolGroup) monitor(through *connPool) {
	full := false
	for period := 1; sleep(g.ctx, monitorEvery); period++ {
		due := g.sawRefusal.Swap(false) || full || period%calmPeriods == 0 && !g.cfg.letsSleep()
		full = due && g.yieldIfFull(through)
	}
}

func (g *poolGroup) yieldIfFull(through *connPool) (yielded bool) {
	ctx, cancel := context.WithTimeout(forHousekeeping(g.ctx), g.cfg.timeout())
	defer cancel()
	hasSurplus := slices.ContainsFunc(g.members(), func(p *connPool) bool { return p.size() > 1 })
	if !hasSurplus || !g.serverIsFull(ctx, through) {
		return false
	}
	for _, p := range g.members() {
		p.capAt(ctx, max(1, p.size()-1))
	}
	return true
}

// serverIsFull tries to connect, unless the server's statistics show room. The statistics alone prove no shortage: they omit a
// pooler's limits, and include limits from which the user is exempt.
func (g *poolGroup) serverIsFull(ctx context.Context, through *connPool) bool {
	var open, limit int
	err := withConnection(ctx, through, g.cfg, func(conn *pgxpool.Conn) error {
		if sessionOf(conn.Conn()).pooled {
			return nil
		}
		return conn.QueryRow(ctx, usageSQL).Scan(&open, &limit)
	})
	if err != nil || open < limit {
		return false
	}
	conn, err := connectLike(ctx, through.uncapped, func(*pgx.ConnConfig) {})
	if err == nil {
		closeLike(ctx, through.uncapped, conn)
	}
	return isFull(err)
}
