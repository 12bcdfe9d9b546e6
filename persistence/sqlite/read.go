package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/paging"
)

// pageSQL reads a head and a page of its events in one statement, so that they are consistent. If
// the range has no events, the left join returns one row whose event columns are NULL.
const pageSQL = `SELECT h.highest, h.deleted_to, e.seq, e.epoch, e.name, e.payload, e.at, e.tags, e.crc
FROM head h LEFT JOIN event e ON e.head = h.key AND e.seq BETWEEN max(?, h.deleted_to + 1) AND ?
WHERE h.id = ? ORDER BY e.seq LIMIT CAST(? AS INTEGER)`

// Replay implements [persistence.EventReader].
func (s *Store) Replay(ctx context.Context, id string, fromSeq, toSeq uint64) iter.Seq2[persistence.Event, error] {
	return func(yield func(persistence.Event, error) bool) {
		err := paging.Replay(ctx, id, fromSeq, toSeq, s.page, func(e persistence.Event) bool { return yield(e, nil) })
		if err != nil {
			yield(persistence.Event{}, fmt.Errorf("replay: %w", err))
		}
	}
}

func (s *Store) page(ctx context.Context, id string, from, to uint64, most int) (p paging.Page, err error) {
	if err := s.begin(ctx); err != nil {
		return paging.Page{}, err
	}
	rows, err := s.readers.query(ctx, pageSQL, bounded(from), bounded(to), id, most)
	if err != nil {
		return paging.Page{}, s.readError(ctx, err)
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	var highest, deletedTo column[int64]
	var c eventColumns
	into := append([]any{&highest, &deletedTo}, c.into()...)
	for bytes := 0; bytes < paging.BytesMax && rows.Next(); {
		if err := rows.Scan(into...); err != nil {
			return paging.Page{}, s.readError(ctx, err)
		}
		p.Known, p.Highest, p.DeletedTo = true, uint64(highest.value), uint64(deletedTo.value)
		if !c.seq.valid {
			break
		}
		e, err := c.event(id)
		if err != nil {
			return paging.Page{}, err
		}
		if p.Events == nil { // growing the slice step by step would be half of what a long replay allocates
			later := max(min(to, p.Highest), e.Seq) - e.Seq
			p.Events = make([]persistence.Event, 0, min(later+1, uint64(most)))
		}
		p.Events = append(p.Events, e)
		bytes += len(e.Payload)
	}
	if err := rows.Err(); err != nil {
		return paging.Page{}, s.readError(ctx, err)
	}
	return p, nil
}

// HighestSeq implements [persistence.EventReader].
func (s *Store) HighestSeq(ctx context.Context, id string) (uint64, error) {
	s.answerProbe(ctx)
	highest, err := s.highest(ctx, id)
	if err != nil {
		return 0, fmt.Errorf("highest sequence number: %w", err)
	}
	return highest, nil
}

func (s *Store) highest(ctx context.Context, id string) (uint64, error) {
	if err := persistence.CheckID(id); err != nil {
		return 0, err
	}
	if err := s.begin(ctx); err != nil {
		return 0, err
	}
	var highest uint64
	err := s.readers.queryRow(ctx, "SELECT highest FROM head WHERE id = ?", id).Scan(&highest)
	if errors.Is(err, sql.ErrNoRows) {
		return 0, nil
	}
	return highest, s.readError(ctx, err)
}

// IDs implements [persistence.IDReader].
func (s *Store) IDs(ctx context.Context, prefix, after string, limit int) ([]string, error) {
	ids, err := s.ids(ctx, prefix, after, limit)
	if err != nil {
		return nil, fmt.Errorf("ids: %w", err)
	}
	return ids, nil
}

// ids returns up to limit persistence ids that begin with prefix and sort later than after. It
// reads in sorted order, so it can stop at the first id without the prefix.
func (s *Store) ids(ctx context.Context, prefix, after string, limit int) (ids []string, err error) {
	if err := s.begin(ctx); err != nil {
		return nil, err
	}
	query, args := idsQuery(ctx, prefix, after, limit)
	rows, err := s.readers.query(ctx, query, args...)
	if err != nil {
		return nil, s.readError(ctx, err)
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var id string
		if err := rows.Scan(&id); err != nil {
			return nil, s.readError(ctx, err)
		}
		if !strings.HasPrefix(id, prefix) {
			break
		}
		ids = append(ids, id)
	}
	return ids, s.readError(ctx, rows.Err())
}

// LoadSnapshot implements [persistence.SnapshotStore].
func (s *Store) LoadSnapshot(ctx context.Context, id string, toSeq uint64) (persistence.Snapshot, error) {
	s.answerProbe(ctx)
	snap, err := s.loadSnapshot(ctx, id, toSeq)
	if err != nil {
		return persistence.Snapshot{}, fmt.Errorf("load snapshot: %w", err)
	}
	return snap, nil
}

func (s *Store) loadSnapshot(ctx context.Context, id string, toSeq uint64) (snap persistence.Snapshot, err error) {
	if err := persistence.CheckID(id); err != nil {
		return snap, err
	}
	if err := s.begin(ctx); err != nil {
		return snap, err
	}
	rows, err := s.readers.query(ctx,
		`SELECT s.seq, s.epoch, s.name, s.payload, s.at, s.crc FROM snapshot s JOIN head h ON h.key = s.head
		 WHERE h.id = ? AND s.seq <= ? ORDER BY s.seq DESC`, id, bounded(toSeq))
	if err != nil {
		return snap, s.readError(ctx, err)
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	skipped := 0
	for rows.Next() {
		var c snapshotColumns
		if err := rows.Scan(c.into()...); err != nil {
			return snap, s.readError(ctx, err)
		}
		if snap, err := c.snapshot(id); err == nil {
			snap.Skipped = skipped
			return snap, nil
		}
		skipped++
	}
	return persistence.Snapshot{Skipped: skipped}, s.readError(ctx, rows.Err())
}

// readError converts the error of a read for the caller. It returns ctx.Err() if the read failed
// and ctx is done, and otherwise the result of [explain].
func (s *Store) readError(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return ctx.Err()
	}
	return explain(s.path, err)
}
