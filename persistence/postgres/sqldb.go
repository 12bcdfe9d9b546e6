package postgres

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/troupe-go/troupe/persistence"
)

// groupAt returns the pool group of at.Journal if that is a PostgreSQL store. Otherwise it creates
// a group, which the caller must close, and sets isNew.
func groupAt(at persistence.Location, cfg Config) (group *poolGroup, isNew bool) {
	if store, ok := at.Journal.(interface{ pools() *poolGroup }); ok {
		return store.pools(), false
	}
	return newPoolGroup(cfg), true
}

// openDB returns a *sql.DB backed by a new pool. The parameter most is the pool's maximum size, and
// kept is the size to which it shrinks when idle.
func openDB(at persistence.Location, cfg Config, purpose priority, most, kept int) (*sql.DB, error) {
	c, err := poolConfig(at.URL, cfg, most)
	if err != nil {
		return nil, err
	}
	owner := &owningConnector{}
	afterConnect := c.AfterConnect
	c.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		owner.sockets.add(conn)
		return afterConnect(ctx, conn)
	}
	group, ownsGroup := groupAt(at, cfg)
	pool, err := group.openConfig(c, purpose)
	if err != nil {
		return nil, err
	}
	owner.poolConnector = poolConnector{stdlib.GetPoolConnector(pool.Pool), cfg, pool, group, ownsGroup}
	owner.stopTrimming = startTrimming(cfg, kept, pool)
	return withoutIdle(owner), nil
}

// borrowDB returns a *sql.DB backed by a user-supplied pool. Closing the DB leaves the pool open.
func borrowDB(at persistence.Location, cfg Config, pool *pgxpool.Pool) *sql.DB {
	group, ownsGroup := groupAt(at, cfg)
	return withoutIdle(poolConnector{stdlib.GetPoolConnector(pool), cfg, group.borrow(pool), group, ownsGroup})
}

// withoutIdle returns a *sql.DB that keeps no idle connections itself. They return to the
// underlying pgx pool, which checks them before reuse.
func withoutIdle(connector driver.Connector) *sql.DB {
	db := sql.OpenDB(connector)
	db.SetMaxIdleConns(0)
	return db
}

// poolConnector supplies database/sql with connections from a connPool. It retries while the server
// is at its connection limit.
type poolConnector struct {
	driver.Connector
	cfg       Config
	pool      *connPool
	group     *poolGroup
	ownsGroup bool
}

func (c poolConnector) Connect(ctx context.Context) (conn driver.Conn, err error) {
	c.pool.used.Store(true)
	err = whileFull(ctx, c.pool, c.cfg, func(ctx context.Context) (err error) {
		if c.pool.borrowed {
			err = c.pool.checkBorrowed(ctx)
		}
		if err == nil {
			conn, err = c.Connector.Connect(ctx)
		}
		return markConnectError(ctx, err)
	})
	// Behind a pooler without a free server connection, the pool gives up each idle connection after its
	// ping, and a new connection then times out too. The advice is useless if it was already followed.
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil && !c.pool.borrowed && c.pool.Config().PingTimeout <= c.cfg.timeout() {
		err = fmt.Errorf("%w; if a pooler is paused or fully occupied, and queries should wait for it, "+
			"add pool_ping_timeout=5m to the database's URL", err)
	}
	return conn, err
}

// Close removes the connection pool from the [poolGroup] that coordinates this node's pools, and
// closes that group if c owns it.
func (c poolConnector) Close() error {
	c.group.remove(c.pool)
	if c.ownsGroup {
		c.group.close()
	}
	return nil
}

// owningConnector makes sql.DB.Close close the pool.
type owningConnector struct {
	poolConnector
	sockets      sockets
	stopTrimming func()
}

// Close closes the pool, waiting up to Config.Timeout for connections in use. It then closes their
// sockets, so that the server rolls their transactions back, and returns an error.
func (c *owningConnector) Close() error {
	_ = c.poolConnector.Close() // never fails
	c.stopTrimming()
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		c.pool.Close() // returns when the last connection is released
	}()
	select {
	case <-closed:
		return nil
	case <-time.After(c.cfg.timeout()):
	}
	inUse := c.pool.Stat().AcquiredConns()
	c.sockets.closeAll()
	return fmt.Errorf("close database: disconnected %d connections that were still in use after %v; end each sql.Tx, and close each sql.Rows and sql.Conn",
		inUse, c.cfg.timeout())
}

// sockets tracks the network connections of a pool. Unlike a pgx.Conn, a socket can be closed while
// another goroutine uses it.
type sockets struct {
	mu   sync.Mutex
	open []socket
}

type socket struct {
	net.Conn
	ended <-chan struct{}
}

func (s socket) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

func (s *sockets) add(conn *pgx.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = append(slices.DeleteFunc(s.open, socket.hasEnded), socket{conn.PgConn().Conn(), conn.PgConn().CleanupDone()})
}

func (s *sockets) closeAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, socket := range s.open {
		_ = socket.Close() // it may be closed already
	}
	s.open = nil
}
