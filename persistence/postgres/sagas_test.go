package postgres

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/sagas/sagalist"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
)

var _ sagalist.SagaIndexer = (*Store)(nil)

// sagaJournal is a journal with the sagas "a", "c" and "e" of the type trip, and one deleted saga.
type sagaJournal struct {
	*Store
	t    *testing.T
	conn *pgx.Conn
}

func newSagaJournal(t *testing.T, url string) sagaJournal {
	ctx, s := t.Context(), MustOpen(t, url, Config{})
	for _, id := range []string{"order/1", "saga-trip/a", "saga-trip/b", "saga-trip/c", "saga-trip/e", "saga-trip0/a"} {
		require.NoError(t, s.Append(ctx, id, actor.Epoch{}, persistencetest.Events(id, actor.Epoch{}, 1, 2)))
	}
	require.NoError(t, s.DeleteTo(ctx, "saga-trip/b", actor.Epoch{}, 1))
	conn, err := pgx.Connect(ctx, url)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(ctx) })
	return sagaJournal{s, t, conn}
}

func (j sagaJournal) exec(sql string, args ...any) {
	_, err := j.conn.Exec(j.t.Context(), j.sql(sql), args...)
	require.NoError(j.t, err)
}

// copyDeleted copies the deleted saga's event, under ids that sort between those of the others.
func (j sagaJournal) copyDeleted(from, to int) {
	j.exec(`INSERT INTO @event SELECT 'saga-trip/' || substr('0bdf', i % 4 + 1, 1) || i, seq, epoch, name, payload, at, tags, crc, kind, slice, tx, nr
		FROM @event, generate_series($1::int, $2::int) i WHERE id = 'saga-trip/b'`, from, to)
}

// pagesOfList returns the number of database pages that a list of the sagas visits.
func (j sagaJournal) pagesOfList() int {
	var plans []struct {
		Plan struct {
			Hit  int `json:"Shared Hit Blocks"`
			Read int `json:"Shared Read Blocks"`
		}
	}
	j.exec(beginReadSQL)
	j.exec(byIndexSQL, customPlan)
	for range 2 { // the first run may also read the index's root, and the rows of deleted events
		require.NoError(j.t, j.conn.QueryRow(j.t.Context(), "EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) "+j.sql(undeletedIDsSQL),
			"saga-trip/", "saga-trip/", "saga-trip0", 1001).Scan(&plans))
	}
	j.exec("COMMIT")
	return plans[0].Plan.Hit + plans[0].Plan.Read
}

func (j sagaJournal) isIndexed() (indexed bool) {
	require.NoError(j.t, j.conn.QueryRow(j.t.Context(), j.sql("SELECT NOT "+lacksSagaIndexSQL)).Scan(&indexed))
	return indexed
}

func TestDeletedSagasAreSkippedWithAndWithoutTheIndex(t *testing.T) {
	t.Parallel()
	j, skipping := newSagaJournal(t, pgtest.Database(t)), sagalist.SkipDeleted(t.Context())
	for range 2 {
		ids, err := j.IDs(skipping, "saga-trip/", "", 2)
		require.NoError(t, err)
		require.Equal(t, []string{"saga-trip/a", "saga-trip/c"}, ids)
		ids, err = j.IDs(skipping, "saga-trip/", "saga-trip/c", 2)
		require.NoError(t, err)
		require.Equal(t, []string{"saga-trip/e"}, ids)
		ids, err = j.IDs(t.Context(), "saga-trip/", "saga-trip/a", 1)
		require.NoError(t, err)
		require.Equal(t, []string{"saga-trip/b"}, ids, "other callers still see deleted ids")
		require.NoError(t, j.IndexSagas(t.Context()))
	}
	require.NoError(t, j.Close())
	_, err := j.IDs(skipping, "saga-trip/", "", 2)
	require.ErrorIs(t, err, persistence.ErrClosed)
}

func TestAnIndexedListOfSagasVisitsNoDeletedOnes(t *testing.T) {
	t.Parallel()
	j := newSagaJournal(t, pgtest.Database(t))
	j.copyDeleted(1, 2000)
	require.NoError(t, j.IndexSagas(t.Context()))
	young := j.pagesOfList()
	j.copyDeleted(2001, 20_000)
	require.LessOrEqual(t, j.pagesOfList(), young)
	j.exec("ANALYZE @event")
	require.LessOrEqual(t, j.pagesOfList(), young)
	j.exec("DROP INDEX @event_saga")
	require.Greater(t, j.pagesOfList(), 10*young)
}

func TestAnOperatorIndexesTheSagasIfTheStoreMayNot(t *testing.T) {
	t.Parallel()
	url := pgtest.Database(t)
	j := newSagaJournal(t, url)
	require.ErrorContains(t, MustOpen(t, url, Config{ManualMigration: true}).IndexSagas(t.Context()), "ManualMigration is set")

	// Payloads of this size are stored in the table itself, uncompressed.
	j.exec(fmt.Sprintf(`INSERT INTO @event SELECT 'order/copy' || i, seq, epoch, name, repeat('x', 1700)::bytea, at, tags, crc, kind, slice, tx, nr
		FROM @event, generate_series(1, %d) i WHERE id = 'saga-trip/b'`, maxIndexedBytes/1700))
	err := j.IndexSagas(t.Context())
	require.ErrorContains(t, err, "too large")
	require.False(t, j.isIndexed())

	_, statement, _ := strings.Cut(err.Error(), "run: ")
	j.exec(statement)
	require.True(t, j.isIndexed())
	require.NoError(t, j.IndexSagas(t.Context()))
}
