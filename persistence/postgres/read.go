package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/troupe-go/troupe/internal/sagas/sagalist"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/paging"
	"github.com/troupe-go/troupe/persistence/internal/prefetch"
)

// These queries read a page of events for a replay. Each reads the head and the events in one
// statement, so that they are consistent. If the range has no events, the left join returns one row
// whose event columns are NULL.
//
// Three details matter for speed. The range of sequence numbers is limited to one page, or the
// server might sort all later events. There is no outer ORDER BY, which would collect and sort the
// page; the lateral subquery can only run as a nested loop over the single head, which preserves
// its order. OFFSET 0 keeps the server from recomputing the highest sequence number for each event.
const (
	pageHeadSQL = `SELECT h.highest, h.deleted_to, e.* FROM
	(SELECT greatest(known_to, ` + lastSQL + `) AS highest, deleted_to FROM @head WHERE id = $1 OFFSET 0) h LEFT JOIN LATERAL (`
	pageRangeSQL = ` FROM @event WHERE id = $1
	AND seq BETWEEN greatest($2, h.deleted_to + 1) AND least($3, greatest($2, h.deleted_to + 1) + $4 - 1)
	ORDER BY seq LIMIT $4`

	// pageSQL reads up to $4 events with up to $5 bytes of payload. The query must enforce the
	// size, because the server sends all rows. A running sum would slow the common case, so pageSQL
	// returns NULL for each payload larger than $5/$4. At the first such event, the replay switches
	// to largePageSQL. octet_length doesn't read the payload.
	pageSQL = pageHeadSQL + `SELECT seq, epoch, name, CASE WHEN octet_length(payload) * $4 <= $5 THEN payload END, at, tags, crc` +
		pageRangeSQL + `) e ON true`
	largePageSQL = pageHeadSQL + `SELECT seq, epoch, name, payload, at, tags, crc FROM (SELECT *,
		sum(octet_length(payload)) OVER (ORDER BY seq ROWS UNBOUNDED PRECEDING) - octet_length(payload) AS earlier` +
		pageRangeSQL + `) sized WHERE earlier < $5) e ON true`
)

// lastSQL selects the sequence number of the last stored event of the persistence id $1, if it is
// greater than known_to in the enclosing query's head. If all events of the id are deleted, that
// bound keeps the search from visiting their dead rows.
const lastSQL = `(SELECT seq FROM @event WHERE id = $1 AND seq > known_to ORDER BY seq DESC LIMIT 1)`

var pageTypes = []uint32{pgtype.TextOID, pgtype.Int8OID, pgtype.Int8OID, pgtype.Int8OID, pgtype.Int8OID}

// Replay implements [persistence.EventReader].
func (s *Store) Replay(ctx context.Context, id string, fromSeq, toSeq uint64) iter.Seq2[persistence.Event, error] {
	return func(yield func(persistence.Event, error) bool) {
		err := paging.Replay(ctx, id, fromSeq, toSeq, (&replay{store: s}).page, func(e persistence.Event) bool { return yield(e, nil) })
		if err != nil {
			yield(persistence.Event{}, fmt.Errorf("replay: %w", err))
		}
	}
}

type replay struct {
	store *Store
	large bool // the replay met a large payload, and must use largePageSQL
}

func (r *replay) page(ctx context.Context, id string, from, to uint64, most int) (p paging.Page, err error) {
	if known := r.store.prefetchedIn(ctx, id); known != nil && known.covers(from, to) {
		prefetch.Discard(ctx) // the caller will own the payloads, so hand them out only once
		return known.tail, nil
	}
	if !r.large {
		if p, r.large, err = r.store.page(ctx, pageSQL, id, from, to, most); !r.large || len(p.Events) > 0 || err != nil {
			return p, err
		}
	}
	p, _, err = r.store.page(ctx, largePageSQL, id, from, to, most)
	return p, err
}

// page reads one page of the events of id with query, which is pageSQL or largePageSQL. The
// parameter most limits the number of events. omitted reports that the page stops early because the
// next event is too large for pageSQL.
func (s *Store) page(ctx context.Context, query, id string, from, to uint64, most int) (p paging.Page, omitted bool, err error) {
	from = min(from, persistence.SeqMax-uint64(most)) // keep from + most from overflowing in the query
	params := [][]byte{[]byte(id), bigint(bounded(from)), bigint(bounded(to)), bigint(int64(most)), bigint(paging.BytesMax)}
	err = s.read(ctx, func(ctx context.Context) error {
		conn, err := s.readers.Acquire(ctx)
		if err != nil {
			return err
		}
		defer conn.Release()
		sql := s.sql(query)
		ctx, end := traceQuery(ctx, conn.Conn(), sql)
		rows := conn.Conn().PgConn().ExecParams(ctx, sql, params, pageTypes, inBinary, inBinary)
		p, omitted, err = readPage(rows, &eventReader{types: conn.Conn().TypeMap()}, id, to, most)
		tag, failed := rows.Close()
		end(tag, failed)
		if err == nil {
			err = failed
		}
		return err
	})
	return p, omitted, err
}

// readPage decodes the rows of a replay query into a page. to and most are the query's bounds, used
// to preallocate the page. omitted reports that decoding stopped at an event whose payload the
// query left out because of its size.
func readPage(rows *pgconn.ResultReader, events *eventReader, id string, to uint64, most int) (p paging.Page, omitted bool, err error) {
	for rows.NextRow() {
		row := rows.Values()
		if !p.Known {
			p.Known, p.Highest, p.DeletedTo = true, uint64(number(row[0])), uint64(number(row[1]))
		}
		row = row[2:]
		if row[0] == nil || row[3] == nil {
			return p, row[0] != nil, nil
		}
		e, err := events.event(id, row)
		if err != nil {
			return p, false, err
		}
		if p.Events == nil {
			p.Events = make([]persistence.Event, 0, min(uint64(most), min(to, p.Highest)+1-e.Seq))
		}
		p.Events = append(p.Events, e)
	}
	return p, false, nil
}

// HighestSeq implements [persistence.EventReader].
func (s *Store) HighestSeq(ctx context.Context, id string) (uint64, error) {
	var highest int64
	err := persistence.CheckID(id)
	if err == nil {
		err = s.read(ctx, func(ctx context.Context) error {
			return s.readers.QueryRow(ctx, s.sql("SELECT greatest(known_to, "+lastSQL+") FROM @head WHERE id = $1"), id).Scan(&highest)
		})
	}
	if errors.Is(err, pgx.ErrNoRows) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("highest sequence number: %w", err)
	}
	return uint64(highest), nil
}

// IDs implements [persistence.IDReader].
func (s *Store) IDs(ctx context.Context, prefix, after string, limit int) (ids []string, err error) {
	if end, skips := sagalist.SkipsDeleted(ctx, prefix); skips {
		return s.undeletedIDs(ctx, prefix, after, end, limit)
	}
	err = s.read(ctx, func(ctx context.Context) error {
		rows, err := s.readers.Query(ctx, s.sql(`SELECT id FROM @head WHERE id >= $1 AND id > $2 AND known_to > 0 ORDER BY id LIMIT $3`), prefix, after, max(limit, 0))
		if err == nil {
			ids, err = pgx.CollectRows(rows, pgx.RowTo[string])
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("ids: %w", err)
	}
	// The ids are sorted, so those with the prefix are first.
	if end := slices.IndexFunc(ids, func(id string) bool { return !strings.HasPrefix(id, prefix) }); end >= 0 {
		ids = ids[:end]
	}
	return ids, nil
}

// LoadSnapshot implements [persistence.SnapshotStore].
func (s *Store) LoadSnapshot(ctx context.Context, id string, toSeq uint64) (snap persistence.Snapshot, err error) {
	if known := s.prefetchedIn(ctx, id); known != nil && known.snapshot != nil && known.snapshot.Seq <= toSeq {
		snap = *known.snapshot
		snap.Payload = bytes.Clone(snap.Payload)
		return snap, nil
	}
	if err = persistence.CheckID(id); err == nil {
		err = s.read(ctx, func(ctx context.Context) error {
			snap, err = s.newestSnapshot(ctx, id, bounded(toSeq))
			return err
		})
	}
	if err != nil {
		return persistence.Snapshot{}, fmt.Errorf("load snapshot: %w", err)
	}
	return snap, nil
}

// newestSnapshot returns the newest intact snapshot of id with a sequence number <= to. It reads
// one snapshot at a time, because snapshots are large and the first is nearly always intact.
func (s *Store) newestSnapshot(ctx context.Context, id string, to int64) (persistence.Snapshot, error) {
	for skipped := 0; ; skipped++ {
		var row snapshotRow
		err := s.readers.QueryRow(ctx, s.sql(`SELECT seq, epoch, name, payload, at, crc FROM @snapshot
			WHERE id = $1 AND seq <= $2 ORDER BY seq DESC LIMIT 1`), id, to).Scan(row.columns()...)
		if errors.Is(err, pgx.ErrNoRows) {
			return persistence.Snapshot{Skipped: skipped}, nil
		}
		if err != nil {
			return persistence.Snapshot{}, err
		}
		if snap, intact := row.snapshot(id); intact {
			snap.Skipped = skipped
			return snap, nil
		}
		to = row.seq - 1
	}
}

// read calls f, which queries the readers' pool, with a context that expires after Config.Timeout.
// It retries if a connection is dead, as all may be after a server restart. It also retries after a
// serialization failure, which even a read can cause if the database's default isolation level is
// SERIALIZABLE, and after a lease has taken its connection.
func (s *Store) read(ctx context.Context, f func(ctx context.Context) error) error {
	return s.readFrom(ctx, s.readers, func(ctx context.Context) error { return s.reads.run(ctx, f) })
}

// readFrom is like [Store.read], for a function f that queries pool. It bypasses the [readGate].
func (s *Store) readFrom(ctx context.Context, pool *connPool, f func(ctx context.Context) error) error {
	if s.closed.Load() {
		return persistence.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, s.cfg.timeout())
	defer cancel()
	err := whileFull(limited, pool, s.cfg, f)
	for left := pool.uncapped.MaxConns + 1; left > 0 && !isFull(err) && (isTransient(err) || unanswered(err) && !explained(err) && !errors.Is(err, pgx.ErrNoRows)); left-- {
		err = whileFull(limited, pool, s.cfg, f)
	}
	switch {
	case ctx.Err() != nil && err != nil:
		return ctx.Err()
	case errors.Is(err, pgx.ErrNoRows):
		return err
	}
	return explain(mapDeadline(err))
}
