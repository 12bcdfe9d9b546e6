package cassandra

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
)

// versionedTable is a table with one row for each name, which only compare-and-swap changes. The column writer has a
// random number for each swap, by which a caller recognizes its own swap after an answer was lost.
type versionedTable struct{ swapCQL, writerCQL string }

// newVersionedTable describes a table. assignments sets the columns other than name, version and writer.
func newVersionedTable(table, assignments string) versionedTable {
	return versionedTable{
		swapCQL:   `UPDATE @` + table + ` SET ` + assignments + `, version = ?, writer = ? WHERE name = ? IF version = ?`,
		writerCQL: `SELECT version, writer FROM @` + table + ` WHERE name = ?`,
	}
}

// swapRow replaces the row of a name if the row has the version old. false without an error is certain: the row wasn't written.
func (s *Store) swapRow(ctx context.Context, t versionedTable, name string, old, next uint64, values ...any) (bool, error) {
	waiting, cancel := s.patience(ctx)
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
