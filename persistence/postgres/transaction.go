package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/purge"
)

// write is the changes of one call, as a value, so that one transaction can carry out many.
type write struct {
	id string
	// decide returns the next head of the id, by the rules of the journal; nil leaves the
	// head unchanged, unless the write appends events. A change to the zero Head removes the row. It may be called more than once; only its
	// last call counts.
	decide func(h persistence.Head) (persistence.Head, error)

	epoch      actor.Epoch
	appends    bool                  // events, or none to find out whether epoch is still the newest
	events     []persistence.Event   // to insert, under epoch
	deleteTo   uint64                // delete the events up to this one; 0: none
	superseded bool                  // see scan.Superseded
	save       *persistence.Snapshot // nil: none
	drop       *span                 // snapshots to delete; nil: none
	prefetch   *prefetched           // filled by the transaction; nil: none

	// Results, which are valid once the write has succeeded.
	unpurged bool  // the id has deleted events whose rows remain
	dropped  int64 // snapshots
}

// span is a range of sequence numbers, both included.
type span struct{ from, to int64 }

// The statements of a transaction. Heads are locked, and new ones inserted, in the order of
// their ids, so that transactions can't deadlock. A head that another transaction has
// locked is skipped, and its write waits for the next transaction: one blocked id delays no
// others.
const (
	// The lock comes before the transaction gets a number: readers assume that a
	// transaction with a number but without this lock writes no events.
	lockEventsSQL = `LOCK TABLE @event IN ROW EXCLUSIVE MODE`
	// The server keeps the plan of a prepared statement until the tables are analyzed, so the plan must
	// not depend on how small they are now. The cost of a disabled method would switch compilation on.
	fixedPlansSQL = `SELECT set_config('plan_cache_mode', 'force_generic_plan', true), set_config('jit', 'off', true),
		set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true),
		set_config('enable_hashjoin', 'off', true), set_config('enable_mergejoin', 'off', true)`
	// A write that has to wait for a row is parked, so that it delays no others.
	briefLocksSQL = `SET LOCAL lock_timeout = '100ms'`
	// A commit waits for the disk and the standbys only if its transaction has written to the WAL,
	// which locking a row does. All earlier commits are then durable, too.
	barrierSQL = `SELECT FROM @journal FOR KEY SHARE`
	// The planner would read the whole table for a list of ids in a single condition. A head
	// that is known but not returned is locked. OFFSET keeps the planner from hashing a whole table for EXISTS.
	lockHeadsSQL = `SELECT wanted.id, known_to, deleted_to, fence, writer,
			CASE WHEN known_to IS NULL THEN EXISTS (SELECT FROM @head known WHERE known.id = wanted.id OFFSET 0) ELSE false END,
			coalesce(` + unpurgedSQL + `, false)
		FROM unnest($1::text[]) AS wanted(id) LEFT JOIN LATERAL
			(SELECT id, known_to, deleted_to, fence, writer FROM @head WHERE id = wanted.id FOR NO KEY UPDATE SKIP LOCKED) h ON true`
	// Statements of their own, because they have to see what was committed before the heads were
	// locked. OFFSET keeps the planner from reading the whole table.
	formerSQL = `SELECT DISTINCT w.id FROM unnest($1::text[]) AS wanted(id) CROSS JOIN LATERAL
		(SELECT writer FROM @head WHERE id = wanted.id OFFSET 0) h JOIN @writer w ON w.id = h.writer WHERE w.id <> $2`
	lastEventsSQL = `SELECT wanted.id, e.seq FROM unnest($1::text[]) AS wanted(id) CROSS JOIN LATERAL
		(SELECT seq FROM @event WHERE id = wanted.id ORDER BY seq DESC LIMIT 1) e`
	selfSQL        = `SELECT id::text, owner, shift, pg_postmaster_start_time() FROM @journal`
	insertHeadsSQL = `INSERT INTO @head (id, known_to, deleted_to, fence, writer)
		SELECT *, $5::uuid FROM unnest($1::text[], $2::bigint[], $3::bigint[], $4::bytea[])`
	updateHeadsSQL = `UPDATE @head h SET known_to = new.known_to, deleted_to = new.deleted_to, fence = new.fence, writer = $5
		FROM unnest($1::text[], $2::bigint[], $3::bigint[], $4::bytea[]) AS new(id, known_to, deleted_to, fence) WHERE h.id = new.id`
	removeHeadsSQL = `DELETE FROM @head h USING unnest($1::text[]) AS old(id)
		WHERE h.id = old.id AND NOT EXISTS (SELECT FROM @snapshot s WHERE s.id = old.id OFFSET 0)`
	deleteEventsSQL = `DELETE FROM @event e USING unnest($1::text[], $2::bigint[]) AS old(id, seq) WHERE e.id = old.id AND e.seq <= old.seq`
	saveSnapshotSQL = `INSERT INTO @snapshot (id, seq, epoch, name, payload, at, crc) VALUES ($1, $2, $3, $4, $5, $6, $7)
		ON CONFLICT (id, seq) DO UPDATE SET epoch = excluded.epoch, name = excluded.name, payload = excluded.payload, at = excluded.at, crc = excluded.crc`
	// $4 is the limit; NULL for none.
	dropSnapshotsSQL = `DELETE FROM @snapshot WHERE id = $1 AND seq = ANY (ARRAY
		(SELECT seq FROM @snapshot WHERE id = $1 AND seq BETWEEN $2 AND $3 ORDER BY seq LIMIT $4))`
	storedSQL = `SELECT epoch, crc FROM @event WHERE id = $1 AND seq = $2`
)

// head is a row of the table during a transaction.
type head struct {
	persistence.Head
	writer   pgtype.UUID // with a claim to the head; null for none
	stored   bool        // the row exists
	changed  bool
	locked   bool // by another transaction
	unpurged bool // rows of deleted events remain, see package purge

	prefetch *prefetched // what the transaction reads for a claim of the id; nil: nothing
}

// transaction is a database transaction with its own connection, from locking the heads to
// the commit. It takes two round trips, however many writes it carries out.
type transaction struct {
	conn     *pgx.Conn
	cfg      Config
	metadata metadata
	ids      []string // sorted
	heads    map[string]*head
	writer   pgtype.UUID   // who writes: its row in the database
	former   []pgtype.UUID // other writers with claims to these heads
	budget   purge.Budget
}

// begin sends the statements in b, begins a transaction and locks the heads of ids, which must be sorted.
// The heads of former writers aren't valid: these writers may still append.
func begin(ctx context.Context, conn *pgx.Conn, b *pgx.Batch, cfg Config, writer pgtype.UUID, ids []string) (*transaction, error) {
	tx := &transaction{conn: conn, cfg: cfg, writer: writer, ids: ids, heads: make(map[string]*head, len(ids))}
	heads := make([]head, len(ids))
	for i, id := range ids {
		tx.heads[id] = &heads[i]
	}
	queueBegin(b, cfg)
	b.Queue(fixedPlansSQL)
	b.Queue(tx.sql(lockEventsSQL))
	b.Queue(tx.sql(lockHeadsSQL), ids).Query(func(rows pgx.Rows) error { return tx.scanHeads(rows) })
	b.Queue(tx.sql(formerSQL), ids, writer).Query(func(rows pgx.Rows) (err error) {
		tx.former, err = pgx.CollectRows(rows, pgx.RowTo[pgtype.UUID])
		return err
	})
	b.Queue(tx.sql(lastEventsSQL), ids).Query(tx.scanLast)
	// This comes after the locks. A take-over locks all heads, so it happens either after
	// this transaction or before this query.
	b.Queue(tx.sql(selfSQL)).QueryRow(func(row pgx.Row) (err error) {
		tx.metadata, err = scanMetadata(row)
		return err
	})
	return tx, send(ctx, conn, b)
}

func (tx *transaction) sql(text string) string { return qualify(text, tx.cfg.schema()) }

func (tx *transaction) scanHeads(rows pgx.Rows) error {
	var id, fence pgtype.DriverBytes // valid until the next row
	var known, deletedTo pgtype.Int8 // NULL: there is no head, or it is locked
	var writer pgtype.UUID
	var locked, unpurged bool
	columns := []any{&id, &known, &deletedTo, &fence, &writer, &locked, &unpurged}
	for rows.Next() {
		if isOfNewID(rows.RawValues()) {
			continue
		}
		if err := rows.Scan(columns...); err != nil {
			return err
		}
		h := tx.heads[string(id)]
		h.locked, h.unpurged = locked, unpurged
		if !known.Valid {
			continue
		}
		epoch, err := decodeEpoch(fence)
		if err != nil {
			return err
		}
		h.Head, h.writer, h.stored = persistence.Head{Highest: uint64(known.Int64), DeletedTo: uint64(deletedTo.Int64), Fence: epoch}, writer, true
	}
	return rows.Err()
}

// isOfNewID reports whether a row of lockHeadsSQL says no more than the zero head, and so needs no decoding.
func isOfNewID(row [][]byte) bool {
	const binaryFalse = "\x00"
	known, locked, unpurged := row[1], row[5], row[6]
	return known == nil && string(locked) == binaryFalse && string(unpurged) == binaryFalse
}

// scanLast raises the heads to the last events that are stored.
func (tx *transaction) scanLast(rows pgx.Rows) error {
	var id pgtype.DriverBytes
	var seq int64
	_, err := pgx.ForEachRow(rows, []any{&id, &seq}, func() error {
		h := tx.heads[string(id)]
		h.Highest = max(h.Highest, uint64(seq))
		return nil
	})
	return err
}

// apply applies a write to its head. An error is a refusal by the rules of the journal; the
// head is then unchanged.
func (tx *transaction) apply(w *write) error {
	h := tx.heads[w.id]
	next, err := h.Head, error(nil)
	switch {
	case w.appends:
		next, err = next.Append(w.id, w.epoch, w.events)
	case w.decide != nil:
		next, err = w.decide(next)
	default:
		return nil
	}
	if err != nil {
		return err
	}
	h.changed = h.changed || next != h.Head || !h.stored && len(w.events) > 0
	h.unpurged = h.unpurged || !tx.budget.Take(next.DeletedTo-h.DeletedTo)
	h.Head = next
	return nil
}

// commit writes the changes and commits. If the error is [unanswered], it isn't known
// whether the commit happened.
func (tx *transaction) commit(ctx context.Context, writes []*write) error {
	b := &pgx.Batch{}
	tx.queueWrites(b, writes)
	done := ""
	b.Queue("COMMIT").Exec(func(tag commandTag) error {
		done = tag.String()
		return nil
	})
	if err := confirmed(tx.conn.PgConn(), func() error { return send(ctx, tx.conn, b) }); err != nil {
		return err
	}
	if done != "COMMIT" {
		return fmt.Errorf("%w: the server has answered the commit with %s", persistence.ErrUnavailable, done)
	}
	return nil
}

// queueWrites queues the statements between the decisions and the commit.
func (tx *transaction) queueWrites(b *pgx.Batch, writes []*write) {
	b.Queue(briefLocksSQL)
	// Every other write locks a head or writes a row. This one may find that an unconfirmed commit has done its work.
	if slices.ContainsFunc(writes, func(w *write) bool { return w.drop != nil && !tx.heads[w.id].stored }) {
		b.Queue(tx.sql(barrierSQL))
	}
	tx.writeHeads(b)
	count := 0
	for _, w := range writes {
		count += len(w.events)
	}
	events := newEventColumns(count)
	var deletedIDs []string
	var deletedTo []int64
	for _, w := range writes {
		events.add(w.id, w.epoch, w.events)
		w.unpurged = tx.heads[w.id].unpurged
		if w.deleteTo > 0 && !w.unpurged {
			// Not deleteTo: it may lie beyond the events that follow in the same batch.
			deletedIDs, deletedTo = append(deletedIDs, w.id), append(deletedTo, bounded(tx.heads[w.id].DeletedTo))
		}
		if w.deleteTo > 0 && w.unpurged {
			b.Queue(tx.sql(markSQL), purge.MarkerPrefix+w.id, bounded(tx.heads[w.id].DeletedTo), encodeEpoch(actor.Epoch{}))
		}
		if s := w.save; s != nil {
			b.Queue(tx.sql(saveSnapshotSQL), s.PersistenceID, bounded(s.Seq), encodeEpoch(s.Epoch), s.Name, notNull(s.Payload), encodeTime(s.Time), int64(s.Checksum()))
		}
		if w.drop != nil {
			b.Queue(tx.sql(dropSnapshotsSQL), w.id, w.drop.from, w.drop.to, purge.StepSnapshots).Exec(func(tag commandTag) error {
				w.dropped = tag.RowsAffected()
				return nil
			})
		}
	}
	if count > 0 {
		b.Queue(tx.sql(insertEventsSQL), append(events.args(), tx.metadata.shift)...)
	}
	if len(deletedIDs) > 0 { // after the insert: one batch may append and delete
		queueSuperseded(b, writes)
		b.Queue(tx.sql(deleteEventsSQL), deletedIDs, deletedTo)
	}
	tx.queuePrefetch(b, writes)
}

func (tx *transaction) writeHeads(b *pgx.Batch) {
	inserted, updated := headColumns{most: len(tx.ids)}, headColumns{most: len(tx.ids)}
	var removed []string
	for _, id := range tx.ids {
		h := tx.heads[id]
		if !h.changed {
			continue
		}
		switch {
		case h.Head == persistence.Head{}:
			h.writer = pgtype.UUID{} // an append without a head would store events that no replay finds
			removed = append(removed, id)
		case h.stored:
			h.writer = tx.writer
			updated.add(id, h.Head)
		default:
			h.writer = tx.writer
			inserted.add(id, h.Head)
		}
	}
	if len(removed) > 0 {
		b.Queue(tx.sql(removeHeadsSQL), removed)
	}
	if len(inserted.ids) > 0 {
		b.Queue(tx.sql(insertHeadsSQL), append(inserted.args(), tx.writer)...)
	}
	if len(updated.ids) > 0 {
		b.Queue(tx.sql(updateHeadsSQL), append(updated.args(), tx.writer)...)
	}
}

type headColumns struct {
	most               int // heads for which the first one makes room
	ids                []string
	highest, deletedTo []int64
	fences             [][]byte
	encoded            epochBuffer // for fences
}

func (c *headColumns) add(id string, h persistence.Head) {
	if c.ids == nil {
		c.ids, c.highest, c.deletedTo = make([]string, 0, c.most), make([]int64, 0, c.most), make([]int64, 0, c.most)
		c.fences, c.encoded = make([][]byte, 0, c.most), make(epochBuffer, 0, c.most*epochBytes)
	}
	c.ids = append(c.ids, id)
	c.highest = append(c.highest, bounded(h.Highest))
	c.deletedTo = append(c.deletedTo, bounded(h.DeletedTo))
	c.fences = append(c.fences, c.encoded.encode(h.Fence))
}

func (c *headColumns) args() []any { return []any{c.ids, c.highest, c.deletedTo, c.fences} }

// stored reports whether the events of a write are stored already, by an earlier
// transaction whose answer got lost. No other writer uses the same epoch, so checking the
// last event is enough. The events are durable only once tx, which has locked their head, has committed.
func (tx *transaction) stored(ctx context.Context, w *write) (bool, error) {
	if len(w.events) == 0 {
		return false, nil // everything else a write does can safely be repeated
	}
	last := w.events[len(w.events)-1]
	last.PersistenceID, last.Epoch = w.id, w.epoch
	if tx.heads[w.id].Highest < last.Seq {
		return false, nil
	}
	var epoch []byte
	var crc int64
	err := tx.conn.QueryRow(ctx, tx.sql(storedSQL), w.id, bounded(last.Seq)).Scan(&epoch, &crc)
	if errors.Is(err, pgx.ErrNoRows) {
		return false, nil
	}
	return err == nil && string(epoch) == string(encodeEpoch(w.epoch)) && crc == int64(last.Checksum()), err
}

// rollbackLimit limits a rollback. If it takes longer, the connection is closed.
const rollbackLimit = time.Second

// rollback undoes the transaction. If it can't, it closes the connection, which has the
// same effect.
func (tx *transaction) rollback() {
	ctx, cancel := context.WithTimeout(context.Background(), rollbackLimit)
	defer cancel()
	if _, err := tx.conn.Exec(ctx, "ROLLBACK"); err != nil {
		_ = tx.conn.Close(ctx)
	}
}
