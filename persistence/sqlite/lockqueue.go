package sqlite

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"time"
)

// lockQueue is a semaphore that gives the writers within a process fair access to the journal's
// write lock. SQLite doesn't queue waiters, so a store that commits continuously would starve the
// writes of reminders and offsets. The semaphore is only for fairness; SQLite's lock protects the
// data.
type lockQueue chan struct{}

func newLockQueue() lockQueue { return make(lockQueue, 1) }

// take acquires the semaphore, and returns a function that releases it. After a fifth of
// BusyTimeout, take returns without the semaphore, because the holder is then probably waiting for
// another process. It does the same if ctx is done. release must be called in either case.
func (t lockQueue) take(ctx context.Context, cfg Config) (release func()) {
	release = func() { <-t }
	select {
	case t <- struct{}{}:
		return release
	default:
	}
	timer := time.NewTimer(cfg.busyTimeout() / 5)
	defer timer.Stop()
	select {
	case t <- struct{}{}:
		return release
	case <-timer.C:
	case <-ctx.Done():
	}
	return func() {}
}

// journalFile gives access to a journal's file without going through a Store, for example for
// reminders, offsets and backups.
type journalFile struct {
	path      string
	cfg       Config
	lockQueue lockQueue
}

// poolSize is the number of connections in a pool from openPool. It bounds how many of that pool's
// commits a batch of events may have to wait for.
const poolSize = 4

// openPool returns a pool on the journal's file whose writes wait in j's [lockQueue]. The pool
// never creates the file.
func (j journalFile) openPool() (*sql.DB, error) {
	name := existingDSN(j.path, j.cfg.waiting(), j.cfg.Durability.pragma(), secureDelete, autoCheckpoint, logSizeLimit)
	connector, err := newConnector(name + "&_txlock=immediate")
	if err != nil {
		return nil, err
	}
	db := sql.OpenDB(queuedConnector{connector, j})
	db.SetMaxOpenConns(poolSize)
	db.SetMaxIdleConns(poolSize)
	return db, nil
}

type queuedConnector struct {
	driver.Connector
	journal journalFile
}

func (c queuedConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	full, ok := conn.(fullConn)
	if !ok {
		return nil, errors.Join(fmt.Errorf("the connection %T lacks methods; use the version of modernc.org/sqlite that this module requires", conn), conn.Close())
	}
	return &queuedConn{fullConn: full, journal: c.journal}, nil
}

// fullConn has the methods of a connection that database/sql uses.
type fullConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
	driver.Pinger
	driver.SessionResetter
	driver.Validator
}

// queuedConn is a connection that waits in the journal's [lockQueue] before each write transaction,
// and before each single statement that changes rows outside a transaction.
type queuedConn struct {
	fullConn
	journal journalFile
	inTx    bool
}

func (c *queuedConn) BeginTx(ctx context.Context, opts driver.TxOptions) (driver.Tx, error) {
	if opts.ReadOnly {
		return c.fullConn.BeginTx(ctx, opts)
	}
	release := c.journal.lockQueue.take(ctx, c.journal.cfg)
	var tx driver.Tx
	err := c.poll(ctx, func() error {
		begun, err := c.fullConn.BeginTx(ctx, opts)
		if err == nil { // with an error, the driver returns a nil pointer in an interface that isn't nil
			tx = begun
		}
		return err
	})
	if err != nil {
		if tx != nil {
			err = errors.Join(err, tx.Rollback())
		}
		release()
		return nil, err
	}
	c.inTx = true
	return queuedTx{tx, c, release}, nil
}

func (c *queuedConn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (result driver.Result, err error) {
	if c.inTx || !isSingleWrite(query) {
		return c.fullConn.ExecContext(ctx, query, args)
	}
	release := c.journal.lockQueue.take(ctx, c.journal.cfg)
	defer release()
	err = c.poll(ctx, func() (err error) {
		result, err = c.fullConn.ExecContext(ctx, query, args)
		return err
	})
	return result, err
}

// isSingleWrite reports whether a query is one statement that changes rows, and so can be repeated
// if the file was locked.
func isSingleWrite(query string) bool {
	verb, _, _ := strings.Cut(strings.TrimSpace(query), " ")
	return (verb == "INSERT" || verb == "UPDATE" || verb == "DELETE") && !strings.Contains(query, ";")
}

// poll retries write while the file is locked, at the same rate as a Store does. It disables
// SQLite's busy handler meanwhile, which retries too rarely to compete with the stores of other
// processes.
func (c *queuedConn) poll(ctx context.Context, write func() error) error {
	cfg := c.journal.cfg
	if _, err := c.fullConn.ExecContext(context.Background(), "PRAGMA busy_timeout(0)", nil); err != nil {
		return err
	}
	err := retryWhileBusy(cfg.busyTimeout(), func() bool { return ctx.Err() == nil }, write)
	_, restored := c.fullConn.ExecContext(context.Background(), "PRAGMA "+cfg.waiting(), nil)
	if restored != nil {
		return errors.Join(err, restored)
	}
	return err
}

type queuedTx struct {
	driver.Tx
	conn    *queuedConn
	release func()
}

func (t queuedTx) Commit() error {
	defer t.end()
	return t.Tx.Commit()
}

func (t queuedTx) Rollback() error {
	defer t.end()
	return t.Tx.Rollback()
}

func (t queuedTx) end() {
	t.conn.inTx = false
	t.release()
}
