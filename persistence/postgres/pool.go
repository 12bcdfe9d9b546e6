package postgres

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// priority ranks the pools of a node. When the server is at its connection limit, pools of lower
// priority give up connections to those of higher priority.
type priority int

const (
	unusedPriority priority = iota // lowest priority: the reminder and offset pool before its first use
	applicationPriority
	runtimePriority
	journalPriority
)

// capFor is how long a temporary limit on a pool's size lasts. It exceeds blockFor, so that a pool
// without connections retries before the other pools can grow again.
const capFor = 1500 * time.Millisecond

// poolArbiter is the interface through which a pool calls its [poolGroup].
type poolArbiter interface {
	// reserve is called before the application's pool opens a connection, to let Troupe's pools
	// connect first.
	reserve(ctx context.Context)
	// refused is called each time that the server rejects a connection of p because of a connection
	// limit.
	refused(p *connPool)
}

// connPool is a pool whose size can be capped temporarily. A connection above the cap is closed
// between two uses.
type connPool struct {
	*pgxpool.Pool
	group   poolArbiter
	purpose priority
	// borrowed is set if the user supplied the pool. It then lacks the pgx callbacks, such as
	// BeforeConnect, that the store installs in its own pools.
	borrowed bool
	// uncapped is the pool's configuration without the hooks that limit its size, for opening
	// separate connections. It is nil for a user-supplied pool.
	uncapped *pgxpool.Config

	used       atomic.Bool
	suspending atomic.Bool

	mu          sync.Mutex
	conns       map[*pgx.Conn]bool
	ceiling     int
	cappedUntil time.Time
	// firstRefusal and lastRefusal delimit the current series of refused connection attempts,
	// during which the pool has had no connection.
	firstRefusal, lastRefusal time.Time
}

// newPool creates a pool without opening any connection. base must be a result of poolConfig.
func newPool(base *pgxpool.Config, group poolArbiter, purpose priority) (p *connPool, err error) {
	p = &connPool{group: group, purpose: purpose, uncapped: base, conns: map[*pgx.Conn]bool{}}
	c := base.Copy()
	c.BeforeConnect = func(ctx context.Context, conn *pgx.ConnConfig) error {
		if err := p.checkConnect(ctx); err != nil {
			return err
		}
		return base.BeforeConnect(ctx, conn)
	}
	c.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		err := base.AfterConnect(ctx, conn)
		if err == nil {
			p.add(conn)
		}
		return err
	}
	c.PrepareConn = func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		if p.evict(conn) {
			return false, nil
		}
		return base.PrepareConn(ctx, conn)
	}
	c.BeforeClose = func(conn *pgx.Conn) {
		p.remove(conn)
		if base.BeforeClose != nil {
			base.BeforeClose(conn)
		}
	}
	p.Pool, err = pgxpool.NewWithConfig(context.Background(), c)
	return p, err
}

func (p *connPool) priority() priority {
	if p.purpose == runtimePriority && !p.used.Load() {
		return unusedPriority
	}
	return p.purpose
}

func (p *connPool) add(conn *pgx.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns[conn] = true
	p.lastRefusal = time.Time{}
}

func (p *connPool) remove(conn *pgx.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, conn)
}

// size returns the number of established connections.
func (p *connPool) size() int {
	if p.borrowed {
		stat := p.Stat()
		return int(stat.IdleConns() + stat.AcquiredConns())
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.conns)
}

// noteRefusal records that the server refused a connection. It returns how long the pool has been
// trying to connect without having any connection, or 0 if it has one.
func (p *connPool) noteRefusal() (starved time.Duration) {
	if p.size() > 0 {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if now.Sub(p.lastRefusal) > 2*blockFor {
		p.firstRefusal = now
	}
	p.lastRefusal = now
	return now.Sub(p.firstRefusal)
}

// checkConnect returns nil if the pool may open another connection, and errCapped if that would
// exceed its temporary size limit. If p is the pool for the application's own queries, checkConnect
// first lets Troupe's internal pools connect, so that they have priority for the server's
// connections.
func (p *connPool) checkConnect(ctx context.Context) error {
	if ctx.Value(blocking{}) != nil {
		return p.holdSlot(ctx)
	}
	if p.purpose == applicationPriority && !p.exceedsCap(p.size()+1) {
		p.group.reserve(ctx)
	}
	if p.exceedsCap(p.size() + 1) {
		return errCapped
	}
	return nil
}

// checkBorrowed returns nil if a connection may be acquired from a user-supplied pool. It must be
// called before each use, because that pool has no BeforeConnect hook that calls checkConnect.
func (p *connPool) checkBorrowed(ctx context.Context) error {
	stat := p.Stat()
	if p.exceedsCap(int(stat.AcquiredConns()+stat.ConstructingConns()) + 1) {
		return errCapped
	}
	if stat.IdleConns() == 0 && stat.TotalConns() < stat.MaxConns() {
		return p.checkConnect(ctx)
	}
	return nil
}

func (p *connPool) exceedsCap(size int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return size > p.ceiling && time.Now().Before(p.cappedUntil)
}

// evict reports whether conn must be closed because the pool exceeds its temporary size limit. If
// so, it stops counting conn and renews the limit for capFor, so that another pool has time to
// connect.
func (p *connPool) evict(conn *pgx.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.conns) <= p.ceiling || !time.Now().Before(p.cappedUntil) {
		return false
	}
	delete(p.conns, conn)
	p.cappedUntil = time.Now().Add(capFor)
	return true
}

// capAt limits the pool to ceiling connections for the duration capFor, unless a lower limit is in
// force. It closes the idle connections above the limit.
func (p *connPool) capAt(ctx context.Context, ceiling int) {
	p.mu.Lock()
	if now := time.Now(); ceiling <= p.ceiling || now.After(p.cappedUntil) {
		p.ceiling, p.cappedUntil = ceiling, now.Add(capFor)
	}
	p.mu.Unlock()
	excess := p.size() - ceiling
	if excess <= 0 {
		return
	}
	for i, conn := range p.AcquireAllIdle(forHousekeeping(ctx)) { // calls evict, unless the pool is borrowed
		if p.borrowed && i < excess {
			_ = conn.Conn().Close(ctx)
		}
		conn.Release()
	}
}

// suspend enforces a temporary limit of zero connections on a pool that the program has supplied.
// The program can use that pool directly, without checking the limit. So suspend acquires each
// connection and closes it, but keeps its slot in the pool occupied until the limit expires. The
// program's queries then wait for a slot instead of opening new connections.
func (p *connPool) suspend(ctx context.Context) {
	if p.suspending.Swap(true) {
		return
	}
	defer p.suspending.Store(false)
	for ctx.Err() == nil && p.exceedsCap(1) {
		limited, cancel := context.WithTimeout(ctx, blockStarvedFor)
		if conn, err := p.Acquire(limited); err == nil {
			_ = conn.Conn().Close(limited)
			defer conn.Release()
		} else {
			p.Reset() // while the pool has free slots, a busy caller regains its connection before Acquire finds it idle
			sleep(limited, fullPause)
		}
		cancel()
	}
}

// ensureConnected verifies that the pool has a working connection, and opens one if necessary. It
// does nothing if the pool has connections and all are in use.
func (p *connPool) ensureConnected(ctx context.Context) error {
	if p.size() > 0 && p.Stat().IdleConns() == 0 {
		return nil
	}
	for left := p.size(); ; left-- { // after a failover, every connection is dead
		err := p.Ping(forHousekeeping(ctx))
		if err == nil || left == 0 {
			return err
		}
	}
}

const (
	// blockFor is how long a pool leaves a slot unused after the server has refused a connection.
	blockFor = time.Second
	// blockStarvedFor replaces blockFor for a pool that has no connections. It is shorter, so that
	// this pool is the first to connect when the server has free capacity.
	blockStarvedFor = 250 * time.Millisecond
	fullPause       = 20 * time.Millisecond
)

// blocking is a context key. It marks an Acquire by blockSlot, which should occupy a slot of the
// pool without connecting.
type blocking struct{}

var errBlocked = errors.New("the pool doesn't grow at present")

// blockSlot occupies one free slot of the pool for up to blockFor, without connecting. Callers then
// queue for the existing connections instead of trying the full server again. It returns early if
// the pool is closed.
func (p *connPool) blockSlot() {
	ctx, cancel := context.WithTimeout(context.WithValue(context.Background(), blocking{}, true), 2*blockFor)
	defer cancel()
	if conn, err := p.Acquire(ctx); err == nil {
		conn.Release()
	}
}

// holdSlot keeps a slot of the pool occupied without connecting, so that callers don't keep trying
// a server that is at its connection limit. It sleeps and then returns errBlocked. It runs in place
// of the connection attempt that blockSlot triggers.
func (p *connPool) holdSlot(ctx context.Context) error {
	sleep(ctx, blockStarvedFor)
	if p.size() > 0 {
		sleep(ctx, blockFor-blockStarvedFor)
	}
	return errBlocked
}
