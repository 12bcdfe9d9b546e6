package sqlite

import (
	"context"
	"database/sql/driver"
	"sync"
	"sync/atomic"

	modernc "modernc.org/sqlite"
)

// idleGate runs a write while no connection of a pool is in use. SQLite fails a transaction that has read and then meets
// another writer, without any wait, so a write at another moment could fail a transaction of the application.
// The gate never waits for a connection, so it can't cause a deadlock.
type idleGate struct {
	// write runs in the call that releases the last connection.
	write func()
	// done says that no write is left, so that connections are no longer counted.
	done *atomic.Bool

	mu    sync.Mutex // held during write
	inUse int
}

// driverConn has all methods of the driver's connections, which an application can reach through [sql.Conn.Raw].
type driverConn interface {
	fullConn
	modernc.HookRegisterer
	modernc.FileControl
	sync.Locker
	TryLock() bool
	Exec(query string, args []driver.Value) (driver.Result, error)
	Query(query string, args []driver.Value) (driver.Rows, error)
	ColumnInfo(query string) ([]modernc.ColumnInfo, error)
	IsReadOnly(schema string) (bool, error)
	Status(op modernc.DBStatusOp, reset bool) (current, high int, err error)
	Serialize() ([]byte, error)
	Deserialize(data []byte) error
	NewBackup(name string) (*modernc.Backup, error)
	NewRestore(name string) (*modernc.Backup, error)
}

// track returns a new connection in a form that reports its use to the gate.
func (g *idleGate) track(conn driver.Conn) driver.Conn {
	full, ok := conn.(driverConn)
	if !ok || g.done.Load() {
		return conn
	}
	tracked := &trackedConn{driverConn: full, gate: g}
	tracked.acquire()
	return tracked
}

// trackedConn is in use while it is outside its pool, or has an open transaction.
type trackedConn struct {
	driverConn
	gate  *idleGate
	inUse bool // database/sql makes one call at a time
}

// ResetSession is called when the connection leaves the pool.
func (c *trackedConn) ResetSession(ctx context.Context) error {
	c.acquire()
	return c.driverConn.ResetSession(ctx)
}

// IsValid is called when the connection returns to the pool.
func (c *trackedConn) IsValid() bool {
	valid := c.driverConn.IsValid()
	if valid && c.inUse && !c.inTransaction() {
		c.release()
	}
	return valid
}

func (c *trackedConn) Close() error {
	defer c.release()
	return c.driverConn.Close()
}

// inTransaction detects a transaction that the application has begun with a statement. The test takes no lock.
func (c *trackedConn) inTransaction() bool {
	_, err := c.ExecContext(context.Background(), "BEGIN; COMMIT", nil)
	return err != nil
}

func (c *trackedConn) acquire() {
	if c.inUse || c.gate.done.Load() {
		return
	}
	c.gate.mu.Lock()
	defer c.gate.mu.Unlock()
	c.inUse = true
	c.gate.inUse++
}

func (c *trackedConn) release() {
	if !c.inUse {
		return
	}
	c.gate.mu.Lock()
	defer c.gate.mu.Unlock()
	c.inUse = false
	c.gate.inUse--
	if c.gate.inUse == 0 && !c.gate.done.Load() {
		c.gate.write()
	}
}
