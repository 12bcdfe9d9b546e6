package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/paging"
	"github.com/troupe-go/troupe/persistence/internal/prefetch"
)

// The transaction that claims persistence ids also reads their newest snapshots and the events after them,
// so a recovery with a short history needs no round trip of its own. The limits are low because other
// writes wait for the transaction. A recovery reads what is missing in the ordinary way.
const (
	maxPrefetchIDs           = 64   // that have had events, in one transaction; the others return no rows
	maxPrefetchRows          = 1024 // events in one transaction
	maxPrefetchEvents        = 64   // of one id
	maxPrefetchEventBytes    = 2 << 10
	maxPrefetchSnapshotBytes = 32 << 10

	prefetchSnapshotsSQL = `SELECT wanted.id, s.* FROM unnest($1::text[]) AS wanted(id) CROSS JOIN LATERAL
		(SELECT seq, epoch, name, CASE WHEN octet_length(payload) <= $2 THEN payload END, at, crc
		FROM @snapshot WHERE id = wanted.id ORDER BY seq DESC LIMIT 1) s`
	prefetchEventsSQL = `SELECT wanted.id, e.* FROM unnest($1::text[], $2::bigint[], $3::bigint[], $4::boolean[]) AS wanted(id, first, last, snapshot)
		CROSS JOIN LATERAL (SELECT greatest(wanted.first, CASE WHEN wanted.snapshot THEN
			(SELECT seq + 1 FROM @snapshot WHERE id = wanted.id AND seq <= wanted.last ORDER BY seq DESC LIMIT 1) END) AS first OFFSET 0) tail
		CROSS JOIN LATERAL (SELECT seq, epoch, name, payload, at, tags, crc FROM @event
			WHERE id = wanted.id AND seq BETWEEN tail.first AND wanted.last AND wanted.last - tail.first < $5
			AND octet_length(payload) <= $6 ORDER BY seq OFFSET 0) e LIMIT $7`
)

// prefetched is what a claim has read for the recovery that follows it.
type prefetched struct {
	store   *Store
	id      string
	request *prefetch.Request

	snapshot *persistence.Snapshot // the newest one, with Seq 0 if there is none; nil if it wasn't read
	tail     paging.Page           // the last events; some may be missing
}

// queuePrefetch queues the reads for the claims among writes. It must follow all writes of the transaction.
func (tx *transaction) queuePrefetch(b *pgx.Batch, writes []*write) {
	noSnapshot := &persistence.Snapshot{} // never changes
	var snapshotIDs, eventIDs []string
	var first, last []int64
	var afterSnapshot []bool
	withHistory := 0
	for i, w := range writes {
		p := w.prefetch
		if p == nil {
			continue
		}
		p.snapshot, p.tail = nil, paging.Page{}
		h := tx.heads[w.id]
		if h.prefetch != nil || h.Highest > 0 && withHistory == maxPrefetchIDs {
			continue
		}
		if h.Highest > 0 {
			withHistory++
		}
		h.prefetch, p.tail = p, paging.Page{Known: true, Highest: h.Highest, DeletedTo: h.DeletedTo}
		if p.request.Snapshot {
			p.snapshot = noSnapshot
			snapshotIDs = append(slices.Grow(snapshotIDs, len(writes)-i), w.id)
		}
		if h.Highest > h.DeletedTo {
			from := h.DeletedTo + 1
			switch {
			case p.request.WithPrevious:
				from = max(from, h.Highest-1)
			case p.request.LastOnly:
				from = h.Highest
			}
			eventIDs, afterSnapshot = append(eventIDs, w.id), append(afterSnapshot, p.request.Snapshot && !p.request.LastOnly)
			first, last = append(first, bounded(from)), append(last, bounded(h.Highest))
		}
	}
	if len(snapshotIDs) > 0 {
		b.Queue(tx.sql(prefetchSnapshotsSQL), snapshotIDs, maxPrefetchSnapshotBytes).Query(tx.scanPrefetchedSnapshots)
	}
	if len(eventIDs) > 0 {
		b.Queue(tx.sql(prefetchEventsSQL), eventIDs, first, last, afterSnapshot, maxPrefetchEvents, maxPrefetchEventBytes, maxPrefetchRows).
			Query(tx.scanPrefetchedEvents)
	}
}

// scanPrefetchedSnapshots leaves large and damaged snapshots to LoadSnapshot.
func (tx *transaction) scanPrefetchedSnapshots(rows pgx.Rows) error {
	for rows.Next() {
		var id string
		var row snapshotRow
		if err := rows.Scan(append([]any{&id}, row.columns()...)...); err != nil {
			return err
		}
		p := tx.heads[id].prefetch
		p.snapshot = nil
		if snap, intact := row.snapshot(id); intact && row.payload != nil {
			p.snapshot = &snap
		}
	}
	return nil
}

// scanPrefetchedEvents leaves damaged events to Replay, which reports them.
func (tx *transaction) scanPrefetchedEvents(rows pgx.Rows) error {
	events := eventReader{types: rows.Conn().TypeMap()}
	for rows.Next() {
		row := rows.RawValues()
		p := tx.heads[string(row[0])].prefetch
		if e, err := events.event(p.id, row[1:]); err == nil {
			p.tail.Events = append(p.tail.Events, e)
		}
	}
	return nil
}

// prefetchedIn returns what this store's claim of id has read for the recovery that ctx belongs to, or nil.
func (s *Store) prefetchedIn(ctx context.Context, id string) *prefetched {
	if p, ok := prefetch.Result[*prefetched](ctx); ok && p.store == s && p.id == id && !s.closed.Load() && ctx.Err() == nil {
		return p
	}
	return nil
}

// covers reports whether the tail has exactly the events from one number to another, apart from deleted events.
func (p *prefetched) covers(from, to uint64) bool {
	events := p.tail.Events
	from = max(from, p.tail.DeletedTo+1)
	for i, e := range events {
		if e.Seq != from+uint64(i) {
			return false
		}
	}
	return len(events) > 0 && events[len(events)-1].Seq == to
}
