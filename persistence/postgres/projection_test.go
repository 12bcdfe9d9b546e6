package postgres_test

import (
	"database/sql"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/persistence/projection"
)

// openView opens a database that a program reads from, beside the journal.
func openView(t testing.TB) *sql.DB {
	t.Helper()
	db, err := sql.Open("pgx", pgtest.Database(t))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	return db
}

func TestSQLOffsetsAndTransactionalProjectionsPassTheConformanceTests(t *testing.T) {
	persistencetest.Offsets(t, func(t testing.TB) projection.Offsets { return &projection.SQLOffsets{DB: openView(t)} })
	persistencetest.InTransaction(t, openView(t))
}
