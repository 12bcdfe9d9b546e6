package sqlite_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/ddata/ddatatest"
)

func TestSQLitePassesTheSharedDataStoreSuite(t *testing.T) {
	db := openView(t)
	_, err := db.Exec("PRAGMA journal_mode = WAL")
	require.NoError(t, err)
	ddatatest.Store(t, func(*testing.T) ddata.Store { return &ddata.SQL{DB: db} })
}
