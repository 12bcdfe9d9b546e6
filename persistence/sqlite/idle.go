package sqlite

import (
	"context"
	"database/sql/driver"
	"sync"
	"sync/atomic"

	modernc "modernc.org/sqlite"
)

// idleGate runs a write at a moment when no connection of a pool is in use. At any other moment,
// the write could fail one of the application's transactions: SQLite doesn't wait if a transaction
// that has read tries to write and meets another writer. The gate never waits for a connection, so
// it can't cause a deadlock.
type idleGate struct {
	// write is called whenever the pool becomes idle, by the goroutine that releases the last
	// connection.
	write func()
	// done becomes true once the gate's function no longer needs to be called when the pool is
	// idle. The gate then stops counting the connections in use.
	done *atomic.Bool

	// mu guards the count of connections in use. It is held while the gate's write function runs,
	// so that no connection can be used meanwhile.
	mu    sync.Mutex
	inUse int
}

// driverConn has all methods of the driver's connections, which an application can reach through
// [sql.Conn.Raw].
type driverConn interface {
	fullConn
	modernc.HookRegisterer
	modernc.AuthorizerRegisterer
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

// track wraps a newly opened connection so that the gate knows when it is in use. It returns conn
// unchanged if the gate is no longer needed.
func (g *idleGate) track(conn driver.Conn) driver.Conn {
	full, ok := conn.(driverConn)
	if !ok || g.done.Load() {
		return conn
	}
	tracked := &trackedConn{driverConn: full, gate: g}
	tracked.acquire()
	return tracked
}

// trackedConn is a connection that reports to an idleGate when it is in use, which means checked
// out of the pool or inside a transaction.
type trackedConn struct {
	driverConn
	gate *idleGate
	// inUse is true while the gate counts this connection as busy. It needs no lock, because
	// database/sql serialises the calls on a connection.
	inUse bool
}

// ResetSession marks the connection as in use. database/sql calls it before it reuses a pooled
// connection.
func (c *trackedConn) ResetSession(ctx context.Context) error {
	c.acquire()
	return c.driverConn.ResetSession(ctx)
}

// IsValid marks the connection as idle, unless a transaction is open. database/sql calls it when
// the connection returns to the pool.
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

// inTransaction reports whether a transaction is open, as it is after the application has executed
// BEGIN itself. It relies on a nested BEGIN failing, and takes no database lock.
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
