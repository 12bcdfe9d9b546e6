package postgres

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/paging"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// suspectsSQL lists the running transactions that may still commit events. Events are ordered by
// transaction id, but transactions can commit out of that order. To miss nothing, a reader must
// stop at the horizon: the position of the oldest transaction that may still commit events.
//
// Other programs' transactions may run for hours, so they must not hold the horizon back. A
// transaction that writes events can be recognised in pg_locks, because it locks the event table
// before it is assigned an id. The lock on the id itself appears slightly later, so suspectsSQL
// also lists ids that have no lock. That includes transactions that have just finished, which
// horizonSQL removes by checking a newer snapshot. rangeSQL then runs in the same round trip.
const suspectsSQL = `WITH locks AS MATERIALIZED (
		SELECT pid, transactionid AS number, relation AS events FROM pg_locks
		WHERE granted AND (locktype = 'transactionid' AND mode = 'ExclusiveLock' OR relation = $1::regclass AND mode = 'RowExclusiveLock'))
	SELECT set_config('troupe.next', pg_snapshot_xmax(now)::text, true), set_config('troupe.suspects',
		ARRAY(SELECT running FROM pg_snapshot_xip(now) AS running
			WHERE NOT EXISTS (SELECT FROM locks other WHERE other.number = running::xid
				AND NOT EXISTS (SELECT FROM locks own WHERE own.pid = other.pid AND own.events IS NOT NULL)))::text, true)
	FROM pg_current_snapshot() AS now`

const horizonSQL = `SELECT set_config('troupe.horizon', (shift + least(current_setting('troupe.next')::bigint,
		(SELECT min(suspect::text::bigint) FROM unnest(current_setting('troupe.suspects')::xid8[]) AS suspect
			WHERE NOT pg_visible_in_snapshot(suspect, pg_current_snapshot()))))::text, true)
	FROM @journal WHERE one`

const (
	beginReadSQL = `BEGIN ISOLATION LEVEL READ COMMITTED, READ ONLY`
	// byIndexSQL forces index scans for the transaction. Without table statistics, as after a
	// restore, the planner would read and sort all remaining events for each page.
	byIndexSQL = `SELECT set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true),
		set_config('enable_sort', 'off', true), set_config('jit', 'off', true), set_config('max_parallel_workers_per_gather', '0', true),
		set_config('plan_cache_mode', $1, true)`
	// These are values for plan_cache_mode. Planning takes longer than reading a page, so queries
	// reuse a generic plan. Only a filter on one persistence id needs a custom plan.
	genericPlan, customPlan = "force_generic_plan", "force_custom_plan"

	// historySQL validates a reader's position $1. Its first column is NULL if the journal issued
	// that position, and otherwise the last valid position before it. The position of a stored
	// event is always valid, even if the event arrived by logical replication after beginEra.
	//
	// After a move to another server, stored events may have positions beyond the read horizon (see
	// suspectsSQL). historySQL then advances the horizon past them. That is safe, because the first
	// write calls beginEra, and so uses higher positions.
	historySQL = `SELECT CASE WHEN common IS NULL THEN NULL WHEN EXISTS (SELECT FROM @event WHERE tx = $1) THEN NULL
			WHEN EXISTS (SELECT FROM @deletion WHERE tx = $1) THEN NULL ELSE common END, pg_is_in_recovery(),
		CASE WHEN lasting THEN NULL WHEN issued >= (SELECT shift + pg_snapshot_xmax(pg_current_snapshot())::text::bigint FROM @journal WHERE one)
			THEN set_config('troupe.horizon', (issued + 1)::text, true) END
		FROM @history($1)`

	// In the following statements, $1 and $2 are the offset after which to read, and $3 to $7 the
	// filter.
	afterSQL    = `(tx, nr) > ($1::bigint, $2::bigint)`
	ofIDsSQL    = `($3::text = '' OR id = $3) AND ($4::text = '' OR kind = $4) AND slice BETWEEN $5::int AND $6::int`
	selectedSQL = ofIDsSQL + ` AND ($7::text = '' OR $7 = ANY(tags))`
	horizon     = `current_setting('troupe.horizon')::bigint`
	beforeSQL   = afterSQL + ` AND tx < ` + horizon

	// rangeSQL finds where the next readable range ends: after $8 events, or else at the last
	// position before the read horizon (see suspectsSQL). In the second case, it also returns the
	// time of the first matching event that the horizon holds back. It inspects up to 4096
	// held-back events, and then assumes a match.
	rangeSQL = `(SELECT tx, nr, true, NULL::bigint FROM @event WHERE $8::bigint > 0 AND ` + beforeSQL + ` ORDER BY tx, nr OFFSET greatest($8 - 1, 0) LIMIT 1)
	UNION ALL
	(SELECT tx, nr, false, (SELECT coalesce(at, (extract(epoch FROM stored_at) * 1e9)::bigint) FROM (
			SELECT id, kind, slice, tags, at, stored_at, row_number() OVER (ORDER BY tx, nr) AS n FROM @event
			WHERE tx >= greatest(` + horizon + `, $1) ORDER BY tx, nr LIMIT 4096) held WHERE n = 4096 OR ` + selectedSQL + ` LIMIT 1)
		FROM ((SELECT tx, nr FROM @event WHERE ` + beforeSQL + ` ORDER BY tx DESC, nr DESC LIMIT 1)
			UNION ALL (SELECT tx, nr FROM @deletion WHERE ` + beforeSQL + ` ORDER BY tx DESC, nr DESC LIMIT 1)
			UNION ALL SELECT $1, $2) last ORDER BY tx DESC, nr DESC LIMIT 1)
	LIMIT 1`

	atEndSQL = `SELECT NOT pg_is_in_recovery() AND ARRAY[$1::bigint, $2::bigint] = coalesce(greatest(
		(SELECT ARRAY[tx, nr] FROM @event ORDER BY tx DESC, nr DESC LIMIT 1), (SELECT ARRAY[tx, nr] FROM @deletion ORDER BY tx DESC, nr DESC LIMIT 1)), '{0,0}')`
	newestSQL = `SELECT tx, nr FROM @event WHERE tx >= ` + horizon + ` ORDER BY tx DESC, nr DESC LIMIT 1`

	// In the following statements, $8 and $9 are the last offset of the range. In queries for
	// events, $10 is the earliest event time, and $11 and $12 limit the page's events and bytes.
	withinSQL  = afterSQL + ` AND (tx, nr) <= ($8::bigint, $9::bigint)`
	matchesSQL = `SELECT tx, nr, id, seq, epoch, name, payload, at, tags, crc FROM @event WHERE ` + selectedSQL + ` AND ($10::bigint IS NULL OR at >= $10)`
	// limitedSQL and limitedEndSQL enclose a query for events, and limit the total size of their
	// payloads. The client can't do that, because the server sends all rows of a query.
	// octet_length doesn't read the payload.
	limitedSQL = `SELECT tx, nr, id, seq, epoch, name, payload, at, tags, crc FROM (
		SELECT *, sum(octet_length(payload)) OVER (ROWS UNBOUNDED PRECEDING) - octet_length(payload) AS preceding FROM (`
	limitedEndSQL  = ` LIMIT $11) matches) sized WHERE preceding < $12`
	eventsOfAllSQL = limitedSQL + matchesSQL + ` AND ` + withinSQL + ` ORDER BY tx, nr` + limitedEndSQL
	// eventsOfOneSQL reads a page of one persistence id's events by the primary key. A binary
	// search over the sequence numbers finds the first event after the offset. "tx + 0" keeps the
	// planner from using the index of all events.
	//
	// Among deleted events, each step looks at only one sequence number, or it would visit all dead
	// rows before it. That misses no row that remains, because rows are removed oldest first.
	eventsOfOneSQL = `WITH RECURSIVE deleted(last) AS (SELECT coalesce((SELECT deleted_to FROM @head WHERE id = $3), 0)),
		search(low, high) AS (
			SELECT 0::bigint, coalesce((SELECT seq FROM @event WHERE id = $3 AND seq > last ORDER BY seq DESC LIMIT 1), last) FROM deleted
			UNION ALL SELECT CASE WHEN unread THEN low ELSE middle END, CASE WHEN unread THEN middle - 1 ELSE high END
			FROM search, deleted, LATERAL (SELECT high - (high - low) / 2 AS middle) m LEFT JOIN LATERAL
				(SELECT ` + afterSQL + ` AS unread FROM @event WHERE id = $3 AND seq BETWEEN least(middle, last) AND middle ORDER BY seq DESC LIMIT 1) e ON true
			WHERE low < high) ` +
		limitedSQL + matchesSQL + ` AND id = $3 AND seq > (SELECT max(low) FROM search) AND (tx + 0, nr) <= ($8::bigint, $9::bigint) ORDER BY seq` + limitedEndSQL
	deletedSQL = `SELECT tx, nr, id, seq FROM @deletion WHERE ` + withinSQL + ` AND ` + ofIDsSQL + ` AND ($7::text = '' OR tagged) AND NOT superseded LIMIT $10`
)

var errStandby = fmt.Errorf("%w: the server is a standby, which can't tell which transactions may still commit earlier events; read events by offset from the primary",
	persistence.ErrUnavailable)

// Events implements [persistence.ReadJournal]. On a standby it fails with persistence.ErrUnavailable.
func (s *Store) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	return paging.Source{
		Journal: s.metadata.id, Schema: s.cfg.schema(), Notifies: s.hints.listening.Load(),
		Survey: s.survey, AtEnd: s.atEnd, Lost: s.lost, Fetch: s.fetch,
	}.Events(ctx, f, after)
}

// selection returns the parameters of a query for events: the offset after as $1 and $2, the filter
// f as $3 to $7, and then more.
func selection(f persistence.Filter, after persistence.Offset, more ...any) []any {
	first, last := f.Slices()
	return append([]any{signed(after.Commit), signed(after.Index), f.ID, f.Kind, first, last, f.Tag}, more...)
}

func signed(n uint64) int64 { return int64(min(n, math.MaxInt64)) }

// atEnd implements paging.Source.AtEnd. It reports whether after is the offset of the journal's
// newest event, stored or deleted. Such an offset is always valid, so it needs no further check.
func (s *Store) atEnd(ctx context.Context, after persistence.Offset) (end bool, err error) {
	err = s.read(ctx, func(ctx context.Context) error {
		return s.readers.QueryRow(ctx, s.sql(atEndSQL), signed(after.Commit), signed(after.Index)).Scan(&end)
	})
	return end && err == nil, err
}

// survey implements paging.Source.Survey. It returns the next range of offsets to which no open
// transaction can add events.
func (s *Store) survey(ctx context.Context, f persistence.Filter, after persistence.Offset, window int) (r paging.Range, err error) {
	position := signed(after.Commit)
	if after.Index == 0 && position > 0 { // the offset precedes all events of its transaction
		position--
	}
	var standby bool
	var common *int64
	var held pgtype.Int8
	queue := func(b *pgx.Batch) {
		b.Queue(beginReadSQL)
		b.Queue(byIndexSQL, genericPlan)
		b.Queue(suspectsSQL, s.sql("@event"))
		b.Queue(s.sql(horizonSQL))
		b.Queue(s.sql(historySQL), position).QueryRow(func(row pgx.Row) error { return row.Scan(&common, &standby, nil) })
		b.Queue(s.sql(rangeSQL), selection(f, after, window)...).
			QueryRow(func(row pgx.Row) error { return row.Scan(&r.End.Commit, &r.End.Index, &r.More, &held) })
		if window == 0 {
			b.Queue(s.sql(newestSQL)).Query(func(rows pgx.Rows) error {
				if !rows.Next() {
					return nil
				}
				return rows.Scan(&r.Newest.Commit, &r.Newest.Index)
			})
		}
		b.Queue("COMMIT")
	}
	err = s.read(ctx, func(ctx context.Context) error { return sendPrepared(ctx, s.readers, queue) })
	switch {
	case err != nil:
		return r, err
	case standby:
		return r, errStandby
	case common != nil:
		return r, paging.NeverIssued(after, persistence.Offset{Commit: uint64(*common) + 1})
	}
	r.Held = decodeTime(held)
	return r, nil
}

func (s *Store) fetch(ctx context.Context, f persistence.Filter, after, end persistence.Offset, page *paging.EventPage) error {
	query, plan := eventsOfAllSQL, genericPlan
	if f.ID != "" {
		query, plan = eventsOfOneSQL, customPlan
	}
	commit, index := signed(end.Commit), signed(end.Index)
	standby := false // this connection may reach a different server than survey did
	queue := func(b *pgx.Batch) {
		page.Reset()
		b.Queue(beginReadSQL)
		b.Queue(byIndexSQL+", pg_is_in_recovery()", plan).QueryRow(func(row pgx.Row) error { return row.Scan(nil, nil, nil, nil, nil, nil, &standby) })
		b.Queue(s.sql(query), selection(f, after, commit, index, encodeTime(page.Since), page.Most, page.Bytes)...).Query(func(rows pgx.Rows) error {
			events := eventReader{types: rows.Conn().TypeMap()}
			for wantsMore := true; wantsMore && rows.Next(); {
				at := eventAt(rows.RawValues())
				e, err := events.event(at.ID, rows.RawValues()[3:])
				wantsMore = page.Add(at, e, err)
			}
			return nil
		})
		b.Queue(s.sql(deletedSQL), selection(f, after, commit, index, scan.DeletedMax)...).Query(func(rows pgx.Rows) error {
			for rows.Next() {
				page.Deleted = append(page.Deleted, eventAt(rows.RawValues()))
			}
			return nil
		})
		b.Queue("COMMIT")
	}
	return s.read(ctx, func(ctx context.Context) error {
		if err := sendPrepared(ctx, s.readers, queue); err != nil || !standby {
			return err
		}
		return errStandby
	})
}

// eventAt returns the offset, persistence id and sequence number of an event, from a row that
// begins with the columns tx, nr, id and seq.
func eventAt(row [][]byte) scan.Event {
	return scan.Event{
		ID: string(row[2]), Seq: uint64(number(row[3])),
		Offset: scan.Offset{Commit: uint64(number(row[0])), Index: uint64(number(row[1]))},
	}
}

// OffsetOf implements [persistence.ReadJournal].
func (s *Store) OffsetOf(ctx context.Context, id string, seq uint64) (persistence.Offset, error) {
	var tx, nr int64
	err := persistence.CheckID(id)
	if err == nil {
		err = s.read(ctx, func(ctx context.Context) error {
			return s.readers.QueryRow(ctx, s.sql("SELECT tx, nr FROM @event WHERE id = $1 AND seq = $2"), id, bounded(seq)).Scan(&tx, &nr)
		})
	}
	if errors.Is(err, pgx.ErrNoRows) {
		return persistence.Offset{}, nil
	}
	if err != nil {
		return persistence.Offset{}, fmt.Errorf("offset: %w", err)
	}
	return persistence.Offset{Commit: uint64(tx), Index: uint64(nr)}, nil
}

// Notify implements [persistence.Notifier]. It also reports the commits of other processes, unless
// the store connects through a pooler in transaction mode. To receive them, the first call opens an
// additional connection, if [Driver].ConnectionsMax allows it.
func (s *Store) Notify(f func()) (stop func()) {
	s.hints.startListening()
	own, others := s.committed.Add(f), s.hints.received.Add(f)
	return func() {
		own()
		others()
	}
}
