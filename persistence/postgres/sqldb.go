package postgres

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
)

// openDB returns a *sql.DB with a pool of its own, which keeps some of its connections while it is idle.
func openDB(url string, cfg Config, most, kept int) (*sql.DB, error) {
	c, err := poolConfig(url, cfg, most)
	if err != nil {
		return nil, err
	}
	owner := &owningConnector{cfg: cfg}
	afterConnect := c.AfterConnect
	c.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		owner.sockets.add(conn)
		return afterConnect(ctx, conn)
	}
	if owner.pool, err = pgxpool.NewWithConfig(context.Background(), c); err != nil {
		return nil, err
	}
	owner.Connector = markingConnector{stdlib.GetPoolConnector(owner.pool)}
	owner.stopTrimming = startTrimming(cfg, kept, owner.pool)
	return withoutIdle(owner), nil
}

// borrowDB returns a *sql.DB on a pool of the program. Closing the DB leaves the pool open.
func borrowDB(pool *pgxpool.Pool, cfg Config) *sql.DB {
	return withoutIdle(borrowingConnector{markingConnector{stdlib.GetPoolConnector(pool)}, cfg})
}

// withoutIdle returns a DB whose idle connections go back to the pool, which checks them.
func withoutIdle(connector driver.Connector) *sql.DB {
	db := sql.OpenDB(connector)
	db.SetMaxIdleConns(0)
	return db
}

// borrowingConnector waits while the server is full.
type borrowingConnector struct {
	driver.Connector
	cfg Config
}

// borrowedPause is longer than fullPause, because each attempt asks the server: blockSlot needs the store's hooks.
const borrowedPause = 100 * time.Millisecond

func (c borrowingConnector) Connect(ctx context.Context) (conn driver.Conn, err error) {
	err = retryRefused(ctx, c.cfg, func(ctx context.Context) (err error) {
		conn, err = c.Connector.Connect(ctx)
		return err
	}, func(ctx context.Context) { sleep(ctx, borrowedPause) })
	return conn, err
}

// owningConnector waits while the server is full, and makes sql.DB.Close close the pool.
type owningConnector struct {
	driver.Connector
	pool         *pgxpool.Pool
	cfg          Config
	sockets      sockets
	stopTrimming func()
}

func (c *owningConnector) Connect(ctx context.Context) (conn driver.Conn, err error) {
	err = whileFull(ctx, c.pool, c.cfg, func(ctx context.Context) (err error) {
		conn, err = c.Connector.Connect(ctx)
		return err
	})
	return conn, err
}

// Close waits for the connections in use for Config.Timeout. Then it disconnects them, so that the server ends their transactions.
func (c *owningConnector) Close() error {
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

// sockets has the network connections of a pool. Unlike a pgx.Conn, they can be closed while another goroutine uses them.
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
