package sqlite

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"slices"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/purge"
)

// transaction is the writing connection with its prepared statements. Its statements are
// never interrupted, so that their outcome is always known.
type transaction struct {
	conn             *sql.Conn
	beginStmt        *sql.Stmt
	commitStmt       *sql.Stmt
	selectHead       *sql.Stmt
	insertHead       *sql.Stmt
	deleteEventsStmt *sql.Stmt
	hasEvent         *sql.Stmt
	removeHead       *sql.Stmt
	saveSnapshot     *sql.Stmt
	deleteSnapshots  *sql.Stmt
	selectSelf       *sql.Stmt
	selectVersion    *sql.Stmt

	// events and changed buffer new events and the updated sequence numbers of heads, until flush
	// writes them.
	events, changed bulk
	// fenced buffers the heads whose epoch has changed. They are written separately from other
	// changes, because setting the epoch also updates an index.
	fenced bulk
	budget purge.Budget

	// heads caches the heads that this connection has read or written. begin clears it if SQLite's
	// data_version shows that another connection has committed.
	heads   map[string]knownHead
	version int64

	era eraState
}

// knownHead is a row of the table head.
type knownHead struct {
	key  int64
	head persistence.Head
}

// maxHeads limits the number of cached heads that are kept between transactions. Each uses about
// 200 bytes.
const maxHeads = 16_384

// prepareLimit is how long the writer's new connection waits for a lock held by other connections
// that are opening or recovering the file.
const prepareLimit = time.Second

const insertHeadsSQL = "INSERT OR FAIL INTO head (key, id, highest, deleted_to, fence)"

func newTransaction(ctx context.Context, db *sql.DB) (*transaction, error) {
	var conn *sql.Conn
	err := retryWhileBusy(prepareLimit, nil, func() (err error) {
		conn, err = db.Conn(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	tx := &transaction{
		conn:   conn,
		events: bulk{insert: "INSERT OR FAIL INTO event (head, seq, epoch, name, payload, at, tags, crc)", columns: eventWidth},
		changed: bulk{insert: insertHeadsSQL, columns: 5,
			conflict: " ON CONFLICT (key) DO UPDATE SET highest = excluded.highest, deleted_to = excluded.deleted_to"},
		fenced: bulk{insert: insertHeadsSQL, columns: 5, conflict: " ON CONFLICT (key) DO UPDATE SET fence = excluded.fence"},
		heads:  map[string]knownHead{},
	}
	for _, s := range tx.statements() {
		err := retryWhileBusy(prepareLimit, nil, func() (err error) {
			*s.stmt, err = conn.PrepareContext(ctx, s.sql)
			return err
		})
		if err != nil {
			tx.discard()
			return nil, err
		}
	}
	return tx, nil
}

type statement struct {
	stmt **sql.Stmt
	sql  string
}

func (tx *transaction) statements() []statement {
	all := []statement{
		{&tx.beginStmt, "BEGIN IMMEDIATE"},
		{&tx.commitStmt, "COMMIT"},
		{&tx.selectHead, "SELECT key, highest, deleted_to, fence FROM head WHERE id = ?"},
		{&tx.insertHead, "INSERT INTO head (id, highest, deleted_to, fence) VALUES (?, ?, ?, ?)"},
		{&tx.deleteEventsStmt, "DELETE FROM event WHERE head = ? AND seq <= ?"},
		{&tx.hasEvent, hasEventSQL},
		{&tx.removeHead, removeHeadSQL},
		{&tx.saveSnapshot, "INSERT OR REPLACE INTO snapshot (head, seq, epoch, name, payload, at, crc) VALUES (?, ?, ?, ?, ?, ?, ?)"},
		{&tx.deleteSnapshots, dropSnapshotsSQL},
		{&tx.selectSelf, selectMetadata},
		{&tx.selectVersion, "PRAGMA data_version"},
	}
	return slices.Concat(all, tx.events.prepared(), tx.changed.prepared(), tx.fenced.prepared())
}

func (tx *transaction) begin() error {
	if err := tx.exec(tx.beginStmt); err != nil {
		return err
	}
	tx.budget = purge.Budget{}
	was := tx.version
	if err := tx.selectVersion.QueryRowContext(context.Background()).Scan(&tx.version); err != nil {
		return errors.Join(err, tx.rollback())
	}
	if tx.version != was || len(tx.heads) > maxHeads {
		clear(tx.heads)
	}
	return nil
}

// flush writes the buffered events and head updates. It must be called before commit.
func (tx *transaction) flush() error {
	if err := tx.beginEra(); err != nil {
		return err
	}
	if err := tx.events.flush(); err != nil {
		return err
	}
	if err := tx.changed.flush(); err != nil {
		return err
	}
	return tx.fenced.flush()
}

func (tx *transaction) commit() error {
	err := tx.exec(tx.commitStmt)
	tx.era.end(err == nil)
	return err
}

func (tx *transaction) rollback() error {
	tx.era.end(false)
	tx.events.drop()
	tx.changed.drop()
	tx.fenced.drop()
	// The cache may contain changes that are being rolled back.
	clear(tx.heads)
	_, err := tx.conn.ExecContext(context.Background(), "ROLLBACK")
	return err
}

// metadata reads the journal's id and owner.
func (tx *transaction) metadata() (metadata, error) {
	return scanMetadata(tx.selectSelf.QueryRowContext(context.Background()))
}

// discard closes the connection permanently; SQLite then undoes its open transaction.
// Statements prepared on a sql.Conn aren't closed with it, and SQLite keeps the connection
// open until they are. Errors are ignored: they add nothing.
func (tx *transaction) discard() {
	for _, s := range tx.statements() {
		if *s.stmt != nil {
			_ = (*s.stmt).Close()
		}
	}
	_ = tx.conn.Raw(func(any) error { return driver.ErrBadConn })
	_ = tx.conn.Close()
}

func (tx *transaction) exec(stmt *sql.Stmt, args ...any) error {
	_, err := stmt.ExecContext(context.Background(), args...)
	return err
}

// onHead passes the head of id to decide, and stores the returned head if it differs. It then calls
// write, if not nil, with the head's primary key. If decide returns an error, nothing changes.
func (tx *transaction) onHead(
	id string,
	decide func(h persistence.Head) (persistence.Head, error),
	write func(key int64) error,
) error {
	row, known, err := tx.head(id)
	if err != nil {
		return err
	}
	key, head := row.key, row.head
	next, err := decide(head)
	if err != nil {
		return err
	}
	highest, deletedTo := bounded(next.Highest), bounded(next.DeletedTo)
	switch {
	case !known && (write != nil || next != head):
		result, err := tx.insertHead.ExecContext(context.Background(), id, highest, deletedTo, encodeEpoch(next.Fence))
		if err != nil {
			return err
		}
		if key, err = result.LastInsertId(); err != nil {
			return err
		}
	case known && next != head:
		fence := encodeEpoch(next.Fence)
		if next.Highest != head.Highest || next.DeletedTo != head.DeletedTo {
			tx.changed.add(key, id, highest, deletedTo, fence)
		}
		if next.Fence != head.Fence {
			tx.fenced.add(key, id, highest, deletedTo, fence)
		}
	}
	if key != 0 {
		tx.heads[id] = knownHead{key, next}
	}
	if write == nil {
		return nil
	}
	return write(key)
}

// head returns the head of id, and whether there is one.
func (tx *transaction) head(id string) (row knownHead, known bool, err error) {
	row, known = tx.heads[id]
	if known {
		return row, true, nil
	}
	var fence []byte
	err = tx.selectHead.QueryRowContext(context.Background(), id).Scan(&row.key, &row.head.Highest, &row.head.DeletedTo, &fence)
	if errors.Is(err, sql.ErrNoRows) {
		return knownHead{}, false, nil
	}
	if err == nil {
		row.head.Fence, err = decodeEpoch(fence)
	}
	return row, err == nil, err
}

func (tx *transaction) insertEvents(key int64, values []any) error {
	for i := 0; i < len(values); i += eventWidth {
		values[i] = key
	}
	tx.events.add(values...)
	return nil
}

// deleteEvents deletes the events up to seq of the head with the given key. It flushes first,
// because some of them may have been appended in this transaction.
func (tx *transaction) deleteEvents(key, seq int64) error {
	if err := tx.flush(); err != nil {
		return err
	}
	return tx.exec(tx.deleteEventsStmt, key, seq)
}
