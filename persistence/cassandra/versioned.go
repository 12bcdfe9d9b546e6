package cassandra

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
)

// versionedTable holds the statements for a table whose rows are keyed by name and updated only by
// compare-and-swap. Each swap stores a random number in the writer column, so that a caller can
// recognise its own write if the response was lost.
type versionedTable struct{ swapCQL, writerCQL string }

// newVersionedTable builds the compare-and-swap statements for table. assignments is the CQL SET
// list for the columns other than name, version and writer.
func newVersionedTable(table, assignments string) versionedTable {
	return versionedTable{
		swapCQL:   `UPDATE @` + table + ` SET ` + assignments + `, version = ?, writer = ? WHERE name = ? IF version = ?`,
		writerCQL: `SELECT version, writer FROM @` + table + ` WHERE name = ?`,
	}
}

// swapRow writes values and the version next to the named row if its current version is old, and
// reports whether it did. If it returns false and no error, the row was definitely not written.
func (s *Store) swapRow(ctx context.Context, t versionedTable, name string, old, next uint64, values ...any) (bool, error) {
	waiting, cancel := s.waitContext(ctx)
	unlock, err := s.locks.lock(waiting, t.writerCQL+name) // concurrent conditional writes leave each other in doubt
	cancel()
	if err != nil {
		return false, s.waitError(ctx, err)
	}
	defer unlock()
	own := rand.Int64()
	outcome, err := s.db.Swap(ctx, cql.New(t.swapCQL, slices.Concat(values, []any{int64(next), own, name, nullIfZero(old)})...))
	if outcome != cql.RefusedInDoubt {
		return outcome == cql.Applied, err
	}
	var version, writer int64
	switch _, err := s.db.GetSerial(ctx, cql.New(t.writerCQL, name), &version, &writer); {
	case err != nil:
		return false, inDoubt(err)
	case uint64(version) != next:
		return false, fmt.Errorf("%w: the answer was lost, and %q has changed since", persistence.ErrInDoubt, name)
	}
	return writer == own, nil
}
