package sqlite

import (
	"database/sql"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/sagas/sagalist"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

var _ sagalist.SagaIndexer = (*Store)(nil)

// openWithSagas returns a journal with the sagas "a", "c" and "e" of the type trip, and one deleted
// saga. db is another connection to its file.
func openWithSagas(t *testing.T) (s *Store, db *sql.DB) {
	ctx, path := t.Context(), filepath.Join(t.TempDir(), "journal.db")
	s, err := Open(path, Config{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	for _, id := range []string{"order/1", "saga-trip/a", "saga-trip/b", "saga-trip/c", "saga-trip/e", "saga-trip0/a"} {
		require.NoError(t, s.Append(ctx, id, actor.Epoch{}, persistencetest.Events(id, actor.Epoch{}, 1, 2)))
	}
	require.NoError(t, s.DeleteTo(ctx, "saga-trip/b", actor.Epoch{}, 1))
	_, err = s.Claim(ctx, "saga-trip/d", actor.Epoch{Count: 1})
	require.NoError(t, err)
	db, err = sql.Open("sqlite", dsn(path))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return s, db
}

func TestDeletedSagasAreSkippedWithAndWithoutTheIndex(t *testing.T) {
	s, _ := openWithSagas(t)
	skipping := sagalist.SkipDeleted(t.Context())
	for range 2 {
		ids, err := s.IDs(skipping, "saga-trip/", "", 2)
		require.NoError(t, err)
		require.Equal(t, []string{"saga-trip/a", "saga-trip/c"}, ids)
		ids, err = s.IDs(skipping, "saga-trip/", "saga-trip/c", 2)
		require.NoError(t, err)
		require.Equal(t, []string{"saga-trip/e"}, ids)
		ids, err = s.IDs(t.Context(), "saga-trip/", "saga-trip/a", 1)
		require.NoError(t, err)
		require.Equal(t, []string{"saga-trip/b"}, ids, "other callers still see deleted ids")
		require.NoError(t, s.IndexSagas(t.Context()))
	}
}

func TestAnIndexedListOfSagasVisitsNoDeletedOnes(t *testing.T) {
	s, db := openWithSagas(t)
	require.NoError(t, s.IndexSagas(t.Context()))
	require.NoError(t, s.DeleteTo(t.Context(), "saga-trip/c", actor.Epoch{}, 1))

	query, args := idsQuery(sagalist.SkipDeleted(t.Context()), "saga-trip/", "", 1001)
	var plan string
	require.NoError(t, db.QueryRow("EXPLAIN QUERY PLAN "+query, args...).Scan(new(int), new(int), new(int), &plan))
	require.Equal(t, "SEARCH head USING INDEX head_saga (id>? AND id<?)", plan)
	var entries int
	require.NoError(t, db.QueryRow("SELECT sum(ncell) FROM dbstat WHERE name = 'head_saga'").Scan(&entries))
	require.Equal(t, 4, entries, "a, e, the claim of d, and the saga of the other type")
}

func TestAnOperatorIndexesTheSagasOfALargeJournal(t *testing.T) {
	s, db := openWithSagas(t)
	_, err := db.Exec("INSERT INTO head VALUES (?, 'order/2', 0, 0, zeroblob(24))", maxIndexedHeads+1)
	require.NoError(t, err)
	err = s.IndexSagas(t.Context())
	require.ErrorContains(t, err, "too large")

	_, statement, _ := strings.Cut(err.Error(), "journal.db: ")
	_, err = db.Exec(statement)
	require.NoError(t, err)
	require.NoError(t, s.IndexSagas(t.Context()))
}
