package sqlite

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"iter"
	"math"

	engine "modernc.org/sqlite"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/paging"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// These statements read events by position. SQLite allows one writer at a time, so positions are in
// commit order.
const (
	// rangeSQL returns three values for a reader at position ?1:
	//
	//   - the highest position ever assigned;
	//   - if ?1 is in a gap between eras (see beginEra), the last valid position before it, and
	//     otherwise NULL;
	//   - the end of a window of at most ?2 events, or NULL if the window includes the last event.
	//
	// It uses LIMIT 1 because, with min and max, SQLite would scan the range for each page.
	rangeSQL = `SELECT (` + issuedSQL + `),
	(SELECT previous FROM (SELECT previous FROM era WHERE base > ?1 ORDER BY base LIMIT 1) WHERE previous < ?1),
	(SELECT (SELECT position FROM event WHERE position < first + ?2 ORDER BY position DESC LIMIT 1)
		FROM (SELECT position AS first FROM event WHERE position > ?1 ORDER BY position LIMIT 1)
		WHERE ?2 > 0 AND first + ?2 <= (SELECT max(position) FROM event))`

	// In the following statements, ?1 and ?2 are the range of positions, ?3 to ?7 the filter, and
	// ?8 the maximum number of rows.
	ofIDsSQL = `(?4 = '' OR substr(id, 1, length(?4) + 1) IN (?4 || '/', ?4 || '|') AND ?4 NOT GLOB '*[/|]*')
	AND (?5 = 0 AND ?6 = 1023 OR troupe_slice(id) BETWEEN ?5 AND ?6)`
	// matchesSQL is the template for selecting the events that match a filter. An event whose tags
	// aren't valid JSON matches every tag, so that the reader reports the corruption instead of
	// skipping the event.
	matchesSQL = `SELECT position, id, seq, epoch, name, payload, at, tags, crc FROM %s WHERE ` + ofIDsSQL + `
	AND (?7 = '' OR tags IS NOT NULL AND CASE WHEN json_valid(tags) THEN EXISTS (SELECT 1 FROM json_each(tags) WHERE value = ?7) ELSE 1 END)
	AND (?9 IS NULL OR at >= ?9) AND %s LIMIT CAST(?8 AS INTEGER)`
	// searchSQL finds where the events of the persistence id ?3 pass the position ?1, by a binary
	// search over their sequence numbers.
	searchSQL = `WITH RECURSIVE one(key) AS (SELECT key FROM head WHERE id = ?3), search(low, high) AS (
	SELECT 0, coalesce((SELECT max(seq) FROM event WHERE head = (SELECT key FROM one)), 0)
	UNION ALL SELECT iif(` + unreadSQL + `, low, ` + middleSQL + `), iif(` + unreadSQL + `, ` + middleSQL + ` - 1, high) FROM search WHERE low < high) `
	middleSQL  = `high - (high - low) / 2`
	unreadSQL  = `(SELECT position > ?1 FROM event WHERE head = (SELECT key FROM one) AND seq <= ` + middleSQL + ` ORDER BY seq DESC LIMIT 1)`
	deletedSQL = `SELECT position, id, seq FROM deletion WHERE position > ?1 AND position <= ?2 AND (?3 = '' OR id = ?3) AND ` + ofIDsSQL + `
	AND (?7 = '' OR tagged) AND NOT superseded ORDER BY position LIMIT CAST(?8 AS INTEGER)`
)

var (
	eventsOfAllSQL = fmt.Sprintf(matchesSQL, "event CROSS JOIN head ON head.key = event.head", "position > ?1 AND position <= ?2 ORDER BY position")
	// eventsOfOneSQL reads a page of one persistence id's events. The unary plus in "+position"
	// keeps the planner from scanning all events by position.
	eventsOfOneSQL = searchSQL + fmt.Sprintf(matchesSQL, "head CROSS JOIN event ON event.head = head.key",
		"id = ?3 AND seq > (SELECT max(low) FROM search) AND +position <= ?2 ORDER BY seq")
)

// errSliceFunction is the result of registering the SQL function troupe_slice, which returns the
// slice of a persistence id. The registration applies to all connections that the process opens
// later. The schema doesn't use the function, so other programs can still open the file.
var errSliceFunction = engine.RegisterDeterministicScalarFunction("troupe_slice", 1, func(_ *engine.FunctionContext, args []driver.Value) (driver.Value, error) {
	id, _ := args[0].(string)
	return int64(persistence.SliceOf(id)), nil
})

// Events implements [persistence.ReadJournal].
func (s *Store) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	return paging.Source{Journal: s.id, Survey: s.survey, AtEnd: s.atEnd, Fetch: s.fetch}.Events(ctx, f, after)
}

// atEnd implements paging.Source.AtEnd. It reports whether after is the highest position that the
// journal has assigned.
func (s *Store) atEnd(ctx context.Context, after persistence.Offset) (bool, error) {
	if err := s.begin(ctx); err != nil {
		return false, err
	}
	var issued uint64
	// The statement is too short to be worth interrupting, and a cancellable context costs two
	// goroutines.
	err := s.readers.queryRow(context.WithoutCancel(ctx), issuedSQL).Scan(&issued)
	return err == nil && issued == after.Commit, s.readError(ctx, err)
}

func (s *Store) survey(ctx context.Context, _ persistence.Filter, after persistence.Offset, window int) (paging.Range, error) {
	if err := s.begin(ctx); err != nil {
		return paging.Range{}, err
	}
	var issued uint64
	var common, end sql.Null[uint64]
	err := s.readers.queryRow(ctx, rangeSQL, int64(min(after.Commit, math.MaxInt64)), window).Scan(&issued, &common, &end)
	switch {
	case err != nil:
		return paging.Range{}, s.readError(ctx, err)
	case common.Valid:
		return paging.Range{}, paging.NeverIssued(after, persistence.Offset{Commit: common.V})
	case after.Commit > issued:
		return paging.Range{}, paging.NeverIssued(after, persistence.Offset{Commit: issued})
	case end.Valid:
		return paging.Range{End: persistence.Offset{Commit: end.V}, More: true}, nil
	case after.Commit == issued:
		return paging.Range{End: after}, nil
	}
	return paging.Range{End: persistence.Offset{Commit: issued}}, nil
}

func (s *Store) fetch(ctx context.Context, f persistence.Filter, after, end persistence.Offset, page *paging.EventPage) error {
	if errSliceFunction != nil {
		return errSliceFunction
	}
	query := eventsOfAllSQL
	if f.ID != "" {
		query = eventsOfOneSQL
	}
	first, last := f.Slices()
	args := func(more ...any) []any {
		return append([]any{int64(after.Commit), int64(end.Commit), f.ID, f.Kind, first, last, f.Tag}, more...)
	}
	var position column[int64]
	var id string
	var c eventColumns
	at := func() scan.Event {
		return scan.Event{ID: id, Seq: uint64(c.seq.value), Offset: scan.Offset{Commit: uint64(position.value)}}
	}
	err := s.eachRow(ctx, query, args(page.Most, encodeTime(page.Since)), append([]any{&position, &id}, c.into()...), func() bool {
		e, err := c.event(id)
		return page.Add(at(), e, err)
	})
	if err != nil {
		return err
	}
	return s.eachRow(ctx, deletedSQL, args(scan.DeletedMax), []any{&position, &id, &c.seq}, func() bool {
		page.Deleted = append(page.Deleted, at())
		return true
	})
}

// eachRow scans each row of a query and calls row, until that returns false.
func (s *Store) eachRow(ctx context.Context, query string, args, into []any, row func() bool) error {
	rows, err := s.readers.query(ctx, query, args...)
	if err != nil {
		return s.readError(ctx, err)
	}
	for err == nil && rows.Next() {
		if err = rows.Scan(into...); err == nil && !row() {
			break
		}
	}
	return s.readError(ctx, errors.Join(err, rows.Err(), rows.Close()))
}

// OffsetOf implements [persistence.ReadJournal].
func (s *Store) OffsetOf(ctx context.Context, id string, seq uint64) (o persistence.Offset, err error) {
	if err = persistence.CheckID(id); err == nil {
		err = s.begin(ctx)
	}
	if err == nil {
		err = s.readers.queryRow(ctx, "SELECT position FROM event WHERE head = (SELECT key FROM head WHERE id = ?) AND seq = ?",
			id, bounded(seq)).Scan(&o.Commit)
	}
	if errors.Is(err, sql.ErrNoRows) {
		return persistence.Offset{}, nil
	}
	if err != nil {
		return persistence.Offset{}, fmt.Errorf("offset: %w", s.readError(ctx, err))
	}
	return o, nil
}

// Notify implements [persistence.Notifier]. It reports commits of this Store, not of other
// processes.
func (s *Store) Notify(f func()) (stop func()) { return s.writer.committed.Add(f) }
