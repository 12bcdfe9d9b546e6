package postgres

import (
	"context"
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// Most writes append to a head that the same writer has written to before, and that nobody else has
// touched since. A function in the database appends them in one round trip, and looks at no head. For
// all others, a transaction with two round trips reads the heads and decides each write by the rules of
// the journal. From then on the writer has a claim to these heads.
//
// Each writer has a row in the database that the function locks and looks for. Before a transaction
// decides anything, the rows of all other writers with claims to its heads are deleted. That waits for
// their calls, and their next ones append nothing.
//
// A writer whose call has failed gives up its row and with it all claims. If the call has got no answer,
// it may not even have begun. But the transaction that finds out what was stored has a new row, and
// so deletes the former one first.
const appendSQL = `SELECT @append($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11), ` + warningsSQL

// listSQL follows the first append to a head, because every release lists an id only if its head says that it has events.
const listSQL = `UPDATE @head h SET known_to = 1 FROM unnest($1::text[]) AS new(id)
	WHERE h.id = new.id AND known_to = 0 AND EXISTS (SELECT FROM @event e WHERE e.id = new.id AND seq = 1 OFFSET 0)`

// isFirst reports whether a request appends the first event of its id.
func isFirst(r *request) bool { return len(r.Write.events) > 0 && r.Write.events[0].Seq == 1 }

// split returns the requests of a batch that append events to heads with a claim, one for each
// persistence id, and the others. No write overtakes an earlier one for its id, if the appends come
// first.
func (w *writer) split(batch []*request) (appends, others []*request) {
	w.claims.beginBatch()
	appends = make([]*request, 0, len(batch))
	// First appends share a transaction that is needed anyway, instead of waiting for a commit of their own.
	transacts := slices.ContainsFunc(batch, func(r *request) bool { return len(r.Write.events) == 0 })
	for _, r := range batch {
		if w.claims.covers(r.Write) && !(transacts && isFirst(r)) {
			appends = append(appends, r)
		} else {
			others = append(others, r)
		}
	}
	return appends, others
}

// append carries out the appends of a batch to heads with a claim, in one round trip. It returns the
// requests that need a transaction.
func (w *writer) append(batch []*request, deadline time.Time) (left []*request) {
	appends, others := w.split(batch)
	if len(appends) == 0 {
		return batch
	}
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	conn, err := acquire(ctx, w.pool, w.cfg)
	if err != nil {
		return batch // the transaction finds out why
	}
	appends = slices.DeleteFunc(appends, func(r *request) bool { return !r.Take() })
	stored, err := w.call(ctx, conn.Conn(), appends)
	conn.Release()
	if stored {
		for _, r := range appends {
			w.claims.appended(r.Write)
			r.Answer(nil)
		}
		w.committed.Tell()
		return others
	}
	w.releaseClaims()
	if unanswered(err) && !pgconn.SafeToRetry(err) {
		w.resolve(appends, true, err, deadline)
		return others
	}
	for _, r := range appends {
		r.Release()
	}
	return batch
}

// call has the parameters of a call of the function. A writer uses one again and again.
type call struct {
	events eventColumns
	params [11][]byte
}

// maxReuse is the size of a call, in bytes, above which its memory isn't kept for the next one.
const maxReuse = 1 << 20

// call calls the function in the database.
func (w *writer) call(ctx context.Context, conn *pgx.Conn, appends []*request) (stored bool, err error) {
	if slices.ContainsFunc(appends, isFirst) {
		return w.callAndList(ctx, conn, appends)
	}
	c := &w.reused
	for _, r := range appends {
		c.events.add(r.Write.id, r.Write.epoch, r.Write.events)
	}
	sql, params := qualify(appendSQL, w.cfg.schema()), c.encode(w.rowID)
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
	c.events.reset()
	if err != nil { // perhaps of the commit, which comes after the row
		return false, err
	}
	answer := result.Rows[0][0]
	return len(answer) == 1 && answer[0] == 1, nil
}

// callAndList is call for appends of which some are the first of their ids. The statements of a batch are one transaction.
func (w *writer) callAndList(ctx context.Context, conn *pgx.Conn, appends []*request) (stored bool, err error) {
	events, ids := newEventColumns(len(appends)), make([]string, 0, len(appends))
	for _, r := range appends {
		events.add(r.Write.id, r.Write.epoch, r.Write.events)
		if isFirst(r) {
			ids = append(ids, r.Write.id)
		}
	}
	b := &pgx.Batch{}
	b.Queue(fixedPlansSQL + ", set_config('lock_timeout', '100ms', true)")
	b.Queue(qualify(appendSQL, w.cfg.schema()), append([]any{w.rowID}, events.args()...)...).
		QueryRow(func(row pgx.Row) error { return row.Scan(&stored, nil) })
	b.Queue(qualify(listSQL, w.cfg.schema()), ids)
	err = confirmed(conn.PgConn(), func() error { return send(ctx, conn, b) })
	return stored && err == nil, err
}

// execute executes the call. The server parses the statement once for each connection. Behind a
// proxy that pools transactions, the next call may reach a connection of the server that doesn't
// know the statement. The server then refuses the call before it begins, and from then on the
// connection sends the text each time, as in [send].
func (w *writer) execute(ctx context.Context, conn *pgconn.PgConn, sql string, params [][]byte, size int) *pgconn.Result {
	if conn.CustomData()[unpreparedKey] == nil {
		// The name depends on the text, so that all programs behind a proxy mean the same by it.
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

// encode returns the parameters. They are valid until the next call.
func (c *call) encode(writer pgtype.UUID) [][]byte {
	e, p := &c.events, &c.params
	p[0] = writer.Bytes[:]
	p[1] = appendArray(p[1][:0], pgtype.TextOID, e.ids, appendBytes)
	p[2] = appendArray(p[2][:0], pgtype.Int8OID, e.seqs, appendBigint)
	p[3] = appendArray(p[3][:0], pgtype.ByteaOID, e.epochs, appendBytes)
	p[4] = appendArray(p[4][:0], pgtype.TextOID, e.names, appendBytes)
	p[5] = appendArray(p[5][:0], pgtype.ByteaOID, e.payloads, appendBytes)
	p[6] = appendArray(p[6][:0], pgtype.Int8OID, e.times, appendNullable)
	p[7] = appendArray(p[7][:0], pgtype.TextOID, e.tags, appendText)
	p[8] = appendArray(p[8][:0], pgtype.Int8OID, e.crcs, appendBigint)
	p[9] = appendArray(p[9][:0], pgtype.TextOID, e.kinds, appendBytes)
	p[10] = appendArray(p[10][:0], pgtype.Int2OID, e.slices, appendSmallint)
	return p[:]
}

// releaseClaims gives up the writer's row, and with it all claims.
func (w *writer) releaseClaims() {
	w.rowID = pgtype.UUID{}
	w.claims.forgetAll()
}
