package postgres

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/troupe-go/troupe/persistence"
)

// appendSQL is the fast path for appends. It calls a database function that inserts events in one
// round trip, without reading their heads. A writer may use it for the ids in its [headCache]: it
// has written their heads, and no other writer has touched them since. All other writes need a
// transaction with two round trips, which reads and checks the heads and then adds them to the
// cache.
//
// The function appends only if it can lock the calling writer's row in the writer table. Before a
// transaction relies on a head that another writer has cached, that writer's row is deleted. The
// deletion waits for a call in progress, and makes later calls append nothing.
//
// After a failed call, the writer abandons its row and clears its cache. An unanswered call might
// still execute later. That is safe, because the transaction that checks what was stored runs under
// a new row, and therefore deletes the old row first.
const appendSQL = `SELECT @append($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11), ` + warningsSQL

// listSQL marks the heads of the ids in $1 as having events. It runs after an id's first append on
// the fast path, which doesn't update heads, because Store.IDs of every release lists only ids with
// known_to > 0. It must change nothing if that append has failed, so it repeats the append's check of
// the writer $2. That is much cheaper than looking for each id's event.
const listSQL = `UPDATE @head h SET known_to = 1 FROM unnest($1::text[]) AS new(id)
	WHERE h.id = new.id AND known_to = 0
		AND EXISTS (SELECT FROM @journal, @writer w WHERE one AND w.id = $2 AND server = pg_postmaster_start_time())`

// isFirst reports whether a request appends the first event of its id.
func isFirst(r *request) bool { return len(r.Write.events) > 0 && r.Write.events[0].Seq == 1 }

// split divides batch into the appends that can use the fast path (see appendSQL), at most one for
// each persistence id, the claims that can join them (see claimNewSQL), and the other requests. The
// caller must write the appends first, to keep the writes of each id in order.
func (w *writer) split(batch []*request) (appends, claims, others []*request) {
	w.cache.beginBatch()
	appends = make([]*request, 0, len(batch))
	// If the batch needs a general transaction anyway, the first appends of new ids join it instead
	// of waiting for a separate commit.
	transacts := slices.ContainsFunc(batch, func(r *request) bool { return len(r.Write.events) == 0 && !w.expectsNew(r) })
	for _, r := range batch {
		if w.cache.covers(r.Write) && !(transacts && isFirst(r)) {
			appends = append(appends, r)
		} else {
			others = append(others, r)
		}
	}
	claims = w.newClaims(others)
	if claims != nil {
		return appends, claims, nil
	}
	return appends, nil, others
}

// append writes, in one round trip, the requests of batch that can use the fast path (see appendSQL
// and claimNewSQL). It returns the remaining requests, which need a general transaction.
func (w *writer) append(batch []*request, deadline time.Time) (left []*request) {
	appends, claims, others := w.split(batch)
	if len(others) == len(batch) {
		return batch
	}
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	conn, err := acquire(ctx, w.pool, w.cfg)
	if err != nil {
		return batch // the general transaction retries, and reports the error
	}
	cancelled := func(r *request) bool { return !r.Take() }
	appends, claims = slices.DeleteFunc(appends, cancelled), slices.DeleteFunc(claims, cancelled)
	stored, claimed, err := w.call(ctx, conn.Conn(), appends, claims)
	conn.Release()
	if stored {
		for _, r := range appends {
			w.cache.appended(r.Write)
		}
		w.acknowledge(appends)
		if len(appends) > 0 {
			w.committed.Tell()
		}
		if len(claims) > 0 {
			return w.answerClaims(claims, claimed)
		}
		return others
	}
	w.resetHeadCache()
	sent := append(appends, claims...)
	// The call may have committed. Simply repeating it would then report a conflict for events that
	// are stored.
	if unanswered(err) && !pgconn.SafeToRetry(err) {
		w.resolve(sent, true, err, deadline)
		return others
	}
	for _, r := range sent {
		r.Release()
	}
	return batch
}

// call holds the parameters of appendSQL, the statement that appends events in one round trip. Each
// writer reuses one value of this type to avoid allocations.
type call struct {
	params [11][]byte
}

// maxReuse is the size in bytes of the largest fast-path append whose buffers a writer keeps for
// reuse.
const maxReuse = 1 << 20

// call executes appendSQL for appends and claimNewSQL for claims. It reports whether the events
// were stored, and returns the ids that it has claimed. If the writer's row in the writer table is
// no longer valid, call stores and claims nothing, and returns no error.
func (w *writer) call(ctx context.Context, conn *pgx.Conn, appends, claims []*request) (stored bool, claimed map[string]bool, err error) {
	if len(claims) > 0 || slices.ContainsFunc(appends, isFirst) {
		return w.callForNewIDs(ctx, conn, appends, claims)
	}
	c := &w.reused
	sql, params := qualify(appendSQL, w.cfg.schema()), c.encode(w.rowID, appends)
	size := len(sql) + 256
	for _, p := range params {
		size += len(p)
	}
	var result *pgconn.Result
	err = confirmed(conn.PgConn(), func() error {
		ctx, end := traceQuery(ctx, conn, sql)
		result = w.execute(ctx, conn.PgConn(), sql, params, size)
		end(result.CommandTag, result.Err)
		return result.Err
	})
	if size > maxReuse {
		*c, w.scratch = call{}, scratchBuffer{}
	}
	if err != nil { // the commit can fail after the result row has arrived
		return false, nil, err
	}
	answer := result.Rows[0][0]
	return len(answer) == 1 && answer[0] == 1, nil, nil
}

// callForNewIDs is like [writer.call], for a batch that contains claims or the first event of an
// id. Such a batch needs several statements, which share one round trip and one implicit
// transaction.
func (w *writer) callForNewIDs(ctx context.Context, conn *pgx.Conn, appends, claims []*request) (stored bool, claimed map[string]bool, err error) {
	b := &pgx.Batch{}
	// If the database's default is SERIALIZABLE, these statements take predicate locks on index
	// pages that other nodes insert into, and the server aborts many batches.
	b.Queue(readCommittedSQL)
	b.Queue(fixedPlansSQL + ", set_config('lock_timeout', '100ms', true), " + durableSQL)
	stored = len(appends) == 0
	// The appends come first, because they must lock the event table before the transaction is
	// assigned an id; see lockEventsSQL.
	if len(appends) > 0 {
		w.queueAppends(b, appends).QueryRow(func(row pgx.Row) error { return row.Scan(&stored, nil) })
	}
	if len(claims) > 0 {
		claimed = w.queueClaims(b, claims)
	}
	err = confirmed(conn.PgConn(), func() error { return send(ctx, conn, b) })
	return stored && err == nil, claimed, err
}

// queueAppends adds appendSQL to b, and returns that query. If an id gets its first event,
// queueAppends also adds listSQL, so that Store.IDs lists the id.
func (w *writer) queueAppends(b *pgx.Batch, appends []*request) *pgx.QueuedQuery {
	events, ids := newEventColumns(len(appends)), make([]string, 0, len(appends))
	for _, r := range appends {
		events.add(r.Write)
		if isFirst(r) {
			ids = append(ids, r.Write.id)
		}
	}
	query := b.Queue(qualify(appendSQL, w.cfg.schema()), append([]any{w.rowID}, events.args()...)...)
	if len(ids) > 0 {
		b.Queue(qualify(listSQL, w.cfg.schema()), ids, w.rowID)
	}
	return query
}

// execute runs sql as a prepared statement, which it prepares once for each connection. size
// estimates the bytes to be sent. Behind a pooler, the call may reach a server connection that
// doesn't know the statement, and is then rejected without any effect. From then on, execute sends
// the SQL text with each call on conn, as [send] does.
func (w *writer) execute(ctx context.Context, conn *pgconn.PgConn, sql string, params [][]byte, size int) *pgconn.Result {
	if conn.CustomData()[unpreparedKey] == nil {
		// Derive the name from the text, so that programs that share a pooler's connections never
		// use one name for different statements.
		text := fnv.New64a()
		_, _ = text.Write([]byte(sql))
		name := fmt.Sprintf("troupe_%016x", text.Sum64())
		if conn.CustomData()[name] == nil {
			if _, err := conn.Prepare(ctx, name, sql, nil); err != nil && code(err) != duplicatePrepared {
				return &pgconn.Result{Err: err}
			}
			conn.CustomData()[name] = true
		}
		w.scratch.attach(conn.Frontend(), size)
		result := conn.ExecPrepared(ctx, name, params, inBinary, inBinary).Read()
		w.scratch.detach(conn.Frontend(), result.Err)
		if code(result.Err) != unknownPrepared {
			return result
		}
		conn.CustomData()[unpreparedKey] = true
	}
	w.scratch.attach(conn.Frontend(), size)
	result := conn.ExecParams(ctx, sql, params, nil, inBinary, inBinary).Read()
	w.scratch.detach(conn.Frontend(), result.Err)
	return result
}

// encode returns the parameters of appendSQL in the binary format. They are valid until encode is
// called again.
func (c *call) encode(writer pgtype.UUID, appends []*request) [][]byte {
	count := 0
	for _, r := range appends {
		count += len(r.Write.events)
	}
	c.params[0] = writer.Bytes[:]
	for i, oid := range [...]uint32{
		pgtype.TextOID, pgtype.Int8OID, pgtype.ByteaOID, pgtype.TextOID, pgtype.ByteaOID,
		pgtype.Int8OID, pgtype.TextOID, pgtype.Int8OID, pgtype.TextOID, pgtype.Int2OID,
	} {
		c.params[i+1] = appendArrayHeader(c.params[i+1][:0], oid, count)
	}
	for _, r := range appends {
		c.add(r.Write)
	}
	return c.params[:]
}

// add appends w's events to the array parameters. It produces the same columns as
// [eventColumns.add], but saves the writer the intermediate slices.
func (c *call) add(w *write) {
	p, kind, slice := &c.params, persistence.KindOf(w.id), w.sliceColumn()
	for i := range w.events {
		e, computed := &w.events[i], w.columnsOf(i)
		p[1] = appendBytes(p[1], w.id)
		p[2] = appendBigint(p[2], bounded(e.Seq))
		p[3] = appendEpoch(binary.BigEndian.AppendUint32(p[3], epochBytes), w.epoch)
		p[4] = appendBytes(p[4], e.Name)
		p[5] = appendBytes(p[5], e.Payload)
		p[6] = appendNullable(p[6], encodeTime(e.Time))
		p[7] = appendText(p[7], computed.tags)
		p[8] = appendBigint(p[8], computed.crc)
		p[9] = appendBytes(p[9], kind)
		p[10] = appendSmallint(p[10], slice)
	}
}

// resetHeadCache clears the writer's cached heads. It also abandons the writer's row in the writer
// table, which entitled it to append without reading those heads. The next transaction inserts a
// new row. The writer doesn't claim ids with that row until a transaction has committed, because only
// a transaction checks that the store may still write to the journal.
func (w *writer) resetHeadCache() {
	w.rowID, w.newBatches = pgtype.UUID{}, 0
	w.cache.forgetAll()
}
