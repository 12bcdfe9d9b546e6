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

// priority decides which pool of a node gets the last connections of a full server.
type priority int

const (
	unusedPriority priority = iota // of a runtime pool before its first use
	applicationPriority
	runtimePriority
	journalPriority
)

// capFor is how long a cap lasts. It exceeds blockFor, so that a starving pool retries before the other pools grow again.
const capFor = 1500 * time.Millisecond

// coordinator is what a pool needs of its group.
type coordinator interface {
	// reserve precedes each new connection of the application.
	reserve(ctx context.Context)
	// refused follows each connection that a full server has refused.
	refused(p *connPool)
}

// connPool is a pool whose size can be capped temporarily. A connection above the cap is closed between two uses.
type connPool struct {
	*pgxpool.Pool
	group    coordinator
	purpose  priority
	borrowed bool            // the program's own pool, which lacks the hooks
	uncapped *pgxpool.Config // for connections outside of the pool; nil if borrowed

	used       atomic.Bool
	suspending atomic.Bool

	mu          sync.Mutex
	conns       map[*pgx.Conn]bool
	ceiling     int
	cappedUntil time.Time
	// The refusals since the pool has lost its last connection.
	firstRefusal, lastRefusal time.Time
}

// newPool returns a pool that doesn't connect yet. base comes from poolConfig.
func newPool(base *pgxpool.Config, group coordinator, purpose priority) (p *connPool, err error) {
	p = &connPool{group: group, purpose: purpose, uncapped: base, conns: map[*pgx.Conn]bool{}}
	c := base.Copy()
	c.BeforeConnect = func(ctx context.Context, conn *pgx.ConnConfig) error {
		if err := p.admit(ctx); err != nil {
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

// noteRefusal returns for how long the pool has been trying to get a first connection.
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

// admit returns nil if the pool may open another connection.
func (p *connPool) admit(ctx context.Context) error {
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

// admitBorrowed precedes each use of a borrowed pool, and takes the place of the hook that calls admit.
func (p *connPool) admitBorrowed(ctx context.Context) error {
	stat := p.Stat()
	if p.exceedsCap(int(stat.AcquiredConns()+stat.ConstructingConns()) + 1) {
		return errCapped
	}
	if stat.IdleConns() == 0 && stat.TotalConns() < stat.MaxConns() {
		return p.admit(ctx)
	}
	return nil
}

func (p *connPool) exceedsCap(size int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return size > p.ceiling && time.Now().Before(p.cappedUntil)
}

// evict reports whether conn is above the cap. The pool then stops counting conn, and leaves its place free for capFor.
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

// capAt caps the pool, unless a lower cap is in force, and closes the idle connections above the cap.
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

// suspend enforces a cap of zero on a borrowed pool, which the program may use directly. It closes each connection that
// it can acquire, and keeps the slot until the cap ends, so that the program's callers wait instead of reconnecting.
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

// ensureConnected gives the pool a working connection, unless all of its connections are in use.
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
	// blockFor is how long a pool is smaller by one connection after the server has refused that connection.
	blockFor = time.Second
	// blockStarvedFor is blockFor for a pool without connections, which must be the first to find a free place.
	blockStarvedFor = 250 * time.Millisecond
	fullPause       = 20 * time.Millisecond
)

// blocking marks the context with which blockSlot acquires a connection.
type blocking struct{}

var errBlocked = errors.New("the pool doesn't grow at present")

// blockSlot occupies the room for one new connection, so that callers queue in order instead of asking the server again.
// It returns when the pool is closed.
func (p *connPool) blockSlot() {
	ctx, cancel := context.WithTimeout(context.WithValue(context.Background(), blocking{}, true), 2*blockFor)
	defer cancel()
	if conn, err := p.Acquire(ctx); err == nil {
		conn.Release()
	}
}

// holdSlot takes the place of connecting for blockSlot.
func (p *connPool) holdSlot(ctx context.Context) error {
	sleep(ctx, blockStarvedFor)
	if p.size() > 0 {
		sleep(ctx, blockFor-blockStarvedFor)
	}
	return errBlocked
}
