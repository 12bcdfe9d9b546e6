package sqlite

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/internal/sagas/sagalist"
)

const (
	// isSagaSQL is true for the head of a saga. SQLite uses a partial index only for a query that
	// repeats the index's conditions literally. The plus signs keep it from using these constants
	// as the range to scan, instead of the query's narrower one.
	isSagaSQL = `+id >= '` + sagalist.SagaPrefix + `' AND +id < '` + sagalist.SagasEnd + `'`
	// sagaIndexSQL creates an index with one entry for each saga that exists. SQLite maintains it
	// whichever release writes to the file.
	sagaIndexSQL = `CREATE INDEX IF NOT EXISTS head_saga ON head (id) WHERE ` + isSagaSQL + ` AND deleted_to = 0`

	// sagaIndexStateSQL returns whether the index exists, and about how many heads there are.
	sagaIndexStateSQL = `SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = 'head_saga'), coalesce((SELECT max(key) FROM head), 0)`
	// maxIndexedHeads is the greatest number of heads that the store indexes by itself. Writes wait
	// while the index is built, which takes up to about a second at this size.
	maxIndexedHeads = 200_000
)

// idsQuery returns the statement for a call of [Store.IDs], and its arguments.
func idsQuery(ctx context.Context, prefix, after string, limit int) (query string, args []any) {
	// Given two lower bounds, SQLite would start at one of them, and test each id against the other.
	query, args = "SELECT id FROM head WHERE id >= ? AND id <> ? AND highest > 0", []any{max(prefix, after), after}
	if end, skips := sagalist.SkipsDeleted(ctx, prefix); skips {
		query, args = query+" AND id < ? AND deleted_to = 0", append(args, end)
		if strings.HasPrefix(prefix, sagalist.SagaPrefix) {
			query += " AND " + isSagaSQL
		}
	}
	return query + " ORDER BY id LIMIT ?", append(args, max(limit, 0))
}

// IndexSagas creates the optional index with which a list of sagas skips the deleted ones, unless
// it exists. A saga type with KeepFor calls it when it starts. It refuses if the journal has more
// than 200,000 persistence ids, because writes wait while it builds the index. The error then
// contains the statement that builds the index.
func (s *Store) IndexSagas(ctx context.Context) error {
	var exists bool
	var heads int64
	err := s.begin(ctx)
	if err == nil {
		err = s.readError(ctx, s.readers.queryRow(ctx, sagaIndexStateSQL).Scan(&exists, &heads))
	}
	switch {
	case err != nil, exists:
	case heads > maxIndexedHeads:
		err = errors.New("the journal is too large to be indexed while writes wait")
	default:
		err = s.writer.queue.Do(ctx, maxBatchBytes, func(tx *transaction) error {
			_, err := tx.conn.ExecContext(context.Background(), sagaIndexSQL)
			return err
		})
	}
	if err != nil {
		return fmt.Errorf("index the sagas: %w; while no node runs, execute in %s: %s", err, s.path, sagaIndexSQL)
	}
	return nil
}
